//! Shard groups: sixteen neighbouring shards that have one owner, epoch, log and flush.

use std::fmt;

use crate::id::{SHARDS, Shard};

/// Number of shards in a group. Like the number of shards, it can never change.
pub const GROUP_SHARDS: u16 = 16;

/// Number of groups, and therefore the highest number of nodes that can own shards.
pub const GROUPS: u16 = SHARDS / GROUP_SHARDS;

/// The unit of ownership in a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ShardGroup {
    first: Shard,
}

impl ShardGroup {
    /// Returns the group that contains a shard.
    pub const fn of(shard: Shard) -> Self {
        let first = Shard::new(shard.number() - shard.number() % GROUP_SHARDS);
        Self {
            first: first.expect("it is not above the given shard"),
        }
    }

    pub fn all() -> impl Iterator<Item = Self> {
        Shard::all().step_by(GROUP_SHARDS.into()).map(Self::of)
    }

    pub const fn first(self) -> Shard {
        self.first
    }

    /// Returns the number of the group, which is below [`GROUPS`].
    pub const fn number(self) -> u16 {
        self.first.number() / GROUP_SHARDS
    }

    pub fn shards(self) -> impl Iterator<Item = Shard> + Clone {
        let first = self.first.number();
        (first..first + GROUP_SHARDS).filter_map(Shard::new)
    }
}

impl fmt::Display for ShardGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let first = self.first.number();
        write!(f, "shards {first} to {}", first + GROUP_SHARDS - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_contain_each_shard_once() {
        let shard = Shard::new(47).unwrap();

        let shards = ShardGroup::all().flat_map(ShardGroup::shards);
        assert!(shards.eq(Shard::all()));
        assert!(ShardGroup::all().map(ShardGroup::number).eq(0..GROUPS));
        assert_eq!(ShardGroup::of(shard).to_string(), "shards 32 to 47");
    }
}
