//! `zajil opt-out`: lists recipients who opted out, opts others out, and removes opt-outs.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use zajil_contract::opt_outs::{
    CreateSuppression, DeleteSuppression, ExportSuppressions, ImportSuppressions, ListSuppressions,
    NewSuppression, Suppression,
};
use zajil_contract::words::OptOutScope;
use zajil_tasks::boxed;

use super::download::{Readers, download};
use super::filter::FilterArgs;
use super::list_file::HiddenRows;
use super::list_file::import::ImportFile;
use super::{SharedArgs, at_least_one, connect_with_key, examples};
use crate::client::{Client, NodeClient};
use crate::input;
use crate::output::{self, Column, columns, shown, shown_time};
use crate::settings::Settings;

mod doubtful;
mod possible;

const COLUMNS: &[Column<Suppression>] = columns! { |opt_out|
    "recipient" => opt_out.phone_number,
    "scope" => opt_out.scope,
    "reason" => opt_out.reason,
    "source" => opt_out.source,
    "created" => shown_time(opt_out.created_at),
};

/// Subcommands of `zajil opt-out`.
#[derive(Debug, Subcommand)]
pub enum SuppressionAction {
    /// List the people who have opted out.
    ///
    /// WhatsApp user ids are listed first, and then phone numbers in descending order. A person who
    /// has both is listed twice. `zajil person show` shows which entries belong to one person.
    #[command(after_help = examples(&[
        "zajil opt-out list",
        "zajil opt-out list --source contact_import",
    ]))]
    List {
        /// List only the opt-outs from this source, such as `reply` or `contact_import`.
        #[arg(long)]
        source: Option<String>,
        /// Maximum number of recipients.
        #[arg(long, default_value_t = 50, value_parser = at_least_one())]
        limit: u32,
    },
    /// Opt people out, so that Zajil stops sending to them.
    #[command(after_help = examples(&[
        r#"zajil opt-out create +966501234567 --reason "Asked by phone""#,
        "zajil opt-out create +966501234567 --scope marketing",
    ]))]
    #[command(name = "create")]
    Add {
        /// Phone numbers or user ids, or `-` to read them from standard input, one on each line.
        #[arg(required = true, value_name = "RECIPIENT")]
        recipients: Vec<String>,
        /// Options for all of them.
        #[command(flatten)]
        options: OptOut,
    },
    /// Opt out everybody in a file. The exit code is 1 if some rows were refused, or if every row
    /// was skipped.
    #[command(after_help = examples(&["zajil opt-out import unsubscribed.csv"]))]
    Import {
        /// The list.
        #[command(flatten)]
        list: ImportFile,
        /// Options for all of them.
        #[command(flatten)]
        options: OptOut,
    },
    /// Download all opt-outs, as a CSV file that you can import again.
    #[command(after_help = examples(&["zajil opt-out export opt-outs.csv"]))]
    Export {
        /// File to create [default: standard output].
        file: Option<PathBuf>,
    },
    /// Delete an opt-out that you have created.
    ///
    /// You cannot delete an opt-out that the person chose themselves. If a reply such as "Cancel"
    /// was mistaken for an opt-out, use `zajil opt-out lift`.
    #[command(after_help = examples(&["zajil opt-out delete +966501234567"]))]
    #[command(name = "delete")]
    Remove {
        /// Phone number or WhatsApp user id of the person.
        recipient: String,
        /// Country to assume if the phone number has no country code, such as SA [default: the
        /// account's country].
        #[arg(long)]
        country: Option<String>,
    },
    #[command(flatten)]
    Possible(possible::PossibleAction),
    #[command(flatten)]
    Doubtful(doubtful::DoubtfulAction),
}

/// Options of `zajil opt-out create` and `import`.
#[derive(Args, Debug)]
pub struct OptOut {
    /// Whether the opt-out blocks all messages or only marketing [default: all, or marketing for an
    /// imported no in a column such as `Accepts Marketing`].
    #[arg(long, value_parser = OptOutScope::WORDS.to_vec())]
    pub scope: Option<String>,
    /// Reason, for your records.
    #[arg(long)]
    pub reason: Option<String>,
    /// Country to assume for phone numbers without a country code, such as SA [default: the
    /// account's country].
    #[arg(long)]
    pub country: Option<String>,
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<SuppressionAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    match args.action {
        SuppressionAction::List { source, limit } => {
            let entries = client
                .list(ListSuppressions::call().source(source), limit as usize)
                .await?;
            output::print_table(&entries, COLUMNS, json)
        }
        SuppressionAction::Add {
            recipients,
            options,
        } => add(&client, input::lines(recipients)?, &options, json).await,
        SuppressionAction::Import { mut list, options } => {
            let call = ImportSuppressions::call()
                .scope(options.scope)
                .reason(options.reason)
                .country(options.country);
            // A filter that somebody forgot must not lose opt-outs.
            list.hidden_rows.get_or_insert(HiddenRows::Include);
            let call = |filter: &FilterArgs, _: &_| {
                call.clone()
                    .only(&filter.only)
                    .date_order(&filter.date_order)
            };
            list.import(&client, call, json).await
        }
        SuppressionAction::Export { file } => {
            let call = ExportSuppressions::call();
            download(&client, call, file.as_deref(), Readers::Owner).await
        }
        SuppressionAction::Possible(action) => possible::run(&client, action, json).await,
        SuppressionAction::Doubtful(action) => doubtful::run(&client, action, json).await,
        SuppressionAction::Remove { recipient, country } => {
            let call = DeleteSuppression::call(&recipient).country(country);
            client.call(call).await?;
            output::print_done(&format!("the opt-out of {recipient} is removed"), json)
        }
    }
}

async fn add(
    client: &NodeClient,
    recipients: Vec<String>,
    options: &OptOut,
    json: bool,
) -> Result<()> {
    let (mut opt_outs, mut values) = (Vec::new(), Vec::new());
    for recipient in recipients {
        let body = NewSuppression::fields()
            .phone_number(&recipient)
            .scope(&options.scope)
            .reason(&options.reason)
            .country(&options.country);
        let reply = client
            .call(CreateSuppression::call(body))
            .await
            .with_context(|| {
                format!("stopped at {recipient}, after {} opt-outs", opt_outs.len())
            })?;
        output::warnings(&reply);
        let missing = shown(&reply.data.missing);
        if !missing.is_empty() {
            output::warning(&format!(
                "{missing} may still send one message to {recipient}"
            ));
        }
        values.push(reply.json());
        opt_outs.push(reply.data);
    }
    let text = output::table(&opt_outs, COLUMNS);
    output::print_either(&values.into(), &text, json)
}
