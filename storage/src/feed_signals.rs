//! Wakes the tasks that wait for a stream of the change feed.

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio_util::sync::CancellationToken;

use crate::FeedKey;

/// Has at most one small entry for each stream, however many tasks wait or have given up.
#[derive(Debug, Default)]
pub struct FeedSignals(Mutex<FxHashMap<FeedKey, FeedSignal>>);

/// Fires once, and then stays fired.
#[derive(Clone, Debug, Default)]
pub struct FeedSignal(CancellationToken);

impl FeedSignals {
    /// Returns the signal for the next change of a stream. Call this before you read the stream, so
    /// that no change falls in between.
    pub fn next(&self, key: FeedKey) -> FeedSignal {
        self.0.lock().entry(key).or_default().clone()
    }

    pub fn fire(&self, keys: &[FeedKey]) {
        for key in keys {
            let signal = self.0.lock().remove(key);
            if let Some(signal) = signal {
                signal.0.cancel();
            }
        }
    }
}

impl FeedSignal {
    pub fn has_fired(&self) -> bool {
        self.0.is_cancelled()
    }

    pub async fn fired(&self) {
        self.0.cancelled().await;
    }
}
