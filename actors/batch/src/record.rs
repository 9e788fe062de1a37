//! Stored types of batches: definition, text, senders, upload progress and refused rows.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_actors_records::channel::Channels;
use zajil_model::advice::Advice;
pub use zajil_model::batch::Duplicates;
use zajil_model::batch::audience::{Audience, Inherited};
use zajil_model::batch::auto_pause::PauseCause;
use zajil_model::batch::auto_retry::AutoRetry;
use zajil_model::batch::cohort::UsedLanguages;
use zajil_model::batch::languages::Languages;
use zajil_model::batch::order::{Bookmark, Order};
use zajil_model::batch::retry::RetryOf;
use zajil_model::batch::review::Review;
use zajil_model::batch::{Batch, BatchRules, BatchState, DeletedGroups};
use zajil_model::channel_template::ChannelTemplate;
use zajil_model::column::{Condition, DateOrder, Filter};
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId, TemplateId};
use zajil_model::instance::{Instance, TransportKind};
use zajil_model::message::{MediaMessage, OnAmbiguous, Payload, Purpose};
use zajil_model::phone::Country;
use zajil_model::problem::Problem;
use zajil_model::refusal::Failure;
use zajil_model::time::Timestamp;

use super::earlier::StoredRefusedRow;
use super::source::RowSource;
use super::{Replacement, RowErrors};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchText {
    /// Text with `{{variables}}`, written for the batch or copied from its template. Empty if the
    /// batch sends a template of the channel.
    pub content: String,
    /// The template from which `content` was copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<TemplateId>,
    /// Default values of the variables. A row can override them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variables: Vec<(String, String)>,
    /// Approved template that is sent instead of a text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel_template: Option<Box<ChosenTemplate>>,
    /// `None` if the client did not specify it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<Purpose>,
    /// File that every message contains, unless its translation has its own. It fills the header of
    /// a template, or else the text becomes its caption and may be empty. Comes from
    /// [`use_until`](zajil_actors_records::media::MediaLibrary::use_until), which keeps the file for
    /// the batch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub media: Option<Box<MediaMessage>>,
    /// Language of the amounts and dates that workbooks fill in, such as `pt-BR`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub list_language: Option<String>,
    /// The rows that lists and audiences may add, by their cells. Stored from format 5 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<Condition>,
    /// Stored from format 6 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub date_order: Option<DateOrder>,
    /// Whether a batch that keeps duplicates skips those whose message is the same as an earlier one
    /// of their person. Stored from format 5 on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skips_identical: bool,
}

impl BatchText {
    pub fn filter(&self) -> Filter {
        Filter::new(&self.only, self.date_order)
    }

    /// Returns the purpose of the messages. The category of a channel template overrides the
    /// purpose that the client specified.
    pub fn purpose(&self) -> Purpose {
        let category = self.channel_template.as_ref();
        category
            .map(|chosen| chosen.template.category.purpose())
            .or(self.purpose)
            .unwrap_or(Purpose::Marketing)
    }

    /// Returns the time to live in seconds that the template gives its messages, if they are login
    /// codes.
    pub fn code_ttl(&self) -> Option<u32> {
        self.channel_template.as_ref()?.template.code_ttl()
    }

    /// Whether the messages have a file and no text.
    pub(super) fn is_file_alone(&self) -> bool {
        self.media.is_some() && self.content.is_empty() && self.channel_template.is_none()
    }

    /// If the batch has a file, turns a text into its caption, or puts it into a template.
    pub(super) fn with_file(&self, payload: Payload) -> Payload {
        match (&self.media, payload) {
            (Some(media), Payload::Text(text)) => {
                Payload::Media(Box::new(media.with_caption(text.into())))
            }
            (_, Payload::Template(mut template)) => {
                template.header = self.file_in(&template.language).cloned().map(Box::new);
                Payload::Template(template)
            }
            (_, payload) => payload,
        }
    }
}

/// Template that the channel approved, as it was when the batch was created or its edit accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChosenTemplate {
    pub template: ChannelTemplate,
    /// Texts with `{{column}}`, by the template variable that they fill.
    pub parameters: Vec<(String, String)>,
    /// In place of `parameters`: JSON in the format of the channel, with `{{column}}` in its strings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub components: Option<Box<str>>,
    /// Whether white space that the channel refuses in a value becomes one space.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaces_line_breaks: bool,
    #[serde(default)]
    pub review: Review,
    /// Set if a column chooses the translation of each row. `template` is then the fallback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub languages: Option<Languages>,
}

/// An instance that sends rows of a batch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Sender {
    pub instance: InstanceId,
    /// Name when the batch was created.
    pub name: String,
    /// Messages per second when the batch was created. Determines how many of the recipients this
    /// instance gets.
    pub weight: f64,
    /// Channel of the instance. The upload refuses rows that this channel cannot send.
    #[serde(default = "simulator", skip_serializing_if = "is_simulator")]
    pub transport: TransportKind,
}

impl Sender {
    pub(super) fn of(instance: &Instance) -> Self {
        Self {
            instance: instance.id,
            name: instance.name.clone(),
            weight: instance.pace.rate_per_second(),
            transport: instance.transport,
        }
    }
}

const fn simulator() -> TransportKind {
    TransportKind::SIMULATOR
}

fn is_simulator(transport: &TransportKind) -> bool {
    *transport == TransportKind::SIMULATOR
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BatchRecord {
    pub id: BatchId,
    pub account: AccountId,
    pub name: String,
    pub senders: Vec<Sender>,
    /// Default for rows without their own content.
    pub text: BatchText,
    /// Time to live of each row, counted from the start of the batch.
    pub ttl_seconds: u32,
    /// Time of the automatic start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_at: Option<Timestamp>,
    /// A start time that has passed while the batch was incomplete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed_start: Option<Timestamp>,
    /// Target completion time. Only warnings depend on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Timestamp>,
    #[serde(default)]
    pub duplicates: Duplicates,
    #[serde(default)]
    pub on_ambiguous: OnAmbiguous,
    /// Country of phone numbers without a country code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub country: Option<Country>,
    /// Column with the phone numbers. If `None`, the column is found by its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recipient_column: Option<String>,
    pub life: Batch,
    #[serde(default)]
    pub rules: BatchRules,
    /// Whether rows are queued by the zones of their recipients. It cannot change once there are rows.
    #[serde(default)]
    pub has_zones: bool,
    /// Stored from format 5 on.
    #[serde(default, skip_serializing_if = "Inherited::is_empty")]
    pub inherited: Inherited,
    /// Whether its refused rows, and its entry in the list of unfinished batches, are spread over
    /// partitions. False for batches of version 0.3 or earlier.
    #[serde(default)]
    pub is_spread: bool,
    /// Why the batch has paused by itself, until it is resumed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pause_cause: Option<PauseCause>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_of: Option<RetryOf>,
    /// `None` until the batch finishes, and when nothing is left to retry. Stored from format 7 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auto_retry: Option<AutoRetry>,
    /// The sources of all audiences that the batch has taken. Empty if version 0.4 has taken them.
    #[serde(default, skip_serializing_if = "Audience::is_empty")]
    pub audience: Audience,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replacement: Option<Replacement>,
    /// The draft whose lists this batch has kept. Stored from format 6 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_draft: Option<BatchId>,
    /// People whose rows every upload and every check skips. Stored from format 4 on.
    #[serde(default, skip_serializing_if = "Audience::is_empty")]
    pub exclude: Audience,
    /// Stored from format 7 on.
    #[serde(default, skip_serializing_if = "DeletedGroups::is_empty")]
    pub deleted_groups: DeletedGroups,
    /// The audience whose copy has begun and not ended; an empty one in a retry. Stored from format 4
    /// on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copying: Option<Audience>,
    /// Number of audiences that were added after its creation. This and the next two fields are
    /// stored from format 7 on.
    #[serde(default)]
    pub copies: u32,
    /// What the batch still has to do to get its rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<Box<Order>>,
    /// Why its last order could not be carried out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_failure: Option<Problem>,
}

impl BatchRecord {
    /// Returns the number by which parts know the first row after this progress. A retry uses the ids
    /// of the originals, which stay the same when a repeated block has other rows.
    pub(super) fn next_number(&self, progress: &Progress) -> u64 {
        if self.retry_of.is_some() && self.copying.is_some() {
            progress.copied.map_or(0, |id| id.get() + 1)
        } else {
            progress.rows_received
        }
    }

    /// Whether the batch is a rehearsal: none of its rows reaches anybody.
    pub fn is_simulated(&self) -> bool {
        let mut senders = self.senders.iter();
        senders.all(|sender| is_simulator(&sender.transport))
    }

    /// Whether the batch was meant to start, and has not because of its people or its template.
    pub fn has_refused_start(&self) -> bool {
        self.life.state == BatchState::Draft
            && self.replacement.is_none()
            && self.deleted_groups.is_empty()
            && self.why_not_started().is_some()
    }

    /// Returns what a failure of a row means to the sender.
    pub fn advice(&self, channels: &Channels, failure: Failure) -> Advice {
        // Only real channels have codes of their own.
        let mut kinds = self.senders.iter().map(|sender| sender.transport);
        let kind = kinds.find(|kind| !is_simulator(kind));
        channels.advice(kind.unwrap_or(TransportKind::SIMULATOR), failure)
    }

    /// Returns the earliest time at which the unsent rows can be sent.
    pub fn sends_from(&self, now: Timestamp) -> Timestamp {
        let start = self
            .start_at
            .filter(|_| self.life.state == BatchState::Draft);
        let start = start.or(self.retry_of.map(|retry| retry.not_before));
        start.map_or(now, |start| start.max(now))
    }

    /// Returns when the unsent rows expire. For a draft, assumes that it starts as early as
    /// possible. `None` while a batch without `end_at` is paused.
    pub fn rows_expire_at(&self, now: Timestamp) -> Option<Timestamp> {
        let by_ttl = match self.life.state {
            BatchState::Draft => {
                let ttl = Duration::from_secs(self.ttl_seconds.into());
                Some(self.sends_from(now) + ttl)
            }
            _ => self.life.row_expires_at(self.ttl_seconds),
        };
        by_ttl.into_iter().chain(self.rules.end_at).min()
    }
}

/// Progress of the upload of a batch, in rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// Processed rows, whatever their result. Also the number of the next row.
    pub rows_received: u64,
    /// Rows that became messages.
    #[serde(rename = "taken")]
    pub accepted: u64,
    /// Rows whose recipient the batch excludes.
    #[serde(default)]
    pub excluded: u64,
    /// Whether one of those came from a list. Stored from format 6 on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_excluded_list: bool,
    /// Rows whose recipient occurred in an earlier row.
    pub duplicates: u64,
    /// Rows whose recipient opted out.
    pub suppressed: u64,
    /// Those of `suppressed` that do not meet the filter. Stored from format 6 on.
    #[serde(default)]
    pub not_in_filter: u64,
    /// Whether one of those came from a list, which cannot be read again as an audience can.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_filtered_list: bool,
    /// Those of `suppressed` for whose person another row says no.
    #[serde(default)]
    pub overruled: u64,
    /// Those of `accepted` whose message was skipped, because a later block said no for its person.
    #[serde(default)]
    pub withdrawn: u64,
    /// Rows with errors.
    pub refused: u64,
    /// In a retry: the last message of the other batch that was copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied: Option<MessageId>,
    /// How far the last copy has read its sources. Stored from format 7 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bookmark: Option<Bookmark>,
    #[serde(default, skip_serializing_if = "UsedLanguages::is_empty")]
    pub languages: UsedLanguages,
}

impl Progress {
    /// Returns the counts that the rows would have if they had arrived in one block.
    #[must_use]
    pub const fn without_withdrawn(self) -> Self {
        Self {
            accepted: self.accepted.saturating_sub(self.withdrawn),
            suppressed: self.suppressed + self.withdrawn,
            overruled: self.overruled + self.withdrawn,
            withdrawn: 0,
            ..self
        }
    }

    pub(super) const fn overrule(&mut self) {
        self.suppressed += 1;
        self.overruled += 1;
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredRefusedRow", into = "StoredRefusedRow")]
pub struct RefusedRow {
    /// Number of the row, from 0.
    pub row: u64,
    /// Why the row is refused. Each problem has its field.
    pub errors: RowErrors,
    /// Original text of the row, without cells that exceed the size limit. Empty if an earlier
    /// version of Zajil stored the row.
    pub source: RowSource,
}
