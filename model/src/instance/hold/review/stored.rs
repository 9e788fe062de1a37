//! The stored form of a [`HoldHistory`].

use serde::{Deserialize, Serialize};

use super::HoldHistory;
use super::state::{Block, State};
use crate::instance::hold::Holds;
use crate::message::refusal::Reason;
use crate::time::Timestamp;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct StoredHistory {
    ended: Holds,
    restricted_at: Option<Timestamp>,
    tried_at: Option<Timestamp>,
    /// Only read. Without `blocked`, it stands for a block whose reason and time are unknown.
    #[serde(skip_serializing)]
    is_confirmed: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    blocked: Option<Block>,
    #[serde(skip_serializing_if = "Option::is_none")]
    recovered: Option<Block>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_unproven: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_upgraded: bool,
    /// If it is missing, that at worst allows another hour of frequent trials.
    #[serde(skip_serializing_if = "Option::is_none")]
    begun_at: Option<Timestamp>,
}

impl From<StoredHistory> for HoldHistory {
    fn from(stored: StoredHistory) -> Self {
        let long_ago = Block::new(Reason::Restricted, Timestamp::default());
        let block = stored.blocked.or(stored.is_confirmed.then_some(long_ago));
        let state = match (block, stored.recovered) {
            (Some(block), _) if stored.is_unproven => State::Suspected(block),
            (Some(block), _) => State::Blocked(block),
            (None, Some(block)) => State::Recovered(block),
            (None, None) => State::Refused,
        };
        Self {
            ended: stored.ended,
            state,
            begun_at: stored.begun_at,
            restricted_at: stored.restricted_at,
            tried_at: stored.tried_at,
            is_upgraded: stored.is_upgraded,
        }
    }
}

impl From<HoldHistory> for StoredHistory {
    /// The trial of a check is not stored, so a restart needs a new check.
    fn from(history: HoldHistory) -> Self {
        Self {
            is_unproven: history.is_unproven(),
            ended: history.ended,
            restricted_at: history.restricted_at,
            tried_at: history.tried_at,
            is_confirmed: false,
            blocked: history.state.block(),
            recovered: history.state.recovery(),
            is_upgraded: history.is_upgraded,
            begun_at: history.begun_at,
        }
    }
}
