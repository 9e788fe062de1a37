//! Requests and responses of the steps after a restore. A carry-over has data in its stored form.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::opt_outs::suppression::OptOutRequest;
pub use zajil_model::restore::CarriedOver;
use zajil_model::restore::Tally;
use zajil_model::restore::missing::MissingData;

use crate::time::ApiTime;
use crate::words::BatchState;

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct RestorePreview {
    /// Whether the node sends nothing until the hold is released.
    pub held: bool,
    /// Time of the backup.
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
    /// What a release would do.
    pub plan: ReleasePlan,
}

/// Unsettled messages that no opt-out or erasure stops.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct HeldMessages {
    /// How many messages wait.
    pub messages: usize,
    /// How many recipients they have.
    pub people: usize,
}

/// What a release does. It also has the counts `unknown`, `to_send` and `repeated` for messages,
/// and `people` for the recipients of `to_send`.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReleasePlan {
    #[serde(flatten)]
    #[schema(value_type = BTreeMap<String, u64>)]
    pub tally: Tally,
    /// Campaigns that need a confirmation.
    pub batches: Vec<UnconfirmedBatch>,
    /// Empty after a carry-over from the old folder.
    #[serde(default)]
    pub unknown_limits: Vec<UnknownLimit>,
    /// Only after a restore from a snapshot of a database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing: Option<MissingInSnapshot>,
}

/// What a snapshot lacks. It also has the counts `bodies`, `unknown`, `records` and `shards`.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MissingInSnapshot {
    #[serde(flatten)]
    #[schema(value_type = BTreeMap<String, u64>)]
    pub counts: MissingData,
    /// Explain the counts, and name what may be missing without a trace.
    pub warnings: Vec<String>,
}

/// A limit whose count lacks what was sent after the backup.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct UnknownLimit {
    /// Id of the account.
    #[schema(value_type = u64)]
    pub account_id: AccountId,
    /// `marketing_cap`, `daily_limit` or `daily_cap`.
    pub kind: String,
    /// Empty for the marketing cap, which applies to all numbers of its account.
    #[schema(value_type = Vec<u64>)]
    pub instances: Vec<InstanceId>,
    /// Until this time, the count may be too low.
    pub until: ApiTime,
    /// Says what can happen, and what the operator can do.
    pub message: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct UnconfirmedBatch {
    /// Id of the campaign.
    #[schema(value_type = u64)]
    pub id: BatchId,
    /// Id of its account.
    #[schema(value_type = u64)]
    pub account_id: AccountId,
    /// Name of the campaign.
    pub name: String,
    /// Before the release.
    pub state: BatchState,
    /// Its planned start.
    pub start_at: Option<ApiTime>,
    /// Rows that may have left by themselves since the backup.
    pub due: u64,
    /// Rows that wait for the confirmation. Of an ended campaign, those that a retry might take.
    pub kept: u64,
    /// Whether a carry-over has found a retry that the backup lacks.
    pub retried: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Released {
    /// Messages that became `unknown`.
    pub settled: u64,
    /// The `resend` of the request.
    pub resend: bool,
    /// What the release has done.
    pub plan: ReleasePlan,
}

/// What the old store knows of an account.
#[derive(Debug, Serialize, Deserialize)]
pub struct CarryOverRequests {
    pub account_id: AccountId,
    /// Opt-outs, opt-ins and erasures.
    pub requests: Vec<OptOutRequest>,
}

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Noted {}

#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BatchConfirmation {
    /// Id of the campaign.
    #[schema(value_type = u64)]
    pub batch_id: BatchId,
    /// Whether people may get the campaign twice.
    #[serde(default)]
    pub resend: bool,
}
