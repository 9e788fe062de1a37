//! `zajil campaign`: sends messages to the recipients in a file, and manages batches.

use std::path::PathBuf;

use anyhow::Result;
use clap::Subcommand;
use zajil_contract::batches::{
    AcceptBatchTemplate, BatchDetail, GetBatchRefusals, GetBatchReport, TemplateAcceptance,
};
use zajil_contract::route::{Call, JsonRoute};
use zajil_tasks::boxed;

use super::download::{Readers, download};
use super::{SharedArgs, connect_with_key, examples, lookup};
use crate::client::{Client, NodeClient};
use crate::output;
use crate::settings::Settings;
use attempts::{Control, Scope};

mod attempts;
mod audience;
mod auto_pause;
mod confirm;
pub(super) mod hours;
mod list;
mod preview;
mod progress;
mod refusals;
mod results;
mod retry;
pub(super) mod rules;
pub mod screen;
mod send;
mod set;
mod start;
mod test_send;
mod translations;
mod upload;

/// Subcommands of `zajil campaign`.
#[derive(Debug, Subcommand)]
pub enum BatchAction {
    /// Send a message to every recipient in a file, and show the progress until the campaign ends.
    ///
    /// The file can be CSV, a workbook (.xlsx, .xls, .ods) or JSON. Its first row has the column
    /// names. One column contains the phone numbers, and you can insert the other columns into the
    /// message as {{column}}. To continue an interrupted upload, use --resume.
    ///
    /// If you press Ctrl-C after the start, the command exits but the campaign keeps running. The
    /// exit code is 1 if the campaign is paused automatically, or if all its messages have failed.
    #[command(after_help = examples(&[
        r#"zajil campaign send guests.csv --number shop --content "Dear {{name}}, welcome""#,
        "zajil campaign send customers.xlsx --number shop --template autumn_offer \\\n  \
         --parameter '1={{name}}' --dry-run",
        "zajil campaign send --group Regulars --number shop --template opening_hours --draft",
    ]))]
    Send(Box<send::SendArgs>),
    /// List the latest campaigns, newest first, with their message counts.
    #[command(after_help = examples(&["zajil campaign list", "zajil campaign list --search eid"]))]
    List {
        /// List only the campaigns whose name contains this text.
        #[arg(long, value_name = "TEXT")]
        search: Option<String>,
    },
    /// Show a campaign's progress, why messages are waiting or have failed, and what you can do.
    #[command(after_help = examples(&[
        "zajil campaign show guests",
        "zajil campaign show 4711 --follow",
    ]))]
    Show {
        /// Name or id of the campaign.
        campaign: String,
        /// Keep showing the progress until the campaign ends. If Zajil pauses the campaign
        /// automatically, the exit code is 1.
        #[arg(long)]
        follow: bool,
        /// Also include the follow-up campaigns. Each recipient in the list is counted once, with
        /// their best result. With `false`, show only the original campaign, or only the retry whose
        /// id you give [default: the campaign with its retries. With --json, an id selects one
        /// attempt].
        #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
        #[arg(default_missing_value = "true")]
        with_attempts: Option<bool>,
    },
    /// Change a draft, or change the sending rules of a running campaign.
    ///
    /// If you change the text, the audience or the exclusions of a draft, Zajil replaces the draft
    /// with a new one, and the command prints the new id.
    #[command(after_help = examples(&[
        "zajil campaign update guests --rate 600/min",
        "zajil campaign update guests --start-at 2027-03-12T09:00:00+03:00",
    ]))]
    #[command(name = "update")]
    Set(Box<set::SetArgs>),
    /// Send a test message to up to five people, such as yourself. The message is filled in with
    /// the values from one row of the list.
    #[command(after_help = examples(&["zajil campaign test guests +966501234567"]))]
    Test(test_send::TestArgs),
    /// Start sending a campaign that is still a draft.
    ///
    /// The exit code is 1 if the campaign is paused after the command, and so sends nothing.
    #[command(after_help = examples(&["zajil campaign start guests"]))]
    Start {
        /// Name or id of the campaign.
        campaign: String,
        /// Refuse to start if the campaign has more recipients than this [default: the limit that
        /// is set on the campaign].
        #[arg(long, value_name = "COUNT")]
        max_people: Option<u64>,
    },
    /// Prepare a new campaign that retries the failed and expired messages of a campaign that has
    /// ended.
    ///
    /// The new campaign is a draft until you start it. It never includes a message that may have
    /// been delivered, or a message that another retry already includes.
    #[command(after_help = examples(&[
        "zajil campaign retry guests --dry-run",
        "zajil campaign retry guests --reason cancelled",
    ]))]
    Retry(retry::RetryArgs),
    /// Pause a campaign. Its messages wait until you resume it.
    #[command(after_help = examples(&["zajil campaign pause guests"]))]
    Pause {
        /// Name or id of the campaign.
        campaign: String,
    },
    /// Resume a paused campaign.
    #[command(after_help = examples(&["zajil campaign resume guests"]))]
    Resume {
        /// Name or id of the campaign.
        campaign: String,
    },
    /// Continue a campaign with the new text of its edited template.
    ///
    /// A campaign that the edit has paused resumes, and one that it has kept from starting starts.
    #[command(after_help = examples(&["zajil campaign accept-template guests 3f9a01c2"]))]
    AcceptTemplate {
        /// Name or id of the campaign.
        campaign: String,
        /// Version of the new text. `zajil campaign show` prints it with both texts.
        version: String,
    },
    /// Cancel all waiting messages of a campaign, and its automatic retries.
    #[command(after_help = examples(&["zajil campaign cancel guests"]))]
    Cancel {
        /// Name or id of the campaign.
        campaign: String,
    },
    /// Write a CSV report with the result for each recipient of a campaign.
    #[command(after_help = examples(&[
        "zajil campaign report guests report.csv --excel",
        "zajil campaign report guests --status failed",
    ]))]
    Report {
        /// Name or id of the campaign.
        campaign: String,
        /// File to create, or `-` for standard output [default: -].
        file: Option<PathBuf>,
        /// Write only the rows that were refused during the upload, with the reasons.
        #[arg(long)]
        refused: bool,
        /// Write only the messages with this status, such as failed.
        #[arg(long, conflicts_with = "refused")]
        status: Option<String>,
        /// Write the CSV for Excel, so that phone numbers and Arabic text display correctly and no
        /// cell is run as a formula.
        #[arg(long)]
        excel: bool,
        /// Like --excel, but with semicolons between the cells. Use this if your Excel shows the
        /// whole report in one column.
        #[arg(long)]
        semicolons: bool,
        /// Write the rows in the order of the uploaded list. Without this option, the newest
        /// message comes first.
        #[arg(long, conflicts_with = "refused")]
        list_order: bool,
        /// Add the columns of the uploaded list, and write the rows in the order of that list.
        #[arg(long, conflicts_with = "refused")]
        list_columns: bool,
        /// Add every row that became no message although it has no errors, with its line and its
        /// reason, such as duplicate, not_in_filter or never_asked.
        #[arg(long, conflicts_with = "refused")]
        left_out: bool,
        /// Add the clicks, purchases and revenue that your site has reported.
        #[arg(long, conflicts_with = "refused")]
        conversions: bool,
        /// Add the answers to a Flow, with a column for each field. An API key needs the permission
        /// read_messages for this.
        #[arg(long, conflicts_with = "refused")]
        flow_answers: bool,
        /// Write times in this time zone, such as Asia/Riyadh, and in a format that spreadsheets
        /// understand.
        #[arg(long, value_name = "ZONE", conflicts_with = "refused")]
        time_zone: Option<String>,
        /// Also include the follow-up campaigns, and write only the best result for each recipient
        /// in the list. With `false`, write only the original campaign, or only the retry whose id
        /// you give [default: the campaign with its retries. With --json, an id selects one
        /// attempt].
        #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
        #[arg(default_missing_value = "true", conflicts_with = "refused")]
        with_attempts: Option<bool>,
    },
}

#[boxed(?Send)]
pub async fn run(settings: &Settings, args: SharedArgs<BatchAction>) -> Result<()> {
    let client = connect_with_key(settings, &args.target, args.access)?;
    let json = args.target.json;
    let find = async |campaign: String| lookup::campaign(&client, &campaign).await;
    let current = async |campaign: String| find(campaign).await?.current();
    match args.action {
        BatchAction::Send(args) => send::send(&client, *args, json).await,
        BatchAction::List { search } => list::run(&client, search.as_deref(), json).await,
        BatchAction::Show {
            campaign,
            follow: true,
            with_attempts,
        } => attempts::follow(&client, &find(campaign).await?, with_attempts, json).await,
        BatchAction::Show {
            campaign,
            with_attempts,
            ..
        } => attempts::show(&client, &find(campaign).await?, with_attempts, json).await,
        BatchAction::Start {
            campaign,
            max_people,
        } => start::run(&client, current(campaign).await?, max_people, json).await,
        BatchAction::Set(args) => set::run(&client, *args, json).await,
        BatchAction::Test(args) => test_send::run(&client, args, json).await,
        BatchAction::Retry(args) => retry::run(&client, args, json).await,
        BatchAction::Pause { campaign } => {
            attempts::control(&client, &find(campaign).await?, Control::Pause, json).await
        }
        BatchAction::Resume { campaign } => {
            attempts::control(&client, &find(campaign).await?, Control::Resume, json).await
        }
        BatchAction::AcceptTemplate { campaign, version } => {
            let body = TemplateAcceptance::fields().version(version);
            show(
                &client,
                AcceptBatchTemplate::call(current(campaign).await?, body),
                json,
            )
            .await
        }
        BatchAction::Cancel { campaign } => {
            attempts::control(&client, &find(campaign).await?, Control::Cancel, json).await
        }
        BatchAction::Report {
            campaign,
            file,
            refused,
            status,
            excel,
            semicolons,
            list_order,
            list_columns,
            left_out,
            conversions,
            flow_answers,
            time_zone,
            with_attempts,
        } => {
            let campaign = find(campaign).await?;
            let (id, file) = (campaign.first, file.as_deref());
            let scope = Scope::of(&campaign, with_attempts, json);
            let format = semicolons
                .then_some("excel_semicolon")
                .or(excel.then_some("excel"));
            if refused {
                let call = GetBatchRefusals::call(id).format(format);
                download(&client, call, file, Readers::Anybody).await
            } else {
                let call = GetBatchReport::call(id)
                    .format(format)
                    .status(status)
                    .order(list_order.then_some("list"))
                    .columns(list_columns.then_some("list"))
                    .time_zone(time_zone)
                    .left_out(left_out.then_some(true))
                    .conversions(conversions.then_some(true))
                    .flow_answers(flow_answers.then_some(true))
                    .with_retries((scope == Scope::Retries).then_some(true))
                    .with_attempts((scope == Scope::Attempts).then_some(true));
                let readers = if flow_answers {
                    Readers::Owner
                } else {
                    Readers::Anybody
                };
                download(&client, call, file, readers).await
            }
        }
    }
}

/// Calls a route, and prints the batch that it returns.
async fn show<R: JsonRoute<Data = BatchDetail>>(
    client: &NodeClient,
    call: Call<R>,
    json: bool,
) -> Result<()> {
    let batch = client.call(call).await?;
    output::warnings(&batch);
    output::print_reply(&batch, json, screen::text)
}
