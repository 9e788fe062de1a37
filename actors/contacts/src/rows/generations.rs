//! Generations: ranges of contact ids with partitions of their own, also in the index of groups.
//!
//! So no partition grows with its account, and a page reads as few as in a smaller account.

use std::time::Duration;

use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::id::{AccountId, ContactId, Tick};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError, Table};

/// Partitions of a generation. Those of the next have the next numbers.
pub(crate) const BUCKETS: u16 = 128;

/// Puts 62,500 rows into each partition. 4.8 million more may arrive before ScyllaDB warns.
const GENERATION_CONTACTS: u64 = 8_000_000;

/// A generation begins this long after it is stored, so that no node has used one of its ids by
/// then. Clocks differ by ten minutes at most.
const NOTICE: Duration = Duration::from_secs(900);

/// For each generation but the first: its first tick, and the number of contacts before it.
pub const STARTS: TypedTable<AccountId, (), Vec<(u64, u64)>> = TypedTable::new(
    Table::Meta,
    "generations of contacts",
    Kept::Forever("each account has one small row"),
    Personal::No,
)
.prefixed("generations");

pub(crate) struct Generations(pub(crate) Vec<(u64, u64)>);

impl Generations {
    pub(crate) async fn read(store: &dyn RowStore, account: AccountId) -> Result<Self, StoreError> {
        Ok(Self(
            STARTS
                .row(account, ())
                .get(store)
                .await?
                .unwrap_or_default(),
        ))
    }

    /// Returns the number of the generation of an id, or of the last.
    pub(crate) fn of(&self, id: Option<ContactId>) -> u16 {
        let tick = id.map_or(u64::MAX, |id| id.tick().0);
        self.0.partition_point(|(first, _)| *first <= tick) as u16
    }

    /// Whether the last generation is full. `count` is the number of all contacts.
    pub(crate) fn is_full(&self, count: u64) -> bool {
        count >= self.0.last().map_or(0, |(_, earlier)| *earlier) + GENERATION_CONTACTS
    }

    /// Adds a generation behind the `newest` contact, whose id may be ahead of the clock.
    pub(crate) fn add(&mut self, count: u64, newest: Option<ContactId>, now: Timestamp) {
        let last_start = self.0.last().map_or(0, |(start, _)| *start);
        let used = Tick(newest.map_or(0, |id| id.tick().0).max(last_start));
        self.0
            .push((Tick::at(now.max(used.time()) + NOTICE).0, count));
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(
            &STARTS.row(id(1), ()).key,
            Table::Meta,
            &[b"generations", ONE],
            &[],
        );
    }
}
