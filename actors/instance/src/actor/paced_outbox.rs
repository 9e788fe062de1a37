//! Outbox of an instance: prepared messages, messages in flight, and the pacing that limits both.
//!
//! The attempt of a message is recorded shortly before its send time. Once the attempt is durable
//! and the pacing allows it, the message is submitted. The message is then in flight until the
//! transport answers or the time limit ends.

use std::time::Duration;

use rustc_hash::FxHashSet;
use zajil_model::id::MessageId;
use zajil_model::instance::Instance;
use zajil_model::instance::pace::{
    GATHER_TIME, LostAnswers, PaceSpec, Pacer, PacerHandover, SUBMIT_TICK, SavedPace,
    messages_to_prepare, next_unprepared_in, prepare_at,
};
use zajil_model::instance::send_window::{WindowEntry, max_in_flight};
use zajil_model::instance::wait::SLOW_AFTER;
use zajil_model::message::Lane;
use zajil_model::message::wa_id::WaId;
use zajil_model::people::address::Address;
use zajil_model::time::{Mono, Timestamp};
use zajil_transport::Outbound;

use crate::actor::claims::OpenClaims;
use crate::actor::handover::ReceivedHandover;
use crate::actor::in_flight::InFlightMessages;
use crate::actor::message_window::QueuedMessage;
use crate::actor::prepared_queue::{LaneCounts, PreparedQueue};

/// Delay before another attempt if the last one could not be recorded, or if the transport did not
/// accept the message.
pub(super) const RETRY_DELAY: Duration = Duration::from_millis(250);

/// Normally, the actor processes the result of an append when it wakes up for the next submission.
/// If the next submission is further ahead than this time, the actor processes the result at once,
/// because the message may expire before the submission. The next submission is that far ahead only
/// if the channel has asked for a pause.
const MAX_RESULT_DELAY: Duration = Duration::from_secs(1);

/// Rate up to which an instance is slow: few of its outcomes share an append, and it claims one
/// message at a time.
const MAX_SLOW_RATE: f64 = 10.0;

/// A message whose attempt is durable or being recorded.
#[derive(Debug)]
pub(super) struct PreparedMessage {
    pub(super) ready: WindowEntry<QueuedMessage>,
    pub(super) attempt: u8,
    /// When it was counted towards the daily cap.
    pub(super) counted_at: Timestamp,
    /// The slot of a row whose batch has a rate. It has passed for any other message.
    pub(super) not_before: Mono,
    /// How much earlier such a row was taken, because the store is slow.
    pub(super) lead: Duration,
    /// How many messages of higher lanes were put ahead of it.
    pub(super) times_passed: usize,
}

impl PreparedMessage {
    pub(super) const fn lane(&self) -> Lane {
        self.ready.queue.lane()
    }

    /// Returns the message for the window, where it waits for its next attempt.
    pub(super) fn into_waiting(self) -> WindowEntry<QueuedMessage> {
        let mut ready = self.ready;
        ready.attempts = self.attempt;
        ready
    }
}

pub(super) struct Outbox {
    pace: Pacer,
    /// Maximum rate that the channel has reported for the WhatsApp number, in messages per second.
    channel_rate: Option<u32>,
    /// Messages whose attempts are being recorded.
    recording: LaneCounts,
    prepared: PreparedQueue,
    /// Rows whose attempts have become durable before their slots, oldest first.
    early: PreparedQueue,
    /// Until when only messages with high priority are sent, because callbacks back up.
    braked_until: Option<Mono>,
    flights: InFlightMessages,
    /// End of a pause after the transport did not accept a message.
    blocked_until: Option<Mono>,
    lost_answers: LostAnswers,
}

impl Outbox {
    pub(super) fn new(pace: &PaceSpec, saved: &SavedPace, mono: Mono) -> Self {
        Self {
            pace: Pacer::restored(pace, saved, mono),
            channel_rate: None,
            recording: LaneCounts::default(),
            prepared: PreparedQueue::default(),
            early: PreparedQueue::default(),
            braked_until: None,
            flights: InFlightMessages::default(),
            blocked_until: None,
            lost_answers: LostAnswers::default(),
        }
    }

    /// Continues the pacing of the former owner.
    pub(super) fn resume(&mut self, received: ReceivedHandover, silent_from: Mono, mono: Mono) {
        match &received.pace {
            Some(pace) => self.pace.resume(pace, received.at),
            None => self.pace.credit_silence(silent_from, mono),
        }
    }

    pub(super) fn handover(&self, mono: Mono) -> PacerHandover {
        self.pace.handover(mono)
    }

    pub(super) fn saved(&self) -> SavedPace {
        SavedPace {
            factor: Some(self.pace.factor()),
        }
    }

    pub(super) fn rate(&self) -> f64 {
        self.pace.effective_rate()
    }

    pub(super) fn in_flight(&self) -> usize {
        self.flights.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.busy() == 0
    }

    /// Returns `true` if neither a result of the store nor an answer of the transport is
    /// outstanding.
    pub(super) fn is_quiet(&self) -> bool {
        !self.is_recording() && self.flights.is_empty()
    }

    pub(super) fn set_pace(&mut self, instance: &Instance, mono: Mono) {
        self.pace
            .update_settings(&instance.pace.within(self.channel_rate), mono);
    }

    pub(super) fn set_channel_rate(&mut self, channel_rate: u32, instance: &Instance, mono: Mono) {
        if self.channel_rate.replace(channel_rate) != Some(channel_rate) {
            self.set_pace(instance, mono);
        }
    }

    pub(super) const fn set_grouped(&mut self, is_grouped: bool) {
        self.pace.set_grouped(is_grouped);
    }

    pub(super) const fn set_brake(&mut self, until: Option<Mono>) {
        self.braked_until = until;
    }

    pub(super) const fn braked_until(&self) -> Option<Mono> {
        self.braked_until
    }

    /// Returns the lowest lane whose messages may be sent now.
    const fn lowest_lane(&self) -> Lane {
        match self.braked_until {
            Some(_) => Lane::High,
            None => Lane::Bulk,
        }
    }

    /// Whether a prepared message may be submitted when the pacing allows it.
    fn has_next(&self) -> bool {
        self.prepared.counts().down_to(self.lowest_lane()) > 0
    }

    /// Whether the attempt of such a message is being recorded.
    fn records_next(&self) -> bool {
        self.recording.down_to(self.lowest_lane()) > 0
    }

    /// Returns when the pacing allows the next group. `None` if submissions are not grouped.
    pub(super) fn next_group_at(&self, mono: Mono) -> Option<Mono> {
        self.pace.is_grouped().then(|| self.paced_at(mono))
    }

    /// Whether the store may delay an append, so that many slow instances share a write. Attempts
    /// must still be durable a tick before their submission.
    pub(super) fn can_gather(&self, mono: Mono, has_attempts: bool) -> bool {
        self.pace.is_grouped()
            && self.rate() <= MAX_SLOW_RATE
            && (!has_attempts || self.paced_at(mono) >= mono + GATHER_TIME + SUBMIT_TICK)
    }

    /// Whether a group of messages is due at the next tick.
    pub(super) fn submits_at_next_tick(&self, mono: Mono) -> bool {
        self.pace.is_grouped()
            && self
                .submits_at(mono)
                .is_some_and(|at| at <= mono + SUBMIT_TICK)
    }

    fn max_in_flight(&self) -> usize {
        if self.lost_answers.is_outage() {
            1
        } else {
            max_in_flight(self.rate(), self.latency())
        }
    }

    pub(super) const fn latency(&self) -> Duration {
        self.flights.latency()
    }

    pub(super) const fn lost_answers(&self) -> &LostAnswers {
        &self.lost_answers
    }

    pub(super) const fn lost_answers_mut(&mut self) -> &mut LostAnswers {
        &mut self.lost_answers
    }

    /// Returns how many more messages to prepare now, if the next one is in this lane.
    pub(super) fn wants(&self, lane: Lane, mono: Mono, claims: &OpenClaims) -> usize {
        let turn = self.next_turn(lane, mono, claims);
        let count = messages_to_prepare(turn, self.rate(), claims.lead());
        if count == 0 || self.is_blocked(mono) || lane > self.lowest_lane() {
            return 0;
        }
        let room = self.max_in_flight().saturating_sub(self.busy());
        count.min(room).min(claims.remaining())
    }

    /// Number of messages in this lane or a higher one that are prepared or being recorded.
    fn waiting(&self, lane: Lane) -> usize {
        let all = [self.prepared.counts(), self.early.counts(), &self.recording];
        all.iter().map(|counts| counts.down_to(lane)).sum()
    }

    /// Number of messages that are prepared or in flight.
    pub(super) fn busy(&self) -> usize {
        self.waiting(Lane::Bulk) + self.flights.len()
    }

    /// Returns how long the pacing delays the next message of a lane that is not prepared yet.
    fn next_turn(&self, lane: Lane, mono: Mono, claims: &OpenClaims) -> Duration {
        let passes = self.max_passes(claims) > 0;
        let ahead = self.waiting(if passes { lane } else { self.lowest_lane() });
        next_unprepared_in(self.pace.ready_at(mono).since(mono), ahead, self.rate())
    }

    fn max_passes(&self, claims: &OpenClaims) -> usize {
        let prepared = self.prepared.counts().down_to(Lane::Bulk);
        claims.lead().max_passes(self.rate(), prepared)
    }

    /// Whether a message could be sent now if its attempt were durable.
    pub(super) fn waits_for_record(&self, mono: Mono) -> bool {
        self.records_next() && !self.has_next() && self.pace.ready_at(mono) <= mono
    }

    fn is_blocked(&self, mono: Mono) -> bool {
        self.blocked_until.is_some_and(|until| until > mono)
    }

    /// Returns when a prepared message may be submitted. `None` if no message is prepared, or if so
    /// many are in flight that the transport has to answer first.
    pub(super) fn submits_at(&self, mono: Mono) -> Option<Mono> {
        let ready = self.pace.ready_at(mono);
        // If the send time has come while the attempt is still being recorded, no wake-up is
        // needed: the result of the append wakes the actor.
        let none = !self.has_next() && (!self.records_next() || ready <= mono);
        if none || self.flights.len() >= self.max_in_flight() {
            return None;
        }
        Some(ready.max(self.blocked_until.unwrap_or(mono)))
    }

    /// Returns when the attempt of the next message of a lane has to be recorded. `None` if too
    /// many attempts have no outcome yet, or if the brake stops the lane.
    pub(super) fn prepares_at(&self, lane: Lane, mono: Mono, claims: &OpenClaims) -> Option<Mono> {
        let has_room = self.busy() < self.max_in_flight() && claims.remaining() > 0;
        (has_room && lane <= self.lowest_lane()).then(|| {
            let by = prepare_at(mono + self.next_turn(lane, mono, claims), claims.lead());
            by.max(self.blocked_until.unwrap_or(mono)).max(mono)
        })
    }

    /// Whether attempts are in flight, and the channel has answered none for seconds.
    pub(super) fn hangs(&self, mono: Mono) -> bool {
        let since = self.flights.unanswered_since();
        since.is_some_and(|since| mono.since(since) >= SLOW_AFTER)
    }

    pub(super) fn has_flight_to(&self, recipient: &Address) -> bool {
        self.flights.has_flight_to(recipient)
    }

    pub(super) fn is_in_flight(&self, id: MessageId) -> bool {
        self.flights.contains(id)
    }

    pub(super) fn times_out_at(&self) -> Option<Mono> {
        self.flights.times_out_at()
    }

    /// Returns until when the actor expects to record nothing: the time of the next submission.
    /// `None` if an answer of the transport is outstanding, because it may arrive at any time.
    pub(super) fn quiet_until(&self, mono: Mono) -> Option<Mono> {
        self.flights.is_empty().then(|| self.paced_at(mono))
    }

    /// Returns when the next message may be submitted, as far as the pacing is concerned.
    pub(super) fn paced_at(&self, mono: Mono) -> Mono {
        self.pace.ready_at(mono)
    }

    /// Counts one more message whose attempt is being recorded.
    pub(super) fn on_recording(&mut self, message: &PreparedMessage) {
        self.recording.add(message);
    }

    pub(super) fn is_recording(&self) -> bool {
        self.recording.down_to(Lane::Bulk) > 0
    }

    /// Whether the next submission is so far ahead that the results of appends must not wait for
    /// it.
    pub(super) fn is_far_ahead(&self, mono: Mono) -> bool {
        self.lost_answers.is_outage() || self.paced_at(mono) > mono + MAX_RESULT_DELAY
    }

    /// Ends the recording of attempts, failed or not.
    pub(super) fn on_recorded(&mut self, messages: &[PreparedMessage]) {
        for message in messages {
            self.recording.remove(message);
        }
    }

    /// Makes room for more prepared messages, so that the buffers grow only once for them.
    pub(super) fn reserve(&mut self, messages: usize) {
        self.prepared.reserve(messages);
        self.flights.reserve(messages);
    }

    /// Frees large buffers that are empty.
    pub(super) fn free_unused(&mut self) {
        if !self.has_next() {
            self.prepared.free_unused();
            self.early.free_unused();
            self.flights.free_unused();
        }
    }

    /// Adds a message whose attempt is durable.
    pub(super) fn add(&mut self, prepared: PreparedMessage, mono: Mono, claims: &OpenClaims) {
        if prepared.not_before > mono {
            self.early.add(prepared, 0);
        } else {
            self.prepared.add(prepared, self.max_passes(claims));
        }
    }

    /// Lets the early rows whose slots have come join the other prepared messages.
    pub(super) fn release_early(&mut self, mono: Mono, claims: &OpenClaims) {
        while let Some(row) = self.early.remove(&|row| row.not_before <= mono) {
            self.add(row, mono, claims);
        }
    }

    pub(super) fn releases_at(&self) -> Option<Mono> {
        self.early.first_slot()
    }

    /// Returns the next message to submit now, if there is one.
    pub(super) fn next_due(&mut self, mono: Mono) -> Option<PreparedMessage> {
        let may_submit = self.has_next()
            && self.pace.ready_at(mono) <= mono
            && !self.is_blocked(mono)
            && self.flights.len() < self.max_in_flight();
        if !may_submit {
            return None;
        }
        let lowest = self.lowest_lane();
        self.prepared.remove(&|message| message.lane() <= lowest)
    }

    /// Puts a message from [`Self::next_due`] in flight, and counts it towards the pacing. If there
    /// is no answer by `timeout`, the outcome of the message is unknown. `random` is in 0..1.
    pub(super) fn launch(
        &mut self,
        prepared: PreparedMessage,
        wa_id: WaId,
        mono: Mono,
        timeout: Mono,
        random: f64,
    ) {
        let allowed = self.pace.try_acquire(mono, random);
        assert!(
            allowed || !cfg!(feature = "test-util"),
            "the message was not due"
        );
        self.flights.insert(prepared, wa_id, mono, timeout);
    }

    /// Returns the oldest message in flight, if it has this WhatsApp id.
    pub(super) fn oldest_with(&self, wa_id: WaId) -> Option<MessageId> {
        self.flights.oldest_with(wa_id)
    }

    /// Returns for how long the pacing has allowed a submission.
    pub(super) fn allowed_duration(&self, mono: Mono) -> Duration {
        self.pace.allowed_duration(mono)
    }

    /// Records a call of the transport with this number of messages. The pacing does not make up
    /// for the time of a slow call, because that would cause a burst.
    pub(super) fn on_submitted(&mut self, messages: usize, ended_at: Mono) {
        self.pace.on_submitted(messages as u32, ended_at);
    }

    /// Takes back messages that the transport did not accept, and submits nothing for a moment.
    pub(super) fn take_back(&mut self, refused: &[Outbound], mono: Mono) {
        self.blocked_until = Some(mono + RETRY_DELAY);
        let id = |frame: &Outbound| frame.message.get().id();
        let ids: FxHashSet<MessageId> = refused.iter().map(id).collect();
        self.flights.forget_timeouts(&ids);
        for frame in refused.iter().rev() {
            if let Some((prepared, _)) = self.flights.remove(id(frame)) {
                self.prepared.put_first(prepared);
            }
        }
    }

    /// Records an ack. Returns how long it took, if the message is in flight.
    pub(super) fn on_ack(&mut self, id: MessageId, mono: Mono) -> Option<Duration> {
        self.pace.acked(mono);
        self.flights.on_answer(id, mono)
    }

    /// Lowers the rate after the channel asked for that.
    pub(super) fn on_throttled(&mut self, wait: Duration, mono: Mono) {
        self.pace.throttled(wait, mono);
    }

    /// Returns the next message that was not answered in time. It stays in flight.
    pub(super) fn next_timed_out(&mut self, mono: Mono) -> Option<MessageId> {
        self.flights.next_timed_out(mono)
    }

    /// Stops waiting for answers. The next owner finds the attempts without an outcome, and decides
    /// whether to resend their messages.
    pub(super) fn abandon_in_flight(&mut self) {
        self.flights.clear();
    }

    /// Also returns the time of the submission.
    pub(super) fn remove_in_flight(&mut self, id: MessageId) -> Option<(PreparedMessage, Mono)> {
        self.flights.remove(id)
    }

    /// Removes the first prepared message for which `selects` returns `true`. It was never
    /// submitted.
    pub(super) fn remove_prepared(
        &mut self,
        selects: impl Fn(&PreparedMessage) -> bool,
    ) -> Option<PreparedMessage> {
        let prepared = self.prepared.remove(&selects);
        prepared.or_else(|| self.early.remove(&selects))
    }

    /// Removes an expired message that is prepared.
    pub(super) fn take_expired(&mut self, now: Timestamp) -> Option<PreparedMessage> {
        self.prepared.take_expired(now)
    }

    /// Returns when to check the prepared messages for expired ones.
    pub(super) const fn expires_at(&self) -> Option<Timestamp> {
        self.prepared.expires_at()
    }
}
