//! The feed of earlier versions: events that are stored as rows.
//!
//! Rows are ordered by the clocks of their writers, and stay readable for their seven days. A reader
//! passes all of them before the logs, and never returns to them.

use std::time::Duration;

use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::rows::{
    Age, Export, Kept, OnErasure, Personal, SCAN_ROWS, Sweeper, TypedTable,
};
use zajil_model::id::AccountId;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{Cursor, FEED_RETENTION, StoreError, Table};

use super::FeedRequest;
use super::events::{AccountEvent, EventCursor, EventPage};

/// How far into the future rows are read, because the clock of their writer may have been ahead.
const AHEAD: Duration = Duration::from_secs(86_400);

/// Events by the time and serial of their [`EventCursor`].
pub const EVENTS: TypedTable<(AccountId, Day), (Timestamp, u64), AccountEvent> = TypedTable::new(
    Table::Events,
    "event",
    Kept::For(Age::Fixed(FEED_RETENTION), Sweeper::Days),
    Personal::Yes(
        Export::HasTheOriginal,
        OnErasure::Stays("stored events are not rewritten"),
    ),
);

/// Adds rows to a page. Behind the last row, moves the page to the start of the logs.
pub(super) async fn read(
    node: &NodeContext,
    request: FeedRequest<'_>,
    page: &mut EventPage,
) -> Result<(), StoreError> {
    let now = node.clock.now();
    let first = page.next.at.day().max((now - FEED_RETENTION).day());
    for day in first.0..=(now + AHEAD).day().0 {
        let after = Some((page.next.at, page.next.serial));
        let mut scan = EVENTS.scan((request.account, Day(day))).after(after);
        // Read only one row first. Most readers find nothing, and the store finds that out with the
        // least effort for a single row.
        let mut count = 1;
        while let Some(rows) = scan.next(node.store.as_ref(), count).await? {
            for row in rows {
                if page.events.len() >= request.limit {
                    return Ok(());
                }
                let (at, serial) = row.sort().unwrap_or((page.next.at, page.next.serial));
                let log = None;
                page.add(EventCursor { log, at, serial }, row.value()?, request.types);
            }
            count = SCAN_ROWS;
        }
    }
    page.next.log = Some(Cursor::default());
    Ok(())
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let at = Timestamp::from_micros(2);
        let event = EVENTS.row((id(1), Day(2)), (at, 3)).key;
        assert_key(&event, Table::Events, &[ONE, &[0, 0, 0, 2]], &[TWO, THREE]);
    }
}
