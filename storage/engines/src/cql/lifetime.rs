//! Lifetime of a group on this node. When it ends, all waits and retries for the group stop.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use zajil_storage::{Result, StoreError};

use super::queries::Queries;

/// Ends once, with an error as the reason: the group was closed, or another node owns it.
#[derive(Debug, Default)]
pub(super) struct GroupLifetime {
    ended: OnceLock<StoreError>,
    end_notify: Notify,
    /// Requests that have failed for a while, with the last error of each.
    stalled: Mutex<BTreeMap<&'static str, String>>,
    pub(super) queries: Queries,
}

impl GroupLifetime {
    /// Ends the lifetime, unless it has already ended.
    pub(super) fn end(&self, why: StoreError) {
        if self.ended.set(why).is_ok() {
            self.end_notify.notify_waiters();
        }
    }

    /// Returns the reason as an error if the lifetime has ended.
    pub(super) fn ensure_open(&self) -> Result<()> {
        match self.ended.get() {
            None => Ok(()),
            Some(why) => Err(why.clone()),
        }
    }

    /// Reports a request that has failed for a while.
    pub(super) fn stall(&self, what: &'static str, reason: &str) {
        self.stalled.lock().insert(what, reason.to_owned());
    }

    /// Withdraws the report about a request that has succeeded or is no longer needed.
    pub(super) fn clear_stall(&self, what: &'static str) {
        self.stalled.lock().remove(what);
    }

    /// Returns the first reported request, as "cannot …: reason".
    pub(super) fn stalled(&self) -> Option<String> {
        let stalled = self.stalled.lock();
        let (what, reason) = stalled.first_key_value()?;
        Some(format!("cannot {what}: {reason}"))
    }

    /// Waits for the end of the lifetime and returns the reason.
    pub(super) async fn wait_ended(&self) -> StoreError {
        loop {
            let notified = self.end_notify.notified();
            if let Some(why) = self.ended.get() {
                return why.clone();
            }
            notified.await;
        }
    }

    /// Sleeps, but at most until the lifetime ends.
    pub(super) async fn sleep(&self, at_most: Duration) {
        tokio::select! {
            () = tokio::time::sleep(at_most) => {}
            _ = self.wait_ended() => {}
        }
    }
}
