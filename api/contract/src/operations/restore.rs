//! Requests and responses of the steps after a restore. A carry-over has data in its stored form.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, BatchId, InstanceId};
pub use zajil_model::restore::CarriedOver;
use zajil_model::restore::Tally;
pub use zajil_model::restore::earlier::Waiting;
use zajil_model::restore::earlier::{FormerBatch, FormerState, WaitingPage};
use zajil_model::restore::missing::MissingData;
use zajil_model::suppression::OptOutRequest;

use crate::time::ApiTime;
use crate::words::BatchState;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RestorePreview {
    pub held: bool,
    pub backup_at: Option<ApiTime>,
    /// Whether the data comes from `zajil import`, and not from a backup.
    #[serde(default)]
    pub imported: bool,
    /// Whether the store is a database, into which a carry-over cannot merge.
    #[serde(default)]
    pub in_database: bool,
    pub waiting: HeldMessages,
    /// Each source from which a carry-over has begun, and whether it is complete.
    pub carried_over: BTreeMap<String, bool>,
    pub plan: Option<ReleasePlan>,
}

/// Unsettled messages that no opt-out or erasure stops.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HeldMessages {
    pub messages: usize,
    pub people: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReleasePlan {
    #[serde(flatten)]
    pub tally: Tally,
    pub batches: Vec<UnconfirmedBatch>,
    /// Empty after a carry-over from the old folder.
    #[serde(default)]
    pub unknown_limits: Vec<UnknownLimit>,
    /// Only after a restore from a snapshot of a database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing: Option<MissingInSnapshot>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MissingInSnapshot {
    #[serde(flatten)]
    pub counts: MissingData,
    /// Explain the counts, and name what may be missing without a trace.
    pub warnings: Vec<String>,
}

/// A limit whose count lacks what was sent after the backup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UnknownLimit {
    pub account_id: AccountId,
    /// `marketing_cap`, `daily_limit` or `daily_cap`.
    pub kind: String,
    /// Empty for the marketing cap, which applies to all numbers of its account.
    pub instances: Vec<InstanceId>,
    /// Until this time, the count may be too low.
    pub until: ApiTime,
    /// Says what can happen, and what the operator can do.
    pub message: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UnconfirmedBatch {
    pub id: BatchId,
    pub account_id: AccountId,
    pub name: String,
    /// Before the release.
    pub state: BatchState,
    pub start_at: Option<ApiTime>,
    /// Rows that may have left by themselves since the backup.
    pub due: u64,
    /// Rows that wait for the confirmation. Of an ended batch, those that a retry might take.
    pub kept: u64,
    /// Whether a carry-over of version 0.4 has found a retry that the backup lacks.
    pub retried: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Released {
    /// Messages that became `unknown`.
    pub settled: u64,
    pub resend: bool,
    pub plan: Option<ReleasePlan>,
}

/// What the old store knows of an account.
#[derive(Debug, Serialize, Deserialize)]
pub struct CarryOverRequests {
    pub account_id: AccountId,
    /// Opt-outs, opt-ins and erasures.
    pub requests: Vec<OptOutRequest>,
    /// Only the command of version 0.4 sends the batches and the paused instances here.
    #[serde(default)]
    pub batches: Vec<FormerBatch>,
    #[serde(default)]
    pub paused: Vec<InstanceId>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct WaitingQuery {
    pub page: Option<WaitingPage>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct FormerStates {
    pub instance_id: InstanceId,
    pub states: Vec<FormerState>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Noted {}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BatchConfirmation {
    pub batch_id: BatchId,
    /// Whether people may get the batch twice.
    #[serde(default)]
    pub resend: bool,
}
