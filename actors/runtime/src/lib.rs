//! What all features build on: ids, timers, supervised actors, background work, and requests to the
//! owner of a shard.

mod append;
pub(crate) mod cache;
pub mod context;
pub mod duties;
pub(crate) mod group_queues;
pub mod ids;
pub(crate) mod owned_actors;
#[cfg(any(test, feature = "test-util"))]
pub(crate) mod paused_clock;
pub mod read_cache;
mod response;
mod results;
pub(crate) mod retry;
pub(crate) mod shard_locks;
pub mod shard_router;
pub(crate) mod stored_format;
pub mod time_limit;
pub mod timer;

pub use results::{Barrier, EngineError};
