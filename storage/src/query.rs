//! Parameters and results of store queries: filters, pages, totals and cursors.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::cohort::{Cohort, LanguageIndex};
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId, Shard};
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::message::{Chunk, Message, MessageRef};
use zajil_model::people::address::Address;
use zajil_model::reports::failure_counts::FailureCounts;
use zajil_model::reports::results::ResultCounts;
use zajil_model::time::{Day, Timestamp};

mod breakdown;
mod by_sending;

pub use breakdown::{Breakdown, Figures, MAX_LISTED_BATCHES, Origin, price_day};
pub use by_sending::add_counts;
pub use by_sending::{DayFilter, DayTotals};

/// Number of messages by status, indexed by `Status as usize`.
pub type StatusCounts = [u64; Status::COUNT];

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MessageRecord {
    pub chunk: Arc<Chunk>,
    /// Index of the message in the chunk.
    pub index: u32,
    /// Includes mass cancels as soon as they are stored.
    pub state: MessageState,
}

impl MessageRecord {
    pub fn id(&self) -> MessageId {
        self.chunk.first.plus(u64::from(self.index))
    }

    pub fn message(&self) -> &Message {
        &self.chunk.messages[self.index as usize]
    }

    pub fn to_ref(&self) -> MessageRef {
        MessageRef::new(Arc::clone(&self.chunk), self.index).expect("a record is in its chunk")
    }

    /// Returns the row of which this message is a copy, or else its own id.
    pub fn original(&self) -> MessageId {
        self.message().copy_of.unwrap_or(self.id())
    }

    /// See [`MessageState::left_at`]. A channel may round its times down to before the creation.
    pub fn left_at(&self) -> Option<Timestamp> {
        Some(self.state.left_at()?.max(self.chunk.created_at))
    }

    /// Returns the day whose prices apply to the message.
    pub fn billed_on(&self) -> Day {
        self.state.days.billed.after(self.chunk.created_at.day())
    }

    /// See [`Message::stored_since`].
    pub fn stored_since(&self) -> Timestamp {
        self.message().stored_since(self.chunk.created_at)
    }
}

/// Selects messages of an account. All given fields must match.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListFilter {
    /// Instances to search. If the client named none, these are all instances of the account.
    pub instances: Vec<InstanceId>,
    pub status: Option<Status>,
    /// Id of a batch or of a bulk request.
    pub batch: Option<BatchId>,
    /// Earliest creation time (inclusive).
    pub from: Option<Timestamp>,
    /// Latest creation time (exclusive).
    pub to: Option<Timestamp>,
    /// Matches every notation of the number: see [`Address::opt_out_spellings`].
    pub recipient: Option<Address>,
    pub client_ref: Option<String>,
    /// The account of the instances. With it, a database finds a recipient in its index of people.
    #[serde(default)]
    pub account: Option<AccountId>,
    /// Without `batch`, it selects no rows of batches. Searches ignore it.
    #[serde(default)]
    pub of_day: Option<Box<DayFilter>>,
    /// Whether [discarded](MessageState::discarded) rows match, which are personal data too.
    #[serde(default)]
    pub with_discarded: bool,
    /// Set by the store: for some shards, all ids that can match.
    #[serde(skip)]
    pub candidates: BTreeMap<Shard, BTreeSet<MessageId>>,
}

impl ListFilter {
    pub fn of_person(account: AccountId, instances: Vec<InstanceId>, recipient: Address) -> Self {
        Self {
            instances,
            account: Some(account),
            recipient: Some(recipient),
            ..Self::default()
        }
    }

    #[must_use]
    pub const fn with_discarded(mut self) -> Self {
        self.with_discarded = true;
        self
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListRequest {
    pub filter: ListFilter,
    /// Returns only ids below this one; `None` starts with the newest.
    pub before: Option<MessageId>,
    /// Number of matches to skip, for page numbers.
    pub skip: u64,
    pub limit: usize,
}

impl ListRequest {
    /// Creates a request that skips no message.
    pub const fn new(filter: ListFilter, before: Option<MessageId>, limit: usize) -> Self {
        Self {
            filter,
            before,
            skip: 0,
            limit,
        }
    }

    /// Makes the request return the skipped messages, too. Returns their number, so that they can
    /// be skipped after a merge.
    pub fn include_skipped(&mut self) -> usize {
        let skip = usize::try_from(std::mem::take(&mut self.skip)).unwrap_or(usize::MAX);
        self.limit = self.limit.saturating_add(skip);
        skip
    }
}

/// A page of messages, newest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ListPage {
    pub messages: Vec<MessageRecord>,
    /// Pass this as `before` to get the next page; `None` on the last page.
    pub next: Option<MessageId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TotalsFilter {
    pub instances: Vec<InstanceId>,
    /// Counts only this batch. Bulk requests have no totals: list their messages instead.
    pub batch: Option<BatchId>,
    /// First UTC day of creation (inclusive).
    pub from: Option<Day>,
    /// Last UTC day of creation (exclusive).
    pub to: Option<Day>,
    /// Counts statuses by the day of sending instead, and fills [`Totals::days`].
    #[serde(default)]
    pub by_sending: bool,
    /// Fills only [`Totals::breakdown`]. Has the days on which a price has changed, in ascending
    /// order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub breakdown: Option<Vec<Day>>,
    /// Makes the breakdown count the messages that were accepted on these days, each on its own
    /// [days](zajil_model::message::lifecycle::CountedDays), to which `from` and `to` then apply. It also
    /// fills [`Totals::waiting`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dated_among: Option<Range<Day>>,
}

impl TotalsFilter {
    pub fn of_batch(record: &BatchRecord) -> Self {
        Self {
            instances: record.instances(),
            batch: Some(record.id),
            ..Self::default()
        }
    }

    pub fn has_day(&self, day: Day) -> bool {
        self.from.is_none_or(|from| day >= from) && self.to.is_none_or(|to| day < to)
    }
}

/// Exact number of messages by status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    pub all: StatusCounts,
    /// Contains only instances with matching messages.
    pub by_instance: Vec<(InstanceId, StatusCounts)>,
    /// The `failed` messages that were left out on purpose, for each instance that has any. Lacks
    /// the single messages that version 0.5 has stored.
    #[serde(default)]
    pub skipped: BTreeMap<InstanceId, u64>,
    /// Only for a batch. Lacks the failures that version 0.2 has stored.
    #[serde(default)]
    pub failures: FailureCounts,
    /// The same for each instance that has any.
    #[serde(default)]
    pub failures_by_instance: Vec<(InstanceId, FailureCounts)>,
    /// Only for a batch: `sent` messages that the channel holds back.
    #[serde(default)]
    pub held_back: u64,
    /// The results of the batch. If the filter names no batch, only the charges of all batches.
    #[serde(default)]
    pub results: ResultCounts,
    /// Only for a batch: its charges by the day of billing. Lacks those that version 0.6 counts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub charges_by_day: BTreeMap<Day, ResultCounts>,
    /// Only for a batch: the cohorts that have unsettled rows.
    #[serde(default, rename = "zones")]
    pub cohorts: Vec<CohortBacklog>,
    /// Only for a batch that has several languages.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub languages: BTreeMap<LanguageIndex, LanguageTotals>,
    /// By day of sending and batch.
    #[serde(default)]
    pub days: BTreeMap<(Day, Option<BatchId>), DayTotals>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub breakdown: Option<Box<Breakdown>>,
    /// The messages that have not left, whenever they were accepted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub waiting: BTreeMap<Origin, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CohortBacklog {
    pub instance: InstanceId,
    #[serde(rename = "zone")]
    pub cohort: Cohort,
    pub unsettled: u64,
    /// Those of the unsettled rows that have an attempt without an outcome.
    pub processing: u64,
}

impl CohortBacklog {
    pub fn add(&mut self, counts: &StatusCounts) {
        self.unsettled += counts[..=Status::Processing as usize].iter().sum::<u64>();
        self.processing += counts[Status::Processing as usize];
    }
}

/// The rows of a batch that have one language.
pub type LanguageTotals = Figures;

impl Totals {
    /// Adds up the totals of different instances, which get the order of `instances`.
    pub fn merge(parts: Vec<Self>, instances: &[InstanceId]) -> Self {
        let mut all = Self::default();
        parts.into_iter().for_each(|part| all.add(part));
        all.order_by(instances);
        all
    }

    /// Adds the totals of other instances.
    pub fn add(&mut self, part: Self) {
        add_counts(&mut self.all, &part.all);
        for (key, of_day) in part.days {
            self.days.entry(key).or_default().add(
                &of_day.counts,
                of_day.skipped,
                &of_day.instances,
            );
        }
        self.by_instance.extend(part.by_instance);
        self.skipped.extend(part.skipped);
        self.failures.add_all(&part.failures);
        self.failures_by_instance.extend(part.failures_by_instance);
        self.held_back += part.held_back;
        self.results.add_all(&part.results);
        for (day, charges) in &part.charges_by_day {
            self.add_charges_of(*day, charges);
        }
        if let Some(breakdown) = part.breakdown {
            self.breakdown.get_or_insert_default().append(&breakdown);
        }
        for (origin, count) in part.waiting {
            *self.waiting.entry(origin).or_default() += count;
        }
        self.cohorts.extend(part.cohorts);
        for (language, of_part) in part.languages {
            let sums = self.languages.entry(language).or_default();
            sums.add(&of_part.counts, of_part.skipped, &of_part.results);
        }
    }

    /// Adds the charges among `results` to [`Self::charges_by_day`].
    pub fn add_charges_of(&mut self, day: Day, results: &ResultCounts) {
        if results.charges().next().is_some() {
            let sum = self.charges_by_day.entry(day).or_default();
            sum.add_charges(results);
        }
    }

    /// Puts the instances into the order of a request.
    pub fn order_by(&mut self, instances: &[InstanceId]) {
        let places: FxHashMap<_, usize> = instances.iter().copied().zip(0..).collect();
        self.by_instance
            .sort_by_cached_key(|counts| places.get(&counts.0));
        self.failures_by_instance
            .sort_by_key(|counts| places.get(&counts.0));
        self.cohorts
            .sort_by_key(|counts| places.get(&counts.instance));
    }

    pub const fn of(&self, status: Status) -> u64 {
        self.all[status as usize]
    }

    /// Adds up the entries of [`Self::days`] for one day.
    pub fn of_day(&self, day: Day) -> DayTotals {
        let mut sums = DayTotals::default();
        for (_, part) in self.days.range((day, None)..(Day(day.0 + 1), None)) {
            sums.add(&part.counts, part.skipped, &[]);
        }
        sums
    }

    pub fn all_skipped(&self) -> u64 {
        self.skipped.values().sum()
    }

    pub fn sum(&self) -> u64 {
        self.all.iter().sum()
    }
}

/// Position in the change feed of an account. Later changes have larger cursors.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Cursor {
    /// Position in the log (LSN) of the record that made the change.
    pub record: u64,
    /// Index of the change within that record.
    pub within: u32,
}

impl Cursor {
    pub const BEHIND_ALL: Self = Self {
        record: u64::MAX,
        within: u32::MAX,
    };

    /// Returns the cursor with which a reader continues after the item at this one.
    #[must_use]
    pub const fn behind(self) -> Self {
        Self {
            record: self.record,
            within: self.within.saturating_add(1),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusChange {
    pub id: MessageId,
    pub status: Status,
    /// Time when the change became known.
    pub at: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangePage<T = StatusChange> {
    pub changes: Vec<(Cursor, T)>,
    /// Cursor to continue with; `None` if the account never had a change.
    pub next: Option<Cursor>,
    /// No change that is added after this page was read gets a cursor below this one. So pages of
    /// several nodes can be merged up to the lowest `upto` of these pages.
    pub upto: Cursor,
    /// All present changes, also those that are not on this page, have lower cursors.
    #[serde(default)]
    pub end: Cursor,
}

impl<T> ChangePage<T> {
    /// Creates the page for a reader that began at `from`.
    pub fn new(changes: Vec<(Cursor, T)>, from: Option<Cursor>, upto: Cursor, end: Cursor) -> Self {
        Self {
            next: changes.last().map(|(last, _)| last.behind()).or(from),
            changes,
            upto,
            end,
        }
    }

    /// Returns the page that a reader gets while a shard has no owner.
    pub fn incomplete(from: Option<Cursor>) -> Self {
        Self::new(Vec::new(), from, Cursor::default(), Cursor::default())
    }

    pub fn is_complete(&self) -> bool {
        self.upto > Cursor::default()
    }
}
