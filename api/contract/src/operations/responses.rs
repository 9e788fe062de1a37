//! Responses of the operations API.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::cluster::ClusterTrouble;
use crate::time::ApiTime;
use crate::words::{NodeState, OnAmbiguous, OptOutScope, StoreKind};

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Readiness {
    /// Whether all checks pass.
    pub ready: bool,
    /// The checks by their names.
    pub checks: BTreeMap<String, ReadinessCheck>,
    /// Where an accepted message is when its response leaves, as a sentence for people.
    pub durability: String,
    /// The background work of the node. It has no effect on `ready`.
    pub duties: Vec<DutyReport>,
}

/// What one kind of background work has done on a node since the node started.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DutyReport {
    /// Name of the work.
    pub name: String,
    /// Pieces of work that wait or run.
    pub backlog: u64,
    /// Time of the latest success.
    pub last_success_at: Option<ApiTime>,
    /// The latest error. It stays after the work has recovered.
    pub last_error: Option<String>,
    /// Time of the latest error.
    pub last_error_at: Option<ApiTime>,
    /// How long some of the work has been failing, if any is.
    pub failing_seconds: Option<u64>,
    /// Rows that could not be read.
    pub damaged: Option<DamagedRows>,
}

/// Rows of a duty that could not be read, and were set aside.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DamagedRows {
    /// How many rows were set aside.
    pub count: u64,
    /// The latest of these rows.
    pub newest: Vec<DamagedRow>,
    /// What is lost with such a row, and what to do about it.
    pub advice: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DamagedRow {
    /// Identifies the row.
    pub name: String,
    /// Time at which the row was set aside.
    pub set_aside_at: ApiTime,
}

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReadinessCheck {
    /// Whether the check passes.
    pub ok: bool,
    /// What the check has found.
    pub detail: String,
}

/// Nodes, shards and problems, as the node that responds knows them.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ClusterReport {
    /// Kind of the store.
    pub store: StoreKind,
    /// Number of all shards.
    pub shards: u64,
    /// All nodes.
    pub nodes: Vec<NodeReport>,
    /// Only a node of a cluster has this and the following fields. Shards that change their owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moving: Option<u64>,
    /// Shards without an owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nobody: Option<u64>,
    /// Shards that this node cannot open yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held_back: Option<u64>,
    /// The links between running nodes that do not work.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cuts: Option<Vec<CutReport>>,
    /// Why this node is not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_ready: Option<Vec<String>>,
    /// Recent problems of this node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub troubles: Option<Vec<ClusterTrouble>>,
    /// The node's own state of the cluster, for debugging.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub status: Option<Value>,
}

/// A node that cannot reach another one. The opposite direction may work.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CutReport {
    /// The node that cannot reach the other.
    pub from: u64,
    /// The node that is not reached.
    pub to: u64,
    /// Address of the node that is not reached.
    #[schema(value_type = String)]
    pub link: SocketAddr,
}

/// A node. `Some(None)` is a `null` in the response, for a field that it has but does not know.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct NodeReport {
    /// Its id, or `local` for a single node.
    pub node: NodeName,
    /// Whether this node has responded.
    pub here: bool,
    /// Its state.
    pub state: NodeState,
    /// Number of its shards.
    pub shards_owned: u64,
    /// Only for the node that has responded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instances_running: Option<u64>,
    /// Only for the node of a cluster that has responded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<u64>)]
    pub lease_age_ms: Option<Option<u64>>,
    /// Address at which the other nodes of a cluster reach it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub link: Option<Option<SocketAddr>>,
    /// Version of its program, if that is known.
    pub version: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum NodeName {
    Number(u64),
    /// `local`, for a single node.
    Word(String),
}

/// An account with its defaults and its limits.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct AccountDetail {
    /// Id of the account.
    pub id: u64,
    /// Name of the account.
    pub name: String,
    /// Time at which the account was created.
    pub created_at: ApiTime,
    /// What happens when the outcome of a send is unknown.
    pub on_ambiguous: OnAmbiguous,
    /// Replies that opt a person out, in addition to those that every account has.
    pub stop_words: Vec<String>,
    /// What words such as "cancel" stop.
    pub ambiguous_words_stop: OptOutScope,
    /// Whether a reply that may be an opt-out stops marketing.
    pub possible_opt_outs_stop_marketing: Option<bool>,
    /// The text that confirms an opt-out.
    pub opt_out_confirmation: Option<String>,
    /// Country of phone numbers without a country code.
    pub country: Option<String>,
    /// Whether the account is suspended.
    pub suspended: bool,
    /// Highest quota of an API key, in requests per hour.
    pub max_rate_limit: Option<u64>,
    /// Most numbers that the operator allows the account.
    pub max_instances: Option<u64>,
    /// Highest daily cap that the operator allows each number.
    pub max_daily_cap: Option<u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct LogLevel {
    /// The level, such as `info`.
    pub level: String,
}

#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Backup {
    /// Path of the backup on the node.
    #[schema(value_type = String)]
    pub file: PathBuf,
}

impl Readiness {
    /// Whether the node sends nothing, because its store was restored.
    pub fn is_held(&self) -> bool {
        self.checks
            .get("held")
            .is_some_and(|check| check.detail == "held")
    }
}

impl std::fmt::Display for NodeName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Word(word) => word.fmt(f),
        }
    }
}
