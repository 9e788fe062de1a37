//! The shards that share a head, a log and their flushes.

use std::fmt;

use zajil_model::cluster::shard_group::{GROUP_SHARDS, ShardGroup};
use zajil_model::id::{SHARDS, Shard};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cql) enum StoredGroup {
    Whole(ShardGroup),
    /// A shard of [earlier data](super::earlier), which is merged or exported, but never served.
    Single(Shard),
}

impl StoredGroup {
    pub(in crate::cql) const fn is_single(self) -> bool {
        matches!(self, Self::Single(_))
    }

    pub(in crate::cql) const fn first(self) -> Shard {
        match self {
            Self::Whole(group) => group.first(),
            Self::Single(shard) => shard,
        }
    }

    pub(in crate::cql) const fn whole(self) -> ShardGroup {
        ShardGroup::of(self.first())
    }

    pub(in crate::cql) fn shards(self) -> impl Iterator<Item = Shard> + Clone {
        let first = self.first().number();
        let count = if self.is_single() { 1 } else { GROUP_SHARDS };
        (first..first + count).filter_map(Shard::new)
    }

    /// Returns the position of a shard in [`Self::shards`].
    pub(in crate::cql) const fn index_of(self, shard: Shard) -> usize {
        (shard.number() - self.first().number()) as usize
    }

    /// Returns what the column `shard` contains for the head, the log and the flushes. Whole groups
    /// follow the shards, so they need no tables of their own.
    pub(in crate::cql) const fn stored_number(self) -> i16 {
        match self {
            Self::Whole(group) => (SHARDS + group.number()) as i16,
            Self::Single(shard) => shard.number() as i16,
        }
    }
}

impl From<ShardGroup> for StoredGroup {
    fn from(group: ShardGroup) -> Self {
        Self::Whole(group)
    }
}

impl fmt::Display for StoredGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole(group) => group.fmt(f),
            Self::Single(shard) => write!(f, "shard {}", shard.number()),
        }
    }
}
