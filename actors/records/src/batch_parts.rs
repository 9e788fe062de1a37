//! The types and traits through which batches and instances call each other, so that neither of
//! their crates imports the other.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::batch::attempts::Tolerance;
use zajil_model::batch::cohort::LanguageIndex;
use zajil_model::batch::hours::{LocalHours, SendingHours};
use zajil_model::batch::rate::PartRate;
use zajil_model::batch::turn::RowVerdict;
use zajil_model::channel_templates::TemplateVersion;
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::instance::fault::Fault;
use zajil_model::instance::first_contacts::FirstContactUsage;
use zajil_model::instance::hold::HeldContent;
use zajil_model::instance::pace::CapUsage;
use zajil_model::instance::wait::WaitStatus;
use zajil_model::message::refusal::{ChannelError, Failure, Reason};
use zajil_model::message::{MediaFile, MessageRef, Purpose};
use zajil_model::opt_outs::suppression::MarkOverride;
use zajil_model::people::zone::Zone;
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PartPhase {
    /// The batch has not started. Nothing is sent, and the time to live of its messages does not
    /// run.
    Held,
    Running,
    /// Nothing is sent, and the time to live of the messages does not run.
    Paused,
    /// Nothing more is sent, and unsettled messages are cancelled.
    Cancelled,
}

/// State of a batch, for the instances that send its rows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PartState {
    pub phase: PartPhase,
    /// Start of the batch. The time to live of a row counts from this time.
    pub started_at: Option<Timestamp>,
    /// Total of all pauses that have ended.
    pub paused_total: Duration,
    /// Rises with each change of state, so that instances can ignore an older state.
    #[serde(default)]
    pub revision: u64,
    #[serde(default)]
    pub rules: Arc<PartRules>,
}

/// The rules of a batch that its instances keep.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PartRules {
    #[serde(rename = "has_zones")]
    pub has_cohorts: bool,
    pub hours: Option<Arc<SendingHours>>,
    /// When all rows expire, even those that are not read because of a pause or the sending hours.
    pub ends_at: Option<Timestamp>,
    pub rate: Option<PartRate>,
    /// Whether the rows of audiences are [judged](StoredBatches::judge), and all wait for a check.
    pub is_checked: bool,
    pub checked_at: Option<Timestamp>,
    /// Whether the rows of uploaded lists are judged too.
    pub judges_lists: bool,
    /// The true phase of a batch that is unconfirmed after a restore. Its parts are all `Held`.
    #[serde(default)]
    pub unconfirmed: Option<PartPhase>,
    /// Whether a row may have an original although it names none.
    #[serde(default, rename = "is_retry")]
    pub seeks_originals: bool,
    /// Whether another draft stands for the batch, so that a cancel discards its rows.
    #[serde(default)]
    pub is_replaced: bool,
    /// Whether the pause of the batch is one that nobody has asked for.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_paused_by_itself: bool,
    /// The versions of its template with which rows may be sent.
    #[serde(default)]
    pub reviewed: Option<Arc<[TemplateVersion]>>,
    #[serde(default)]
    pub despite: MarkOverride,
}

impl PartState {
    /// Returns the sending hours of a zone, once the batch has started.
    pub fn hours_in(&self, zone: Option<Zone>) -> Option<LocalHours> {
        Some(LocalHours::new(
            self.rules.hours.as_ref()?,
            zone,
            self.started_at?,
        ))
    }

    /// Returns when a row expires, or `None` while its time to live does not run.
    pub fn expires_at(&self, ttl_seconds: u32) -> Option<Timestamp> {
        let started = self
            .started_at
            .filter(|_| self.phase == PartPhase::Running)?;
        Some(started + self.paused_total + Duration::from_secs(u64::from(ttl_seconds)))
    }
}

/// What decides whether a hold affects the rows of a batch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PartContent {
    /// Name and language.
    pub template: Option<(String, String)>,
    pub purpose: Purpose,
    #[serde(default)]
    pub batch: Option<BatchId>,
    /// All languages of the template in their order, if the batch chooses one for each row.
    #[serde(default)]
    pub languages: Vec<Box<str>>,
}

impl PartContent {
    /// Returns what all rows have in common.
    pub fn held(&self) -> HeldContent<'_> {
        let common = self.template.as_ref().filter(|_| self.languages.is_empty());
        self.held_in(common.map(|(_, language)| &**language))
    }

    pub fn held_in<'a>(&'a self, language: Option<&'a str>) -> HeldContent<'a> {
        let name = self.template.as_ref().map(|(name, _)| &**name);
        HeldContent {
            template: name.zip(language),
            purpose: self.purpose,
            needs_no_window: name.is_some(),
        }
    }
}

/// What an instance knows about the future of its part.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PartOutlook {
    /// Without an actor, the instance knows nothing of restrictions, ratings and opt-outs.
    pub has_actor: bool,
    /// `None` if the rows wait only for their turn.
    pub wait: Option<WaitStatus>,
    /// The channel's words for the hold of `wait`.
    pub error: Option<ChannelError>,
    /// Messages per second.
    pub rate: f64,
    /// Messages that the limits count already, although they are not settled yet.
    pub on_their_way: u64,
    pub cap: Option<CapUsage>,
    /// `None` if the limit of first contacts does not apply, or is not known.
    pub people: Option<FirstContactUsage>,
    /// Places in that limit whose messages are not on their way yet.
    #[serde(default)]
    pub places_ahead: u64,
    /// Until when the channel may report the outcome of messages whose answer was lost.
    pub reports_until: Option<Timestamp>,
    /// Why the channel restricts the number, or has paused the template.
    pub restriction: Option<Failure>,
    pub is_rated_low: bool,
    /// Opt-outs that people have sent to the instance. It begins again at 0 on another node.
    pub opt_outs: u64,
    #[serde(default)]
    pub faults: Vec<Fault>,
    /// The outlooks of the languages whose translation has a hold of its own.
    #[serde(default)]
    pub held_languages: Vec<(LanguageIndex, Self)>,
}

impl PartOutlook {
    /// Returns what the settings alone tell.
    pub fn of_settings(instance: &Instance) -> Self {
        Self {
            rate: instance.pace.rate_per_second(),
            ..Self::default()
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct JudgedRow {
    pub verdict: RowVerdict,
    /// Set if the contact now has other sending hours than the queue of the row.
    pub moved_to: Option<Zone>,
}

/// The instances that send rows of batches.
#[boxed]
pub trait BatchInstances: Send + Sync + fmt::Debug {
    /// Notifies an instance that its part of a batch has new rows. The rows must be durable.
    /// Returns at once, and is cheap if the instance was already notified.
    fn part_grew(&self, instance: InstanceId, batch: BatchId);

    /// Uploads a file to the channel of an instance, unless the channel has it. Does not wait.
    fn upload_file(&self, _instance: InstanceId, _file: &MediaFile) {}

    /// Returns how an instance is going to send its part. `None` if its owner does not say.
    async fn outlook(&self, instance: &Arc<Instance>, _: PartContent) -> Option<PartOutlook> {
        Some(PartOutlook::of_settings(instance))
    }

    /// Returns the used part of the daily limit of an instance's business, if it is known.
    async fn daily_limit(&self, _instance: &Instance) -> Option<FirstContactUsage> {
        None
    }

    /// Whether the node sends nothing, because its restore is not released.
    fn is_sending_held(&self) -> bool;

    /// Gives rows the status `failed` with these reasons, unless they are settled or being sent.
    /// Returns when that is durable. Repeated calls change nothing.
    async fn skip_rows(
        &self,
        instance: InstanceId,
        rows: Vec<(MessageId, Reason)>,
    ) -> Result<(), Problem>;

    /// Sends a batch state to an instance, and returns whether the instance has confirmed it. After
    /// the confirmation, the instance submits no message that this state forbids, unless a newer
    /// state allows it. Repeated calls change nothing.
    ///
    /// For [`PartPhase::Cancelled`], the instance first stores the cancel durably
    /// (`Entry::CancelAll`, up to the last id of its part). An instance without a running actor
    /// confirms [`PartPhase::Held`] and [`PartPhase::Paused`] at once, because its next actor reads
    /// the state.
    async fn part_state(
        &self,
        account: AccountId,
        instance: InstanceId,
        batch: BatchId,
        state: PartState,
    ) -> bool;
}

/// What instances read from the stored batches.
#[boxed]
pub trait StoredBatches: Send + Sync + fmt::Debug {
    /// Returns the state of a batch for one of its instances, or `None` if there is no such batch.
    async fn part_state(
        &self,
        batch: BatchId,
        instance: InstanceId,
    ) -> Result<Option<PartState>, StoreError>;

    /// Judges rows of one batch by what is known of their people now. Needs no owner of anything.
    async fn judge(&self, rows: &[MessageRef]) -> Result<Vec<JudgedRow>, Problem>;

    /// Asks a batch for the check that ends an overdue brake, and does not wait. `seen` is the
    /// [`PartRules::checked_at`] that the instance knows.
    fn end_wait(&self, account: AccountId, batch: BatchId, seen: Timestamp);

    /// Returns for each row the originals that it must hold before it is sent.
    async fn originals(&self, rows: &[MessageId]) -> Result<Vec<Originals>, StoreError>;
}

/// The originals that a row must hold before it is sent. Every row asks for them in the order of
/// their ids. Otherwise two rows could each hold one original, and neither row would be sent.
pub type Originals = BTreeMap<MessageId, Tolerance>;
