//! Settings of an account: default rules, prices, its country, and how replies opt out.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_lists::Language;
use zajil_model::access::Role::{Admin, Viewer};
use zajil_model::opt_outs::stop_words::{self, confirmation};
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::phone::Country;
use zajil_model::time::Day;

use crate::batches::{AutoPauseRules, SendingHours, SendingHoursFields};
use crate::instances::{Rate, RateFields};
use crate::operations::MAX_WORDS;
use crate::operations::StopWords;
use crate::route::Access::User;
use crate::route::routes;
use crate::validate::request_body;
use crate::validate::typed::{Setting, read_strictly};
use crate::validate::values::{Count, Text};
use crate::words;

mod marketing_cap;
mod prices;

pub use marketing_cap::*;
pub use prices::*;

routes! {
    /// Shows the settings of the account.
    GetAccount {
        get_account: GET "/account",
        access: User(Viewer),
        returns: AccountSettings,
        reference: "Account" [200 = "The settings."],
    }

    /// Changes the settings of the account.
    ///
    /// The limits that the operator has set cannot be changed here. A different value is ignored
    /// with a warning.
    UpdateAccount {
        update_account: PATCH "/account",
        access: User(Admin),
        audit: AccountUpdated,
        body: AccountSettingsChange,
        read_with: read_strictly,
        returns: AccountSettings,
        message: "Account updated successfully",
        reference: "Account" [200 = "The settings."],
    }
}

/// The rules that new campaigns get, the prices for estimates, and how replies opt out.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct AccountSettings {
    /// Name of the account. It is missing if the installation has several accounts, because only
    /// their managers can then change it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Local times at which rows are sent.
    pub sending_hours: Option<SendingHours>,
    /// Highest rate of each campaign.
    pub rate: Option<Rate>,
    /// Your own rules for pausing a campaign.
    pub auto_pause: Option<AutoPauseRules>,
    /// Language of amounts and dates in workbooks whose formats name none.
    pub list_language: Option<String>,
    /// What you pay for a message today.
    pub prices: Option<Prices>,
    /// The prices that applied before, by category and country and then oldest first. It is missing
    /// if no price was ever changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_prices: Vec<EarlierPrice>,
    /// The prices that begin on a later day, in the same order. It is missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub upcoming_prices: Vec<UpcomingPrice>,
    /// Limit of marketing messages for each person.
    pub marketing_cap: Option<MarketingCap>,
    /// Country (ISO 3166) of phone numbers without a country code.
    pub country: Option<String>,
    /// Replies that opt a person out, in addition to the built-in ones.
    #[serde(default)]
    pub stop_words: Vec<String>,
    /// What words such as "cancel" stop: `marketing`, as a possible opt-out that you decide
    /// (default), or `all` messages.
    pub ambiguous_words_stop: Option<words::OptOutScope>,
    /// Whether people with a possible opt-out get no marketing until it is decided.
    pub possible_opt_outs_stop_marketing: Option<bool>,
    /// Text that a person gets once, after a reply that opts them out.
    pub opt_out_confirmation: Option<String>,
    /// Highest quota that the operator allows an API key, in requests per hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_rate_limit: Option<u64>,
    /// Most numbers that the operator allows the account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_instances: Option<u64>,
    /// Highest daily cap that the operator allows each number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_daily_cap: Option<u64>,
}

impl AccountSettings {
    /// Whether a quick reply with this label opts out without a declaration.
    pub fn is_stop_label(&self, label: &str) -> bool {
        let words = stop_words::StopWords::new(&self.stop_words, OptOutScope::All);
        words.read_button(label).is_some()
    }
}

request_body! {
    /// Settings to change. `null` removes one. Existing campaigns keep their rules.
    #[schema(example = json!({
        "prices": {
            "currency": "USD",
            "rates": [{ "category": "marketing", "country": "SA", "price": "0.05" }],
        },
    }))]
    pub struct AccountSettingsChange {
        /// New name of the account, if it is the only one of the installation.
        name: Option<Text<1, MAX_WORDS>>,
        /// Local times at which rows are sent.
        sending_hours: Setting<SendingHoursFields>,
        /// Highest rate of each campaign.
        rate: Setting<RateFields>,
        /// Your own rules for pausing a campaign.
        auto_pause: Setting<AutoPauseRules>,
        /// Language of amounts and dates in workbooks whose formats name none.
        list_language: Option<Option<Language>>,
        /// Replaces all prices, from the day `prices_from` on.
        prices: Setting<PricesFields>,
        /// Changes one price and keeps the others, also if they change at the same time.
        one_price: Setting<PriceChange>,
        /// The first UTC day of `prices` or `one_price`. Default: today. Name a later day for
        /// prices that Meta has announced, or an earlier one to correct a mistake.
        /// Without this field, prices for messages that had none before today also apply to the past.
        /// To withdraw a planned price, enter today's price for its first day. If you have planned
        /// a new currency, enter all of today's prices for that day.
        prices_from: Option<Day>,
        /// Limit of marketing messages for each person. It applies at once, also to running
        /// campaigns, and counts the messages from then on.
        marketing_cap: Setting<MarketingCap>,
        /// Country (ISO 3166) of phone numbers without a country code.
        country: Option<Option<Country>>,
        /// Replaces your own stop words: up to 100 replies that opt a person out. They also apply to
        /// the stored replies, and a warning says how many people that opts out.
        stop_words: Option<Option<StopWords>>,
        /// What words such as "cancel" stop: `marketing`, as a possible opt-out that you decide
    /// (default), or `all` messages.
        ambiguous_words_stop: Option<OptOutScope>,
        /// Whether people with a possible opt-out get no marketing until it is decided.
        possible_opt_outs_stop_marketing: Option<bool>,
        /// Text that a person gets once, after a reply that opts them out.
        opt_out_confirmation: Option<Option<Text<0, { confirmation::MAX_TEXT }>>>,
        // The operator's limits, so that a client can send back the settings that it was shown.
        #[schema(ignore)]
        max_rate_limit: Option<Option<Count>>,
        #[schema(ignore)]
        max_instances: Option<Option<Count>>,
        #[schema(ignore)]
        max_daily_cap: Option<Option<Count>>,
    }
}
