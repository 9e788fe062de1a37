//! The rules by which nodes share the work: leases, the placement of shards, barriers and upgrades.

pub mod barrier;
pub mod fence;
pub mod lease;
pub mod placement;
pub mod replay_filter;
pub mod shard_group;
