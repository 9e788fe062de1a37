//! `zajil account`: creates, lists, changes and deletes accounts.

use anyhow::Result;
use clap::{Subcommand, ValueEnum};
use serde::Serialize;
use zajil_contract::operations::{
    AccountChange, AccountDetail, ChangeAccount, CreateAccount, ListAccounts, NewAccount,
    SuspendAccount, Suspension,
};
use zajil_contract::words::OptOutScope;
use zajil_tasks::boxed;

use super::report::ReportOptions;
use super::{OperatorArgs, connect, examples};
use crate::client::{Client, NodeClient};
use crate::exit::UsageError;
use crate::output::{self, Column, columns, shown};
use crate::settings::Settings;

mod campaigns;
mod delete;
mod usage;

const COLUMNS: &[Column<AccountDetail>] = columns! { |account|
    "account" => account.id,
    "name" => account.name,
    "on ambiguous" => account.on_ambiguous,
    "stop words" => account.stop_words,
    "country" => account.country,
    "ambiguous words stop" => account.ambiguous_words_stop,
    "possible opt-outs stop marketing" => account.possible_opt_outs_stop_marketing,
    "opt-out confirmation" => account.opt_out_confirmation,
    "suspended" => account.suspended,
    "max key limit" => account.max_rate_limit,
    "max numbers" => account.max_instances,
    "max daily cap" => account.max_daily_cap,
};

const OTHER_SETTINGS: [&str; 11] = [
    "max_key_limit",
    "max_numbers",
    "max_daily_cap",
    "RuleOptions",
    "stop_words",
    "ambiguous_words_stop",
    "possible_opt_outs_stop",
    "opt_out_confirmation",
    "country",
    "marketing_cap",
    "list_language",
];

/// Subcommands of `zajil account`.
#[derive(Debug, Subcommand)]
pub enum AccountAction {
    /// Create an account and print its id.
    #[command(after_help = examples(&["zajil account create bakery --country SA"]))]
    Create {
        /// Name of the account.
        name: String,
        /// What to do when Zajil cannot tell whether WhatsApp has accepted a message. A single
        /// message can override this choice.
        #[arg(long, value_enum)]
        on_ambiguous: Option<OnAmbiguous>,
        /// Country of phone numbers without a country code, such as SA.
        #[arg(long)]
        country: Option<String>,
    },
    /// List all accounts, oldest first.
    List,
    /// Show an account, with its default rules for campaigns and its prices.
    #[command(after_help = examples(&["zajil account show"]))]
    Show {
        /// Name or id of the account. Optional if there is only one.
        #[arg(id = "name", value_name = "ACCOUNT")]
        account: Option<String>,
    },
    /// Suspend an account: stop its sending, and block its API keys and users. Incoming replies are
    /// still stored.
    Suspend {
        /// Name or id of the account.
        #[arg(id = "name", value_name = "ACCOUNT")]
        account: String,
    },
    /// End the suspension of an account.
    Resume {
        /// Name or id of the account.
        #[arg(id = "name", value_name = "ACCOUNT")]
        account: String,
    },
    /// Give an account another name.
    #[command(after_help = examples(&["zajil account rename default agency"]))]
    Rename {
        /// Name or id of the account.
        #[arg(value_name = "ACCOUNT")]
        named: String,
        /// New name.
        name: String,
    },
    /// Delete a suspended account for good. Only its usage and its audit log stay.
    ///
    /// Delivery statuses and STOP replies that arrive after the deletion are lost, so wait a few
    /// days after the suspension.
    #[command(after_help = examples(&["zajil account delete bakery"]))]
    Delete(delete::DeleteArgs),
    /// Show what each account has sent in a period, including deleted accounts.
    #[command(after_help = examples(&["zajil account usage --period last_month --real-only"]))]
    Usage(ReportOptions),
    /// Change an account's settings, limits and default rules for campaigns. For its prices, see
    /// `zajil price`.
    #[command(after_help = examples(&[
        "zajil account update --country SA --marketing-cap 2/7d",
        "zajil account update --hours 'sun-thu 09:00-21:00'",
    ]))]
    #[command(name = "update")]
    Set {
        /// Name or id of the account. Optional if there is only one.
        #[arg(id = "name", value_name = "ACCOUNT")]
        account: Option<String>,
        /// What to do when Zajil cannot tell whether WhatsApp has accepted a message. A single
        /// message can override this choice.
        #[arg(long, value_enum, required_unless_present_any = OTHER_SETTINGS)]
        on_ambiguous: Option<OnAmbiguous>,
        /// Your own words that opt a person out, separated by commas. The built-in words, such as
        /// STOP, keep working. Your words also apply to replies that have already arrived. The list
        /// replaces your previous list. To clear the list, give an empty value ("").
        #[arg(long, value_name = "WORDS")]
        stop_words: Option<String>,
        /// What to block when a person replies with an ambiguous word such as "cancel", which could
        /// mean "unsubscribe" or just "cancel my order". With `all`, Zajil opts the person out of
        /// all messages at once. With `marketing`, the default, Zajil lists the reply as a possible
        /// opt-out for you to confirm or dismiss. Until you decide, Zajil blocks marketing, unless
        /// you have set --possible-opt-outs-stop to `nothing`.
        #[arg(long, value_parser = OptOutScope::WORDS.to_vec(), value_name = "SCOPE")]
        ambiguous_words_stop: Option<String>,
        /// What to block while a possible opt-out is waiting for you to confirm or dismiss it. A
        /// possible opt-out is a reply that probably asks you to stop.
        #[arg(long, value_parser = ["marketing", "nothing"], value_name = "WHAT")]
        possible_opt_outs_stop: Option<String>,
        /// Confirmation that Zajil sends once to a person whose reply has opted them out. An empty
        /// value ("") turns it off.
        #[arg(long, value_name = "TEXT")]
        opt_out_confirmation: Option<String>,
        /// Country to assume for phone numbers without a country code, such as SA. An empty value
        /// ("") clears it.
        #[arg(long)]
        country: Option<String>,
        /// Maximum number of requests per hour for each API key of the account, including existing
        /// keys. 0 removes this limit.
        #[arg(long, value_name = "REQUESTS")]
        max_key_limit: Option<u64>,
        /// Most numbers that the account may have, including simulated ones. 0 removes this limit.
        #[arg(long, value_name = "COUNT")]
        max_numbers: Option<u64>,
        /// Highest daily cap of each number of the account, including existing numbers. 0 removes
        /// this limit.
        #[arg(long, value_name = "MESSAGES")]
        max_daily_cap: Option<u64>,
        /// Rules for new campaigns.
        #[command(flatten)]
        campaigns: Box<campaigns::CampaignOptions>,
    },
}

/// What to do with a message whose send outcome is unknown.
#[derive(Clone, Copy, Debug, Serialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum OnAmbiguous {
    /// Give the message the status `unknown`, and do not send it again.
    Unknown,
    /// Send the message again. The recipient may get it twice.
    Resend,
}

impl AccountAction {
    /// The account that was typed. `delete` is left out, because it also asks for the exact name.
    fn named(&self) -> Option<&str> {
        match self {
            Self::Show { account } | Self::Set { account, .. } => account.as_deref(),
            Self::Suspend { account }
            | Self::Resume { account }
            | Self::Rename { named: account, .. } => Some(account.as_str()),
            Self::Create { .. } | Self::List | Self::Delete(_) | Self::Usage(_) => None,
        }
    }
}

/// Refuses the id of one account that is also the name of another. The node cannot refuse it,
/// because programs and the console rely on an id always selecting its account.
async fn refuse_ambiguous(client: &NodeClient, named: &str) -> Result<()> {
    let Ok(id) = named.parse::<u64>() else {
        return Ok(());
    };
    let accounts = client.call(ListAccounts::call()).await?.data;
    let by_id = accounts.iter().find(|account| account.id == id);
    let by_name = accounts.iter().find(|account| account.name == named);
    match by_id.zip(by_name) {
        Some((first, second)) if first.id != second.id => Err(UsageError(format!(
            "{named} is the id of one account and the name of another: write `{}` for the first, \
             or {} for the second",
            shown(&first.name),
            second.id
        ))
        .into()),
        _ => Ok(()),
    }
}

fn split_words(text: &str) -> Vec<&str> {
    let words = text.split([',', '،']).map(str::trim);
    words.filter(|word| !word.is_empty()).collect()
}

async fn suspend(client: &NodeClient, account: &str, suspended: bool, json: bool) -> Result<()> {
    let body = Suspension::fields()
        .account_id(account)
        .suspended(suspended);
    let reply = client.call(SuspendAccount::call(body)).await?;
    output::warnings(&reply);
    output::print_record(&reply, COLUMNS, json)
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, mut args: OperatorArgs<AccountAction>) -> Result<()> {
    if let AccountAction::Show { account } | AccountAction::Set { account, .. } = &mut args.action {
        let option = args.target.account.take();
        *account = account.take().or(option);
    }
    let client = connect(settings, &args.target)?;
    let json = args.target.json;
    if let Some(named) = args.action.named() {
        refuse_ambiguous(&client, named).await?;
    }
    let reply = match args.action {
        AccountAction::Show { account } => {
            return campaigns::show(&client, account.as_deref(), json).await;
        }
        AccountAction::Suspend { account } => return suspend(&client, &account, true, json).await,
        AccountAction::Resume { account } => return suspend(&client, &account, false, json).await,
        AccountAction::Delete(options) => return delete::run(&client, options, json).await,
        AccountAction::Usage(options) => return usage::run(&client, options, json).await,
        AccountAction::Rename { named, name } => {
            let body = AccountChange::fields().account_id(named).name(name);
            client.call(ChangeAccount::call(body)).await?
        }
        AccountAction::List => {
            let accounts = client.call(ListAccounts::call()).await?;
            return output::print_table(&accounts, COLUMNS, json);
        }
        AccountAction::Create {
            name,
            on_ambiguous,
            country,
        } => {
            let body = NewAccount::fields()
                .name(name)
                .on_ambiguous(on_ambiguous)
                .country(country);
            client.call(CreateAccount::call(body)).await?
        }
        AccountAction::Set {
            account,
            on_ambiguous,
            stop_words,
            ambiguous_words_stop,
            possible_opt_outs_stop,
            opt_out_confirmation,
            country,
            max_key_limit,
            max_numbers,
            max_daily_cap,
            campaigns,
        } => {
            let stops_marketing = possible_opt_outs_stop.map(|what| what == "marketing");
            let change = AccountChange::fields()
                .on_ambiguous(on_ambiguous)
                .stop_words(stop_words.as_deref().map(split_words))
                .max_rate_limit(max_key_limit)
                .max_instances(max_numbers)
                .max_daily_cap(max_daily_cap)
                .ambiguous_words_stop(ambiguous_words_stop)
                .possible_opt_outs_stop_marketing(stops_marketing)
                .opt_out_confirmation(opt_out_confirmation)
                .country(country)
                .without_nulls();
            let has_others = !change.is_empty();
            let change = ChangeAccount::call(change.account_id(&account));
            if campaigns.are_given() {
                campaigns.apply(&client, account.as_deref()).await?;
                if has_others {
                    output::warnings(&client.call(change).await?);
                }
                return campaigns::show(&client, account.as_deref(), json).await;
            }
            client.call(change).await?
        }
    };
    output::warnings(&reply);
    output::print_record(&reply, COLUMNS, json)
}
