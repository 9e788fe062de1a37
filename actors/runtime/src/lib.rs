//! The base of all features of the engine: typed rows, ids, timers, supervised actors, background
//! work, metrics, and requests to the owner of a shard.

mod append;
pub mod barrier_log;
pub mod cache;
pub mod context;
pub mod duties;
pub mod group_queues;
pub mod ids;
pub mod metrics;
pub mod owned_actors;
#[cfg(any(test, feature = "test-util"))]
pub mod paused_clock;
pub mod read_cache;
mod results;
pub mod retry;
pub mod rows;
pub mod shard_locks;
pub mod shard_router;
pub mod time_limit;
pub mod timer;

pub use results::{Barrier, EngineError};
