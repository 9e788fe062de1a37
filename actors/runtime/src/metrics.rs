//! Metrics of the engine. Their handles are created once, so that counting takes a few nanoseconds.

use metrics::{Counter, counter};
use zajil_model::batch::auto_pause::PauseRule;
use zajil_model::instance::SessionState;
use zajil_model::instance::channel_warning::WarningKind;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::message::refusal::Reason;

mod accepted;
mod claims;
mod gauges;
mod results;
mod timing;
mod waits;

pub use accepted::AcceptedMetrics;
pub use claims::ClaimMeters;
pub use gauges::{Backlog, Gauges, LocalGauges};
pub use timing::{LATE_AFTER, SINGLE_LANES, TimingMetrics};
pub use waits::WaitMetrics;

zajil_model::metric_names! {
    counter FINISHED = "zajil_messages_finished_total",
        "Messages that failed, or that reached a final status without an acknowledgement from \
         WhatsApp, by `outcome`. Messages removed by purging a queue or cancelling a campaign are \
         not counted.";
    counter FAILED = "zajil_messages_failed_total",
        "Messages that failed or that WhatsApp rejected, by `reason`.";
    counter SKIPPED = "zajil_messages_skipped_total",
        "Messages that Zajil left out on purpose, for example because of the marketing cap. They \
         have the status `failed`, so subtract them from `zajil_messages_failed_total` to get a \
         failure rate.";
    // A status that Meta sends twice is counted twice if the node has restarted or handled 100,000
    // other messages since the first report.
    counter ACKS = "zajil_acks_total",
        "Messages that WhatsApp reported as `sent`, `delivered` or `read`, by `level`. A message \
         counts once at each level that it reaches.";
    counter RETRIES = "zajil_retries_total",
        "Send attempts that were refused and that Zajil retries, by `reason`.";
    counter HANDED_OVER = "zajil_pacing_tokens_granted_total",
        "Send attempts that the rate limit allowed and that Zajil passed to a channel, such as the \
         Cloud API.";
    counter AMBIGUOUS = "zajil_ambiguous_total",
        "Send attempts after which Zajil could not tell whether WhatsApp had accepted the message.";
    counter UNKNOWN_IDS = "zajil_unknown_ids_total",
        "Events from WhatsApp, such as receipts, that refer to a message id that Zajil did not \
         create.";
    counter INBOUND = "zajil_inbound_messages_total",
        "Messages that people sent to your WhatsApp numbers.";
    // Omits callbacks that were rejected because `api.max_in_flight` was reached. Those are counted
    // in `zajil_http_rejected_total`.
    counter REFUSED_REPLIES = "zajil_inbound_refused_total",
        "Inbound messages that Zajil refused because too many were already waiting to be \
         processed. WhatsApp delivers these messages again.";
    counter WARNINGS = "zajil_channel_warnings_total",
        "Warnings from WhatsApp that a restriction or ban may follow, by `kind`. A warning counts \
         once for each WhatsApp number that it concerns.";
    counter SLOWED = "zajil_sending_pauses_total",
        "Times that Zajil briefly paused sending to catch up with Meta's callbacks. If this \
         counter keeps rising, the node needs more CPU or faster storage.";
    counter UNROUTED = "zajil_webhook_events_unrouted_total",
        "Events in Meta's callbacks that concern a WhatsApp number that is not set up in Zajil.";
    counter REFUSED_CALLBACKS = "zajil_webhook_posts_refused_total",
        "Callbacks (webhook requests from Meta to Zajil) that were refused because their signature \
         was wrong.";
    counter RESTARTS = "zajil_actor_restarts_total",
        "Times that the worker (actor) of a WhatsApp number crashed and was restarted.";
    counter QUARANTINED = "zajil_actors_quarantined_total",
        "Times that Zajil quarantined a WhatsApp number because its worker (actor) crashed \
         repeatedly. The number stays stopped until an operator acts.";
    counter AUTO_PAUSES = "zajil_batch_auto_pauses_total",
        "Times that Zajil paused a campaign automatically, by the `rule` that caused the pause.";
    counter TRANSITIONS = "zajil_instance_transitions_total",
        "Times that the connection of a WhatsApp number changed its state, with the new state in \
         the label `to`. Connections that a user closed are not counted.";
}

#[derive(Clone, Debug)]
pub struct Metrics {
    pub accepted: AcceptedMetrics,
    results: results::ResultMetrics,
    rejected: Counter,
    given_up: Counter,
    skipped: Counter,
    expired: Counter,
    cancelled: Counter,
    suppressed: Counter,
    unknown: Counter,
    failed: [Counter; Reason::ALL.len()],
    acks: [Counter; 3],
    retries: [Counter; Reason::ALL.len()],
    pub submitted: Counter,
    pub ambiguous: Counter,
    pub inbound: Counter,
    pub refused_replies: Counter,
    pub slowed: Counter,
    warnings: [Counter; WarningKind::ALL.len()],
    pub unknown_ids: Counter,
    pub unrouted: Counter,
    pub refused_callbacks: Counter,
    pub restarts: Counter,
    pub quarantined: Counter,
    transitions: [Counter; 3],
    auto_pauses: [Counter; PauseRule::ALL.len()],
    pub claims: ClaimMeters,
    pub waits: WaitMetrics,
    pub timing: TimingMetrics,
    pub gauges: Gauges,
}

impl Metrics {
    /// Registers all metrics, so that every series exists from the start.
    pub(crate) fn new() -> Self {
        describe_metrics();
        results::register();
        let end = |outcome: &'static str| counter!(FINISHED, "outcome" => outcome);
        Self {
            results: results::ResultMetrics::default(),
            accepted: AcceptedMetrics::new(),
            rejected: end("rejected"),
            given_up: end("failed"),
            skipped: counter!(SKIPPED),
            expired: end("expired"),
            cancelled: end("cancelled"),
            suppressed: end("suppressed"),
            unknown: end("unknown"),
            failed: Reason::ALL.map(|reason| counter!(FAILED, "reason" => reason.label())),
            acks: ["sent", "delivered", "read"].map(|level| counter!(ACKS, "level" => level)),
            retries: Reason::ALL.map(|reason| counter!(RETRIES, "reason" => reason.label())),
            submitted: counter!(HANDED_OVER),
            ambiguous: counter!(AMBIGUOUS),
            inbound: counter!(INBOUND),
            refused_replies: counter!(REFUSED_REPLIES),
            slowed: counter!(SLOWED),
            warnings: WarningKind::ALL.map(|kind| counter!(WARNINGS, "kind" => kind.label())),
            unknown_ids: counter!(UNKNOWN_IDS),
            unrouted: counter!(UNROUTED),
            refused_callbacks: counter!(REFUSED_CALLBACKS),
            restarts: counter!(RESTARTS, "actor" => "instance"),
            quarantined: counter!(QUARANTINED, "actor" => "instance"),
            transitions: ["open", "connecting", "close"]
                .map(|to| counter!(TRANSITIONS, "to" => to)),
            auto_pauses: PauseRule::ALL.map(|rule| counter!(AUTO_PAUSES, "rule" => rule.label())),
            claims: ClaimMeters::new(),
            waits: WaitMetrics::new(),
            timing: TimingMetrics::new(),
            gauges: Gauges::new(),
        }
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
                self.rejected.increment(1);
                self.failed[failure.reason as usize].increment(1);
            }
            MessageEvent::Failed(failure) => {
                self.given_up.increment(1);
                self.skipped.increment(failure.reason.is_skip().into());
                self.failed[failure.reason as usize].increment(1);
            }
            MessageEvent::Expired => self.expired.increment(1),
            MessageEvent::Cancelled => self.cancelled.increment(1),
            MessageEvent::Suppressed => self.suppressed.increment(1),
            MessageEvent::Unknown => self.unknown.increment(1),
            MessageEvent::Result(result) => self.results.count(*result),
            MessageEvent::Attempt(_)
            | MessageEvent::Scheduled(_)
            | MessageEvent::Due
            | MessageEvent::Dated { .. }
            | MessageEvent::TextChanged
            | MessageEvent::Discarded => {}
        }
    }

    pub fn channel_warned(&self, kind: WarningKind) {
        self.warnings[kind as usize].increment(1);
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
}
