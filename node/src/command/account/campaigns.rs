//! The rules for new batches and the prices in `zajil account`.

use anyhow::{Context, Result, ensure};
use clap::Args;
use http::Method;
use serde_json::{Value, json};
use zajil_model::results::PriceCategory;

use crate::client::Client;
use crate::command::batch::rules::{self, NONE, RuleOptions};
use crate::exit::UsageError;
use crate::output::{self, Column};

const RULES: [Column; 4] = [
    ("hours", "/sending_hours"),
    ("rate", "/rate"),
    ("auto pause", "/auto_pause"),
    ("currency", "/prices/currency"),
];

const PRICES: [Column; 3] = [
    ("category", "/category"),
    ("country", "/country"),
    ("price", "/price"),
];

/// Settings for campaigns.
#[derive(Args, Debug)]
pub struct CampaignOptions {
    /// Rules for new batches.
    #[command(flatten)]
    pub rules: RuleOptions,
    /// Currency of the prices, such as USD. Another than before removes the earlier prices.
    #[arg(long, requires = "prices")]
    pub currency: Option<String>,
    /// What you pay for a message, such as marketing:SA=0.05, or marketing=0.06 for all other
    /// countries. The price `none` removes it. Can be repeated.
    #[arg(long = "price", value_name = "CATEGORY[:COUNTRY]=PRICE", value_parser = price)]
    pub prices: Vec<Value>,
}

impl CampaignOptions {
    pub(super) fn are_given(&self) -> bool {
        !self.prices.is_empty() || !self.rules.fields().is_empty()
    }

    pub(super) async fn apply(&self, client: &Client, named: Option<&str>) -> Result<()> {
        let (client, account) = read(client, named).await?;
        let mut body = self.rules.fields();
        if !self.prices.is_empty() {
            body.insert("prices".to_owned(), self.prices_beside(&account["prices"])?);
        }
        client
            .call_dashboard(Method::PATCH, "/account", Some(body.into()))
            .await?;
        Ok(())
    }

    fn prices_beside(&self, earlier: &Value) -> Result<Value> {
        let currency = self.currency.as_ref().map_or_else(
            || earlier["currency"].clone(),
            |it| json!(it.to_uppercase()),
        );
        ensure!(
            !currency.is_null(),
            UsageError("the first prices need --currency".to_owned())
        );
        let kept = earlier["rates"]
            .as_array()
            .filter(|_| currency == earlier["currency"]);
        let mut rates = kept.cloned().unwrap_or_default();
        for new in &self.prices {
            rates.retain(|it| {
                (&it["category"], &it["country"]) != (&new["category"], &new["country"])
            });
            rates.extend((new["price"] != NONE).then(|| new.clone()));
        }
        Ok(if rates.is_empty() {
            Value::Null
        } else {
            json!({ "currency": currency, "rates": rates })
        })
    }
}

pub(super) async fn show(client: &Client, named: Option<&str>, json: bool) -> Result<()> {
    let (_, mut account) = read(client, named).await?;
    if json {
        return Ok(output::print_json(&account)?);
    }
    rules::describe_hours(&mut account);
    output::print_record(&account, &[&super::COLUMNS[..], &RULES].concat(), false)?;
    if let Some(rates) = account["prices"]["rates"].as_array() {
        output::print(&format!("\n{}", output::table(rates, &PRICES)))?;
    }
    Ok(())
}

/// Returns a client that acts for an account, and all settings of the account.
async fn read(client: &Client, named: Option<&str>) -> Result<(Client, Value)> {
    let answer = client.get_operations("/accounts").await?;
    let all = answer["data"]
        .as_array()
        .map(Vec::as_slice)
        .unwrap_or_default();
    let is_meant = |it: &&Value| {
        named.map_or(all.len() == 1, |named| {
            it["name"] == named || it["id"].as_u64() == named.parse().ok()
        })
    };
    let mut account = all
        .iter()
        .find(is_meant)
        .context("name one of the accounts in `zajil account list`")?
        .clone();
    let client = client.for_account(account["id"].as_u64().unwrap_or_default());
    let settings = client.call_dashboard(Method::GET, "/account", None).await?;
    for (name, value) in settings["data"].as_object().into_iter().flatten() {
        account[name] = value.clone();
    }
    Ok((client, account))
}

fn price(text: &str) -> Result<Value, String> {
    let wrong = || {
        format!(
            "must be like marketing:SA=0.05, with one of {}",
            PriceCategory::ALL.map(PriceCategory::label).join(", ")
        )
    };
    let (key, price) = text.split_once('=').ok_or_else(wrong)?;
    let (category, country) = key
        .split_once(':')
        .map_or((key, None), |(it, to)| (it, Some(to.to_uppercase())));
    let category = PriceCategory::parse(category).ok_or_else(wrong)?.label();
    Ok(json!({ "category": category, "country": country, "price": price }))
}
