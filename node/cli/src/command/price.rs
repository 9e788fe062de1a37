//! `zajil price`: lists and changes what an account pays for a message.

use anyhow::Result;
use clap::{Args, Subcommand};
use serde_json::json;
use zajil_contract::accounts::{AccountSettings, EarlierPrice, GetAccount, Price, UpcomingPrice};
use zajil_model::reports::results::PriceCategory;
use zajil_tasks::boxed;

use super::batch::rules::NONE;
use super::{OperatorArgs, connect, examples};
use crate::client::Client;
use crate::exit::UsageError;
use crate::output::{self, Column, columns, shown};
use crate::settings::Settings;
use changes::PriceChanges;

mod changes;

const PRICES: &[Column<Price>] = columns! { |price|
    "category" => price.category,
    "country" => price.country,
    "price" => price.price,
};

const EARLIER_PRICES: &[Column<EarlierPrice>] = columns! { |price|
    "category" => price.category,
    "country" => price.country,
    "earlier price" => price.price,
    "currency" => price.currency,
    "replaced on" => price.until,
};

const UPCOMING_PRICES: &[Column<UpcomingPrice>] = columns! { |price|
    "category" => price.category,
    "country" => price.country,
    "upcoming price" => price.price,
    "currency" => price.currency,
    "first day" => price.first_day,
};

/// Subcommands of `zajil price`.
#[derive(Debug, Subcommand)]
pub enum PriceAction {
    /// List today's prices, and those of earlier and later days.
    #[command(aliases = ["show", "get"], after_help = examples(&["zajil price list"]))]
    List,
    /// Add or change prices. Your other prices stay.
    #[command(aliases = ["create", "add", "new"], after_help = examples(&[
        "zajil price set marketing:SA=0.05 marketing=0.06 --currency USD",
        "zajil price set marketing:SA=0.045 --from 2027-04-01",
    ]))]
    Set {
        /// What you pay for one message, such as marketing:SA=0.05. Without a country, as in
        /// marketing=0.06, the price applies to all other countries.
        #[arg(required = true, value_name = "CATEGORY[:COUNTRY]=PRICE", value_parser = parse)]
        prices: Vec<Price>,
        /// Currency of the prices, such as USD. The first prices need it. If you change the
        /// currency, the prices in the other currency end.
        #[arg(long)]
        currency: Option<String>,
        #[command(flatten)]
        day: FirstDay,
    },
    /// End prices. They still apply to the messages of earlier days.
    #[command(after_help = examples(&["zajil price delete marketing:SA"]))]
    Delete {
        /// The price to end, such as marketing:SA, or marketing for all other countries.
        #[arg(required = true, value_name = "CATEGORY[:COUNTRY]", value_parser = parse_ended)]
        prices: Vec<Price>,
        #[command(flatten)]
        day: FirstDay,
    },
}

#[derive(Args, Debug)]
pub struct FirstDay {
    /// The first UTC day of the change, such as 2026-12-01. Name a later day for prices that Meta
    /// has announced, or an earlier one to correct a mistake. Default: today, but prices for
    /// messages that had none before today also apply to the past.
    #[arg(long = "from", value_name = "DAY")]
    prices_from: Option<String>,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: OperatorArgs<PriceAction>) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let change = match &args.action {
        PriceAction::List => None,
        PriceAction::Set {
            prices,
            currency,
            day,
        } => Some((prices, currency.as_deref(), day)),
        PriceAction::Delete { prices, day } => {
            if day.prices_from.is_none() {
                refuse_absent(prices, &client.call(GetAccount::call()).await?.data)?;
            }
            Some((prices, None, day))
        }
    };
    if let Some((prices, currency, day)) = change {
        let changes = PriceChanges {
            prices,
            currency,
            first_day: day.prices_from.as_deref(),
        };
        changes.apply(&client).await?;
    }
    let account = client.call(GetAccount::call()).await?.data;
    let mut text = Vec::from_iter(account.prices.iter().map(|today| {
        format!(
            "Prices in {}, for one delivered message\n",
            shown(&today.currency)
        )
    }));
    text.extend(tables(&account));
    if text.is_empty() {
        text.push("There are no prices yet. Add one with `zajil price set`.\n".to_owned());
    }
    let all = json!({
        "prices": account.prices,
        "earlier_prices": account.earlier_prices,
        "upcoming_prices": account.upcoming_prices,
    });
    output::print_either(&all, &text.join("\n"), args.target.json)
}

/// Returns a table each for today's, earlier and upcoming prices, if there are any.
pub(super) fn tables(account: &AccountSettings) -> impl Iterator<Item = String> {
    let (earlier, upcoming) = (&account.earlier_prices, &account.upcoming_prices);
    let today = account.prices.as_ref();
    let tables = [
        today.map(|prices| output::table(&prices.rates, PRICES)),
        (!earlier.is_empty()).then(|| output::table(earlier, EARLIER_PRICES)),
        (!upcoming.is_empty()).then(|| output::table(upcoming, UPCOMING_PRICES)),
    ];
    tables.into_iter().flatten()
}

fn parse(text: &str) -> Result<Price, String> {
    let price = text.split_once('=');
    let price = price.and_then(|(charge, amount)| price_of(charge, amount));
    price.ok_or_else(|| must_be_like("marketing:SA=0.05"))
}

fn parse_ended(text: &str) -> Result<Price, String> {
    let price = price_of(text, NONE).filter(|_| !text.contains('='));
    price.ok_or_else(|| must_be_like("marketing:SA"))
}

fn price_of(charge: &str, amount: &str) -> Option<Price> {
    let mut parts = charge.splitn(2, ':');
    Some(Price {
        category: PriceCategory::parse(parts.next()?)?.into(),
        country: parts.next().map(str::to_uppercase),
        price: amount.to_owned(),
    })
}

fn must_be_like(example: &str) -> String {
    let categories = PriceCategory::ALL.map(PriceCategory::label).join(", ");
    format!("must be like {example}, with one of {categories}")
}

/// A mistyped country must not look like a price that has ended.
fn refuse_absent(ended: &[Price], account: &AccountSettings) -> Result<(), UsageError> {
    let today = || account.prices.iter().flat_map(|prices| &prices.rates);
    let is_absent = |one: &&Price| {
        !today().any(|old| old.category == one.category && old.country == one.country)
    };
    match ended.iter().find(is_absent) {
        None => Ok(()),
        Some(absent) => Err(UsageError(format!(
            "there is no price for {} in {} today: see `zajil price list`",
            absent.category,
            shown(absent.country.as_deref().unwrap_or("all other countries"))
        ))),
    }
}
