//! Responses about the overview.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::batches::{BatchDetail, BatchPause, BatchSummary, Cost};
use crate::channel_templates::TemplateComponents;
use crate::instances::{HoldShown, InstanceName, InstanceSummary};
use crate::messages::MessageSummary;
use crate::reports::{ReportDay, ReportFigures};
use crate::stats::Counts;
use crate::time::ApiTime;

/// An account at a glance.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Overview {
    /// Messages that were created on this UTC day, by status.
    #[schema(value_type = BTreeMap<String, u64>)]
    pub today: Counts,
    /// Count of the messages that retention has not deleted yet.
    pub total: u64,
    /// Messages without a final status, except those of drafts.
    pub waiting: u64,
    /// The last hour, oldest first. A node forgets its counts when it ends.
    pub minutes: Vec<MinuteFigures>,
    /// Whether `minutes` lacks the counts of a node that does not respond.
    pub is_partial: bool,
    /// How many numbers there are.
    pub instances: usize,
    /// The first ten numbers with a problem or a warning.
    pub troubled: Vec<TroubledInstance>,
    /// How many such numbers there are.
    pub troubled_count: usize,
    /// Up to ten campaigns: those that paused by themselves, then running, paused and scheduled
    /// ones.
    pub batches: Vec<CountedBatch>,
    /// Whether one of the newest ten campaigns was started.
    pub has_started_batch: bool,
    /// Whether one of the newest 50 campaigns was started with a number that is not simulated.
    #[serde(default)]
    pub has_started_real_batch: bool,
    /// Whether a number is not simulated.
    pub has_real_instance: bool,
    /// A simulated number that can send.
    pub simulator: Option<InstanceName>,
    /// The last 30 days, ending with today.
    #[serde(default)]
    pub days: Vec<DayFigures>,
    /// Of the newest 50 campaigns, the five that ended last after a start.
    #[serde(default)]
    pub ended_batches: Vec<CountedBatch>,
}

/// The outcomes of one UTC day.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DayFigures {
    /// Start of the day.
    pub at: ApiTime,
    /// Messages that were sent or failed on it, by their present status.
    #[schema(value_type = BTreeMap<String, u64>)]
    pub by_status: Counts,
    /// How many of the `failed` messages were left out on purpose. Subtract them to get the real
    /// failures.
    #[serde(default)]
    pub skipped: u64,
}

/// A page of messages in the order of their sending.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct SentMessages {
    /// The messages, latest first.
    pub data: Vec<MessageSummary>,
    /// For a campaign: its rows that match, whatever their day and `client_ref`.
    pub total: Option<u64>,
    /// For a campaign: the names of the recipients who are contacts, by phone number.
    pub names: BTreeMap<String, String>,
    /// What is needed to show the text of the template messages among them.
    pub templates: Vec<FilledTemplate>,
    /// Pass this as `cursor` to get the next page.
    pub next_cursor: Option<String>,
}

/// The values of a template message, with the present wording of its template.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct FilledTemplate {
    /// Id of the message.
    pub message_id: u64,
    /// Content of the message, with the field names of the request.
    pub payload: Value,
    /// Parts of the template in Meta's format, unless it is deleted.
    #[schema(value_type = Option<Vec<Object>>)]
    pub components: Option<TemplateComponents>,
}

/// The outcomes of one minute.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MinuteFigures {
    /// Start of the minute.
    pub at: ApiTime,
    /// Messages that the channel has confirmed.
    pub sent: u64,
    /// Messages that have failed, without those that were left out on purpose.
    pub failed: u64,
}

/// A number that needs attention.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct TroubledInstance {
    /// The number.
    pub instance: InstanceName,
    /// The first of its `problems`, or else of its `warning_kinds`.
    pub problem: String,
    /// The restriction, if the problem is one.
    pub hold: Option<HoldShown>,
}

/// A campaign with the counts of its messages.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CountedBatch {
    /// The campaign itself.
    #[serde(flatten)]
    pub batch: BatchSummary,
    /// Number of messages with each status.
    #[schema(value_type = BTreeMap<String, u64>)]
    pub by_status: Counts,
    /// How many of the `failed` messages were left out on purpose. Subtract them to get the real
    /// failures.
    #[serde(default)]
    pub skipped: u64,
    /// Why the campaign is paused.
    pub pause: Option<BatchPause>,
    /// Rows whose recipient wrote back or tapped a button.
    #[serde(default)]
    pub replies: u64,
    /// Rows whose recipient then opted out.
    #[serde(default)]
    pub opt_outs: u64,
    /// What Meta charges for the rows that are delivered so far, if anything.
    pub cost: Option<Cost>,
    /// Whether all its numbers are simulated, so that it reaches nobody.
    #[serde(default)]
    pub is_simulated: bool,
    /// With `as_campaigns`: a retry that has not ended. `pause` is then that of the retry.
    pub open_retry: Option<BatchSummary>,
}

/// A campaign together with its retries.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CampaignDetail {
    /// The first campaign, in whose figures each row has its best outcome among the started
    /// retries. Unless `is_merged`, it is the campaign that you asked for, with its own figures.
    pub batch: BatchDetail,
    /// `false` without retries, and above 100,000 rows.
    pub is_merged: bool,
    /// Id of the first campaign.
    pub first_id: u64,
    /// The latest 20 retries with their own figures, oldest first.
    pub retries: Vec<CountedBatch>,
    /// The latest 20 reminders and follow-ups of `batch`, each with its retries, oldest first.
    #[serde(default)]
    pub follow_ups: Vec<CountedBatch>,
    /// If `batch` has not begun: id of the draft in which a user of the console is editing it.
    pub edited_in: Option<u64>,
    /// Id of a retry that has not ended: a running one, or else a paused one or a draft.
    pub open_retry_id: Option<u64>,
    /// Whether all numbers of `batch` are simulated.
    pub is_simulated: bool,
}

/// What the reports of this month and of the last 30 days say.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct RecentFigures {
    /// The totals of this month, in UTC.
    pub month: ReportFigures,
    /// The last 30 days, ending with today.
    pub days: Vec<ReportDay>,
}

/// A page of campaigns with their progress.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CountedBatches {
    /// The campaigns, newest first.
    pub data: Vec<CountedBatch>,
    /// Pass this as `cursor` to get the next page.
    pub next_cursor: Option<String>,
}

/// A number with the counts of its messages.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CountedInstance {
    /// The number itself.
    #[serde(flatten)]
    pub instance: InstanceSummary,
    /// Channel of the number, such as `cloud`.
    pub transport: String,
    /// Quality rating of the number, in the channel's own words.
    pub quality: Option<Box<str>>,
    /// Messages that were sent or failed on this UTC day, by their present status.
    #[serde(default)]
    #[schema(value_type = BTreeMap<String, u64>)]
    pub sent_today: Counts,
    /// Messages that were created on this UTC day, by status.
    #[schema(value_type = BTreeMap<String, u64>)]
    pub today: Counts,
    /// Messages without a final status, except those of drafts.
    pub waiting: u64,
}

/// A page of numbers with their figures.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CountedInstances {
    /// The numbers, oldest first.
    pub data: Vec<CountedInstance>,
    /// Pass this as `cursor` to get the next page.
    pub next_cursor: Option<String>,
}

impl crate::page::PageOf for CountedBatches {
    type Entry = CountedBatch;

    fn into_entries(self) -> (Vec<CountedBatch>, Option<String>) {
        (self.data, self.next_cursor)
    }
}

impl crate::page::PageOf for CountedInstances {
    type Entry = CountedInstance;

    fn into_entries(self) -> (Vec<CountedInstance>, Option<String>) {
        (self.data, self.next_cursor)
    }
}
