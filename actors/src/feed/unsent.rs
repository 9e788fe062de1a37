//! Events of batches and endpoints, on their way to the log of the account's shard.
//!
//! Another node may own that shard, or none for a while, and the writer must not wait for it. So
//! the event is stored as a row, in the same write as the change that it reports, and is appended
//! in the background. If the node ends before that, the next owner of the writer's shard finds the
//! row. Readers may then get the event twice.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::sleep;
use zajil_model::id::{AccountId, Shard};
use zajil_model::lease::NodeId;
use zajil_model::time::Timestamp;
use zajil_storage::{LoggedEvent, RowKey, RowWrite, StoreError, Table, WriteResult};

use super::Feed;
use super::events::{AccountEvent, AppendEvents, encode_all};
use crate::rows::{SCAN_ROWS, TypedTable};

/// Maximum number of events of an account that wait in memory, and so in one request. That is the
/// progress of a hundred batches while the account's shard has no owner for a minute and a half.
const MAX_WAITING: usize = 1_000;

/// Delay after a failed request.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Time after which the store has completed or reverted a write with an unknown outcome.
const DECIDED_AFTER: Duration = Duration::from_secs(300);

/// Events by the shard of their writer, in the order of writing.
const UNSENT: TypedTable<Shard, (Timestamp, NodeId), (AccountId, LoggedEvent)> =
    TypedTable::new(Table::Events, "unsent event").prefixed("unsent");

#[derive(Debug, Default)]
pub(super) struct UnsentEvents {
    /// Has an entry for each account for which a task appends.
    waiting: Mutex<BTreeMap<AccountId, Vec<UnsentEvent>>>,
    /// Sort key of the last row. It rises even if the clock is set back.
    last_row: Mutex<Timestamp>,
}

#[derive(Debug)]
struct UnsentEvent {
    event: LoggedEvent,
    row: Option<RowKey>,
}

impl Feed {
    /// Writes rows together with the event that reports them. If a condition fails, writes neither.
    /// `shard` is the one whose owner makes the change.
    pub(crate) async fn write_with(
        &self,
        (shard, account): (Shard, AccountId),
        event: &AccountEvent,
        mut rows: Vec<RowWrite>,
    ) -> Result<WriteResult, StoreError> {
        let (node, event) = (&self.0.node, self.encode(event));
        let row = UNSENT.row(shard, (self.next_row(event.at), node.ownership.node()));
        rows.push(row.put(&(account, event.clone())));
        let written = node.store.write(rows).await;
        match written {
            Ok(WriteResult::Applied) => self.push(account, event, Some(row.key)),
            Ok(WriteResult::Conflict { .. }) => {}
            Err(_) => self.search_unsent(vec![shard], DECIDED_AFTER),
        }
        written
    }

    /// Appends an event in the background. It is lost if the node ends first.
    pub(crate) fn write_soon(&self, account: AccountId, event: &AccountEvent) {
        self.push(account, self.encode(event), None);
    }

    /// Appends the events that former owners of these shards have left.
    pub(crate) fn resume(&self, shards: Vec<Shard>) {
        self.search_unsent(shards, Duration::ZERO);
    }

    fn encode(&self, event: &AccountEvent) -> LoggedEvent {
        encode_all(self.0.node.clock.now(), std::slice::from_ref(event)).swap_remove(0)
    }

    fn next_row(&self, now: Timestamp) -> Timestamp {
        let mut last = self.0.unsent.last_row.lock();
        *last = now.max(*last + Duration::from_micros(1));
        *last
    }

    fn search_unsent(&self, shards: Vec<Shard>, delay: Duration) {
        let feed = self.clone();
        self.spawn(async move {
            sleep(delay).await;
            for shard in shards {
                while let Err(error) = feed.push_stored(shard).await {
                    tracing::debug!(%shard, %error, "cannot search for unsent events yet");
                    sleep(RETRY_DELAY).await;
                }
            }
        });
    }

    async fn push_stored(&self, shard: Shard) -> Result<(), StoreError> {
        let mut scan = UNSENT.scan(shard);
        while let Some(rows) = scan.next(self.0.node.store.as_ref(), SCAN_ROWS).await? {
            for row in rows {
                match row.value() {
                    Ok((account, event)) => self.push(account, event, Some(row.raw.key)),
                    Err(error) => tracing::error!(%shard, %error, "cannot read an unsent event"),
                }
            }
        }
        Ok(())
    }

    fn push(&self, account: AccountId, event: LoggedEvent, row: Option<RowKey>) {
        let mut waiting = self.0.unsent.waiting.lock();
        let events = waiting.entry(account).or_insert_with(|| {
            self.spawn(self.clone().append_waiting(account));
            Vec::new()
        });
        // Make room by dropping the oldest progress, which later events repeat.
        if events.len() >= MAX_WAITING {
            let Some(progress) = events.iter().position(|unsent| unsent.row.is_none()) else {
                tracing::warn!(%account, "too many events wait; the next owner appends the rest");
                return;
            };
            events.remove(progress);
        }
        events.push(UnsentEvent { event, row });
    }

    /// Appends the events of an account in their order, until none waits.
    async fn append_waiting(self, account: AccountId) {
        let node = &self.0.node;
        while let Some(unsent) = self.take_waiting(account) {
            let request = || AppendEvents {
                account,
                events: unsent.iter().map(|unsent| unsent.event.clone()).collect(),
            };
            while let Err(error) = request().send(node).await {
                tracing::warn!(%account, %error, "cannot add events to the change feed yet");
                sleep(RETRY_DELAY).await;
            }
            for row in unsent.into_iter().filter_map(|unsent| unsent.row) {
                if let Err(error) = node.store.write(vec![RowWrite::delete(row)]).await {
                    tracing::warn!(%account, %error, "an event may appear again in the feed");
                }
            }
        }
    }

    fn take_waiting(&self, account: AccountId) -> Option<Vec<UnsentEvent>> {
        let mut waiting = self.0.unsent.waiting.lock();
        let events = waiting
            .remove(&account)
            .filter(|events| !events.is_empty())?;
        waiting.insert(account, Vec::new());
        Some(events)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{THREE, TWO, assert_key};

    #[test]
    fn stored_keys_stay_the_same() {
        let sort = (Timestamp::from_micros(2), NodeId(3));
        let unsent = UNSENT.row(Shard::new(1).unwrap(), sort).key;
        assert_key(&unsent, Table::Events, &[b"unsent", &[0, 1]], &[TWO, THREE]);
    }
}
