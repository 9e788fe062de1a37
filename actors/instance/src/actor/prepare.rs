//! Prepares messages: acts on their verdict, and records their attempts.
//!
//! Messages are prepared shortly before their send time, so that sending does not wait for the log.

use std::time::Duration;

use zajil_model::id::MessageId;
use zajil_model::instance::retry::AmbiguousDecision;
use zajil_model::instance::send_window::{BlockedBy, Dequeued, WindowEntry};
use zajil_model::instance::verdict::{
    Cause, Count, MessageFacts, NumberFacts, Verdict, Wait, verdict,
};
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::message::refusal::Failure;
use zajil_model::message::{Lane, Queue};
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::StoreError;

use crate::actor::InstanceState;
use crate::actor::holds::Delayed;
use crate::actor::message_window::QueuedMessage;
use crate::actor::paced_outbox::{PreparedMessage, RETRY_DELAY};
use crate::actor::places::{self, NextTurn};

impl InstanceState {
    /// Takes messages that are due soon from the send window, and records their attempts.
    pub(super) fn prepare(&mut self, number: &NumberFacts) {
        let (now, mono) = (self.me.now(), self.me.mono());
        if number.cap.is_some() {
            return;
        }
        self.claims
            .follow(self.outbox.rate(), self.outbox.latency());
        let (mut counted_for, mut wanted, mut record_at) = (None, 0, mono);
        loop {
            let (turn, lane) = self.next_to_prepare(mono);
            if counted_for.replace(lane) != Some(lane) {
                wanted = self.outbox.wants(lane, mono, &self.claims);
                // The attempts of all messages share one append, which is due when the first of
                // them must be recorded.
                let due = self.outbox.prepares_at(lane, mono, &self.claims);
                record_at = due.unwrap_or(mono);
            }
            let next = match turn {
                _ if wanted == 0 => None,
                NextTurn::InOrder => self.window.dequeue(now),
                NextTurn::Only(id) => self.window.dequeue_found(id, now),
                NextTurn::NoneUntil(_) => None,
            };
            match next {
                None => break,
                Some(Dequeued::Expired(ready)) => {
                    self.settle(&ready, MessageEvent::Expired, now);
                }
                Some(Dequeued::Ready(ready)) => {
                    if let Some(message) = self.clear(number, ready, now) {
                        let claimed = self.claims.are_taken();
                        self.outbox.on_recording(&message);
                        self.outcomes.add_attempt(message, now, record_at, claimed);
                        wanted -= 1;
                    }
                }
            }
            if self.cap.until(now).is_some() {
                break;
            }
        }
    }

    /// Returns which message may be prepared next, and the highest lane that it can be in.
    pub(super) fn next_to_prepare(&self, mono: Mono) -> (NextTurn, Lane) {
        let mut turn = self.next_turn(mono);
        // While the brake is on, the lower lanes do not get their share of the turns.
        if matches!(turn, NextTurn::InOrder)
            && self.outbox.braked_until().is_some()
            && let Some(urgent) = self.window.ready_of(Queue::High).next()
        {
            turn = NextTurn::Only(urgent.id);
        }
        let lane = match turn {
            NextTurn::Only(id) => self.window.get(id).map(|entry| entry.queue.lane()),
            NextTurn::InOrder | NextTurn::NoneUntil(_) => self.window.highest_ready_lane(),
        };
        (turn, lane.unwrap_or(Lane::Bulk))
    }

    /// Acts on the verdict on a message whose turn has come. Returns `None` if the message was
    /// settled or delayed.
    fn clear(
        &mut self,
        number: &NumberFacts,
        ready: WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<PreparedMessage> {
        if !self.has_slot(ready.queue, self.part_rates.lead.asking(), now) {
            self.window.retry(ready, now);
            return None;
        }
        let mut ready = self.decide_deferred(ready, now)?;
        if self.follows_passed_row(&ready) {
            self.window.complete(ready.id);
            return None;
        }
        if self.is_code_overtaken(ready.id) {
            self.settle(&ready, MessageEvent::Expired, now);
            return None;
        }
        ready.item.is_delayed = false;
        let verdict = self.judge_next(number, &ready);
        self.ask_ahead(verdict, &ready, now);
        match verdict {
            Verdict::Send if !self.has_slot(ready.queue, Duration::ZERO, now) => {
                self.window.retry(ready, now);
            }
            Verdict::Send => return self.begin_attempt(ready, now),
            // Each attempt crashed the actor. This reason is more useful to the sender than the
            // status `unknown`, which `settle` would give.
            Verdict::Settle(event @ MessageEvent::Failed(Failure::POISON)) => {
                self.count_timing(&ready.item.message, event, now);
                self.window.complete(ready.id);
                self.outcome(ready.id, now, event);
            }
            Verdict::Settle(event) => self.settle(&ready, event, now),
            Verdict::Wait(wait) => self.keep_waiting(ready, wait, now),
        }
        None
    }

    fn has_slot(&mut self, queue: Queue, within: Duration, now: Timestamp) -> bool {
        self.part_rates
            .has_slot(queue, within, &mut self.window, now)
    }

    /// Returns the verdict on a message whose turn has come. If the message would wait for
    /// something that needs a trial, it may become that trial.
    fn judge_next(&mut self, number: &NumberFacts, ready: &WindowEntry<QueuedMessage>) -> Verdict {
        let (message, now) = (&ready.item.message, self.me.now());
        let obstacle = self.opt_outs.obstacle(ready, self.despite(message));
        // Each of the two trials chooses a message only once, so the loop ends.
        loop {
            let facts = MessageFacts {
                is_erased: self.opt_outs.is_erased(ready),
                has_left: self.opt_outs.has_left(message),
                obstacle,
                is_poison: self.me.is_poison(ready.id),
                ..self.message_facts(message, ready.item.window, false)
            };
            let verdict = verdict(number, &facts);
            let Verdict::Wait(wait) = verdict else {
                return verdict;
            };
            let (window, holds) = (&self.window, self.holds.saved());
            let is_chosen = match wait.cause {
                Cause::Hold => self.review.offer_trial(message, holds, window, now),
                Cause::Callbacks => self.faults.offer_trial(ready.id, window, now),
                _ => false,
            };
            if !is_chosen {
                return verdict;
            }
        }
    }

    /// Counts a message towards its limits, and claims its attempt.
    fn begin_attempt(
        &mut self,
        mut ready: WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<PreparedMessage> {
        self.count_in_own_limit(&ready, now);
        let attempt = ready.attempts.saturating_add(1);
        if self.claims.claim(ready.id, attempt).is_err() {
            // The outcome of the previous attempt is not durable yet.
            ready.not_before = now + RETRY_DELAY;
            self.window.retry(ready, now);
            return None;
        }
        let is_within_cap = self.cap.try_acquire(now);
        // The next reservation of the daily cap starts before the current one is used up.
        if let Some(reservation) = self.cap.reserve(now) {
            self.me.reserve_daily(reservation);
        }
        if !is_within_cap {
            self.claims.release(ready.id);
            self.window.retry(ready, now);
            return None;
        }
        ready.item.first_attempt_at.get_or_insert(now);
        self.change_text(&mut ready);
        self.faults.watch_attempt(&ready.item.message, now);
        if ready.queue.batch().is_none() {
            let waits = &self.me.context.node.metrics.waits;
            waits.follow_single(ready.id, ready.queue.lane(), self.me.mono());
        }
        let slot = self.part_rates.take(ready.queue, &mut self.window, now);
        if let Some((batch, slot)) = ready.queue.batch().zip(slot) {
            self.me.handle.last_slots.on_taken(batch, slot.max(now));
        }
        Some(PreparedMessage {
            ready,
            attempt,
            counted_at: now,
            not_before: self.me.mono() + slot.unwrap_or(now).since(now),
            lead: self.part_rates.lead.recording(),
            times_passed: 0,
        })
    }

    /// Decides whether to resend a message after an attempt without an outcome, if that decision
    /// was deferred. The decision waits until the properties of the channel are known, and until
    /// the channel can no longer report the outcome. Returns `None` if the message is not sent now.
    pub(super) fn decide_deferred(
        &mut self,
        mut ready: WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<WindowEntry<QueuedMessage>> {
        if !std::mem::take(&mut ready.item.undecided) {
            return Some(ready);
        }
        let decision = self
            .session
            .decide_recovered(&self.me, &ready.item, ready.attempts, now);
        match decision {
            AmbiguousDecision::ResendNow => Some(ready),
            AmbiguousDecision::ResendAt(at) => {
                ready.not_before = ready.not_before.max(at);
                self.window.retry(ready, now);
                None
            }
            AmbiguousDecision::Unknown => {
                self.settle(&ready, MessageEvent::Unknown, now);
                None
            }
        }
    }

    /// Puts a message back until it is worth asking for its verdict again.
    fn keep_waiting(&mut self, mut ready: WindowEntry<QueuedMessage>, wait: Wait, now: Timestamp) {
        if wait.cause == Cause::SendingHours {
            self.on_moved_row(ready.queue, ready.id);
        }
        let delayed = match (wait.cause, wait.until) {
            (Cause::Hold, Some(until)) => {
                let delayed = Delayed::new(ready.queue, until, now);
                if let Some(hold) = self.holds.of(&ready.item.message, now) {
                    self.review.on_delayed(&self.me, hold, &ready.item.message);
                    self.faults.watch_delay(hold, delayed, now);
                }
                delayed
            }
            (Cause::Clock, _) => Delayed::InQueue(now + places::RETRY_DELAY),
            (Cause::Callbacks | Cause::Migration, _) => {
                Delayed::new(ready.queue, self.faults.next_check(&ready, now), now)
            }
            (Cause::SendingHours, _) if self.pass_row(&ready, now) => {
                return self.window.complete(ready.id);
            }
            (Cause::Repeats | Cause::DailyCap | Cause::SendingHours, Some(until)) => {
                Delayed::new(ready.queue, until, now)
            }
            (Cause::DailyLimit, until) => return self.wait_for_limit(ready, until, now),
            (Cause::Asking(Count::DailyLimit), _) if !self.shares_count() => {
                Delayed::InQueue(self.daily_limit.request_window(&mut ready, now))
            }
            (Cause::Asking(count) | Cause::Unreadable(count), _)
                if self.keeps_turn(count, &ready) =>
            {
                self.places[count].await_answer();
                self.window.retry(ready, now);
                return;
            }
            _ => self.delay_without_place(&ready, now),
        };
        self.delay(ready, delayed, now);
    }

    pub(super) fn delay(
        &mut self,
        mut ready: WindowEntry<QueuedMessage>,
        delayed: Delayed,
        now: Timestamp,
    ) {
        match delayed {
            Delayed::Aside(_) | Delayed::InSchedule(_) if self.codes.is_replaced(ready.id) => {
                self.settle(&ready, MessageEvent::Expired, now);
            }
            Delayed::InQueue(until) => {
                ready.not_before = until;
                ready.item.is_delayed = true;
                self.window.retry(ready, now);
            }
            Delayed::Aside(until) => {
                ready.not_before = until;
                ready.item.is_delayed = true;
                self.window.set_aside(ready, now);
            }
            Delayed::InSchedule(until) => {
                // The message comes back in time to expire.
                let until = until.min(ready.expires_at);
                self.codes.on_delayed(ready.id, ready.item.doubtful);
                self.window.complete(ready.id);
                self.outcome(ready.id, now, MessageEvent::Scheduled(until));
                self.schedule.due_at(until);
            }
        }
    }

    /// Processes the result of recording attempts. Only messages with durable attempts are
    /// submitted.
    pub(super) fn on_prepared(
        &mut self,
        batch: &mut Vec<PreparedMessage>,
        error: Option<&StoreError>,
        now: Timestamp,
    ) {
        self.outbox.on_recorded(batch);
        match error {
            None => {
                self.outbox.reserve(batch.len());
                if let Some(first) = batch.first() {
                    let took = now.since(first.counted_at);
                    self.part_rates.lead.on_recorded(took);
                }
                for prepared in batch.drain(..) {
                    if let Some(prepared) = self.recheck(prepared, now) {
                        self.outbox.add(prepared, self.me.mono(), &self.claims);
                    }
                }
                if self.housekeeping.is_draining() {
                    self.requeue_all(Cause::Moving);
                }
            }
            Some(error) => {
                tracing::warn!(instance = %self.me.id(), %error, "cannot record attempts");
                for mut prepared in batch.drain(..) {
                    // The attempt may be durable nevertheless, but the message was not submitted.
                    self.claims.release(prepared.ready.id);
                    // The row that counts its recipient may be lost, so the next attempt counts
                    // again.
                    self.count_delivery(prepared.ready.id, MessageEvent::Due);
                    prepared.ready.not_before = now + RETRY_DELAY;
                    if let Some(prepared) = self.recheck(prepared, now) {
                        self.cap.refund(prepared.counted_at);
                        self.window.retry(prepared.ready, now);
                    }
                }
            }
        }
    }

    /// Puts a prepared message back into the window. Records that it was never submitted.
    /// Otherwise, a later owner would assume that it may have been sent.
    pub(super) fn requeue(&mut self, prepared: PreparedMessage, cause: Cause, now: Timestamp) {
        self.log_withdrawn(&prepared, &cause);
        self.cap.refund(prepared.counted_at);
        let mut ready = prepared.into_waiting();
        self.outcome(ready.id, now, MessageEvent::Due);
        ready.item.forgive();
        ready.expires_at = self.inbox.expires_at(&ready.item.message);
        self.window.retry(ready, now);
    }

    pub(super) fn requeue_all(&mut self, cause: Cause) {
        let now = self.me.now();
        while let Some(prepared) = self.outbox.remove_prepared(|_| true) {
            self.requeue(prepared, cause, now);
        }
    }

    /// Cancels the prepared messages that a mass cancel covers.
    pub(super) fn cancel_prepared(&mut self, queue: Option<Queue>, last: MessageId) {
        let now = self.me.now();
        let covers = |prepared: &PreparedMessage| {
            prepared.ready.id <= last
                && queue.is_none_or(|queue| queue.includes(prepared.ready.queue))
        };
        while let Some(prepared) = self.outbox.remove_prepared(covers) {
            self.settle_unsent(&prepared, MessageEvent::Cancelled, now);
        }
    }

    /// Settles a prepared message that was not submitted, so that it does not count towards the
    /// daily cap.
    pub(super) fn settle_unsent(
        &mut self,
        prepared: &PreparedMessage,
        event: MessageEvent,
        now: Timestamp,
    ) {
        self.log_withdrawn(prepared, &event);
        self.cap.refund(prepared.counted_at);
        self.settle(&prepared.ready, event, now);
    }

    /// Returns a prepared message if it may still be sent. Otherwise returns `None`: the channel
    /// has reported the outcome of an earlier attempt, the message was cancelled, or its queue is
    /// paused. If the queue is paused, puts the message back into it.
    fn recheck(
        &mut self,
        mut prepared: PreparedMessage,
        now: Timestamp,
    ) -> Option<PreparedMessage> {
        let (id, queue) = (prepared.ready.id, prepared.ready.queue);
        if self.window.blocked_reason(id) != BlockedBy::InFlight {
            self.log_withdrawn(&prepared, &format_args!("Reported"));
            // The report could not count the message, which was on its way to the log.
            self.count_timing(&prepared.ready.item.message, MessageEvent::Acked, now);
            self.cap.refund(prepared.counted_at);
            return None;
        }
        if self.cancelled.include(queue, id) {
            self.settle_unsent(&prepared, MessageEvent::Cancelled, now);
            return None;
        }
        if self.inbox.is_held(queue) {
            self.requeue(prepared, Cause::BatchPaused, now);
            return None;
        }
        // The expiry may have been postponed, because the time to live stops while a batch is
        // paused.
        prepared.ready.expires_at = self.inbox.expires_at(&prepared.ready.item.message);
        Some(prepared)
    }

    /// Checks the prepared messages of a queue again, and removes those that may no longer be sent.
    pub(super) fn requeue_prepared(&mut self, queue: Queue) {
        let now = self.me.now();
        let mut kept = Vec::new();
        while let Some(prepared) = self
            .outbox
            .remove_prepared(|prepared| queue.includes(prepared.ready.queue))
        {
            kept.extend(self.recheck(prepared, now));
        }
        for prepared in kept {
            self.outbox.add(prepared, self.me.mono(), &self.claims);
        }
    }
}
