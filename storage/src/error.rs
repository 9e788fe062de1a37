//! Error type of all [`Store`](crate::Store) implementations.

use std::borrow::Cow;
use std::fmt::Display;

use serde::{Deserialize, Serialize};
use zajil_model::id::{Epoch, Shard};
use zajil_model::problem::{self, Problem};

/// The result of a call to a store.
pub type Result<T, E = StoreError> = std::result::Result<T, E>;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum StoreError {
    /// The disk is nearly full. [`DiskPressure`](crate::DiskPressure) says what is refused until
    /// space is freed.
    #[error("the disk is full")]
    Full,
    /// Too many appends wait. Nothing of this call was or will be written.
    #[error("too many writes are waiting")]
    Overloaded,
    /// The caller does not own the shard in the current epoch.
    #[error("shard {shard} has epoch {}, but the request used epoch {}", .current.0, .ours.0)]
    Fenced {
        shard: Shard,
        /// Epoch of the call.
        ours: Epoch,
        current: Epoch,
    },
    /// The shard was not opened here, or was closed.
    #[error("shard {0} is not open here")]
    NotOpen(Shard),
    /// The store was closed or failed permanently. The outcome of the call is unknown.
    #[error("the store is closed")]
    Closed,
    /// The disk or the database failed. The outcome of the call is unknown.
    #[error("cannot {operation}: {reason}")]
    Io {
        operation: Cow<'static, str>,
        reason: String,
    },
    /// Stored data is damaged or has an unknown format.
    #[error("corrupt {what}: {detail}")]
    Corrupt {
        what: Cow<'static, str>,
        detail: String,
    },
    /// A bug in the caller.
    #[error("invalid call: {0}")]
    Invalid(Cow<'static, str>),
}

/// Logs a failure of the store itself, because the problem has none of its details.
impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Full => problem::disk_full(),
            StoreError::Overloaded => problem::writes_waiting(),
            StoreError::Fenced { .. } | StoreError::NotOpen(_) => problem::data_moving(),
            StoreError::Closed => problem::engine_stopping(),
            StoreError::Io { .. } | StoreError::Corrupt { .. } | StoreError::Invalid(_) => {
                tracing::error!(%error, "the store failed a request");
                problem::outcome_unknown()
            }
        }
    }
}

impl StoreError {
    pub fn io(operation: &'static str, reason: impl Display) -> Self {
        Self::Io {
            operation: operation.into(),
            reason: reason.to_string(),
        }
    }

    pub fn corrupt(what: &'static str, detail: impl Display) -> Self {
        Self::Corrupt {
            what: what.into(),
            detail: detail.to_string(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_of_another_node_keeps_its_text() {
        let error = StoreError::Io {
            operation: "read a row".into(),
            reason: "timeout".to_owned(),
        };
        let sent = rmp_serde::to_vec_named(&error).unwrap();

        let received: StoreError = zajil_msgpack::from_slice(&sent).unwrap();

        assert_eq!(received.to_string(), "cannot read a row: timeout");
    }
}
