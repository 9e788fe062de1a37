//! The feed of earlier versions: events that are stored as rows, and the request by which a node of
//! 0.3 reads statuses until it notices format 3.
//!
//! Rows are ordered by the clocks of their writers, and stay readable for their seven days. A reader
//! passes all of them before the logs, and never returns to them. So a node of 0.3 that still writes
//! a row checks the stored format afterwards, and appends the event to a log, too.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::{AccountId, SHARD_BITS, Shard, Tick};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{ChangePage, Cursor, FEED_RETENTION, StoreError, Table};

use super::events::{AccountEvent, EventCursor, EventPage};
use super::owned_shards::OwnedShards;
use super::{Feed, FeedRequest};
use crate::rows::{SCAN_ROWS, TypedTable};
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

/// How far into the future rows are read, because the clock of their writer may have been ahead.
const AHEAD: Duration = Duration::from_secs(86_400);

/// Events by the time and serial of their [`EventCursor`].
const EVENTS: TypedTable<(AccountId, Day), (Timestamp, u64), AccountEvent> =
    TypedTable::new(Table::Events, "event");

/// Reads status changes of an account in shards that the called node owns.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReadChanges {
    pub account: AccountId,
    #[serde(rename = "after")]
    pub from: Option<Cursor>,
    pub limit: usize,
}

impl OwnerRequest for ReadChanges {
    const METHOD: Method = Method(102);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    /// The changes, and the shards that they cover: those that the node owned during the whole
    /// read.
    type Response = Result<(ChangePage, Vec<u16>), StoreError>;
    type Owner = Feed;

    async fn execute(self, feed: &Feed) -> Self::Response {
        let node = &feed.0.node;
        let (before, now) = (OwnedShards::all(node), node.clock.now());
        let record = Tick::at(now).0 << SHARD_BITS;
        node.store.advance_logs(None, record).await?;
        let page = node.store.changes(self.account, self.from, self.limit);
        let mut page = page.await?;
        page.clock = Some(now);
        if page.changes.len() >= self.limit {
            // The caller cannot see that the page was full, because changes are removed below.
            page.upto = page.next.unwrap_or(page.upto).min(page.upto);
        }
        // The changes of other shards may come from appends that do not count.
        let owned: BTreeSet<Shard> = before.still_owned(node).collect();
        page.changes
            .retain(|(_, change)| owned.contains(&change.id.issuing_shard()));
        Ok((page, owned.into_iter().map(Shard::number).collect()))
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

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
    use super::*;
    use crate::rows::testing::{ONE, THREE, TWO, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let at = Timestamp::from_micros(2);
        let event = EVENTS.row((id(1), Day(2)), (at, 3)).key;
        assert_key(&event, Table::Events, &[ONE, &[0, 0, 0, 2]], &[TWO, THREE]);
    }
}
