//! Responses about batches.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{
    AudienceCheck, AutoPauseRules, BatchPause, BatchTranslation, BatchWait, ButtonTaps, Cost,
    Exclusion, FailedRows, LanguageResults, SendingHours, TemplateChange,
};
use crate::causes::Cause;
use crate::channel_templates::TemplateComponents;
use crate::conversions::ConversionFigures;
use crate::instances::{InstanceName, Rate};
use crate::lists::UploadResult;
use crate::stats::{Counts, InstanceStats};
use crate::time::ApiTime;
use crate::words::{AudienceMode, BatchPhase, BatchState, DateOrder, Duplicates, OnAmbiguous};

/// What a campaign sends, before its placeholders are filled.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct BatchContent {
    /// The text, if the campaign has no channel template.
    pub content: String,
    /// Name of the channel template.
    pub template: Option<Box<str>>,
    /// Language code of the channel template, such as `en_US`.
    pub language: Option<Box<str>>,
    /// The column that chooses the translation of each row. `language` is then the fallback.
    pub language_column: Option<String>,
    /// The other languages that this column can choose.
    #[serde(default)]
    pub translations: Vec<BatchTranslation>,
    /// The values of its variables.
    #[serde(default)]
    pub parameters: BTreeMap<String, String>,
    /// Id of the file of all messages whose translation has none of its own, while the account
    /// has it.
    pub media_id: Option<u64>,
    /// Its parts in Meta's format, as they were when the campaign was created or an edit was
    /// accepted.
    #[schema(value_type = Option<Vec<Object>>)]
    pub components: Option<TemplateComponents>,
    /// As in `POST /batches`.
    #[serde(default)]
    pub skip_identical: bool,
    /// Name of the user or API key that created the campaign. `null` for a retry, and if the name
    /// was not stored.
    pub author: Option<String>,
    /// Whether the campaign was a draft of the console.
    #[serde(default)]
    pub is_from_console: bool,
    /// Name of the file from which the console took its rows.
    pub list_name: Option<String>,
    /// Id of the draft of the console in which it is edited.
    pub reopened_as: Option<u64>,
    /// Until the campaign begins: its cost if all rows are delivered. Above 20,000 rows, the
    /// countries are those of a sample.
    pub expected_cost: Option<Cost>,
}

/// A campaign in a list.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Batch)]
pub struct BatchSummary {
    /// Id of the campaign.
    pub id: u64,
    /// Name of the campaign.
    pub name: String,
    /// `draft`, `running`, `paused`, `finished` or `cancelled`.
    pub state: BatchState,
    /// Where the campaign stands within its state, such as `copying` or `scheduled` for a draft.
    pub phase: Option<BatchPhase>,
    /// Why the campaign waits in this phase. Absent while it is sending, and after its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase_cause: Option<Box<Cause>>,
    /// Whether the campaign accepts no more rows.
    pub sealed: bool,
    /// The numbers that send the messages.
    pub instances: Vec<InstanceName>,
    /// Time to live of each message in seconds.
    pub ttl: u32,
    /// What happens to rows whose recipient has an earlier row: `skip` or `keep`.
    pub duplicates: Duplicates,
    /// What happens when the outcome of a send is unknown: `unknown` stops, `resend` sends again
    /// and may duplicate.
    pub on_ambiguous: OnAmbiguous,
    /// Country of phone numbers without a country code.
    pub country: Option<String>,
    /// Column of the lists that contains the phone numbers, if the campaign names one.
    pub recipient_column: Option<String>,
    /// Language of amounts and dates in workbooks whose formats name none.
    pub list_language: Option<String>,
    /// The rows that it takes, as conditions such as `City=Jeddah`.
    #[serde(default)]
    pub only: Vec<String>,
    /// How `only` reads a date such as 03/04/2027.
    pub date_order: Option<DateOrder>,
    /// Time at which the campaign starts automatically.
    pub start_at: Option<ApiTime>,
    /// Target completion time.
    pub deadline: Option<ApiTime>,
    /// Time at which the campaign was created.
    pub created_at: ApiTime,
    /// Time at which the campaign was started.
    pub started_at: Option<ApiTime>,
    /// Time at which the campaign was finished or cancelled.
    pub ended_at: Option<ApiTime>,
    /// Your own rules for pausing the campaign.
    pub auto_pause: Option<AutoPauseRules>,
    /// Local times at which rows are sent.
    pub sending_hours: Option<SendingHours>,
    /// Time at which unsent rows expire.
    pub end_at: Option<ApiTime>,
    /// Highest rate of all its numbers together.
    pub rate: Option<Rate>,
    /// After a restore: why the campaign can neither send nor be retried, and what to do.
    pub unconfirmed: Option<String>,
    /// `unconfirmed` with its code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unconfirmed_cause: Option<Cause>,
    /// Id of the campaign whose rows this one sends again.
    pub retry_of: Option<u64>,
    /// Earliest start of a retry, if WhatsApp asks for a wait.
    pub not_before: Option<ApiTime>,
    /// Whether it retries the rows that Meta declines by itself.
    #[serde(default)]
    pub retry_declined: bool,
    /// With `retry_declined`: set from the end of the campaign until the retry is created. Outside
    /// of lists, a first campaign also shows the plans of its retries here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub planned_retry: Option<Box<PlannedRetry>>,
    /// The automatic retry that has begun and not ended. Only a first campaign shows it, and not in
    /// lists. A cancel of that campaign cancels the retry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub running_retry_id: Option<u64>,
    /// The groups and campaigns that it has taken as audiences.
    pub audience: Option<Exclusion>,
    /// `checked`, `growing` or `fixed`: how it follows its audience, its exclusions and the values
    /// of its contacts.
    pub audience_mode: Option<AudienceMode>,
    /// When the last check of all its waiting rows began, usually at the start or at a resume. A
    /// pause clears it. Each row is also judged at its turn.
    pub audience_checked_at: Option<ApiTime>,
    /// The campaign does not start if it would send to more people than this.
    pub max_people: Option<u64>,
    /// Why its last start was refused, or why it cannot be started: `too_many_people`,
    /// `template_edited_since`, `template_variables_edited`, `batch_incomplete`, `batch_replaced`,
    /// `group_deleted` or `replacement_unfinished`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_refusal: Option<Cause>,
    /// Id of the campaign that has taken its place, with another text, audience or exclusion.
    pub replaced_by: Option<u64>,
    /// People whose rows are skipped.
    pub exclude: Option<Exclusion>,
    /// Whether its rows are not all copied. The campaign then cannot be started or sealed.
    #[serde(default)]
    pub incomplete: bool,
    /// The audience that is not wholly copied.
    pub incomplete_audience: Option<Exclusion>,
    /// Set while Zajil copies its rows, and if that has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy: Option<BatchCopy>,
}

/// The next automatic retry. To cancel it, cancel the campaign that shows it.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PlannedRetry {
    /// When Zajil creates and starts the retry, if Meta has declined any rows. `null` if the retry
    /// is not made.
    pub at: Option<ApiTime>,
    /// Why the retry is late, or is not made.
    pub obstacle: Option<Cause>,
}

/// The copy of an audience, of a stored list or of the rows of a retry. `rows_received` shows its
/// progress.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct BatchCopy {
    /// Whether the campaign starts when the copy is done: at once, or at its `start_at`.
    pub starts: bool,
    /// Whether it was paused during the copy. It then sends nothing until it is resumed.
    pub paused: bool,
    /// Why the copy has ended without all rows.
    pub failure: Option<Cause>,
}

/// A campaign with its progress.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct BatchDetail {
    /// The campaign itself.
    #[serde(flatten)]
    pub batch: BatchSummary,
    /// Rows processed so far. Use this value as `from_row` to resume an upload.
    pub rows_received: u64,
    /// Rows that became messages, without those that a later no of their person has skipped.
    pub taken: u64,
    /// Rows that were skipped because their recipient has an earlier row.
    pub duplicate_rows: u64,
    /// Rows whose recipient the campaign excludes.
    #[serde(default)]
    pub excluded: u64,
    /// Rows whose recipient opted out, has not consented, or is not in the filter.
    pub suppressed: u64,
    /// Those of `suppressed` that do not meet `only`. That is no opt-out.
    #[serde(default)]
    pub not_in_filter: u64,
    /// Those of `suppressed` that lack consent by a column of the list or of their contact.
    #[serde(default)]
    pub no_consent: u64,
    /// Rows that were refused because of errors.
    pub refused: u64,
    /// Number of messages with each status.
    #[schema(value_type = BTreeMap<String, u64>)]
    pub by_status: Counts,
    /// How many of the `failed` messages were left out on purpose. Subtract them to get the real
    /// failures.
    #[serde(default)]
    pub skipped: u64,
    /// The same counts for each number that has messages.
    pub per_instance: Vec<InstanceStats>,
    /// Messages per second that were sent lately.
    pub rate_now: f64,
    /// Estimated completion time. `null` while the campaign is paused, or rows wait for something
    /// whose end is not known.
    pub eta: Option<ApiTime>,
    /// Estimated number of rows that will expire before their turn. A number that cannot send for
    /// an unknown time is assumed to send again in an hour. 0 while the campaign is paused.
    #[serde(default)]
    pub expiring: u64,
    /// When unsent rows expire, by `ttl` or `end_at`.
    pub expires_at: Option<ApiTime>,
    /// Set while the campaign checks who still belongs to its audience.
    pub audience_check: Option<AudienceCheck>,
    /// Why the last attempt to copy its rows has failed. The copy goes on by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_error: Option<Cause>,
    /// For ten minutes after the `audience` of a new campaign was copied: the result of the copy.
    /// The response then has its warnings, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied: Option<Box<UploadResult>>,
    /// Why the campaign is paused.
    pub pause: Option<BatchPause>,
    /// Set while an edit of the template keeps the campaign from sending.
    pub template_change: Option<TemplateChange>,
    /// What the unsettled rows of each number wait for.
    #[schema(required = false)]
    pub waiting: Vec<BatchWait>,
    /// Failed rows by reason and error code, the most frequent first.
    #[schema(required = false)]
    pub failures: Vec<FailedRows>,
    /// Rows that are `sent`, but that WhatsApp holds back to see how earlier recipients react.
    #[schema(required = false)]
    pub held_back: u64,
    /// Ids of the campaigns that send its rows again, oldest first.
    #[schema(required = false)]
    pub retries: Vec<u64>,
    /// Ids of all its attempts, oldest first: its retries, the campaigns whose audience has taken
    /// its unsent rows, and the attempts of those.
    #[serde(default)]
    pub attempts: Vec<u64>,
    /// Ids of its latest 100 reminders, oldest first: the campaigns whose audience has taken its
    /// rows, and that are no attempts.
    #[serde(default)]
    pub reminders: Vec<u64>,
    /// If this is a later attempt: the id of the campaign's first attempt.
    pub first_batch: Option<u64>,
    /// The retries that are possible now, and that would take at least one row.
    #[serde(default)]
    pub retry_options: Vec<RetryOption>,
    /// The most rows that a retry with the reason `unknown` would take. They are not among
    /// `retry_options`, because their people may get the message twice.
    #[serde(default)]
    pub retryable_unknown: u64,
    /// Names of its numbers that were deleted. Their unsent rows are `cancelled`.
    #[serde(default)]
    pub deleted_instances: Vec<String>,
    /// Unsettled rows by time zone, if the campaign has sending hours.
    #[schema(required = false)]
    pub time_zones: Vec<TimeZoneRows>,
    /// Rows whose recipient wrote back or tapped a button.
    #[schema(required = false)]
    pub replies: u64,
    /// Those with a reply that is no tap, reaction or opt-out. It is an estimate where the kind of
    /// the replies was not stored.
    #[serde(default)]
    pub written_replies: u64,
    /// Rows by the first button that their recipient tapped.
    #[schema(required = false)]
    pub button_taps: Vec<ButtonTaps>,
    /// The same rows by the last button that their recipient tapped.
    #[serde(default)]
    pub last_button_taps: Vec<ButtonTaps>,
    /// Rows whose recipient then opted out.
    #[schema(required = false)]
    pub opt_outs: u64,
    /// The clicks and purchases that your site has reported.
    #[serde(default)]
    pub conversions: ConversionFigures,
    /// Results by language, if the campaign has a `language_column`. The most frequent comes first.
    #[serde(default)]
    pub languages: Vec<LanguageResults>,
    /// What Meta charges for the rows that are delivered so far.
    pub cost: Option<Cost>,
    /// With status 202: the numbers that have not confirmed the change yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

/// The rows of one time zone.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct TimeZoneRows {
    /// An IANA name, or several with commas between them, which must all be open.
    pub time_zone: String,
    /// Number of rows.
    pub rows: u64,
    /// `null` if the zone is open now, or at `start_at`.
    pub opens_at: Option<ApiTime>,
}

/// A retry that is possible now.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct RetryOption {
    /// What to name in `reasons`. `null` for the rows that a retry takes by default.
    pub reason: Option<String>,
    /// Number of rows that the retry would take.
    pub rows: u64,
    /// Whether `rows` is only an estimate, because the campaign has more than 10,000 rows. The
    /// preview of the retry counts them exactly.
    pub estimated: bool,
}

/// What a retry would take.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct RetryPreview {
    /// Number of rows. Those whose recipient has opted out are left out later.
    pub rows: u64,
    /// Earliest start, if WhatsApp asks for a wait.
    pub not_before: Option<ApiTime>,
    /// Rows that are left to another retry, because WhatsApp asks for a wait.
    #[serde(default)]
    pub waiting_rows: u64,
    /// When the last of them may be sent.
    pub waiting_until: Option<ApiTime>,
}

/// A message of a test.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct TestMessage {
    /// Id of the message.
    pub message_id: u64,
    /// Phone number in E.164 format, or user id.
    pub recipient: String,
}
