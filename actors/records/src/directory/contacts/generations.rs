//! Generations: ranges of contact ids with partitions of their own, also in the index of groups.
//!
//! So no partition grows with its account, and a page reads as few as in a smaller account.

use std::time::Duration;

use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::id::{AccountId, ContactId, Tick};
use zajil_storage::{RowStore, StoreError, Table};

use super::partitions;
use crate::directory::Directory;

/// Partitions of a generation. Those of the next have the next numbers.
pub(super) const BUCKETS: u16 = 128;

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

pub(super) struct Generations(Vec<(u64, u64)>);

impl Generations {
    pub(super) async fn read(store: &dyn RowStore, account: AccountId) -> Result<Self, StoreError> {
        Ok(Self(
            STARTS
                .row(account, ())
                .get(store)
                .await?
                .unwrap_or_default(),
        ))
    }

    /// Returns the number of the generation of an id, or of the last.
    pub(super) fn of(&self, id: Option<ContactId>) -> u16 {
        let tick = id.map_or(u64::MAX, |id| id.tick().0);
        self.0.partition_point(|(first, _)| *first <= tick) as u16
    }
}

impl Directory {
    /// Adds a generation if the last is full. `count` is the number of all contacts.
    pub(super) async fn add_generation(
        &self,
        account: AccountId,
        count: u64,
    ) -> Result<(), StoreError> {
        let (store, row) = (self.store(), STARTS.row(account, ()));
        let (starts, version) = row.get_with_version(store).await?;
        let mut starts = starts.unwrap_or_default();
        let (last_start, earlier) = starts.last().copied().unwrap_or_default();
        if count >= earlier + GENERATION_CONTACTS {
            // Ids stay ahead after a clock was.
            let newest = partitions::all(store, account, None, 1)
                .await?
                .next()
                .await?;
            let used = newest.map_or(0, |(id, _)| id.tick().0).max(last_start);
            starts.push((
                Tick::at(self.now().max(Tick(used).time()) + NOTICE).0,
                count,
            ));
            // A conflict means that another node has added it.
            store.write(vec![row.replace(version, &starts)]).await?;
        }
        Ok(())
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
