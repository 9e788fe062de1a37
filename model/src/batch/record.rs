//! The stored row of a batch: what it sends, through which instances, and its state.

use std::time::Duration;

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use super::audience::{Audience, Inherited};
use super::auto_pause::PauseCause;
use super::auto_retry::AutoRetry;
use super::machine::Replacement;
use super::order::Order;
use super::pauses::Pause;
use super::rate::PartRate;
use super::retry::RetryOf;
use super::{Batch, BatchRules, BatchState, BatchText, DeletedGroups, Duplicates, Progress};
use crate::id::{AccountId, BatchId, InstanceId};
use crate::instance::{Instance, TransportKind};
use crate::message::OnAmbiguous;
use crate::people::phone::Country;
use crate::problem::Problem;
use crate::reports::results::{Charge, PriceCategory};
use crate::time::Timestamp;

/// A batch as it is stored. Its state is private, and changes only through [`Self::on`].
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
    pub(super) start_at: Option<Timestamp>,
    /// A start time that has passed while the batch was incomplete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) missed_start: Option<Timestamp>,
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
    pub(super) life: Batch,
    #[serde(default)]
    pub rules: BatchRules,
    /// Whether rows are queued by the zones of their recipients. It cannot change once there are rows.
    #[serde(default)]
    pub has_zones: bool,
    #[serde(default, skip_serializing_if = "Inherited::is_empty")]
    pub inherited: Inherited,
    /// Whether its refused rows, and its entry in the list of unfinished batches, are spread over
    /// partitions. That holds for every new batch.
    #[serde(default)]
    pub is_spread: bool,
    /// Why the batch has paused by itself, until it is resumed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) pause_cause: Option<PauseCause>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_of: Option<RetryOf>,
    /// `None` until the batch finishes, and when nothing is left to retry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) auto_retry: Option<AutoRetry>,
    /// The sources of all audiences that the batch has taken. Empty if they were not recorded.
    #[serde(default, skip_serializing_if = "Audience::is_empty")]
    pub audience: Audience,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) replacement: Option<Replacement>,
    /// The draft whose lists this batch has kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) earlier_draft: Option<BatchId>,
    /// People whose rows every upload and every check skips.
    #[serde(default, skip_serializing_if = "Audience::is_empty")]
    pub exclude: Audience,
    #[serde(default, skip_serializing_if = "DeletedGroups::is_empty")]
    pub(super) deleted_groups: DeletedGroups,
    /// The audience whose copy has begun and not ended; an empty one in a retry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) copying: Option<Audience>,
    /// Number of audiences that were added after its creation.
    #[serde(default)]
    pub(super) copies: u32,
    /// What the batch still has to do to get its rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) order: Option<Box<Order>>,
    /// Why its last order could not be carried out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) copy_failure: Option<Problem>,
    /// The last pauses that have ended, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) past_pauses: Vec<Pause>,
}

impl BatchRecord {
    pub const fn life(&self) -> &Batch {
        &self.life
    }

    pub const fn start_at(&self) -> Option<Timestamp> {
        self.start_at
    }

    pub const fn pause_cause(&self) -> Option<PauseCause> {
        self.pause_cause
    }

    pub const fn auto_retry(&self) -> Option<&AutoRetry> {
        self.auto_retry.as_ref()
    }

    pub const fn earlier_draft(&self) -> Option<BatchId> {
        self.earlier_draft
    }

    pub const fn deleted_groups(&self) -> DeletedGroups {
        self.deleted_groups
    }

    pub const fn copying(&self) -> Option<&Audience> {
        self.copying.as_ref()
    }

    pub const fn copies(&self) -> u32 {
        self.copies
    }

    pub const fn copy_failure(&self) -> Option<&Problem> {
        self.copy_failure.as_ref()
    }

    pub fn instances(&self) -> Vec<InstanceId> {
        self.senders.iter().map(|sender| sender.instance).collect()
    }

    /// Returns the channel whose error codes the rows have. Only real channels have codes.
    pub fn transport(&self) -> TransportKind {
        let mut kinds = self.senders.iter().map(|sender| sender.transport);
        kinds
            .find(|kind| !is_simulator(kind))
            .unwrap_or(TransportKind::SIMULATOR)
    }

    /// Returns the number by which parts know the first row after this progress. A retry uses the ids
    /// of the originals, which stay the same when a repeated block has other rows.
    pub fn next_number(&self, progress: &Progress) -> u64 {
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

    /// Returns when a draft starts by itself. Until an edited draft has taken the place of the old
    /// one, that time is in its order.
    pub fn planned_start(&self) -> Option<Timestamp> {
        let old = self.open_order().and_then(|order| order.replaces);
        let start = old.map_or(self.start_at, |old| old.start_at);
        start.filter(|_| self.life.state == BatchState::Draft)
    }

    /// Returns the earliest time at which the unsent rows can be sent.
    pub fn sends_from(&self, now: Timestamp) -> Timestamp {
        let not_before = self.retry_of.map(|retry| retry.not_before);
        let start = self.planned_start().or(not_before);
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

    pub fn has_cohorts(&self) -> bool {
        self.has_zones || self.text.language_column().is_some()
    }

    pub fn part_rate(&self, instance: InstanceId) -> Option<PartRate> {
        let rate = self.rules.rate?;
        let weights: Vec<_> = self.senders.iter().map(|sender| sender.weight).collect();
        Some(
            rate.of_part(
                &weights,
                self.senders
                    .iter()
                    .position(|sender| sender.instance == instance)?,
            ),
        )
    }

    /// Returns what the channel would charge for so many templates to each country.
    pub fn charges(&self, countries: &FxHashMap<Option<Country>, u64>) -> Vec<(Charge, u64)> {
        let template = self.text.channel_template.as_ref();
        let category = template
            .and_then(|chosen| PriceCategory::parse(chosen.template.category.label()))
            .unwrap_or_default();
        let charge =
            |(country, rows): (&Option<Country>, &u64)| (Charge::new(category, *country), *rows);
        countries.iter().map(charge).collect()
    }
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
    pub fn of(instance: &Instance) -> Self {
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
