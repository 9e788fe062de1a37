//! Request bodies for the operations API.

use utoipa::PartialSchema;
use utoipa::openapi::{RefOr, Schema};
use zajil_model::access::Role;
use zajil_model::access::password::MAX_PASSWORD;
use zajil_model::message::OnAmbiguous;
use zajil_model::opt_outs::stop_words::{self, confirmation};
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::phone::Country;
use zajil_model::problem::Problem;

use crate::json::JsonValue;
use crate::keys::HIGHEST_RATE_LIMIT;
use crate::validate::typed::FromValue;
use crate::validate::values::{Count, IdOrName, Text, Whole};
use crate::validate::{field, request_body};

/// Maximum length of a state, a name, an email address or a password.
pub const MAX_WORDS: usize = 255;

/// Room for dozens of targets.
const MAX_LEVEL: usize = 2_000;

const MAX_FILE_NAME: usize = 4_096;

const MAX_SOURCE: usize = "opt-outs".len();

request_body! {
    /// An account to create.
    #[schema(example = json!({ "name": "bakery", "country": "SA" }))]
    pub struct NewAccount {
        /// What happens when the outcome of a send is unknown.
        on_ambiguous: Option<OnAmbiguous>,
        /// Country of phone numbers without a country code.
        country: Option<Country>,
        /// Name of the account.
        name: Text<1, MAX_WORDS>,
    }
}

request_body! {
    /// Fields of an account to change.
    #[schema(example = json!({ "account_id": "bakery", "max_rate_limit": 10_000 }))]
    pub struct AccountChange {
        /// Default: the only account.
        account_id: Option<IdOrName>,
        /// What happens when the outcome of a send is unknown.
        on_ambiguous: Option<OnAmbiguous>,
        /// Replies that opt a person out, in addition to those that every account has.
        stop_words: Option<StopWords>,
        /// What words such as "cancel" stop.
        ambiguous_words_stop: Option<OptOutScope>,
        /// Whether a reply that may be an opt-out stops marketing.
        possible_opt_outs_stop_marketing: Option<bool>,
        /// The text that confirms an opt-out. An empty text removes it.
        opt_out_confirmation: Option<Text<0, { confirmation::MAX_TEXT }>>,
        /// Country of phone numbers without a country code. An empty text removes it.
        country: Option<CountryChange>,
        /// Highest quota of an API key, in requests per hour. 0 removes the limit.
        max_rate_limit: Option<Whole<u64, 0, HIGHEST_RATE_LIMIT>>,
        /// Most numbers that the account may have, including simulated ones. 0 removes the limit.
        max_instances: Option<Count>,
        /// Highest daily cap of each number. Numbers with a higher cap or none get this one. 0 removes
        /// the limit.
        max_daily_cap: Option<Count>,
        /// New name of the account.
        name: Option<Text<1, MAX_WORDS>>,
    }
}

/// Replies with which recipients opt out.
#[derive(Debug)]
pub struct StopWords(pub Vec<String>);

/// The country of an account. An empty text removes it.
#[derive(Debug)]
pub struct CountryChange(pub Option<Country>);

impl FromValue for StopWords {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let words = field::list(value)?.into_iter().map(field::any_text);
        let words = words.collect::<Result<Vec<_>, _>>()?;
        stop_words::check_words(&words)?;
        Ok(Self(words))
    }

    fn value_schema() -> RefOr<Schema> {
        Vec::<String>::schema()
    }
}

impl FromValue for CountryChange {
    const KEEPS_EMPTY: bool = true;

    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        match value {
            JsonValue::Text(text) if text.is_empty() => Ok(Self(None)),
            value => field::country(value).map(|country| Self(Some(country))),
        }
    }
}

request_body! {
    /// An account to suspend, or whose suspension ends.
    #[schema(example = json!({ "account_id": "bakery", "suspended": true }))]
    pub struct Suspension {
        /// Id or name of the account.
        account_id: IdOrName,
        /// `false` ends the suspension.
        suspended: bool,
    }
}

request_body! {
    /// A user to create in any account.
    #[schema(example = json!({
        "account_id": "bakery", "email": "owner@example.com", "password": "a long password",
        "role": "admin",
    }))]
    pub struct NewAccountUser {
        /// Email address with which the user signs in.
        email: Text<1, MAX_WORDS>,
        /// Password of the user.
        password: Text<1, MAX_PASSWORD>,
        /// Default: the email address.
        name: Option<Text<1, MAX_WORDS>>,
        /// Default: `admin`.
        role: Option<Role>,
        /// Default: the only account.
        account_id: Option<IdOrName>,
    }
}

request_body! {
    /// How much the node logs.
    #[schema(example = json!({ "level": "debug" }))]
    pub struct NewLevel {
        /// The level, such as `debug`.
        level: Text<1, MAX_LEVEL>,
    }
}

request_body! {
    /// Where the node writes a backup.
    #[schema(example = json!({ "file": "/var/backups/zajil/monday.backup" }))]
    pub struct NewBackup {
        /// Absolute path of a new file.
        file: Text<1, MAX_FILE_NAME>,
    }
}

request_body! {
    pub struct Release {
        /// Whether to keep what may have left since the backup. Otherwise it becomes `unknown`.
        resend: Option<bool>,
    }
}

request_body! {
    pub struct Source {
        /// `folder`, `outcomes`, `opt-outs` or `erasures`.
        name: Text<1, MAX_SOURCE>,
        /// Whether all of it is carried over.
        complete: bool,
    }
}
