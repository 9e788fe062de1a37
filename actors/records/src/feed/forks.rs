//! Keeps the cursors of clients valid across restores.
//!
//! A restored store continues the log of its backup, so it gives other events the positions that
//! the old store has used since. Each cursor therefore names the last restore that it knows. A
//! cursor that lacks a restore is moved back to the position at which the two logs fork.
//!
//! The positions in a database follow the clock, and are never used twice.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::time::Timestamp;
use zajil_storage::{Cursor, FeedQuery, FeedStream, Store, StoreError, Table};
use zajil_tasks::boxed;

use super::{Feed, FeedCursor};
use crate::directory::stored_accounts;

/// The restores that the change feed has gone through, oldest first.
pub const FORKS: TypedTable<(), (), Vec<Fork>> = TypedTable::new(
    Table::Meta,
    "restores of the change feed",
    Kept::Forever("a store has one small row"),
    Personal::No,
)
.prefixed("forks");

/// Precedes the id of a fork in a cursor. It is no hexadecimal digit.
const MARK: char = 'r';

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Fork {
    /// The time of the restore in milliseconds, but always above the id of the fork before.
    id: u64,
    /// All events of the backup are below this position, and no later one is.
    position: Cursor,
}

/// Notes where the feed of a restored store ends. No actor may run yet.
#[boxed]
pub async fn add(store: &dyn Store, restored_at: Timestamp) -> Result<(), StoreError> {
    let accounts = stored_accounts(store).await?;
    let Some(account) = accounts.first().filter(|_| store.contents().is_some()) else {
        return Ok(());
    };
    // All streams share one log, so any of them tells its end.
    let query = FeedQuery::positions(FeedStream::Events.of(account.id));
    let (position, row) = (store.feed(&query).await?.upto, FORKS.row((), ()));
    let mut forks = row.get(store).await?.unwrap_or_default();
    let lowest = forks.last().map_or(1, |fork| fork.id + 1);
    let id = lowest.max(restored_at.as_micros().unsigned_abs() / 1_000);
    forks.push(Fork { id, position });
    row.set(store, &forks).await
}

impl Feed {
    /// Call this before any client gets a cursor.
    #[boxed]
    pub async fn read_forks(&self) -> Result<(), StoreError> {
        let forks = FORKS.row((), ()).get(&*self.0.node.store).await?;
        self.0.forks.get_or_init(|| forks.unwrap_or_default());
        Ok(())
    }

    /// Returns the id of the last fork, for [`FeedCursor::for_client`]. A cursor from before all
    /// forks needs none, and so stays as it was.
    pub fn last_fork(&self, cursor: FeedCursor) -> Option<u64> {
        let forks = self.0.forks.get()?;
        let furthest = cursor
            .statuses
            .max(cursor.events.and_then(|events| events.log))?;
        let is_affected = forks.iter().any(|fork| fork.position < furthest);
        is_affected.then_some(forks.last()?.id)
    }

    /// Returns the position from which a client with this cursor misses nothing.
    pub fn cursor_of_client(&self, text: &str) -> Option<FeedCursor> {
        let (text, known) = text.split_once(MARK).unwrap_or((text, "0"));
        let known = u64::from_str_radix(known, 16).ok()?;
        let mut cursor = FeedCursor::parse(text)?;
        let forks = self.0.forks.get().into_iter().flatten();
        for fork in forks.filter(|fork| fork.id > known) {
            cursor.statuses = cursor.statuses.min(Some(fork.position));
            if let Some(events) = &mut cursor.events {
                events.log = events.log.min(Some(fork.position));
            }
        }
        Some(cursor)
    }
}

impl FeedCursor {
    /// Returns the cursor as clients see it, or `None` if nothing was read yet.
    pub fn for_client(self, last_fork: Option<u64>) -> Option<String> {
        let text = self.text()?;
        Some(match last_fork {
            Some(id) => format!("{text}{MARK}{id:x}"),
            None => text,
        })
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::assert_key;

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(&FORKS.row((), ()).key, Table::Meta, &[b"forks"], &[]);
    }
}
