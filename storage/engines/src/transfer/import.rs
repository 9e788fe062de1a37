//! Import: writes a verified export into an empty store.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use zajil_model::id::{Epoch, Shard, Tick};
use zajil_model::message::lifecycle::MessageState;
use zajil_model::time::Timestamp;
use zajil_storage::idempotency::imported_row_key;
use zajil_storage::transfer::{
    ExportedRow, imported_at_row_key, partitions, restore_marks, unfinished_row_key, wa_key_row_key,
};
use zajil_storage::{
    Append, Condition, Entry, Result, Row, RowWrite, Store, StoreError, WriteResult,
};

use super::check::VerifiedExport;
use super::format::{ExportItem, ExportedChanges, ExportedChunk};
use super::frames::ExportFrameReader;
use super::{ImportError, Progress, TransferCounts, shard_of};
use crate::projection::feed::FeedEntry;

/// Maximum number of concurrent appends. Enough for the store to write many of them together, and
/// few enough to need only some MiB of memory.
const MAX_CONCURRENT_APPENDS: usize = 32;

/// Maximum number of messages in an append.
const MESSAGES: usize = 1_024;

/// Maximum number of concurrent row writes, and of shards that are opened at the same time.
const MAX_CONCURRENT_WRITES: usize = 32;

/// Structure of a store's change feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FeedLayout {
    /// One feed for all shards, as in an embedded store.
    Global,
    /// One feed for each shard, merged when it is read.
    PerShard,
}

#[derive(Debug)]
pub struct Import<'a> {
    /// The verified export.
    pub file: &'a Path,
    /// Result of the verification.
    pub checked: &'a VerifiedExport,
    /// The empty store to write to.
    pub store: Arc<dyn Store>,
    /// Name of the store in error messages.
    pub name: String,
    pub feeds: FeedLayout,
    /// Additional rows that the store needs.
    pub rows: Vec<RowWrite>,
    /// Current time. It is stored with the restore hold: messages that are accepted later cannot
    /// have been sent by the old store.
    pub now: Timestamp,
}

/// Writes a verified export into an empty store, as owner of all shards. The caller closes the
/// store.
///
/// Sets the restore hold at the end: nothing is sent until an operator releases it, because the old
/// store may still be in use.
///
/// # Errors
/// The store fails, or the file was changed after the verification. The store is then incomplete,
/// and nodes refuse to serve it.
pub async fn import(
    import: Import<'_>,
    progress: Progress<'_>,
) -> Result<TransferCounts, ImportError> {
    let begun = RowWrite::put(unfinished_row_key(), time(import.now)).when(Condition::Absent);
    match import.store.write(vec![begun]).await? {
        WriteResult::Applied => {}
        WriteResult::Conflict { .. } => return Err(ImportError::Unfinished(import.name)),
    }
    let epochs = open_shards(&import).await?;
    // The logs of the old store may have been ahead of the clock. Its readers must not skip what
    // the new store appends.
    let feed_end = import.checked.feed_end;
    import.store.advance_logs(None, feed_end).await?;
    let mut writer = ImportWriter {
        writes: PendingWrites::new(Arc::clone(&import.store)),
        appends: PendingAppends::new(Arc::clone(&import.store), epochs),
        feeds: import.feeds,
        counts: TransferCounts::default(),
    };
    let mut frames = ExportFrameReader::begin(import.file)?;
    loop {
        match frames.next()? {
            ExportItem::Header(header) => {
                let key = header
                    .wa_key
                    .map(|key| RowWrite::put(wa_key_row_key(), key.0));
                writer.writes.write(key.into_iter().collect()).await?;
            }
            ExportItem::Rows(rows) => writer.rows(rows).await?,
            ExportItem::Shard(_) => {}
            ExportItem::Chunks(chunks) => writer.chunks(chunks).await?,
            ExportItem::Told(changes) => writer.changes(changes).await?,
            ExportItem::End(_) => break,
        }
        progress(writer.counts);
    }
    for part in partitions(import.rows) {
        writer.writes.write(part).await?;
    }
    writer.writes.finish().await?;
    writer.appends.finish().await?;
    let mut marks = restore_marks(import.now);
    marks.push(RowWrite::put(imported_at_row_key(), time(import.now)));
    import.store.write(marks).await?;
    import
        .store
        .write(vec![RowWrite::delete(unfinished_row_key())])
        .await?;
    Ok(writer.counts)
}

fn time(at: Timestamp) -> Vec<u8> {
    at.as_micros().to_string().into_bytes()
}

/// Opens every shard and raises its ceiling above all ids in the export.
async fn open_shards(import: &Import<'_>) -> Result<BTreeMap<Shard, Epoch>, ImportError> {
    let mut opening = JoinSet::new();
    let mut epochs = BTreeMap::new();
    for (shard, ceiling) in &import.checked.ceilings {
        if opening.len() >= MAX_CONCURRENT_WRITES {
            epochs.extend(joined(opening.join_next().await)?);
        }
        let (store, shard, ceiling) = (Arc::clone(&import.store), *shard, *ceiling);
        opening.spawn(async move { open(store.as_ref(), shard, ceiling).await });
    }
    while let Some(opened) = opening.join_next().await {
        epochs.extend(joined(Some(opened))?);
    }
    Ok(epochs)
}

async fn open(store: &dyn Store, shard: Shard, ceiling: Tick) -> Result<(Shard, Epoch)> {
    let opened = store.open_shard(shard, None).await?;
    if opened.ceiling < ceiling {
        store.raise_id_ceiling(shard, opened.epoch, ceiling).await?;
    }
    Ok((shard, opened.epoch))
}

/// Returns the result of a task. A panic counts as an error.
fn joined<T>(task: Option<Result<Result<T>, tokio::task::JoinError>>) -> Result<Option<T>> {
    let task = task.map(|task| task.unwrap_or(Err(StoreError::Closed)));
    task.transpose()
}

struct ImportWriter {
    writes: PendingWrites,
    appends: PendingAppends,
    feeds: FeedLayout,
    counts: TransferCounts,
}

impl ImportWriter {
    async fn rows(&mut self, rows: Vec<ExportedRow>) -> Result<(), ImportError> {
        self.counts.rows += rows.len() as u64;
        let put = |Row { key, value }: Row| RowWrite::put(imported_row_key(key), value);
        let rows = rows.into_iter().filter_map(ExportedRow::row).map(put);
        for part in partitions(rows.collect()) {
            self.writes.write(part).await?;
        }
        Ok(())
    }

    async fn chunks(&mut self, chunks: Vec<ExportedChunk>) -> Result<(), ImportError> {
        let Some(shard) = chunks
            .first()
            .map(|exported| exported.chunk.instance.shard())
        else {
            return Ok(());
        };
        let (mut entries, mut messages) = (Vec::new(), 0);
        for exported in chunks {
            let count = exported.chunk.messages.len();
            if messages > 0 && messages + count > MESSAGES {
                let full = std::mem::take(&mut entries);
                self.appends.push(shard, full).await?;
                messages = 0;
            }
            messages += count;
            self.counts.chunks += 1;
            self.counts.messages += count as u64;
            let id = |index: u32| exported.chunk.id(index as usize);
            let states = exported.states.into_iter();
            let states: Vec<(_, MessageState)> =
                states.map(|(index, state)| (id(index), state)).collect();
            entries.push(Entry::Accept(exported.chunk));
            entries.push(Entry::ImportedStates(states));
        }
        self.appends.push(shard, entries).await
    }

    /// Writes each change to the feed in which this kind of store would have recorded it. See
    /// [`FeedLayout`].
    async fn changes(&mut self, exported: ExportedChanges) -> Result<(), ImportError> {
        self.counts.changes += exported.changes.len() as u64;
        let ExportedChanges { account, changes } = exported;
        let first = changes.first().map(|(_, item)| shard_of(account, item));
        let mut parts: BTreeMap<Shard, Vec<FeedEntry>> = BTreeMap::new();
        for placed in changes {
            let shard = match self.feeds {
                FeedLayout::Global => first.unwrap_or(shard_of(account, &placed.1)),
                FeedLayout::PerShard => shard_of(account, &placed.1),
            };
            parts.entry(shard).or_default().push(placed);
        }
        for (shard, changes) in parts {
            let entry = Entry::ImportedChanges { account, changes };
            self.appends.push(shard, vec![entry]).await?;
        }
        Ok(())
    }
}

/// Running appends, in the order of the calls.
struct PendingAppends {
    store: Arc<dyn Store>,
    epochs: BTreeMap<Shard, Epoch>,
    room: Arc<Semaphore>,
    failed: Arc<Mutex<Option<StoreError>>>,
}

impl PendingAppends {
    fn new(store: Arc<dyn Store>, epochs: BTreeMap<Shard, Epoch>) -> Self {
        Self {
            store,
            epochs,
            room: Arc::new(Semaphore::new(MAX_CONCURRENT_APPENDS)),
            failed: Arc::default(),
        }
    }

    async fn push(&self, shard: Shard, entries: Vec<Entry>) -> Result<(), ImportError> {
        let epoch = self.epochs.get(&shard).copied();
        let epoch = epoch.ok_or(StoreError::NotOpen(shard))?;
        let room = Arc::clone(&self.room).acquire_owned().await;
        let room = room.map_err(|_| StoreError::Closed)?;
        self.check()?;
        let failed = Arc::clone(&self.failed);
        let done = Box::new(move |result: Result<()>| {
            if let Err(error) = result {
                failed.lock().get_or_insert(error);
            }
            drop(room);
        });
        let append = Append {
            shard,
            epoch,
            entries,
        };
        self.store.append(append, done);
        Ok(())
    }

    fn check(&self) -> Result<()> {
        let failed = self.failed.lock().clone();
        failed.map_or(Ok(()), Err)
    }

    /// Waits for all appends.
    async fn finish(&self) -> Result<()> {
        let all = self.room.acquire_many(MAX_CONCURRENT_APPENDS as u32).await;
        drop(all.map_err(|_| StoreError::Closed)?);
        self.check()
    }
}

struct PendingWrites {
    store: Arc<dyn Store>,
    tasks: JoinSet<Result<WriteResult>>,
}

impl PendingWrites {
    fn new(store: Arc<dyn Store>) -> Self {
        Self {
            store,
            tasks: JoinSet::new(),
        }
    }

    async fn write(&mut self, rows: Vec<RowWrite>) -> Result<()> {
        if self.tasks.len() >= MAX_CONCURRENT_WRITES {
            joined(self.tasks.join_next().await)?;
        }
        let store = Arc::clone(&self.store);
        self.tasks.spawn(async move { store.write(rows).await });
        Ok(())
    }

    async fn finish(&mut self) -> Result<()> {
        while let Some(task) = self.tasks.join_next().await {
            joined(Some(task))?;
        }
        Ok(())
    }
}
