//! Request bodies for the management of accounts.

use crate::keys::HIGHEST_RATE_LIMIT;
use crate::operations::MAX_WORDS;
use crate::validate::request_body;
use crate::validate::values::{Count, Text, Whole};

request_body! {
    /// The name and the limits of an account. Missing fields stay as they are.
    #[schema(example = json!({ "max_instances": 5, "max_daily_cap": 10_000 }))]
    pub struct ManagedAccountChange {
        /// New name of the account.
        name: Option<Text<1, MAX_WORDS>>,
        /// Highest quota of an API key, in requests per hour. 0 removes the limit.
        max_rate_limit: Option<Whole<u64, 0, HIGHEST_RATE_LIMIT>>,
        /// Most numbers that the account may have, including simulated ones. 0 removes the limit.
        max_instances: Option<Count>,
        /// Highest daily cap of each number. Numbers with a higher cap or none get this one. 0 removes
        /// the limit.
        max_daily_cap: Option<Count>,
    }
}

request_body! {
    /// Whether an account is suspended.
    #[schema(example = json!({ "suspended": true }))]
    pub struct ManagedSuspension {
        /// `false` ends the suspension.
        suspended: bool,
    }
}

request_body! {
    /// Confirms the deletion of an account.
    #[schema(example = json!({ "name": "bakery" }))]
    pub struct DeletionConfirmation {
        /// The exact name of the account.
        name: Text<1, MAX_WORDS>,
    }
}
