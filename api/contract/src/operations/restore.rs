//! Requests and responses of the steps after a restore. A carry-over has data in its stored form.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::lifecycle::MessageState;
use zajil_model::restore::{FormerBatch, Tally, WaitingPage};
use zajil_model::suppression::OptOutRequest;
use zajil_model::time::Timestamp;

use crate::time::ApiTime;
use crate::words::BatchState;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RestorePreview {
    pub held: bool,
    pub backup_at: Option<ApiTime>,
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
    /// Whether the old store has sent a retry that the backup lacks.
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
    #[serde(default)]
    pub batches: Vec<FormerBatch>,
    #[serde(default)]
    pub paused: Vec<InstanceId>,
}

/// What the store did not know. A person counts once for each of their addresses.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CarriedOver {
    pub opt_outs: usize,
    pub opt_ins: usize,
    pub erasures: usize,
    /// Messages that got a later outcome.
    pub outcomes: usize,
    /// For each batch of the request, the number of rows that the backup lacks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lost_rows: Vec<u64>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct WaitingQuery {
    pub page: Option<WaitingPage>,
}

/// Waiting messages, with their times of acceptance and their states in the old store.
#[derive(Debug, Serialize, Deserialize)]
pub struct FormerStates {
    pub instance_id: InstanceId,
    pub states: Vec<(MessageId, Timestamp, Option<MessageState>)>,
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
