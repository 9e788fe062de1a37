//! Decides when the instance actor wakes up next, when it stops, and when a handover is complete.

use zajil_model::message::Lane;
use zajil_model::time::{Mono, Timestamp};

use crate::actor::InstanceState;
use crate::actor::handover::InstanceHandover;
use crate::actor::places::NextTurn;
use crate::actor::requests::answer;
use crate::actor::session::LEASE_POLL_INTERVAL;

impl InstanceState {
    /// Requests a wake-up for the next time at which the actor has something to do. `may_send` says
    /// whether the lease allows submissions, and `can_send` whether all other conditions allow
    /// them, too.
    pub(super) fn wake_when_needed(
        &mut self,
        now: Timestamp,
        mono: Mono,
        may_send: bool,
        can_send: bool,
    ) {
        let from_wall = |at: Timestamp| mono + at.since(now);
        let is_idle = self.is_idle();
        let mut next = self.housekeeping.stops_at(is_idle, mono);
        let mut sooner = |at: Option<Mono>| {
            if let Some(at) = at {
                next = next.min(at.max(mono));
            }
        };
        sooner(self.outbox.times_out_at());
        sooner(self.outbox.releases_at());
        sooner(self.places.wakes_at());
        sooner(self.outbox.lost_answers().probes_at());
        sooner(self.awaited_reports.front().map(|(by, _)| from_wall(*by)));
        sooner(self.session.wakes_at(&self.me).map(from_wall));
        sooner(self.faults.wakes_at(now).map(from_wall));
        sooner(self.holds.wakes_at(now).map(from_wall));
        sooner(self.inbox.gates_change_at().map(from_wall));
        sooner(self.part_rates.wakes_at().map(from_wall));
        sooner(self.window.next_expiry().map(from_wall));
        sooner(self.outbox.expires_at().map(from_wall));
        if !self.housekeeping.is_draining() {
            sooner(self.review.wakes_at(self.holds.saved(), now).map(from_wall));
            sooner(self.queue_checks.due());
            sooner(self.schedule.wakes_at(now).map(from_wall));
            sooner(self.expiry_scan.wakes_at().map(from_wall));
        }
        let has_work = !self.window.is_empty() || !self.outbox.is_empty();
        if can_send {
            sooner(self.sends_at(now, mono));
        } else if has_work && !may_send {
            sooner(Some(mono + LEASE_POLL_INTERVAL));
        }
        if self.housekeeping.needs_wake(next) {
            self.me.context.timer.at(next, self.me.handle.clone());
        }
    }

    /// Returns the earliest time at which a message may be prepared or submitted.
    fn sends_at(&self, now: Timestamp, mono: Mono) -> Option<Mono> {
        let submits = self.outbox.submits_at(mono);
        let prepares = self.window.next_wake_at(now).and_then(|wake| {
            let (turn, lane) = self.next_to_prepare(mono);
            let ready = match turn {
                NextTurn::NoneUntil(until) => until.max(mono + wake.since(now)),
                NextTurn::InOrder | NextTurn::Only(_) => mono + wake.since(now),
            };
            let prepares = match self.cap.until(now) {
                Some(until) => Some(mono + until.since(now)),
                None => self.outbox.prepares_at(lane, mono, &self.claims),
            };
            prepares.map(|at| at.max(ready))
        });
        let has_work = !self.window.is_empty() || !self.outbox.is_empty();
        let released = self.outbox.braked_until().filter(|_| has_work);
        [submits, prepares, released].into_iter().flatten().min()
    }

    pub(super) fn is_drained(&self) -> bool {
        self.housekeeping.is_draining()
            && self.outbox.is_quiet()
            && self.session.has_ended()
            && self.outcomes.is_empty()
    }

    fn is_idle(&self) -> bool {
        !self.session.stays_awake()
            && self.window.is_empty()
            && self.outbox.is_empty()
            && self.outcomes.is_empty()
            && self.inbox.is_empty()
            && self.places.is_idle()
            && self.schedule.is_empty()
            && !self.review.watches(self.holds.saved(), self.me.now())
            && !self.me.handle.missed(Lane::High)
            && !self.me.handle.missed(Lane::Normal)
    }

    /// Whether the actor was idle for long enough, and no request is using it. If so, closes the
    /// handle.
    pub(super) fn may_leave(&self) -> bool {
        self.is_idle() && self.housekeeping.may_stop(self.me.mono()) && self.me.handle.try_close()
    }

    pub(super) fn leave(&mut self) {
        self.session.leave(&self.me);
        if let Some(unused) = self.cap.release_unused() {
            self.me.release_daily(unused);
        }
        self.me.myself.stop(None);
    }

    /// Closes the session of an actor that stops or hands over, when no result of the store and no
    /// answer of the channel is outstanding. The next owner opens a session, and a channel allows
    /// only one at a time. Receipts can arrive until the session has ended.
    pub(super) fn close_if_quiet(&mut self) {
        let is_leaving = self.housekeeping.is_quiet_awaited() || self.housekeeping.is_draining();
        if !is_leaving || !self.outbox.is_quiet() {
            return;
        }
        self.session.close(&self.me);
        for reply in self.housekeeping.take_awaiting_quiet() {
            let handed = InstanceHandover {
                instance: self.me.id(),
                pace: self.outbox.handover(self.me.mono()),
                receipts_until: self.session.receipts_until,
            };
            answer(reply, handed);
        }
        if self.session.has_ended() {
            for reply in self.housekeeping.take_awaiting_session_end() {
                answer(reply, ());
            }
        }
    }
}
