//! Results and errors that the requests of several features share.

use serde::{Deserialize, Serialize};
use zajil_model::problem::{self, Problem};
use zajil_storage::StoreError;

use super::shard_router::OwnerError;

/// Result of a pause, cancel or opt-out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Barrier {
    /// Instances and nodes that have not confirmed yet, by name.
    pub missing: Vec<String>,
}

impl Barrier {
    pub const fn confirmed() -> Self {
        Self {
            missing: Vec::new(),
        }
    }

    /// Returns the barrier of a change that one instance has to confirm.
    pub fn of_instance(confirmed: bool, name: &str) -> Self {
        let missing = (!confirmed).then(|| name.to_owned());
        Self {
            missing: missing.into_iter().collect(),
        }
    }

    pub const fn is_confirmed(&self) -> bool {
        self.missing.is_empty()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum EngineError {
    /// The node is draining, or the owner did not respond in time.
    #[error("{0}")]
    Unavailable(Problem),
    /// The owner may have executed the request.
    #[error("the outcome is unknown: the owning node did not respond")]
    OutcomeUnknown,
    #[error("the store failed")]
    Store(#[from] StoreError),
}

impl EngineError {
    /// For an error after the first write of a change, which must not say that nothing was done.
    pub fn midway(error: impl std::fmt::Debug) -> Self {
        tracing::warn!(?error, "a change is stored only in part");
        Self::OutcomeUnknown
    }
}

impl From<EngineError> for Problem {
    fn from(error: EngineError) -> Self {
        match error {
            EngineError::Unavailable(reason) => reason,
            EngineError::OutcomeUnknown => problem::outcome_unknown(),
            EngineError::Store(error) => error.into(),
        }
    }
}

impl From<OwnerError> for EngineError {
    fn from(error: OwnerError) -> Self {
        match error {
            OwnerError::Unreachable => Self::Unavailable(problem::owner_unreachable()),
            OwnerError::Unknown => Self::OutcomeUnknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard_router::encode;

    #[test]
    fn reason_of_another_node_reaches_the_caller() {
        let sent = encode(&EngineError::Unavailable(problem::too_many_replies()));

        let received: EngineError = zajil_msgpack::from_slice(&sent).unwrap();

        assert_eq!(
            received,
            EngineError::Unavailable(problem::too_many_replies())
        );
    }
}
