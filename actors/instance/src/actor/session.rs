//! Opens and closes the transport of an instance (its connection to the messaging channel), and
//! tracks the state of its session.
//!
//! A channel gives the session to the client that connects last, and a session that was replaced
//! stays closed until a person acts. So a node connects only while its lease is valid. Otherwise it
//! could take the session from the next owner of the instance, which would then send nothing.

use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;
use zajil_model::instance::first_contacts::Budget;
use zajil_model::instance::retry::{AmbiguousDecision, decide_ambiguous, restart_wait};
use zajil_model::instance::{CloseReason, DesiredSession, SessionState};
use zajil_model::message::OnAmbiguous;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_transport::{Capabilities, EventSink, OpenError, StopMode, Transport};

use crate::actor::ActorContext;
use crate::actor::message_window::QueuedMessage;

mod device;
mod transport_tasks;

pub(super) use device::LinkedDevice;

/// Interval at which an actor checks the lease while messages or the session depend on it. No event
/// reports its end or its renewal. It is shorter than the time from the end to a takeover.
pub(super) const LEASE_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Time after an ack in which the next owner of an instance connects it only to get its receipts.
/// They usually take seconds. Later ones arrive when the instance has its next message.
const RECEIPTS_WITHIN: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct SessionManager {
    /// Until when receipts are expected that arrive only over a session.
    pub(super) receipts_until: Option<Timestamp>,
    opened: OpenTransport,
    /// Properties of the channel, as far as they are known.
    channel: Capabilities,
    failures: u32,
    open_at: Option<Timestamp>,
    /// Why the session stays closed until a person acts.
    close_reason: Option<CloseReason>,
    device: Option<Box<LinkedDevice>>,
}

#[derive(Debug, Default)]
struct OpenTransport {
    transport: Option<Arc<dyn Transport>>,
    sink: Option<EventSink>,
    generation: u32,
    online: bool,
    /// Whether a transport is being opened. The next one is opened only afterwards. Otherwise the
    /// older transport might connect last, and the channel would disconnect the newer one.
    is_opening: bool,
    /// Whether to open another transport after the one that is being opened.
    opens_again: bool,
    /// Number of closed transports that may still report events.
    stopping: u32,
}

impl SessionManager {
    /// `close_reason` is from the checkpoint of the last actor, if its session stays closed until a
    /// person acts.
    pub(super) fn new(
        me: &ActorContext,
        close_reason: Option<CloseReason>,
        device: Option<Box<LinkedDevice>>,
    ) -> Self {
        me.handle
            .update_status(|status| status.phone = status.phone.or(me.instance.phone));
        Self {
            receipts_until: None,
            opened: OpenTransport::default(),
            channel: channel_of(me),
            device,
            failures: 0,
            open_at: None,
            close_reason: match me.instance.wanted {
                DesiredSession::Connected => close_reason,
                DesiredSession::Disconnected => Some(CloseReason::Disconnected),
                DesiredSession::LoggedOut => Some(CloseReason::LoggedOut),
            },
        }
    }

    pub(super) const fn transport(&self) -> Option<&Arc<dyn Transport>> {
        self.opened.transport.as_ref()
    }

    /// Whether the channel detects a repeated id. `None` until that is known.
    pub(super) const fn is_idempotent(&self) -> Option<bool> {
        self.channel.idempotent_by_id
    }

    pub(super) const fn answer_timeout(&self) -> Duration {
        self.channel.answer_timeout
    }

    /// How long after a lost answer the channel may still report the outcome.
    pub(super) const fn report_timeout(&self) -> Duration {
        self.channel.report_timeout
    }

    /// How long after a person's message they may get free-form ones. `None`: always.
    pub(super) const fn reply_window(&self) -> Option<Duration> {
        self.channel.reply_window
    }

    pub(super) const fn budget(&self) -> Option<Budget> {
        self.channel.first_contacts
    }

    /// Decides whether to send a message again after an attempt without an answer.
    pub(super) fn decide_ambiguous(
        &self,
        item: &QueuedMessage,
        attempts: u8,
        now: Timestamp,
    ) -> AmbiguousDecision {
        decide_ambiguous(
            self.is_idempotent().unwrap_or(false),
            item.first_attempt_at.unwrap_or(now),
            item.counted(attempts),
            item.message.message().on_ambiguous,
            now,
        )
    }

    /// Like [`Self::decide_ambiguous`], but for a decision that was deferred, or for an attempt of
    /// a former actor. If the channel cannot detect repeated ids, also counts the decision in the
    /// metrics.
    pub(super) fn decide_recovered(
        &self,
        me: &ActorContext,
        item: &QueuedMessage,
        attempts: u8,
        now: Timestamp,
    ) -> AmbiguousDecision {
        if self.is_idempotent() != Some(true) {
            let wish = item.message.message().on_ambiguous;
            let again = wish == OnAmbiguous::Resend;
            me.context.node.metrics.claims.recovered(again);
        }
        self.decide_ambiguous(item, attempts, now)
    }

    /// Number of the current transport. Each actor counts from 0.
    pub(super) const fn generation(&self) -> u32 {
        self.opened.generation
    }

    pub(super) const fn is_current(&self, generation: u32) -> bool {
        self.opened.generation == generation
    }

    pub(super) const fn is_online(&self) -> bool {
        self.opened.online && self.opened.transport.is_some()
    }

    /// Whether no transport is left that could report an event.
    pub(super) const fn has_ended(&self) -> bool {
        self.opened.transport.is_none() && !self.opened.is_opening && self.opened.stopping == 0
    }

    pub(super) fn on_acked(&mut self, now: Timestamp) {
        if self.channel.receipts_need_session {
            self.receipts_until = Some(now + RECEIPTS_WITHIN);
        }
    }

    /// Whether the transport is offline, and so may connect by itself at any time.
    const fn is_connecting(&self) -> bool {
        !self.opened.online && self.opened.transport.is_some()
    }

    /// Returns when to open the transport again, or to check whether it may still connect.
    pub(super) fn wakes_at(&self, me: &ActorContext) -> Option<Timestamp> {
        let watches_lease = self.is_connecting() && !me.context.node.ownership.is_alone();
        let check = || watches_lease.then(|| me.now() + LEASE_POLL_INTERVAL);
        [self.open_at.or_else(check), self.pairing_ends_at()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Records that the session is online. Reads the properties of the channel again, because some
    /// are known only now.
    pub(super) fn on_online(&mut self, me: &ActorContext, phone: Option<Phone>) {
        self.failures = 0;
        self.opened.online = true;
        self.channel = channel_of(me);
        me.handle
            .update_status(|status| status.phone = phone.or(status.phone));
        self.on_device_online(me, phone);
        self.show(me, SessionState::Open);
    }

    pub(super) fn on_offline(&mut self, me: &ActorContext, reason: CloseReason) {
        self.opened.online = false;
        self.explain(None);
        self.show(me, SessionState::Closed { reason });
    }

    pub(super) const fn kept_closed(&self) -> Option<CloseReason> {
        self.close_reason
    }

    /// Applies the session state that the account wants.
    pub(super) fn want(&mut self, me: &ActorContext, settings_changed: bool) {
        let close_reason = match me.instance.wanted {
            // Only a new pairing ends the logout of a linked device.
            DesiredSession::Connected if self.device.is_some() => self
                .close_reason
                .filter(|reason| *reason != CloseReason::Disconnected),
            DesiredSession::Connected => {
                let by_account = [CloseReason::Disconnected, CloseReason::LoggedOut].map(Some);
                self.close_reason
                    .filter(|_| !by_account.contains(&self.close_reason))
            }
            DesiredSession::Disconnected => Some(CloseReason::Disconnected),
            DesiredSession::LoggedOut => Some(CloseReason::LoggedOut),
        };
        self.channel.first_contacts = channel_of(me).first_contacts;
        let changed = close_reason != self.close_reason;
        self.close_reason = close_reason;
        if changed || settings_changed {
            self.close(me);
            self.open(me);
        }
    }

    /// Opens the session again after an operator asked for it, unless the account wants it closed.
    pub(super) fn reopen(&mut self, me: &ActorContext) {
        if me.instance.wanted == DesiredSession::Connected
            && !self.opened.online
            && !self.is_unpaired()
        {
            self.close_reason = None;
            self.close(me);
            self.open(me);
        }
    }

    /// Opens the transport, unless a person has to act first. If the shard is about to leave this
    /// node, the next owner opens a transport instead. Without a valid lease, tries again later.
    pub(super) fn open(&mut self, me: &ActorContext) {
        self.open_at = None;
        if me.context.node.ownership.is_leaving(me.handle.shard()) {
            return;
        }
        if let Some(reason) = self.stays_closed(me) {
            self.show(me, SessionState::Closed { reason });
            return;
        }
        if !me.may_send() {
            self.open_at = Some(me.now() + LEASE_POLL_INTERVAL);
            return;
        }
        self.show(me, SessionState::Connecting);
        if self.opened.is_opening {
            self.opened.opens_again = true;
            return;
        }
        self.opened.is_opening = true;
        self.opened.generation += 1;
        let generation = self.opened.generation;
        let events = Arc::clone(&me.events);
        let sink = EventSink::new(move |delivered| events.push(generation, delivered));
        self.opened.sink = Some(sink.clone());
        self.spawn_open(me, sink);
    }

    /// Opens the transport when that is due. Closes one that could connect without a valid lease.
    pub(super) fn open_when_due(&mut self, me: &ActorContext, now: Timestamp) {
        self.end_overdue_pairing(me);
        if self.is_connecting() && !me.may_send() {
            self.close(me);
            self.open(me);
        } else if self.open_at.is_some_and(|at| at <= now) {
            self.open(me);
        }
    }

    /// Processes the result of opening the transport with the number `generation`.
    pub(super) fn on_opened(
        &mut self,
        me: &mut ActorContext,
        generation: u32,
        result: Result<Arc<dyn Transport>, OpenError>,
    ) {
        self.opened.is_opening = false;
        let opens_again = std::mem::take(&mut self.opened.opens_again);
        match result {
            Ok(transport) if self.is_current(generation) => {
                self.opened.transport = Some(transport);
            }
            Ok(transport) => self.spawn_stop(me, transport, StopMode::Abort),
            Err(OpenError::Unpaired) if self.is_current(generation) => self.discard(me, || {}),
            Err(error) if self.is_current(generation) => {
                tracing::warn!(instance = %me.id(), %error, "cannot open the transport");
                self.explain(Some(format!("The session does not open: {error}.")));
                self.failures += 1;
                let wait = restart_wait(self.failures, me.random.random());
                self.open_at = Some(me.now() + wait);
                let reason = CloseReason::Offline;
                self.show(me, SessionState::Closed { reason });
            }
            Err(_) => {}
        }
        if opens_again {
            self.open(me);
        }
    }

    /// Closes the transport. Its later reports about submitted messages are still processed until
    /// the actor stops.
    pub(super) fn close(&mut self, me: &ActorContext) {
        self.opened.online = false;
        self.opened.opens_again = false;
        self.opened.generation += 1;
        if let Some(transport) = self.opened.transport.take() {
            self.spawn_stop(me, transport, StopMode::Drain);
        }
    }

    /// Closes the transport and ignores its later reports.
    pub(super) fn leave(&mut self, me: &ActorContext) {
        self.close(me);
        if let Some(sink) = self.opened.sink.take() {
            sink.close();
        }
    }

    fn show(&self, me: &ActorContext, session: SessionState) {
        let (now, mut is_new) = (me.now(), false);
        let is_unpaired = self.is_unpaired() && self.close_reason.is_none();
        let unpaired = SessionState::Closed {
            reason: CloseReason::Unpaired,
        };
        let session = if is_unpaired { unpaired } else { session };
        me.handle.update_status(|status| {
            if status.session != session {
                // An alert takes closed sessions for bans, so leave out those that a user closed.
                if me.instance.wanted == DesiredSession::Connected && !is_unpaired {
                    me.context.node.metrics.session_changed(&session);
                }
                status.session = session;
                status.since = now;
                is_new = true;
            }
        });
        if is_new {
            me.context.status_reports.add(&me.handle);
        }
    }

    /// Closes the session until a person acts.
    pub(super) fn end(&mut self, me: &ActorContext, reason: CloseReason) {
        tracing::warn!(instance = %me.id(), reason = reason.label(), "the session ended");
        self.close_reason = Some(reason);
        self.close(me);
        self.on_device_ended(me, reason);
        self.show(me, SessionState::Closed { reason });
    }
}

/// Returns the properties of an instance's channel. If this node does not support the channel, no
/// properties are known and nothing is sent.
fn channel_of(me: &ActorContext) -> Capabilities {
    let factory = me.context.channels.get(me.instance.transport);
    let capabilities = factory.map(|factory| factory.capabilities(&me.instance.settings));
    capabilities.unwrap_or(Capabilities::new(None))
}
