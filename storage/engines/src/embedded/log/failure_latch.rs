//! Permanent failure state of the file log.
//!
//! After a failed write, the content of the disk is unknown, so nothing more is written.

use std::sync::OnceLock;

use super::{LogError, OnFatal};

/// Stores the first failure of a log. It is never reset.
#[derive(derive_more::Debug)]
#[debug("FailureLatch({:?})", first.get())]
pub(super) struct FailureLatch {
    first: OnceLock<String>,
    on_fatal: OnFatal,
}

impl FailureLatch {
    pub(super) fn new(on_fatal: OnFatal) -> Self {
        Self {
            first: OnceLock::new(),
            on_fatal,
        }
    }

    /// Returns an error if the log has failed.
    pub(super) fn check(&self) -> Result<(), LogError> {
        self.first
            .get()
            .map_or(Ok(()), |reason| Err(LogError::Failed(reason.clone())))
    }

    /// Marks the log as failed, and reports it if this is the first failure. Returns the error for
    /// callers.
    pub(super) fn fail(&self, error: &LogError) -> LogError {
        let reason = error.to_string();
        if self.first.set(reason.clone()).is_ok() {
            tracing::error!(%error, "the log failed");
            (self.on_fatal)(error);
        }
        LogError::Failed(reason)
    }
}
