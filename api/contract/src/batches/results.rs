//! What a batch has achieved and cost.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::words::PriceCategory;

/// Billable messages, with an estimate by the prices of the account. Meta's invoice decides.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Cost {
    /// Number of messages that cost something.
    pub billable: u64,
    /// Those for which the account has no price. The estimate leaves them out.
    pub unpriced: u64,
    /// A decimal number. `null` if the account has no prices.
    pub estimate: Option<String>,
    /// Currency of the prices.
    pub currency: Option<String>,
    /// By category and country, the most frequent first.
    pub items: Vec<CostItem>,
}

/// The billable messages of one category and country.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CostItem {
    /// Category as Meta reports it.
    pub category: PriceCategory,
    /// Country (ISO 3166) of the recipients, if it is known.
    pub country: Option<String>,
    /// Number of messages.
    pub count: u64,
    /// Price of one, as a decimal number.
    pub price: Option<String>,
    /// Price of all.
    pub estimate: Option<String>,
}

/// How often a button was tapped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ButtonTaps {
    /// Its label, or `other` if the template of the batch has no such button.
    pub button: String,
    /// Number of rows.
    pub count: u64,
}
