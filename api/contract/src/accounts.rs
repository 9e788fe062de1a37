//! Default rules and prices of an account.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_lists::Language;
use zajil_model::access::Role::{Admin, Viewer};

use crate::batches::{AutoPauseRules, SendingHours, SendingHoursFields};
use crate::instances::{Rate, RateFields};
use crate::route::Access::User;
use crate::route::routes;
use crate::validate::typed::{Setting, request_body};

mod marketing_cap;
mod prices;

pub use marketing_cap::*;
pub use prices::*;

routes! {
    /// Shows the default rules and the prices of the account.
    GetAccount {
        get_account: GET "/account",
        access: User(Viewer),
        returns: AccountSettings,
        reference: "Account" [200 = "The settings."],
    }

    /// Changes the default rules or the prices of the account.
    UpdateAccount {
        update_account: PATCH "/account",
        access: User(Admin),
        audit: AccountUpdated,
        body: AccountSettingsChange,
        returns: AccountSettings,
        reference: "Account" [200 = "The settings."],
    }
}

/// The rules that new batches get, and the prices by which their cost is estimated.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct AccountSettings {
    /// Local times at which rows are sent.
    pub sending_hours: Option<SendingHours>,
    /// Highest rate of each batch.
    pub rate: Option<Rate>,
    /// Your own rules for pausing a batch.
    pub auto_pause: Option<AutoPauseRules>,
    /// Language of amounts and dates in workbooks whose formats name none.
    pub list_language: Option<String>,
    /// What you pay for a message.
    pub prices: Option<Prices>,
    /// Limit of marketing messages for each person.
    pub marketing_cap: Option<MarketingCap>,
}

request_body! {
    /// Settings to change. `null` removes one. Existing batches keep their rules.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "prices": {
            "currency": "USD",
            "rates": [{ "category": "marketing", "country": "SA", "price": "0.05" }],
        },
    }))]
    pub struct AccountSettingsChange {
        /// Local times at which rows are sent.
        #[schema(value_type = Option<SendingHours>)]
        sending_hours: Setting<SendingHoursFields>,
        /// Highest rate of each batch.
        #[schema(value_type = Option<Rate>)]
        rate: Setting<RateFields>,
        /// Your own rules for pausing a batch.
        #[schema(value_type = Option<AutoPauseRules>)]
        auto_pause: Setting<AutoPauseRules>,
        /// Language of amounts and dates in workbooks whose formats name none.
        #[schema(value_type = Option<String>, example = "pt-BR")]
        list_language: Option<Option<Language>>,
        /// Replaces all prices. Estimates of existing batches follow.
        #[schema(value_type = Option<Prices>)]
        prices: Setting<PricesFields>,
        /// Limit of marketing messages for each person. It applies at once, also to running batches,
        /// and counts the messages from then on.
        #[schema(value_type = Option<MarketingCap>)]
        marketing_cap: Setting<MarketingCap>,
    }
}
