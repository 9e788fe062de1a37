//! Events as rows, as version 0.2 stores them. A cluster writes them until it begins format 3, and
//! they stay readable for their seven days.
//!
//! Rows are ordered by the clocks of their writers. A reader must not pass a time for which a row
//! may still be written, so it stays [`SETTLES_AFTER`] behind the slowest clock. If a write takes
//! longer than [`WRITE_TIMEOUT`], it is repeated with a new time.
//!
//! Readers that know of format 3 read all rows and never return to them. So a writer checks the
//! stored format after its write, and appends the events to a log if format 3 has begun.

use std::time::Duration;

use zajil_model::id::AccountId;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{Cursor, FEED_RETENTION, StoreError, StoredFormat, Table};

use super::FeedRequest;
use super::events::{AccountEvent, EventCursor, EventPage};
use crate::rows::{SCAN_ROWS, TypedTable};
use crate::runtime::context::NodeContext;

/// Time by which readers stay behind the slowest known clock. It covers the duration of a write,
/// and the clock of a node that does not respond, which may be even slower.
const SETTLES_AFTER: Duration = Duration::from_secs(3);

/// Maximum duration of a write. A slower write is repeated with a new time of its event.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum number of writes of one event. If all of them are too slow, the caller gets an error.
const ATTEMPTS: usize = 4;

/// Events by the time and serial of their [`EventCursor`].
pub(crate) const EVENTS: TypedTable<(AccountId, Day), (Timestamp, u64), AccountEvent> =
    TypedTable::new(Table::Events, "event");

/// Whether some node may read no events from the logs.
pub(super) fn are_written(node: &NodeContext) -> bool {
    node.format() < StoredFormat::V3
}

/// Writes events in their order, all at once. Returns `false` if format 3 has begun, so that
/// readers may miss them.
pub(super) async fn write(
    node: &NodeContext,
    account: AccountId,
    events: &[AccountEvent],
) -> Result<bool, StoreError> {
    for _ in 0..ATTEMPTS {
        let (at, begun) = (node.clock.now(), node.clock.mono());
        let rows = (0..).zip(events).map(|(index, event)| {
            let at = at + Duration::from_micros(index);
            let row = EVENTS.row((account, at.day()), (at, rand::random()));
            row.put(event)
        });
        node.store.write(rows.collect()).await?;
        // The clock may also have been set forward meanwhile.
        let took = node.clock.mono().since(begun);
        if took.max(node.clock.now().since(at)) <= WRITE_TIMEOUT {
            node.adopt_stored_format().await?;
            return Ok(are_written(node));
        }
    }
    Err(StoreError::Overloaded)
}

/// Fills a page while rows are still written. `now` is the time of the slowest clock.
pub(super) async fn read_settled(
    node: &NodeContext,
    request: FeedRequest<'_>,
    now: Timestamp,
    page: &mut EventPage,
) -> Result<(), StoreError> {
    let settled = now - SETTLES_AFTER;
    if page.next.at > now {
        // The slowest clock was set back, or belongs to a node that has just joined.
        *page = EventPage::new(EventCursor::at(settled));
    }
    if read(node, request, (now, settled), page).await? {
        page.reached = page.next.max(EventCursor {
            serial: u64::MAX,
            ..EventCursor::at(settled)
        });
    }
    Ok(())
}

/// Fills a page after the last row was written. Behind that row, moves it to the start of the logs.
pub(super) async fn read_rest(
    node: &NodeContext,
    request: FeedRequest<'_>,
    page: &mut EventPage,
) -> Result<(), StoreError> {
    let now = node.clock.now();
    // The clock of a writer may have been ahead.
    let until = now + Duration::from_secs(86_400);
    if read(node, request, (now, until), page).await? {
        page.next.log = Some(Cursor::default());
    }
    Ok(())
}

/// Adds the rows up to a time to a page. Returns `false` if the page is full before that.
async fn read(
    node: &NodeContext,
    request: FeedRequest<'_>,
    (now, until): (Timestamp, Timestamp),
    page: &mut EventPage,
) -> Result<bool, StoreError> {
    let first = page.next.at.day().max((now - FEED_RETENTION).day());
    for day in first.0..=until.day().0 {
        let after = Some((page.next.at, page.next.serial));
        let mut scan = EVENTS.scan((request.account, Day(day))).after(after);
        // Read only one row first. Most readers find nothing new, and the store finds that out with
        // the least effort for a single row.
        let mut count = 1;
        while let Some(rows) = scan.next(node.store.as_ref(), count).await? {
            for row in rows {
                let (at, serial) = row.sort().unwrap_or((page.next.at, page.next.serial));
                if at > until || page.events.len() >= request.limit {
                    return Ok(at > until);
                }
                let log = None;
                page.add(EventCursor { log, at, serial }, row.value()?, request.types);
            }
            count = SCAN_ROWS;
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, THREE, TWO, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let at = Timestamp::from_micros(2);
        let event = EVENTS.row((id(1), Day(2)), (at, 3)).key;
        assert_key(&event, Table::Events, &[ONE, &[0, 0, 0, 2]], &[TWO, THREE]);
    }
}
