//! Results and errors that the requests of several features share.

use serde::{Deserialize, Serialize};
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
    pub(crate) fn of_instance(confirmed: bool, name: &str) -> Self {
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
    Unavailable(#[serde(deserialize_with = "deserialize_static")] StaticText),
    /// The owner may have executed the request.
    #[error("the outcome is unknown: the owning node did not respond")]
    OutcomeUnknown,
    #[error("the store failed")]
    Store(#[from] StoreError),
}

pub(crate) const OWNER_UNREACHABLE: &str = "the owning node cannot be reached";

impl From<OwnerError> for EngineError {
    fn from(error: OwnerError) -> Self {
        match error {
            OwnerError::Unreachable => Self::Unavailable(OWNER_UNREACHABLE),
            OwnerError::Unknown => Self::OutcomeUnknown,
        }
    }
}

/// A separate type name keeps serde from borrowing the text from its input.
pub(crate) type StaticText = &'static str;

/// Replaces the error text of another node, because a received text is not static. That node has
/// the details in its log.
pub(crate) fn deserialize_static<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<&'static str, D::Error> {
    String::deserialize(deserializer).map(|_| "the owning node cannot do that now")
}
