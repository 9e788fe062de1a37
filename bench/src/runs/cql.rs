//! Benchmarks of the work that a cluster causes in its CQL database.

pub(super) mod keys;
pub(super) mod many_numbers;
mod requests;
pub(super) mod takeover;

/// The nodes of each cluster.
const NODES: [u8; 3] = [1, 2, 3];
