//! `zajil suppression`: lists recipients who opted out, opts others out, and removes opt-outs.

use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use http::Method;
use serde_json::{Value, json};

use super::list_file::HiddenRows;
use super::list_file::import::ImportFile;
use super::{SharedArgs, connect_with_key};
use crate::cli::Settings;
use crate::client::{Client, encoded};
use crate::input;
use crate::output::{self, Column};

const COLUMNS: [Column; 5] = [
    ("recipient", "/phone_number"),
    ("scope", "/scope"),
    ("reason", "/reason"),
    ("source", "/source"),
    ("created", "/created_at"),
];

/// Subcommands of `zajil suppression`.
#[derive(Debug, Subcommand)]
pub enum SuppressionAction {
    /// List recipients who opted out: user ids, then phone numbers in descending order.
    ///
    /// A person has a row for each of their addresses. `zajil person show` names them all.
    List {
        /// Maximum number of recipients.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
        limit: u32,
    },
    /// Opt recipients out. Afterwards, nothing is sent to them.
    #[command(visible_alias = "create")]
    Add {
        /// Phone numbers or user ids, or `-` to read them from standard input, one on each line.
        #[arg(required = true, value_name = "RECIPIENT")]
        recipients: Vec<String>,
        /// Options for all of them.
        #[command(flatten)]
        options: OptOut,
    },
    /// Opt out all recipients of a list file. Exits with 1 if rows were refused.
    Import {
        /// The list.
        #[command(flatten)]
        list: ImportFile,
        /// Options for all of them.
        #[command(flatten)]
        options: OptOut,
    },
    /// Remove an opt-out. One that the recipient chose cannot be removed.
    #[command(visible_alias = "delete")]
    Remove {
        /// Phone number or user id.
        recipient: String,
        /// Country of a phone number without a country code, such as SA [default: that of the
        /// account].
        #[arg(long)]
        country: Option<String>,
    },
}

/// Options of `zajil suppression add` and `import`.
#[derive(Args, Debug)]
pub struct OptOut {
    /// Messages that the recipients opt out of.
    #[arg(long, default_value = "all", value_parser = ["all", "marketing"])]
    pub scope: String,
    /// Reason, for your records.
    #[arg(long)]
    pub reason: Option<String>,
    /// Country of phone numbers without a country code, such as SA [default: that of the account].
    #[arg(long)]
    pub country: Option<String>,
}

pub async fn run(settings: &Settings, args: SharedArgs<SuppressionAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        SuppressionAction::List { limit } => {
            let entries = client.list("/suppressions", &[], limit).await?;
            output::print_table(&entries, &COLUMNS, json)?;
        }
        SuppressionAction::Add {
            recipients,
            options,
        } => {
            let entries = add(&client, input::lines(recipients)?, &options).await?;
            output::print_table(&entries, &COLUMNS, json)?;
        }
        SuppressionAction::Import { mut list, options } => {
            let query = [
                ("scope", Some(options.scope.as_str())),
                ("reason", options.reason.as_deref()),
                ("country", options.country.as_deref()),
            ];
            // A filter that somebody forgot must not lose opt-outs.
            list.hidden_rows.get_or_insert(HiddenRows::Include);
            list.import(&client, ("/suppressions/import", &query), json)
                .await?;
        }
        SuppressionAction::Remove { recipient, country } => {
            let mut path = format!("/suppressions/{}", encoded(&recipient));
            if let Some(country) = country {
                path = format!("{path}?country={}", encoded(&country));
            }
            client.call_shared(Method::DELETE, &path, None).await?;
            output::print_done(&format!("the opt-out of {recipient} is removed"), json)?;
        }
    }
    Ok(())
}

async fn add(client: &Client, recipients: Vec<String>, options: &OptOut) -> Result<Value> {
    let mut entries = Vec::new();
    for recipient in recipients {
        let body = json!({
            "phone_number": recipient,
            "scope": options.scope,
            "reason": options.reason,
            "country": options.country,
        });
        let answer = client.call_shared(Method::POST, "/suppressions", Some(body));
        let mut answer = answer.await.with_context(|| {
            let done = entries.len();
            format!("stopped at {recipient}, after {done} opt-outs")
        })?;
        output::warnings(&answer);
        let missing = output::format_value(&answer, "/data/missing");
        if !missing.is_empty() {
            output::warning(&format!(
                "{missing} may still send one message to {recipient}"
            ));
        }
        entries.push(answer["data"].take());
    }
    Ok(entries.into())
}
