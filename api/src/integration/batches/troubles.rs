//! Response types for what holds a batch up: its pause, its waits and its failures.

use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::batch::{BatchFailure, BatchRecord, PartWait};
use zajil_model::advice::{Advice, Resend};
use zajil_model::batch::auto_pause::{PauseCause, PauseRule};
use zajil_model::refusal::Failure;

use crate::api_time::ApiTime;
use crate::integration::instances::InstanceName;
use crate::integration::waits::Wait;

/// Why a batch is paused.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct BatchPause {
    /// `client`, or `rule` if the batch has paused by itself. Only a client resumes it.
    #[schema(format = "PausedBy")]
    by: &'static str,
    /// Start of the pause.
    #[schema(value_type = String, format = DateTime)]
    since: ApiTime,
    /// The rule that has paused the batch: `same_failure`, or a field of `auto_pause`.
    #[schema(format = "PauseRule")]
    rule: Option<&'static str>,
    /// Reason of the most frequent failure that the rule counted, or of the restriction.
    #[schema(format = "FailureReason")]
    reason: Option<&'static str>,
    /// Error code of the channel for that reason.
    channel_code: Option<u32>,
    /// Number of failures or opt-outs that the rule counted.
    count: Option<u64>,
    /// Number of rows among which it counted them.
    of: Option<u64>,
    /// The cause as a sentence for people.
    message: String,
    /// What to do before you resume the batch.
    remedy: Option<&'static str>,
}

impl BatchPause {
    pub(crate) fn of(record: &BatchRecord, advice: impl Fn(Failure) -> Advice) -> Option<Self> {
        let cause = record.pause_cause;
        let failure = cause.and_then(|cause| cause.failure);
        let counted = cause.filter(|cause| cause.of > 0);
        Some(Self {
            by: cause.map_or("client", |_| "rule"),
            since: ApiTime(record.life.paused_since?),
            rule: cause.map(|cause| cause.rule.label()),
            reason: failure.map(|failure| failure.reason.label()),
            channel_code: failure.and_then(channel_code),
            count: counted.map(|cause| cause.count),
            of: counted.map(|cause| cause.of),
            message: cause.map_or_else(|| "A client has paused the batch.".to_owned(), sentence),
            remedy: failure.map(|failure| advice(failure).remedy),
        })
    }
}

/// Describes an automatic pause.
pub(crate) fn sentence(cause: PauseCause) -> String {
    let PauseCause { count, of, .. } = cause;
    let why = cause.failure.map(|failure| failure.reason.message());
    match (cause.rule, why) {
        (PauseRule::Restriction, None) => "WhatsApp rates a number of the batch low.".to_owned(),
        (PauseRule::Restriction, Some(why)) => why.to_owned(),
        (PauseRule::OptOuts, _) => format!("{count} people opted out while {of} rows were sent."),
        (PauseRule::SameFailure | PauseRule::Failed | PauseRule::Limited, why) => {
            format!(
                "{count} of the latest {of} rows failed. {}",
                why.unwrap_or_default()
            )
        }
    }
}

/// What the unsettled rows of one instance wait for.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct BatchWait {
    /// The instance.
    instance: InstanceName,
    /// Number of its rows without a final status.
    rows: u64,
    /// Their wait.
    #[serde(flatten)]
    wait: Wait,
}

impl BatchWait {
    pub(super) fn new(
        instance: InstanceName,
        part: &PartWait,
        advice: impl Fn(Failure) -> Advice,
    ) -> Self {
        Self {
            instance,
            rows: part.rows,
            wait: Wait::new(&part.wait, part.error.as_ref(), advice),
        }
    }
}

/// Rows that have failed with one reason and error code.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct FailedRows {
    /// Stable code of the reason.
    #[schema(format = "FailureReason")]
    reason: &'static str,
    /// Error code of the channel, if it gave one.
    channel_code: Option<u32>,
    /// Number of rows.
    count: u64,
    /// The reason as a sentence for people.
    message: &'static str,
    /// The channel's own explanation for one of the rows.
    detail: Option<Box<str>>,
    /// The id of that row's request, which the channel's support asks for.
    trace_id: Option<Box<str>>,
    /// What you can do.
    remedy: &'static str,
    /// Whether a retry without `reasons` takes such rows.
    retryable: bool,
}

impl FailedRows {
    pub(super) fn new(rows: &BatchFailure, advice: impl Fn(Failure) -> Advice) -> Self {
        let (failure, error) = (rows.failure, rows.error.as_ref());
        let advice = advice(failure);
        Self {
            reason: failure.reason.label(),
            channel_code: channel_code(failure),
            count: rows.count,
            message: failure.reason.message(),
            detail: error.map(|error| error.text.clone()),
            trace_id: error.and_then(|error| error.trace_id.clone()),
            remedy: advice.remedy,
            retryable: matches!(advice.resend, Resend::Yes | Resend::After(_)),
        }
    }
}

fn channel_code(failure: Failure) -> Option<u32> {
    Some(failure.code).filter(|code| *code != 0)
}
