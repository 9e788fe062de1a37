//! Buffer of attempts and outcomes that were not appended to the log yet.
//!
//! Entries wait up to 50 ms, so that many share one append. Attempts are appended at once if the
//! actor expects to add nothing in that time. The buffer holds the entries during a turn of the
//! actor (the processing of one mailbox message). Between turns, the [`Appender`] holds them, so
//! that the timer can append them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use zajil_actors_runtime::rows::{Period, RowGroup};
use zajil_model::cluster::lease::shard::Claim;
use zajil_model::id::{Epoch, MessageId};
use zajil_model::instance::pace::{align_append, may_append_early};
use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::{RowWrite, StoreError};

use crate::actor::actor_context::ActorContext;
use crate::actor::appender::{AppendContent, AppendResult, Appender};
use crate::actor::paced_outbox::{Outbox, PreparedMessage};
use crate::actor::requests::answer;

/// Maximum delay of an outcome, so that many share one append (`docs/internals/ARCHITECTURE.md#limits`).
pub(super) const FLUSH_AFTER: Duration = Duration::from_millis(50);

/// Delay before outcomes are written again after a failure.
const RETRY_AFTER: Duration = Duration::from_millis(200);

/// If this many outcomes are waiting, they are appended at once.
const MAX_BUFFERED: usize = 512;

/// Maximum number of outcomes in an append whose memory is kept for the next append. Larger appends
/// are rare, and every running instance would keep their memory.
const MAX_REUSED: usize = 16;

pub(super) struct OutcomeBuffer {
    appender: Arc<Appender>,
    /// Content of the next append. `None` if there is nothing to append, or if the append was left
    /// to the timer.
    open: Option<Box<AppendContent>>,
    /// Whether the last turn left an append to the timer, which may have started it since.
    delayed: bool,
    /// The last append failed. The next one waits until it is due, even if the buffer is full.
    failed: bool,
    /// Since when entries have waited without any append succeeding.
    unconfirmed_since: Option<Mono>,
    /// Empty content, whose memory is reused.
    spare: Option<Box<AppendContent>>,
    /// Empty list of results, whose memory is reused.
    results: Vec<AppendResult>,
    /// Periods of expiring tables that an append of this actor has stored.
    periods: BTreeSet<Period>,
}

impl OutcomeBuffer {
    /// Creates the buffer of an actor that starts in this epoch.
    pub(super) fn new(me: &ActorContext, epoch: Epoch) -> Self {
        Self {
            appender: Arc::new(Appender::new(me, epoch)),
            open: None,
            delayed: false,
            failed: false,
            unconfirmed_since: None,
            spare: None,
            results: Vec::new(),
            periods: BTreeSet::new(),
        }
    }

    /// Takes back the content that the timer has not appended yet. Call this before anything else
    /// in a turn.
    pub(super) fn begin_turn(&mut self) {
        if std::mem::take(&mut self.delayed) {
            self.open = self.appender.take_back();
            self.failed &= self.open.is_some();
        }
    }

    /// Appends the content now if it is due or urgent, or if it has attempts and the actor expects
    /// to add nothing before they are due. Otherwise, the timer appends it later. `is_urgent` says
    /// that the actor cannot continue before the content is durable.
    pub(super) fn end_turn(&mut self, mono: Mono, is_urgent: bool, outbox: &Outbox) {
        if self.unconfirmed_since.is_none() && !self.is_empty() {
            self.unconfirmed_since = Some(mono);
        }
        let Some(open) = &mut self.open else {
            return;
        };
        let due = *open
            .due
            .get_or_insert_with(|| align_append(mono + FLUSH_AFTER));
        let is_full = open.outcomes.len() >= MAX_BUFFERED;
        let is_due = due <= mono || ((is_full || is_urgent) && !self.failed);
        // Claims wait until they are due, so that less time passes between a claim and its outcome.
        // If the actor crashes in that time, the message may be settled as `unknown`.
        let has_plain_attempts = !open.prepared.is_empty() && !open.claimed;
        let is_early = has_plain_attempts
            && !is_due
            && !self.failed
            && may_append_early(mono, due, outbox.quiet_until(mono));
        open.can_wait =
            is_early || (!is_urgent && outbox.can_gather(mono, !open.prepared.is_empty()));
        if is_due || is_early {
            self.append_now();
        } else if let Some(open) = self.open.take() {
            self.appender.delay(open, due);
            self.delayed = true;
        }
    }

    pub(super) fn append_now(&mut self) {
        if let Some(open) = self.open.take() {
            self.failed = false;
            self.appender.append(open, |_| {});
        }
    }

    /// Appends an outcome alone and at once. The message leaves its queue with this outcome.
    /// `confirm` gets the result.
    pub(super) fn append_alone(
        &self,
        outcome: Outcome,
        confirm: impl FnOnce(&Result<(), StoreError>) + Send + 'static,
    ) {
        let content = AppendContent {
            outcomes: vec![outcome],
            ends: vec![outcome.id],
            ..AppendContent::default()
        };
        self.appender.append(Box::new(content), confirm);
    }

    fn open(&mut self) -> &mut AppendContent {
        let spare = &mut self.spare;
        self.open
            .get_or_insert_with(|| spare.take().unwrap_or_default())
    }

    /// Adds the attempt of a message. The attempt must be appended by `due`. `claimed` says whether
    /// it is a claim: an attempt on a channel that cannot detect repeated ids.
    pub(super) fn add_attempt(
        &mut self,
        prepared: PreparedMessage,
        at: Timestamp,
        due: Mono,
        claimed: bool,
    ) {
        let open = self.open();
        let event = MessageEvent::Attempt(prepared.attempt);
        let id = prepared.ready.id;
        open.outcomes.push(Outcome { id, at, event });
        open.prepared.push(prepared);
        open.claimed |= claimed;
        open.due = Some(open.due.map_or(due, |earlier| earlier.min(due)));
    }

    /// Adds the changed text of a message. Like its attempt, it is lost if the append fails.
    pub(super) fn add_changed_text(&mut self, id: MessageId, at: Timestamp, text: RowWrite) {
        let (open, event) = (self.open(), MessageEvent::TextChanged);
        open.outcomes.push(Outcome { id, at, event });
        open.rows.push(text);
    }

    /// Adds an outcome. `resolved` is the claim that it resolves, if there is one. `ends` says
    /// whether the message leaves its queue.
    pub(super) fn add(&mut self, outcome: Outcome, resolved: Option<Claim>, ends: bool) {
        let open = self.open();
        open.outcomes.push(outcome);
        open.resolved_claims.extend(resolved);
        if ends {
            open.ends.push(outcome.id);
        }
    }

    /// Adds rows that are lost if the append fails.
    pub(super) fn add_rows(&mut self, group: RowGroup) {
        let rows = group.with_periods(&mut self.periods);
        self.open().rows.extend(rows);
    }

    /// Adds the rows with the channel's id of a message. If they follow its acknowledgement, the
    /// append confirms the message.
    pub(super) fn add_channel_id(&mut self, id: MessageId, rows: RowGroup) {
        self.add_rows(rows);
        let open = self.open();
        let last = open.outcomes.last().map(|last| (last.id, last.event));
        if last == Some((id, MessageEvent::Acked)) {
            open.confirms.push(id);
        }
    }

    /// Adds the state of the instance for its next actor.
    pub(super) fn add_checkpoint(&mut self, row: RowWrite) {
        self.open().checkpoint = Some(row);
    }

    /// Replies when all outcomes of the buffer are durable.
    pub(super) fn reply_when_durable(&mut self, reply: oneshot::Sender<()>) {
        match &mut self.open {
            None => answer(reply, ()),
            Some(open) => open.waiting.push(reply),
        }
    }

    /// Has the content appended at `latest` or before, unless it waits after a failure.
    pub(super) fn append_by(&mut self, latest: Mono, mono: Mono) {
        if let (Some(open), false) = (&mut self.open, self.failed) {
            open.due = Some(latest.min(open.due.unwrap_or(align_append(mono + FLUSH_AFTER))));
        }
    }

    /// Whether there is anything to append.
    pub(super) const fn is_open(&self) -> bool {
        self.open.is_some()
    }

    /// Whether the next append records attempts.
    pub(super) fn has_attempts(&self) -> bool {
        let open = self.open.as_ref();
        open.is_some_and(|open| !open.prepared.is_empty())
    }

    /// Returns the results that have arrived. The caller passes the content of each to
    /// [`Self::on_durable`] or [`Self::on_failed`], and then the list to [`Self::reuse`].
    pub(super) fn take_results(&mut self) -> Vec<AppendResult> {
        let mut results = std::mem::take(&mut self.results);
        self.appender.take_results(&mut results);
        results
    }

    /// Takes back the list of [`Self::take_results`], to reuse its memory.
    pub(super) fn reuse(&mut self, mut results: Vec<AppendResult>) {
        results.clear();
        self.results = results;
    }

    /// Takes back the content of a durable append, to reuse its memory.
    pub(super) fn on_durable(&mut self, mut content: Box<AppendContent>) {
        self.unconfirmed_since = None;
        if content.outcomes.len() <= MAX_REUSED {
            content.outcomes.clear();
            content.prepared.clear();
            content.ends.clear();
            content.resolved_claims.clear();
            (content.claimed, content.can_wait, content.due) = (false, false, None);
            self.spare = Some(content);
        }
    }

    /// Adds the outcomes of a failed append again, but not its attempts: their messages went back
    /// to the window.
    pub(super) fn on_failed(&mut self, mut content: Box<AppendContent>, mono: Mono) {
        self.failed = true;
        self.periods.clear();
        content.prepared.clear();
        content.confirms.clear();
        content.claimed = false;
        content.outcomes.retain(|outcome| {
            !matches!(
                outcome.event,
                MessageEvent::Attempt(_) | MessageEvent::TextChanged
            )
        });
        if content.outcomes.is_empty() {
            return;
        }
        let mut due = mono + RETRY_AFTER;
        if let Some(mut newer) = self.open.take() {
            if let (Some(of_attempts), false) = (newer.due, newer.prepared.is_empty()) {
                due = due.min(of_attempts);
            }
            content.outcomes.append(&mut newer.outcomes);
            content.prepared.append(&mut newer.prepared);
            content.ends.append(&mut newer.ends);
            content.resolved_claims.append(&mut newer.resolved_claims);
            content.waiting.append(&mut newer.waiting);
            (content.rows, content.confirms) = (newer.rows, newer.confirms);
            content.claimed = newer.claimed;
            content.checkpoint = newer.checkpoint.take();
        }
        content.due = Some(due);
        self.open = Some(content);
    }

    /// Returns `true` if a result has already arrived. Otherwise, requests a notification of the
    /// next one, if an append is pending.
    pub(super) fn await_result(&self) -> bool {
        let is_expected = self.delayed || !self.appender.is_idle();
        is_expected && self.appender.await_result()
    }

    /// Returns since when the store has confirmed nothing, although entries wait for it. An actor
    /// takes results only in its next turn, so one that has arrived counts as a confirmation.
    pub(super) fn unconfirmed_since(&self) -> Option<Mono> {
        self.unconfirmed_since
            .filter(|_| !self.appender.has_results())
    }

    /// Whether all outcomes are durable.
    pub(super) fn is_empty(&self) -> bool {
        self.open.is_none() && !self.delayed && self.appender.is_idle()
    }
}

/// When the actor stops, drops the append that was left to the timer. Otherwise the timer would
/// record attempts of messages that no actor submits.
impl Drop for OutcomeBuffer {
    fn drop(&mut self) {
        drop(self.appender.take_back());
    }
}
