//! Adds the events of the store that a restore has replaced, unless the feed has them already.
//!
//! Positions differ between the stores, but the time and the serial of an event identify it. The
//! feed cannot be searched by these, so a carry-over notes them in rows.

use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::rows::{Kept, Personal, TypedRow, TypedTable, read_all};
use zajil_model::id::AccountId;
use zajil_model::time::Timestamp;
use zajil_storage::{Cursor, FeedItem, FeedQuery, FeedStream, LoggedEvent, StoreError, Table};
use zajil_tasks::boxed;

use super::Feed;
use super::events::AppendEvents;
use super::quiet::Freshness;

/// Events that are read and written together: about 100 kB.
pub const PAGE_EVENTS: usize = 1_000;

/// By time and serial.
pub const KNOWN: TypedTable<(), (Timestamp, [u8; 8]), ()> = TypedTable::plain(
    Table::Checkpoints,
    "event of a restored feed",
    Kept::Until("the restore is released"),
    Personal::No,
)
.prefixed("known events");

/// The position up to which the events of an account are in [`KNOWN`].
pub const NOTED_UNTIL: TypedTable<(), AccountId, Cursor> = TypedTable::new(
    Table::Checkpoints,
    "position in a restored feed",
    Kept::With(&KNOWN.declaration),
    Personal::No,
)
.prefixed("noted events");

impl Feed {
    /// The events keep their time and serial, and so their `webhook-id`.
    #[boxed]
    pub async fn carry_over(
        &self,
        account: AccountId,
        mut events: Vec<LoggedEvent>,
    ) -> Result<(), EngineError> {
        self.note_known_events(account).await?;
        let (node, rows) = (&self.0.node, Vec::from_iter(events.iter().map(known_row)));
        let reads = Vec::from_iter(rows.iter().map(|row| row.get(&*node.store)));
        let mut known = read_all(reads).await?.into_iter();
        events.retain(|_| known.next().flatten().is_none());
        if events.is_empty() {
            return Ok(());
        }
        AppendEvents { account, events }.send(node).await
    }

    async fn note_known_events(&self, account: AccountId) -> Result<(), StoreError> {
        let (store, until) = (&*self.0.node.store, NOTED_UNTIL.row((), account));
        loop {
            let from = until.get(store).await?;
            let query = FeedQuery::new(FeedStream::Events.of(account), from, PAGE_EVENTS);
            let page = self.stream(&query, Freshness::Current).await?.changes;
            let Some((last, _)) = page.last() else {
                return Ok(());
            };
            let notes = page.iter().filter_map(|(_, item)| match item {
                FeedItem::Event(event) => Some(known_row(event).put(&())),
                FeedItem::Status(_) => None,
            });
            store.write(notes.collect()).await?;
            until.set(store, &last.behind()).await?;
        }
    }
}

fn known_row(event: &LoggedEvent) -> TypedRow<()> {
    let serial = event.body.0.first_chunk().copied().unwrap_or_default();
    KNOWN.row((), (event.at, serial))
}
