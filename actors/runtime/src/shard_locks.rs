//! Locks that serialize changes on one node, by the shard of the changed entity.

use tokio::sync::{Mutex, MutexGuard};
use zajil_model::id::Shard;

/// Number of locks. A node rarely makes this many changes at the same time, so unrelated changes
/// rarely wait for each other.
const LOCKS: usize = 64;

/// One lock for every 16 shards.
#[derive(Debug)]
pub struct ShardLocks([Mutex<()>; LOCKS]);

impl Default for ShardLocks {
    fn default() -> Self {
        Self(std::array::from_fn(|_| Mutex::new(())))
    }
}

impl ShardLocks {
    /// Waits for the other changes in this shard.
    pub async fn lock(&self, shard: Shard) -> MutexGuard<'_, ()> {
        self.0[usize::from(shard.number()) % LOCKS].lock().await
    }
}
