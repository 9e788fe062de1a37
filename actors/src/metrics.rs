//! Metrics of the engine. Their handles are created once, so that counting takes a few nanoseconds.

use metrics::{Counter, Unit, counter, describe_counter};
use zajil_model::batch::auto_pause::PauseRule;
use zajil_model::channel_warning::WarningKind;
use zajil_model::instance::SessionState;
use zajil_model::lifecycle::MessageEvent;
use zajil_model::refusal::Reason;

mod accepted;
mod claims;
mod gauges;
mod results;
mod waits;

pub use accepted::AcceptedMetrics;
pub use claims::ClaimMeters;
pub use gauges::{Backlog, Gauges, LocalGauges};
pub use waits::WaitMetrics;

const FINISHED: &str = "zajil_messages_finished_total";
const FAILED: &str = "zajil_messages_failed_total";
const ACKS: &str = "zajil_acks_total";
const RETRIES: &str = "zajil_retries_total";
const HANDED_OVER: &str = "zajil_pacing_tokens_granted_total";
const AMBIGUOUS: &str = "zajil_ambiguous_total";
const UNKNOWN_IDS: &str = "zajil_unknown_ids_total";
const INBOUND: &str = "zajil_inbound_messages_total";
const REFUSED_REPLIES: &str = "zajil_inbound_refused_total";
const WARNINGS: &str = "zajil_channel_warnings_total";
const SLOWED: &str = "zajil_sending_pauses_total";
const UNROUTED: &str = "zajil_webhook_events_unrouted_total";
const REFUSED_CALLBACKS: &str = "zajil_webhook_posts_refused_total";
const RESTARTS: &str = "zajil_actor_restarts_total";
const QUARANTINED: &str = "zajil_actors_quarantined_total";
const AUTO_PAUSES: &str = "zajil_batch_auto_pauses_total";
const TRANSITIONS: &str = "zajil_instance_transitions_total";

#[derive(Clone, Debug)]
pub struct Metrics {
    pub accepted: AcceptedMetrics,
    finished: FinalCounters,
    failed: [Counter; Reason::ALL.len()],
    acks: [Counter; 3],
    retries: [Counter; Reason::ALL.len()],
    submitted: Counter,
    ambiguous: Counter,
    inbound: Counter,
    refused_replies: Counter,
    slowed: Counter,
    warnings: [Counter; WarningKind::ALL.len()],
    failures: FailureCounters,
    transitions: [Counter; 3],
    auto_pauses: [Counter; PauseRule::ALL.len()],
    pub claims: ClaimMeters,
    pub waits: WaitMetrics,
    pub gauges: Gauges,
}

#[derive(Clone, Debug)]
struct FinalCounters {
    rejected: Counter,
    failed: Counter,
    expired: Counter,
    cancelled: Counter,
    suppressed: Counter,
    unknown: Counter,
}

#[derive(Clone, Debug)]
struct FailureCounters {
    unknown_ids: Counter,
    unrouted: Counter,
    refused_callbacks: Counter,
    restarts: Counter,
    quarantined: Counter,
}

fn describe() {
    describe_counter!(
        AUTO_PAUSES,
        Unit::Count,
        "batches that paused by themselves, by rule"
    );
    describe_counter!(
        FINISHED,
        Unit::Count,
        "messages that failed or settled without an ack, by outcome"
    );
    describe_counter!(
        FAILED,
        Unit::Count,
        "messages that failed or that the channel rejected, by reason"
    );
    describe_counter!(
        ACKS,
        Unit::Count,
        "messages that were sent, delivered or read; each counts once for each level"
    );
    describe_counter!(
        RETRIES,
        Unit::Count,
        "refused attempts that are retried, by reason"
    );
    describe_counter!(HANDED_OVER, Unit::Count, "attempts submitted to transports");
    describe_counter!(AMBIGUOUS, Unit::Count, "attempts with an unknown outcome");
    describe_counter!(
        UNKNOWN_IDS,
        Unit::Count,
        "events from channels for WhatsApp ids that Zajil did not create"
    );
    describe_counter!(
        INBOUND,
        Unit::Count,
        "messages that people sent to instances"
    );
    describe_counter!(
        REFUSED_REPLIES,
        Unit::Count,
        "inbound messages that were refused because too many waited; the channel repeats them"
    );
    describe_counter!(
        WARNINGS,
        Unit::Count,
        "warnings of channels before a restriction or ban, for each instance that they concern"
    );
    describe_counter!(
        SLOWED,
        Unit::Count,
        "short pauses of sending because callbacks backed up"
    );
    describe_counter!(
        UNROUTED,
        Unit::Count,
        "webhook events for numbers without an instance"
    );
    describe_counter!(
        REFUSED_CALLBACKS,
        Unit::Count,
        "webhook requests from channels that were refused because of a wrong signature"
    );
    describe_counter!(
        RESTARTS,
        Unit::Count,
        "restarts of instance actors after a failure"
    );
    describe_counter!(
        QUARANTINED,
        Unit::Count,
        "instance actors quarantined after repeated failures"
    );
    describe_counter!(
        TRANSITIONS,
        Unit::Count,
        "changes of session states, by new state; without sessions that a user closed"
    );
}

impl Default for Metrics {
    fn default() -> Self {
        Self::new()
    }
}

impl Metrics {
    /// Registers all metrics, so that every series exists from the start.
    pub fn new() -> Self {
        describe();
        results::register();
        let end = |outcome: &'static str| counter!(FINISHED, "outcome" => outcome);
        Self {
            accepted: AcceptedMetrics::new(),
            finished: FinalCounters {
                rejected: end("rejected"),
                failed: end("failed"),
                expired: end("expired"),
                cancelled: end("cancelled"),
                suppressed: end("suppressed"),
                unknown: end("unknown"),
            },
            failed: Reason::ALL.map(|reason| counter!(FAILED, "reason" => reason.label())),
            acks: ["sent", "delivered", "read"].map(|level| counter!(ACKS, "level" => level)),
            retries: Reason::ALL.map(|reason| counter!(RETRIES, "reason" => reason.label())),
            submitted: counter!(HANDED_OVER),
            ambiguous: counter!(AMBIGUOUS),
            inbound: counter!(INBOUND),
            refused_replies: counter!(REFUSED_REPLIES),
            slowed: counter!(SLOWED),
            warnings: WarningKind::ALL.map(|kind| counter!(WARNINGS, "kind" => kind.label())),
            failures: FailureCounters {
                unknown_ids: counter!(UNKNOWN_IDS),
                unrouted: counter!(UNROUTED),
                refused_callbacks: counter!(REFUSED_CALLBACKS),
                restarts: counter!(RESTARTS, "actor" => "instance"),
                quarantined: counter!(QUARANTINED, "actor" => "instance"),
            },
            transitions: ["open", "connecting", "close"]
                .map(|to| counter!(TRANSITIONS, "to" => to)),
            auto_pauses: PauseRule::ALL.map(|rule| counter!(AUTO_PAUSES, "rule" => rule.label())),
            claims: ClaimMeters::new(),
            waits: WaitMetrics::new(),
            gauges: Gauges::new(),
        }
    }

    pub fn submitted(&self, frames: usize) {
        self.submitted.increment(frames as u64);
    }

    pub fn outcome(&self, event: &MessageEvent) {
        match event {
            MessageEvent::Acked | MessageEvent::HeldBack => self.acks[0].increment(1),
            MessageEvent::Delivered => self.acks[1].increment(1),
            MessageEvent::Read => self.acks[2].increment(1),
            MessageEvent::Refused { failure, .. } => {
                self.retries[failure.reason as usize].increment(1)
            }
            MessageEvent::Rejected(failure) => {
                self.finished.rejected.increment(1);
                self.failed[failure.reason as usize].increment(1);
            }
            MessageEvent::Failed(failure) => {
                self.finished.failed.increment(1);
                self.failed[failure.reason as usize].increment(1);
            }
            MessageEvent::Expired => self.finished.expired.increment(1),
            MessageEvent::Cancelled => self.finished.cancelled.increment(1),
            MessageEvent::Suppressed => self.finished.suppressed.increment(1),
            MessageEvent::Unknown => self.finished.unknown.increment(1),
            MessageEvent::Result(result) => results::count(*result),
            MessageEvent::Attempt(_) | MessageEvent::Scheduled(_) | MessageEvent::Due => {}
        }
    }

    pub fn ambiguous(&self) {
        self.ambiguous.increment(1);
    }

    pub fn unknown_id(&self) {
        self.failures.unknown_ids.increment(1);
    }

    pub fn inbound(&self, messages: usize) {
        self.inbound.increment(messages as u64);
    }

    pub fn replies_refused(&self, replies: usize) {
        self.refused_replies.increment(replies as u64);
    }

    pub fn channel_warned(&self, kind: WarningKind) {
        self.warnings[kind as usize].increment(1);
    }

    pub fn sending_slowed(&self) {
        self.slowed.increment(1);
    }

    pub fn unrouted_events(&self, events: usize) {
        self.failures.unrouted.increment(events as u64);
    }

    pub fn refused_callback(&self) {
        self.failures.refused_callbacks.increment(1);
    }

    pub fn session_changed(&self, to: &SessionState) {
        let index = match to {
            SessionState::Open => 0,
            SessionState::Connecting => 1,
            SessionState::Closed { .. } => 2,
        };
        self.transitions[index].increment(1);
    }

    pub fn batch_paused(&self, rule: PauseRule) {
        self.auto_pauses[rule as usize].increment(1);
    }

    pub fn restarted(&self) {
        self.failures.restarts.increment(1);
    }

    pub fn quarantined(&self) {
        self.failures.quarantined.increment(1);
    }
}
