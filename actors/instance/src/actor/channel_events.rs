//! Processes events that the messaging channel reports: session changes, restrictions, limits and
//! inbound messages. Passes reports about sent messages to `outcomes`.

use zajil_actors_records::channel::ids::ChannelId;
use zajil_model::id::MessageId;
use zajil_model::instance::CloseReason;
use zajil_model::instance::retry::throttle_wait;
use zajil_model::instance::send_window::BlockedBy;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::message::refusal::Refusal;
use zajil_model::reports::results::MessageResult;
use zajil_model::time::Timestamp;
use zajil_transport::{EventBatch, Quality, SessionEvent, TransportEvent};

use crate::actor::InstanceState;

/// The way by which an event has reached the actor.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    Transport,
    /// A callback, which waits until the outcomes of its events are durable.
    Callback,
}

impl InstanceState {
    /// Processes the transport events that have arrived.
    pub(super) fn process_events(&mut self) {
        let now = self.me.now();
        for (generation, EventBatch { events, permit }) in self.me.events.take() {
            for event in events {
                self.faults.on_event(&self.me, &self.window, &event);
                self.on_event(generation, event, Source::Transport, now);
            }
            drop(permit);
        }
    }

    /// Updates the counts of the actor for delivered messages. Their statuses go to the log
    /// [in groups](crate::statuses), so this function stores nothing.
    pub(super) fn process_deliveries(&mut self) {
        let mut delivered = std::mem::take(&mut self.delivered);
        self.me.handle.reports.take_deliveries(&mut delivered);
        for id in delivered.drain(..) {
            self.late_errors.on_delivered();
            self.watch_outcome(id, MessageEvent::Delivered);
            self.count_delivery(id, MessageEvent::Delivered);
            if self
                .review
                .passes_trial(id, MessageEvent::Delivered, self.me.now())
            {
                self.pass_trial(self.me.now());
            }
        }
        self.delivered = delivered;
    }

    /// Processes events that the channel posted to the callback of Zajil. Replies when the outcomes
    /// that they report are durable, which takes at most one append.
    pub(super) fn process_reports(&mut self) {
        let Some((reports, due)) = self.me.handle.reports.take() else {
            return;
        };
        let (now, generation) = (self.me.now(), self.session.generation());
        for report in reports {
            self.faults.on_report(&report.events, now);
            for event in report.events {
                match event {
                    TransportEvent::Refused {
                        wa_id,
                        refusal: Refusal::Temporary,
                        code,
                        ..
                    } => self.on_late_error(wa_id, code, now),
                    event => self.on_event(generation, event, Source::Callback, now),
                }
            }
            self.outcomes.reply_when_durable(report.stored);
        }
        self.outcomes.append_by(due, self.me.mono());
    }

    fn on_event(&mut self, generation: u32, event: TransportEvent, source: Source, now: Timestamp) {
        match event {
            TransportEvent::Acked { wa_id, at } => {
                self.session.on_acked(now);
                let oldest = self.outbox.oldest_with(wa_id);
                if let Some(id) = oldest.or_else(|| self.me.message_of(wa_id))
                    && (source == Source::Callback || !self.is_overtaken(id))
                {
                    self.on_acked(id, at, MessageEvent::Acked);
                    if source == Source::Callback && self.review.is_sent_trial(id) {
                        self.pass_trial(now);
                    }
                }
            }
            TransportEvent::HeldBack { wa_id, at } => {
                if let Some(id) = self.me.message_of(wa_id) {
                    self.on_acked(id, at, MessageEvent::HeldBack);
                }
            }
            TransportEvent::Named {
                wa_id,
                channel_id,
                at,
            } => {
                let (notes, node) = (&mut self.notes, &self.me.context.node);
                let channel_id = ChannelId {
                    instance: self.me.id(),
                    day: at.day(),
                    text: &channel_id,
                };
                if let Some(id) = node.wa_key.message_id(wa_id)
                    && !self.me.context.counted_reports.lock().is_confirmed(id)
                    && let Some(rows) = notes.on_named(channel_id, id, now)
                {
                    self.outcomes.add_channel_id(id, rows);
                }
            }
            TransportEvent::Explained { wa_id, error } => {
                if let Some(id) = self.me.message_of(wa_id) {
                    let rows = self.notes.on_explained(self.me.id(), id, *error);
                    self.outcomes.add_rows(rows);
                }
            }
            TransportEvent::Refused {
                wa_id,
                refusal,
                code,
                ..
            } => {
                if let Some(id) = self.me.message_of(wa_id) {
                    self.on_refused(id, refusal, code, now);
                }
            }
            TransportEvent::Ambiguous { wa_id, .. } => {
                if let Some(id) = self.me.message_of(wa_id) {
                    self.on_ambiguous(id, now);
                }
            }
            TransportEvent::Received { wa_id, at } => {
                if let Some(id) = self.me.message_of(wa_id) {
                    self.me.context.measure_delivery(id, at);
                    self.late_errors.on_delivered();
                    self.on_outcome_reported(id, at, MessageEvent::Delivered);
                }
            }
            TransportEvent::Read { wa_id, at } | TransportEvent::Played { wa_id, at } => {
                if let Some(id) = self.me.message_of(wa_id) {
                    self.on_outcome_reported(id, at, MessageEvent::Read);
                }
            }
            TransportEvent::Billed {
                wa_id,
                charge,
                cost,
            } => {
                if let Some(id) = self.me.message_of(wa_id) {
                    let billed = MessageResult::billed(charge, cost);
                    self.outcome(id, now, MessageEvent::Result(billed));
                }
            }
            TransportEvent::Identified {
                wa_id,
                addresses,
                sent_to,
            } => self.on_identified(wa_id, addresses, sent_to),
            TransportEvent::Quality(quality) => self.rated(quality),
            event @ (TransportEvent::Inbound(_)
            | TransportEvent::Linked(_)
            | TransportEvent::SamePerson(_)
            | TransportEvent::Change(_)
            | TransportEvent::Warned(_)
            | TransportEvent::Template { .. }
            | TransportEvent::Preference { .. }) => {
                self.me.context.report(&self.me.instance, event);
            }
            TransportEvent::Session(event) => {
                // A ban concerns the number, and WhatsApp explains it only once.
                let is_ban = matches!(event, SessionEvent::DeviceBanned(_));
                if is_ban || self.session.is_current(generation) {
                    self.on_session(event, now);
                }
            }
        }
    }

    /// Whether the status `sent` has overtaken the response to a message, so that the acknowledgement
    /// in the response needs no record of its own.
    fn is_overtaken(&self, id: MessageId) -> bool {
        !self.outbox.is_in_flight(id)
            && self.window.blocked_reason(id) == BlockedBy::Absent
            && self.me.context.counted_reports.lock().has_ack(id)
    }

    fn on_session(&mut self, event: SessionEvent, now: Timestamp) {
        match event {
            SessionEvent::Online { phone } => {
                self.session.on_online(&self.me, phone);
                self.me.context.store_phone(&self.me.instance, phone);
                self.holds.unblock();
                let claim_delay = self.me.context.node.store.claim_delay();
                self.claims
                    .configure(self.session.is_idempotent(), claim_delay);
                // On such a channel, each message is a request of its own.
                self.outbox.set_grouped(self.claims.are_taken());
            }
            SessionEvent::Offline { reason } => {
                tracing::info!(instance = %self.me.id(), reason, "the session is offline");
                self.session.on_offline(&self.me, CloseReason::Offline);
                self.session.explain(Some(reason));
            }
            SessionEvent::Replaced => self.session.end(&self.me, CloseReason::Replaced),
            SessionEvent::LoggedOut => self.session.end(&self.me, CloseReason::LoggedOut),
            SessionEvent::Banned => self.session.end(&self.me, CloseReason::Banned),
            SessionEvent::Pairing(step) => self.session.on_pairing(&self.me, &step),
            SessionEvent::DeviceBanned(ban) => self.session.on_ban(&self.me, ban),
            SessionEvent::ClientOutdated => self
                .session
                .on_offline(&self.me, CloseReason::ClientOutdated),
            SessionEvent::LoginRefused(why) => {
                self.session.end(&self.me, CloseReason::LoginRefused);
                self.session.explain(Some(why));
            }
            SessionEvent::Throttled => self.outbox.on_throttled(throttle_wait(0), self.me.mono()),
            SessionEvent::Warning(warning) => {
                tracing::warn!(instance = %self.me.id(), warning, "WhatsApp warns about a session");
                self.session.explain(Some(warning));
            }
            SessionEvent::Restricted(hold) => self.on_restricted(hold, now),
            SessionEvent::Lifted { scope, template } => {
                let template = template
                    .as_ref()
                    .map(|(name, language)| (&**name, &**language));
                self.on_end_announced(scope, template, now);
            }
        }
    }

    /// Updates the rating and the limits of the WhatsApp number. Values that the channel did not
    /// report stay the same.
    fn rated(&mut self, quality: Quality) {
        if let Some(channel_rate) = quality.per_second {
            let mono = self.me.mono();
            self.outbox
                .set_channel_rate(channel_rate, &self.me.instance, mono);
        }
        if let Some(people) = quality.people_a_day {
            self.on_limit_stated(people);
        }
        self.me.handle.update_status(|status| {
            let current = &mut status.quality;
            current.people_a_day = quality.people_a_day.or(current.people_a_day);
            current.new_chats = quality.new_chats.or(current.new_chats);
            current.rating = quality.rating.or(current.rating.take());
            current.messaging_limit = quality.messaging_limit.or(current.messaging_limit.take());
            current.per_second = quality.per_second.or(current.per_second);
        });
        self.me.context.status_reports.add(&self.me.handle);
    }

    /// Lets the messages try again that wait for the daily limit.
    pub(super) fn lift_own_limit(&mut self) {
        if self.holds.lift_own_limit() {
            self.on_lifted(self.me.now());
        }
    }

    /// Sends the messages that a hold delayed until now.
    pub(super) fn on_lifted(&mut self, now: Timestamp) {
        self.me.publish_holds(self.holds.active(now));
        self.schedule.request_held_messages(now);
        self.hasten_delayed(now);
    }

    /// Lets the messages of the window try again that wait only for a hold or a read.
    pub(super) fn hasten_delayed(&mut self, now: Timestamp) {
        for id in self.window.waiting() {
            self.window
                .hasten(id, now, |item| std::mem::take(&mut item.is_delayed));
        }
    }
}
