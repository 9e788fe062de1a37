//! Random numbers that identify write intents and owners of shards.

use std::hash::{BuildHasher, Hasher, RandomState};

/// Returns a number that is most likely unique.
pub(super) fn random() -> u64 {
    RandomState::new().build_hasher().finish()
}
