//! Shows the [verdict](zajil_model::instance::verdict) on a message, on the rows of a batch, or on whatever an
//! instance has to send.

use std::time::Duration;

use zajil_actors_records::batch_parts::{PartContent, PartOutlook};
use zajil_model::batch::cohort::LanguageIndex;
use zajil_model::instance::SessionState;
use zajil_model::instance::hold::Hold;
use zajil_model::instance::send_window::BlockedBy;
use zajil_model::instance::verdict::{
    Count, Delays, MessageFacts, NumberFacts, Place, Position, explain,
};
use zajil_model::instance::wait::{SLOW_AFTER, WaitDetail, WaitStatus};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::{MessageRef, Purpose};
use zajil_storage::MessageRecord;

use crate::actor::InstanceState;
use crate::actor::daily_limit::ReplyWindow;
use crate::actor::part_status::Gate;

/// Time in which a session opens as a rule. Until then, a batch expects to send at once.
pub(super) const CONNECTS_WITHIN: Duration = Duration::from_secs(10);

/// Length up to which a hold comes from a fault of the service or a limit for requests. Such a hold
/// is no verdict on the sender.
const BRIEF_HOLD: Duration = Duration::from_secs(60);

/// Rating of a number that the channel is about to restrict.
const LOW_RATING: &str = "low";

impl InstanceState {
    /// Returns what keeps the instance from sending, apart from its pace.
    pub(super) fn instance_wait(&self) -> Option<WaitStatus> {
        let mono = self.me.mono();
        let any_message = MessageFacts {
            position: Position::Queued,
            hold: self.holds.of_all(self.me.now()),
            capped_until: self.rows_capped_until(),
            original: self.places[Count::Original].place_of_next(mono),
            daily_limit: self.places[Count::DailyLimit].place_of_next(mono),
            marketing_cap: self.places[Count::MarketingCap].place_of_next(mono),
            ..MessageFacts::default()
        };
        explain(&self.facts_with_delays(), &any_message)
            .filter(|wait| !wait.is_routine() && wait.detail != Some(WaitDetail::Slowed))
    }

    /// Returns why an unsettled message was not sent yet.
    pub(super) fn waiting_for(&self, record: &MessageRecord) -> Option<WaitStatus> {
        if record.state.status.is_settled() {
            return None;
        }
        let message = MessageRef::new(record.chunk.clone(), record.index)?;
        let (id, mono) = (message.id(), self.me.mono());
        let in_window = self.window.blocked_reason(id);
        let entry = self.window.get(id);
        let window = entry.map_or(ReplyWindow::Unread, |entry| entry.item.window);
        let paced_at = match in_window {
            BlockedBy::Ready => Some(self.outbox.paced_at(mono)),
            BlockedBy::InFlight => self.outbox.submits_at(mono),
            _ => None,
        };
        let facts = MessageFacts {
            position: self.position_of(record, &message),
            brake: self
                .inbox
                .brake(record.chunk.queue)
                .and_then(|brake| brake.cause(self.me.now())),
            has_batch_rate: self.part_rates.applies_to(record.chunk.queue),
            paced_at: paced_at.map(|at| self.me.wall(at)),
            ..self.message_facts(&message, window, in_window == BlockedBy::InFlight)
        };
        explain(&self.facts_with_delays(), &facts)
    }

    pub(super) fn outlook(&self, content: &PartContent) -> PartOutlook {
        let (holds, now) = (self.holds.saved(), self.me.now());
        let common = holds.of_content(&content.held(), now);
        let mut outlook = self.outlook_under(common, content);
        for (index, language) in (0..).map(LanguageIndex).zip(&content.languages) {
            let hold = holds.of_content(&content.held_in(Some(language)), now);
            if hold != common {
                outlook
                    .held_languages
                    .push((index, self.outlook_under(hold, content)));
            }
        }
        outlook
    }

    fn outlook_under(&self, hold: Option<&Hold>, content: &PartContent) -> PartOutlook {
        let (now, mono, status) = (self.me.now(), self.me.mono(), self.me.handle.status());
        let is_limited = content.template.is_some() || self.session.budget().is_some();
        let is_marketing = content.purpose == Purpose::Marketing;
        let has_copies = self.places[Count::Original].is_asked_by(content.batch);
        let place = |count, applies: bool| {
            if applies {
                self.places[count].place_of_next(mono)
            } else {
                Place::Granted
            }
        };
        let rows = MessageFacts {
            position: Position::Queued,
            hold,
            awaits_marks: is_marketing && self.opt_outs.awaits_marks(),
            awaits_clock: self.me.context.node.clock.is_in_doubt(),
            awaits_callbacks: is_marketing && self.faults.delays_marketing(),
            repeats_until: self.faults.repeats_until().filter(|_| is_marketing),
            capped_until: self.rows_capped_until(),
            original: place(Count::Original, has_copies),
            daily_limit: place(Count::DailyLimit, is_limited),
            full_limit: self.limit_hold(true, now),
            contact: place(
                Count::Contact,
                self.places[Count::Contact].is_asked_by(content.batch),
            ),
            brake: content
                .batch
                .and_then(|batch| self.inbox.brake_cause(batch, now)),
            closed_until: content.batch.and_then(|batch| {
                self.inbox
                    .moved_rows_leave_at(batch, |queue| self.window.len_of(queue) > 0, now)
            }),
            marketing_cap: place(Count::MarketingCap, is_marketing),
            ..MessageFacts::default()
        };
        let mut number = self.facts_with_delays();
        if status.session == SessionState::Connecting && now.since(status.since) < CONNECTS_WITHIN {
            number.is_offline = false;
        }
        let restriction = hold.filter(|hold| hold.until > now + BRIEF_HOLD);
        PartOutlook {
            has_actor: true,
            error: hold.and_then(|hold| self.notes.error(hold.failure.code).cloned()),
            wait: explain(&number, &rows).filter(|wait| !wait.is_routine()),
            rate: self.outbox.rate(),
            on_their_way: self.outbox.busy().max(self.claims.open()) as u64,
            cap: self.cap.usage().map(|usage| usage.at(now)),
            people: self.daily_limit.usage(now).filter(|_| is_limited),
            places_ahead: self.places[Count::DailyLimit].taken_ahead(&self.window),
            reports_until: self.awaited_reports.back().map(|(by, _)| *by),
            restriction: restriction.map(|hold| hold.failure),
            is_rated_low: status.quality.rating.as_deref() == Some(LOW_RATING),
            opt_outs: self.me.totals.opt_outs(),
            faults: self.faults.current(now),
            held_languages: Vec::new(),
        }
    }

    /// Whether messages are due and none is on its way, although the pace allows one.
    pub(super) fn has_unsent_due(&self) -> bool {
        let (now, mono) = (self.me.now(), self.me.mono());
        let has_due = || {
            !self.outbox.is_empty()
                || self.window.next_wake_at(now) == Some(now)
                || (self.window.is_empty() && self.inbox.has_unread())
        };
        self.outbox.in_flight() == 0 && self.outbox.paced_at(mono) <= mono && has_due()
    }

    fn facts_with_delays(&self) -> NumberFacts {
        let mono = self.me.mono();
        let has_work =
            !self.window.is_empty() || !self.outbox.is_empty() || self.inbox.has_unread();
        let unconfirmed_since = self.outcomes.unconfirmed_since().filter(|_| has_work);
        let is_slowing = self.me.context.callback_brake.lock().is_slowing(mono);
        NumberFacts {
            delays: Delays {
                is_database_slow: unconfirmed_since.is_some_and(|at| mono.since(at) >= SLOW_AFTER),
                hangs: self.outbox.hangs(mono),
                stuck_for: self.me.handle.stuck_for(mono),
                is_slowed: is_slowing && self.claims.are_taken(),
            },
            ..self.number_facts(self.me.node_facts())
        }
    }

    fn position_of(&self, record: &MessageRecord, message: &MessageRef) -> Position {
        let (id, state) = (message.id(), &record.state);
        let entry = self.window.get(id);
        if let Some(entry) = entry.filter(|entry| entry.item.undecided) {
            return Position::AwaitsReport(entry.not_before);
        }
        if self.outbox.is_in_flight(id) {
            return Position::Submitted;
        }
        let is_scheduled = state.status == Status::Scheduled;
        if is_scheduled && message.due_at() > self.me.now() {
            return Position::NotDue(state.next_at);
        }
        let not_before = entry.map(|entry| entry.not_before);
        let is_retry = state.failure.is_some() && entry.is_some_and(|entry| !entry.item.is_delayed);
        match (
            self.inbox.gate(record.chunk.queue),
            self.window.blocked_reason(id),
        ) {
            (Gate::Closed(until), _) => Position::OutsideHours(until),
            (Gate::Unchecked, _) => Position::AwaitsCheck,
            (Gate::Braked, _) => Position::Queued,
            (Gate::Held | Gate::Cancelled, _) | (_, BlockedBy::Paused) => Position::BatchPaused,
            (_, BlockedBy::Order) => Position::BehindEarlier,
            (_, BlockedBy::NotBefore) => match not_before {
                Some(at) if is_retry => Position::RetryAt(at),
                at => Position::DelayedUntil(at),
            },
            (_, BlockedBy::Absent) if is_scheduled => Position::DelayedUntil(state.next_at),
            (_, BlockedBy::Ready | BlockedBy::InFlight | BlockedBy::Absent) => Position::Queued,
        }
    }
}
