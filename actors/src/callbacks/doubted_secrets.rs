//! Numbers whose callbacks were refused, because another secret of their app had signed them.
//!
//! Such a number cannot hear STOP. But any account can sign a post with a secret of its own, so only
//! a check at the channel shows whether the secret of the number is really outdated.

use std::collections::BTreeSet;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::time::Mono;

use super::CACHED_ARRIVALS;
use crate::runtime::cache::Cache;

/// Minimum time between two checks of a number. The channel repeats refused posts all the time, and
/// limits the calls of an app by the hour.
const CHECK_INTERVAL: Duration = Duration::from_mins(30);

#[derive(Debug)]
pub(crate) struct DoubtedSecrets {
    doubted_at: Cache<InstanceId, Mono>,
    /// Has each instance at most once.
    unchecked: Mutex<BTreeSet<(AccountId, InstanceId)>>,
    added: Notify,
}

impl DoubtedSecrets {
    /// Waits for a number that needs a check.
    pub(crate) async fn next(&self) -> (AccountId, InstanceId) {
        loop {
            if let Some(number) = self.unchecked.lock().pop_first() {
                return number;
            }
            self.added.notified().await;
        }
    }

    pub(super) fn new() -> Self {
        Self {
            doubted_at: Cache::new(CACHED_ARRIVALS),
            unchecked: Mutex::default(),
            added: Notify::new(),
        }
    }

    pub(super) fn add(&self, account: AccountId, instance: InstanceId, now: Mono) {
        if self.doubted_at.is_due(instance, now, CHECK_INTERVAL) {
            self.unchecked.lock().insert((account, instance));
            self.added.notify_one();
        }
    }
}
