//! Explains what an instance, its part of a batch, or one of its messages waits for.

use std::time::Duration;

use zajil_model::instance::SessionState;
use zajil_model::lifecycle::Status;
use zajil_model::message::{MessageRef, Purpose};
use zajil_model::send_window::BlockedBy;
use zajil_model::time::{Mono, Timestamp};
use zajil_model::wait::{WaitDetail, WaitReason, WaitStatus};
use zajil_storage::{DiskPressure, MessageRecord};

use crate::batch::{PartContent, PartOutlook};
use crate::instance::actor::InstanceState;
use crate::instance::actor::part_status::Gate;

/// Time in which a session opens as a rule. Until then, a batch expects to send at once.
pub(super) const CONNECTS_WITHIN: Duration = Duration::from_secs(10);

/// Length up to which a hold comes from a fault of the service or a limit for requests. Such a hold
/// is no verdict on the sender.
const BRIEF_HOLD: Duration = Duration::from_secs(60);

/// Time without any answer after which a channel counts as hanging. Meta answers within two seconds.
const HANGS_AFTER: Duration = Duration::from_secs(5);

/// Rating of a number that the channel is about to restrict.
const LOW_RATING: &str = "low";

impl InstanceState {
    /// Returns what keeps the instance from sending any message.
    pub(super) fn instance_wait(&self) -> Option<WaitStatus> {
        self.obstacle(self.me.may_send())
            .or_else(|| {
                self.place_wait(Purpose::Marketing)
                    .filter(|_| !self.places.is_idle())
            })
            .or_else(|| self.limit_wait())
            .or_else(|| self.stall())
    }

    /// Whether messages are due, and nothing explains why none is sent.
    pub(super) fn is_stuck(&self, may_send: bool) -> bool {
        let (now, mono) = (self.me.now(), self.me.mono());
        let has_due = || {
            !self.outbox.is_empty()
                || self.window.next_wake_at(now) == Some(now)
                || (self.window.is_empty() && self.inbox.has_unread())
        };
        self.outbox.in_flight() == 0
            && self.outbox.paced_at(mono) <= mono
            && has_due()
            && self.obstacle(may_send).is_none()
    }

    /// Returns why an unsettled message was not sent yet.
    pub(super) fn waiting_for(&mut self, record: &MessageRecord) -> Option<WaitStatus> {
        if record.state.status.is_settled() {
            return None;
        }
        let (now, id, queue) = (self.me.now(), record.id(), record.chunk.queue);
        if let Some(entry) = self.window.get(id).filter(|entry| entry.item.undecided) {
            return Some(WaitStatus::answer_lost(entry.not_before));
        }
        let message = MessageRef::new(record.chunk.clone(), record.index)?;
        let mut hold = self.holds.of(&message, now).cloned();
        let is_on_its_way = record.state.status == Status::Processing;
        if hold.is_none() && !is_on_its_way && self.adds_person(&message) {
            hold = self.limit_hold(queue.batch().is_some(), now);
        }
        // `next_at` of a held message may be earlier than the end of the hold: the message is
        // checked repeatedly, because the channel may lift the hold.
        let held = hold.map(|hold| WaitStatus {
            next_attempt_at: record.state.next_at.max(Some(hold.until)),
            ..WaitStatus::held(&hold)
        });
        let silenced = self.silence_wait(self.opt_outs.purpose_of(&message));
        let held = held.or(silenced.filter(|_| !is_on_its_way && message.due_at() <= now));
        let scheduled = WaitStatus::new(WaitReason::Schedule, record.state.next_at);
        if record.state.status == Status::Scheduled {
            return held.or(Some(scheduled));
        }
        match self.inbox.gate(queue) {
            Gate::Open => {}
            Gate::Closed(until) => {
                return Some(WaitStatus::new(WaitReason::SendingHours, Some(until)));
            }
            Gate::Held | Gate::Cancelled => return Some(WaitStatus::new(WaitReason::Paused, None)),
        }
        let uncounted = self
            .place_wait(self.opt_outs.purpose_of(&message))
            .or_else(|| self.limit_wait().filter(|_| self.is_limited(&message)))
            .filter(|_| !is_on_its_way);
        if let Some(wait) = self.obstacle(self.me.may_send()).or(held).or(uncounted) {
            return Some(wait);
        }
        let mono = self.me.mono();
        Some(match self.window.blocked_reason(id) {
            BlockedBy::Order => WaitStatus::new(WaitReason::Order, None),
            BlockedBy::Paused => WaitStatus::new(WaitReason::Paused, None),
            BlockedBy::NotBefore => scheduled,
            BlockedBy::Ready | BlockedBy::Absent if self.part_rates.applies_to(queue) => {
                WaitStatus::new(WaitReason::Pace, None).with(WaitDetail::BatchRate)
            }
            BlockedBy::Ready => self.paced(Some(self.outbox.paced_at(mono))),
            BlockedBy::InFlight => self.paced(Some(self.outbox.submits_at(mono)?)),
            BlockedBy::Absent => self.paced(None),
        })
    }

    pub(super) fn outlook(&mut self, content: &PartContent) -> PartOutlook {
        let (now, status) = (self.me.now(), self.me.handle.status());
        let is_limited = content.template.is_some() || self.session.budget().is_some();
        let limited = is_limited.then(|| self.limit_hold(true, now)).flatten();
        let usage = self.daily_limit.usage(now).filter(|_| is_limited);
        let hold = self.holds.saved().of_content(&content.held(), now);
        let is_connecting =
            status.session == SessionState::Connecting && now.since(status.since) < CONNECTS_WITHIN;
        let obstacle = self.obstacle(self.me.may_send());
        let wait = obstacle
            .filter(|wait| !is_connecting || wait.reason != WaitReason::Offline)
            .or_else(|| hold.or(limited.as_ref()).map(WaitStatus::held))
            .or_else(|| self.silence_wait(content.purpose))
            .or_else(|| self.place_wait(content.purpose))
            .or_else(|| self.limit_wait().filter(|_| is_limited))
            .or_else(|| Some(self.paced(None)).filter(|wait| wait.detail.is_some()));
        let restriction = hold.filter(|hold| hold.until > now + BRIEF_HOLD);
        PartOutlook {
            error: hold.and_then(|hold| self.notes.error(hold.failure.code).cloned()),
            wait,
            rate: self.outbox.rate(),
            on_their_way: self.outbox.busy().max(self.claims.open()) as u64,
            cap: self.cap.usage().map(|usage| usage.at(now)),
            people: usage,
            places_ahead: self.places_ahead(),
            reports_until: self.awaited_reports.back().map(|(by, _)| *by),
            restriction: restriction.map(|hold| hold.failure),
            is_rated_low: status.quality.rating.as_deref() == Some(LOW_RATING),
            opt_outs: self.me.totals.opt_outs(),
            faults: self.faults.current(now),
        }
    }

    pub(super) fn obstacle(&self, may_send: bool) -> Option<WaitStatus> {
        let (now, instance) = (self.me.now(), &self.me.instance);
        if instance.paused || instance.held || self.me.context.node.is_sending_held() {
            return Some(WaitStatus::new(WaitReason::Paused, None));
        }
        if self.is_disk_full() {
            return Some(WaitStatus::new(WaitReason::Pace, None).with(WaitDetail::DiskFull));
        }
        if !self.is_online(now) || !may_send {
            return Some(WaitStatus::new(WaitReason::Offline, None));
        }
        if let Some(until) = self.cap.until(now) {
            return Some(WaitStatus::new(WaitReason::Cap, Some(until)));
        }
        if let Some(hold) = self.holds.of_all(now) {
            return Some(WaitStatus::held(hold));
        }
        let lost = self.outbox.lost_answers();
        if lost.is_outage() {
            let at = lost.probes_at().map(|at| self.wall(at));
            return Some(WaitStatus::new(WaitReason::Offline, at).with(WaitDetail::Outage));
        }
        let hangs = self.me.mono().since(self.outbox.unanswered_since()?) >= HANGS_AFTER;
        hangs.then(|| WaitStatus::new(WaitReason::Offline, None).with(WaitDetail::Unanswered))
    }

    pub(super) fn is_disk_full(&self) -> bool {
        self.me.context.node.store.disk_pressure() == DiskPressure::Exhausted
    }

    fn stall(&self) -> Option<WaitStatus> {
        let stalled = WaitStatus::new(WaitReason::Pace, None).with(WaitDetail::Stalled);
        self.me.handle.is_stalled(self.me.mono()).then_some(stalled)
    }

    fn paced(&self, at: Option<Mono>) -> WaitStatus {
        let brake = self.me.context.callback_brake.lock();
        let is_slowed = brake.is_slowing(self.me.mono()) && self.claims.are_taken();
        self.stall().unwrap_or_else(|| WaitStatus {
            detail: is_slowed.then_some(WaitDetail::Slowed),
            ..WaitStatus::new(WaitReason::Pace, at.map(|at| self.wall(at)))
        })
    }

    fn wall(&self, at: Mono) -> Timestamp {
        self.me.now() + at.since(self.me.mono())
    }
}
