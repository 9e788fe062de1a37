//! The prices of an account, in requests and responses.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};
use zajil_model::people::phone::Country;
use zajil_model::problem::{self, Problem};
use zajil_model::reports::results::{
    self, Amount, Charge, EarlierPrices, MAX_PRICES, PriceCategory, PriceList,
};
use zajil_model::time::Day;

use crate::json::JsonValue;
use crate::schema::same_schema;
use crate::time::ApiDay;
use crate::validate::field;
use crate::validate::typed::{FromValue, Items};
use crate::validate::{ValidationReport, request_body};
use crate::{schema, words};

/// What an account pays for a delivered message. [`PricesFields`] describes the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prices {
    pub currency: String,
    pub rates: Vec<Price>,
}

/// The price of one category. [`PriceFields`] describes the fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Price {
    pub category: words::PriceCategory,
    pub country: Option<String>,
    pub price: String,
}

/// A price that was replaced or removed. It applies to the messages that were billed before
/// `until`, back to the `until` of the entry before it with the same category and country.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct EarlierPrice {
    /// Category as Meta reports it.
    pub category: words::PriceCategory,
    /// Country (ISO 3166) of the recipient, or `null` for all that have no price of their own.
    pub country: Option<String>,
    /// A decimal number, or `null` if there was no price for this category and country.
    pub price: Option<String>,
    /// Currency of `price`.
    pub currency: Option<String>,
    /// The first UTC day of the next price.
    #[schema(value_type = String, example = "2027-01-01")]
    pub until: ApiDay,
}

impl EarlierPrice {
    pub fn all(prices: &EarlierPrices, today: Day) -> Vec<Self> {
        let ended = prices.all().filter(|(_, until, _)| *until <= today);
        let shown = ended.map(|(charge, until, price)| Self {
            category: charge.category.into(),
            country: charge.country().map(str::to_owned),
            price: price.map(|price| price.amount().to_string()),
            currency: price.map(|price| price.currency.to_string()),
            until: ApiDay(until),
        });
        shown.collect()
    }
}

/// A price that begins on a later day.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct UpcomingPrice {
    /// Category as Meta reports it.
    pub category: words::PriceCategory,
    /// Country (ISO 3166) of the recipient, or `null` for all that have no price of their own.
    pub country: Option<String>,
    /// A decimal number, or `null` if the price for this category and country ends.
    pub price: Option<String>,
    /// Currency of `price`.
    pub currency: Option<String>,
    /// The first UTC day of the price.
    #[schema(value_type = String, example = "2027-04-01")]
    pub first_day: ApiDay,
}

impl UpcomingPrice {
    pub fn all(prices: &results::Prices, today: Day) -> Vec<Self> {
        let shown = prices
            .upcoming(today)
            .map(|(charge, first_day, price)| Self {
                category: charge.category.into(),
                country: charge.country().map(str::to_owned),
                price: price.map(|price| price.amount().to_string()),
                currency: price.map(|price| price.currency.to_string()),
                first_day: ApiDay(first_day),
            });
        shown.collect()
    }
}

same_schema!(Prices, PricesFields);

same_schema!(Price, PriceFields);

request_body! {
    /// What you pay for a delivered message. Zajil has no prices of its own.
    ///
    /// If Meta reports an amount for a message, that amount counts instead. Without a price for
    /// `marketing_lite`, Zajil uses the price for `marketing`. A country's price also covers the
    /// territories that Meta bills with it, unless they have their own. For example, `GB` covers
    /// Guernsey, and `US` and `CA` cover each other.
    #[schema(as = Prices)]
    pub struct PricesFields {
        /// The three letters of ISO 4217.
        #[schema(example = "USD")]
        currency: String,
        /// Up to 2,000 prices.
        #[schema(required)]
        rates: Items<PriceFields, MAX_PRICES>,
    }
}

request_body! {
    /// The price of one category.
    #[schema(as = Price)]
    pub struct PriceFields {
        /// Category as Meta reports it.
        category: Category,
        /// Country (ISO 3166) of the recipient. Default: all that have no price of their own.
        country: Option<Country>,
        /// A decimal number with up to six places.
        #[schema(example = "0.05")]
        price: Decimal,
    }
}

request_body! {
    /// One price to set or remove.
    pub struct PriceChange {
        /// Category as Meta reports it.
        category: Category,
        /// Country (ISO 3166) of the recipient. Default: all that have no price of their own.
        country: Option<Country>,
        /// A decimal number with up to six places. Required with `currency`.
        #[schema(example = "0.05")]
        price: Option<Decimal>,
        /// Required with `price`. Without both, the price is removed. A new currency ends all prices
        /// in the old one.
        #[schema(example = "USD")]
        currency: Option<String>,
    }
}

#[derive(Debug, Default)]
pub struct Category(pub PriceCategory);

#[derive(Debug, Default)]
pub struct Decimal(pub Amount);

impl PricesFields {
    pub fn check(self, report: &mut ValidationReport) -> PriceList {
        let currency = report.check("prices.currency", currency_code(&self.currency));
        let given = report.check("prices.rates", self.rates.0.ok_or(problem::required()));
        let mut rates = BTreeMap::new();
        for (index, rate) in given.into_iter().flatten().enumerate() {
            if rates
                .insert(Charge::new(rate.category.0, rate.country), rate.price.0)
                .is_some()
                && report.is_clean()
            {
                report.add_error(
                    format_args!("prices.rates.{index}"),
                    problem::price_repeated(),
                );
            }
        }
        PriceList {
            currency: currency.unwrap_or_default(),
            rates,
        }
    }
}

impl PriceChange {
    pub fn check(&mut self, report: &mut ValidationReport) {
        if self.price.is_some() || self.currency.is_some() {
            let price = self.price.as_ref().ok_or(problem::required());
            report.check("one_price.price", price);
            let code = currency_code(self.currency.as_deref().unwrap_or_default());
            self.currency = report.check("one_price.currency", code);
        }
    }

    pub fn charge(&self) -> Charge {
        Charge::new(self.category.0, self.country)
    }

    pub fn applied_to(&self, prices: Option<PriceList>) -> Option<PriceList> {
        let (currency, mut rates) = prices.map_or_default(|all| (all.currency, all.rates));
        if self.currency.as_ref().is_some_and(|new| *new != currency) {
            rates.clear();
        }
        let charge = self.charge();
        match &self.price {
            Some(price) => rates.insert(charge, price.0),
            None => rates.remove(&charge),
        };
        let currency = self.currency.clone().unwrap_or(currency);
        (!rates.is_empty()).then_some(PriceList { currency, rates })
    }
}

impl FromValue for Category {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::choice(words::PriceCategory::CHOICES)(value).map(Self)
    }

    fn value_schema() -> RefOr<Schema> {
        schema::text("PriceCategory")
    }
}

impl FromValue for Decimal {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        Ok(Self(
            Amount::parse(field::scalar(value)?.trim()).ok_or(problem::not_a_price())?,
        ))
    }
}

impl From<PriceList> for Prices {
    fn from(prices: PriceList) -> Self {
        let rates = prices.rates.into_iter().map(|(charge, price)| Price {
            category: charge.category.into(),
            country: charge.country().map(str::to_owned),
            price: price.to_string(),
        });
        Self {
            currency: prices.currency,
            rates: rates.collect(),
        }
    }
}

fn currency_code(text: &str) -> Result<String, Problem> {
    let is_code = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_code
        .then(|| text.to_uppercase())
        .ok_or(problem::not_a_currency())
}
