//! The rules for new batches and the prices in `zajil account`.

use anyhow::{Context, Result};
use clap::Args;
use zajil_contract::accounts::{AccountSettings, AccountSettingsChange, GetAccount, UpdateAccount};
use zajil_contract::operations::{AccountDetail, ListAccounts};
use zajil_contract::route::Fields;
use zajil_model::opt_outs::marketing_cap::MarketingCap;

use crate::client::{Client, Entry, NodeClient, entries};
use crate::command::batch::hours;
use crate::command::batch::rules::{NONE, RuleOptions};
use crate::command::{given, price, rate};
use crate::output::{self, Column, columns};

const RULES: &[Column<AccountSettings>] = columns! { |account|
    "hours" => hours::describe(account.sending_hours.as_ref()),
    "rate" => rate::describe(account.rate.as_ref()),
    "auto pause" => account.auto_pause,
    "marketing cap" => account.marketing_cap.map(|cap| MarketingCap::from(cap).to_string()),
    "list language" => account.list_language,
    "currency" => account.prices.as_ref().map(|prices| &prices.currency),
};

/// Settings for campaigns.
#[derive(Args, Debug)]
pub struct CampaignOptions {
    /// Rules for new campaigns.
    #[command(flatten)]
    pub rules: RuleOptions,
    /// Maximum number of marketing messages that one person gets in a period. For example, 2/7d
    /// allows two messages in seven days. `none` removes the cap.
    #[arg(long, value_name = "MESSAGES/DAYSd", value_parser = marketing_cap)]
    pub marketing_cap: Option<CapChoice>,
    /// Language for formatting the amounts and dates that Zajil inserts from a workbook into
    /// messages, such as pt-BR. If a cell's format in the workbook specifies a language, Zajil uses
    /// that language instead. `none` removes the setting.
    #[arg(long, value_name = "LANGUAGE")]
    pub list_language: Option<String>,
}

/// `None` removes the cap.
type CapChoice = Option<MarketingCap>;

impl CampaignOptions {
    pub(super) fn are_given(&self) -> bool {
        !self.rule_changes().is_empty()
    }

    pub(super) async fn apply(&self, client: &NodeClient, named: Option<&str>) -> Result<()> {
        let client = client.for_account(find(client, named).await?.data.id);
        let change = UpdateAccount::call(self.rule_changes());
        output::warnings(&client.call(change).await?);
        Ok(())
    }

    fn rule_changes(&self) -> Fields<AccountSettingsChange> {
        let language = self.list_language.as_ref();
        given!(
            AccountSettingsChange::fields(),
            list_language = language.map(|name| (name != NONE).then_some(name)),
            marketing_cap = self.marketing_cap,
            sending_hours = self.rules.sending_hours(),
            rate = &self.rules.rate,
            auto_pause = &self.rules.auto_pause
        )
    }
}

pub(super) async fn show(client: &NodeClient, named: Option<&str>, json: bool) -> Result<()> {
    let account = find(client, named).await?;
    let client = client.for_account(account.data.id);
    let settings = client.call(GetAccount::call()).await?;
    let mut fields = output::fields(&account.data, super::COLUMNS);
    fields.extend(output::fields(&settings.data, RULES));
    let mut text = vec![output::aligned(&fields)];
    text.extend(price::tables(&settings.data));
    let both = output::merged(account.json, settings.json());
    output::print_either(&both, &text.join("\n"), json)
}

async fn find(client: &NodeClient, named: Option<&str>) -> Result<Entry<AccountDetail>> {
    let accounts = client.call(ListAccounts::call()).await?;
    let is_only = accounts.data.len() == 1;
    let is_meant = |account: &AccountDetail| {
        named.map_or(is_only, |named| {
            account.name == named || named.parse() == Ok(account.id)
        })
    };
    let found = entries(accounts).find(|account| is_meant(&account.data));
    found.context("name one of the accounts in `zajil account list`")
}

fn marketing_cap(text: &str) -> Result<CapChoice, String> {
    let cap = (text != NONE).then(|| text.parse());
    cap.transpose()
        .map_err(|error| format!("{error}; or `{NONE}`"))
}
