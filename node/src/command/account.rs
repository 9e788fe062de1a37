//! `zajil account`: creates, lists and changes accounts.

use anyhow::Result;
use clap::{Subcommand, ValueEnum};
use http::Method;
use serde_json::json;

use super::{OperatorArgs, connect};
use crate::cli::Settings;
use crate::client::Client;
use crate::output::{self, Column};

mod campaigns;

const COLUMNS: [Column; 9] = [
    ("account", "/id"),
    ("name", "/name"),
    ("on ambiguous", "/on_ambiguous"),
    ("stop words", "/stop_words"),
    ("country", "/country"),
    ("ambiguous words stop", "/ambiguous_words_stop"),
    ("opt-out confirmation", "/opt_out_confirmation"),
    ("suspended", "/suspended"),
    ("max key limit", "/max_rate_limit"),
];

const OTHER_SETTINGS: [&str; 8] = [
    "max_key_limit",
    "RuleOptions",
    "currency",
    "prices",
    "stop_words",
    "ambiguous_words_stop",
    "opt_out_confirmation",
    "country",
];

/// Subcommands of `zajil account`.
#[derive(Debug, Subcommand)]
pub enum AccountAction {
    /// Create an account and print its id.
    Create {
        /// Name of the account.
        #[arg(long)]
        name: String,
        /// Default for messages whose send outcome is unknown. A message can override it.
        #[arg(long, value_enum)]
        on_ambiguous: Option<OnAmbiguous>,
        /// Country of phone numbers without a country code, such as SA.
        #[arg(long)]
        country: Option<String>,
    },
    /// List all accounts, oldest first.
    List,
    /// Show an account, with its rules for new batches and its prices.
    Show {
        /// Id or name of the account. Optional if there is only one.
        account: Option<String>,
    },
    /// Refuse the keys and users of an account, and stop its sending. Replies are still stored.
    Suspend {
        /// Id or name of the account.
        #[arg(id = "name", value_name = "ACCOUNT")]
        account: String,
    },
    /// End the suspension of an account.
    Resume {
        /// Id or name of the account.
        #[arg(id = "name", value_name = "ACCOUNT")]
        account: String,
    },
    /// Change an account, its rules for new batches, or its prices.
    Set {
        /// Id or name of the account. Optional if there is only one.
        account: Option<String>,
        /// Default for messages whose send outcome is unknown. A message can override it.
        #[arg(long, value_enum, required_unless_present_any = OTHER_SETTINGS)]
        on_ambiguous: Option<OnAmbiguous>,
        /// Replies that opt people out, in addition to the built-in ones, separated by commas. They
        /// replace the previous list; an empty text clears it.
        #[arg(long, value_name = "WORDS")]
        stop_words: Option<String>,
        /// What replies such as "cancel" stop, which may be meant for an order.
        #[arg(long, value_parser = ["all", "marketing"], value_name = "SCOPE")]
        ambiguous_words_stop: Option<String>,
        /// Text that a person gets once, after a reply that opts them out. An empty text clears it.
        #[arg(long, value_name = "TEXT")]
        opt_out_confirmation: Option<String>,
        /// Country of phone numbers without a country code, such as SA. An empty text clears it.
        #[arg(long)]
        country: Option<String>,
        /// Most requests per hour that each API key may make, also an existing one. 0 removes it.
        #[arg(long, value_name = "REQUESTS")]
        max_key_limit: Option<u64>,
        /// Rules for new batches, and prices.
        #[command(flatten)]
        campaigns: Box<campaigns::CampaignOptions>,
    },
}

/// What to do with a message whose send outcome is unknown.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum OnAmbiguous {
    /// Settle it as `unknown`. It is not sent again.
    Unknown,
    /// Send it again. The recipient may get it twice.
    Resend,
}

impl OnAmbiguous {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Resend => "resend",
        }
    }
}

fn words(text: &str) -> Vec<&str> {
    let words = text.split([',', '،']).map(str::trim);
    words.filter(|word| !word.is_empty()).collect()
}

async fn suspend(client: &Client, account: &str, suspended: bool, json: bool) -> Result<()> {
    let answer = client
        .operations(
            "/accounts/suspension",
            json!({ "account_id": account, "suspended": suspended }),
        )
        .await?;
    output::warnings(&answer);
    Ok(output::print_record(&answer["data"], &COLUMNS, json)?)
}

pub async fn run(settings: &Settings, args: OperatorArgs<AccountAction>) -> Result<()> {
    let client = connect(settings, &args.target)?;
    let json = args.target.json;
    let (method, body) = match args.action {
        AccountAction::Show { account } => {
            return campaigns::show(&client, account.as_deref(), json).await;
        }
        AccountAction::Suspend { account } => return suspend(&client, &account, true, json).await,
        AccountAction::Resume { account } => return suspend(&client, &account, false, json).await,
        AccountAction::List => {
            let answer = client.get_operations("/accounts").await?;
            output::print_table(&answer["data"], &COLUMNS, json)?;
            return Ok(());
        }
        AccountAction::Create {
            name,
            on_ambiguous,
            country,
        } => {
            let on_ambiguous = on_ambiguous.map(OnAmbiguous::as_str);
            let body = json!({ "name": name, "on_ambiguous": on_ambiguous, "country": country });
            (Method::POST, body)
        }
        AccountAction::Set {
            account,
            on_ambiguous,
            stop_words,
            ambiguous_words_stop,
            opt_out_confirmation,
            country,
            max_key_limit,
            campaigns,
        } => {
            let has_others = on_ambiguous.is_some()
                || max_key_limit.is_some()
                || [
                    &stop_words,
                    &ambiguous_words_stop,
                    &opt_out_confirmation,
                    &country,
                ]
                .iter()
                .any(|it| it.is_some());
            let words = stop_words.as_deref().map(words);
            let body = json!({
                "account_id": account,
                "on_ambiguous": on_ambiguous.map(OnAmbiguous::as_str),
                "stop_words": words,
                "max_rate_limit": max_key_limit,
                "ambiguous_words_stop": ambiguous_words_stop,
                "opt_out_confirmation": opt_out_confirmation,
                "country": country,
            });
            if campaigns.are_given() {
                campaigns.apply(&client, account.as_deref()).await?;
                if has_others {
                    client.change("/accounts", Method::PATCH, body).await?;
                }
                return campaigns::show(&client, account.as_deref(), json).await;
            }
            (Method::PATCH, body)
        }
    };
    let answer = client.change("/accounts", method, body).await?;
    output::print_record(&answer["data"], &COLUMNS, json)?;
    Ok(())
}
