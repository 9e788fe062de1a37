//! The cells of the rows that became messages, for reports and later audiences.
//!
//! They are stored apart from the messages, so that sending never reads them. Cells are only found
//! through their message, so an erasure hides both.

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use zajil_actors_reading::BLOCK_ROWS;
use zajil_actors_records::changed_texts::{self, CHANGED_TEXTS};
use zajil_actors_runtime::rows::{Export, Kept, OnErasure, Personal, TypedTable, decode, encode};
use zajil_model::batch::BatchRecord;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::message::Message;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::{
    ListFilter, ListRequest, MessageQueries, MessageRecord, RowWrite, StoreError, Table,
};
use zajil_tasks::boxed;

use super::refused;
use crate::Batches;
use crate::definition::store;
use crate::types::BatchError;

/// Texts by the names of their columns, in the order of the list.
pub type Cells = Vec<(String, String)>;

/// Rows that share a partition, and are read with one request. Part of the stored keys.
const PAGE_ROWS: u64 = 1_000;

/// Size at which a piece is full, before compression: that of a chunk.
const PIECE_BYTES: usize = 64 * 1_024;

/// Messages of a person that are read at a time. Each may bring a chunk of its own.
const EXPORT_STEP: usize = 200;

const WHAT: &str = "cells of a list";

/// Pieces as MessagePack and lz4, by their page and their first row.
pub const PIECES: TypedTable<(BatchId, u64), u64, Vec<u8>> = TypedTable::plain(
    Table::RefusedRows,
    WHAT,
    Kept::With(&refused::REFUSED.declaration),
    Personal::Yes(Export::Includes, OnErasure::Hidden),
)
.prefixed("cells");

/// Rows of one page that were uploaded together.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Piece {
    /// Usually one, but each JSON row may have other columns.
    headers: Vec<Vec<String>>,
    /// Each with the index of its header.
    rows: Vec<(RowId, usize, Vec<String>)>,
}

/// The place of a row in its page, and a hash of its recipient. A cluster may get an interrupted
/// block again with other rows, and nobody must get the cells of another person then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct RowId(u16, u32);

/// Collects the cells of a block.
#[derive(Debug, Default)]
pub(crate) struct CellWriter {
    /// By their first row.
    pieces: Vec<(u64, Piece)>,
    last_bytes: usize,
}

/// Reads the cells of a batch. It keeps one page, so ask in the order of the rows.
#[derive(Debug)]
pub struct CellReader {
    batches: Batches,
    /// The batch to which the list was uploaded.
    batch: BatchId,
    page: Option<u64>,
    headers: Vec<Vec<String>>,
    rows: FxHashMap<RowId, (usize, Vec<String>)>,
}

impl CellWriter {
    pub(crate) fn add(&mut self, row: u64, recipient: &Address, cells: Cells) {
        let page = self.pieces.last().map(|(first, _)| first / PAGE_ROWS);
        if page != Some(row / PAGE_ROWS) || self.last_bytes >= PIECE_BYTES {
            self.pieces.push((row, Piece::default()));
            self.last_bytes = 0;
        }
        if let Some((_, piece)) = self.pieces.last_mut() {
            self.last_bytes += piece.add(RowId::new(row, recipient), cells);
        }
    }

    pub(crate) fn into_writes(self, batch: BatchId) -> Vec<RowWrite> {
        let write = |(first, piece): (u64, Piece)| {
            let bytes = lz4_flex::block::compress_prepend_size(&encode(&piece));
            PIECES.row((batch, first / PAGE_ROWS), first).put(&bytes)
        };
        self.pieces.into_iter().map(write).collect()
    }
}

impl CellReader {
    /// Hands out the cells of a message, once. `None` if they are not stored: the row is older than
    /// their table, or the retention of its list has ended.
    #[boxed]
    pub async fn take(&mut self, message: &Message) -> Result<Option<Cells>, StoreError> {
        let Some(row) = message.list_position.map(|position| u64::from(position.0)) else {
            return Ok(None);
        };
        self.turn_to(row / PAGE_ROWS).await?;
        let found = self.rows.remove(&RowId::new(row, &message.recipient));
        Ok(found.and_then(|(header, texts)| {
            Some(
                self.headers
                    .get(header)?
                    .iter()
                    .cloned()
                    .zip(texts)
                    .collect(),
            )
        }))
    }

    /// Returns the values that messages were sent with, if their contacts had changed.
    #[boxed]
    pub async fn changed(&self, rows: &[MessageRecord]) -> Result<Vec<Option<Cells>>, StoreError> {
        changed_cells(&self.batches, rows).await
    }

    /// Lets the reader hand out all cells once more.
    pub const fn rewind(&mut self) {
        self.page = None;
    }

    /// Visits the names of the columns, at least once for each form that they have in the batch.
    pub async fn visit_headers(
        &mut self,
        mut visit: impl FnMut(&[String]) + Send,
    ) -> Result<(), StoreError> {
        for page in 0..self.batches.cell_pages(self.batch).await? {
            self.turn_to(page).await?;
            self.headers.iter().for_each(|header| visit(header));
        }
        Ok(())
    }

    async fn turn_to(&mut self, page: u64) -> Result<(), StoreError> {
        if self.page == Some(page) {
            return Ok(());
        }
        self.page = None;
        self.headers.clear();
        self.rows.clear();
        for (_, bytes) in PIECES
            .scan((self.batch, page))
            .entries(self.batches.store())
            .await?
        {
            let (piece, known) = (Piece::read(&bytes)?, self.headers.len());
            self.headers.extend(piece.headers);
            let rows = piece.rows.into_iter();
            self.rows
                .extend(rows.map(|(id, header, texts)| (id, (known + header, texts))));
        }
        self.page = Some(page);
        Ok(())
    }
}

impl Batches {
    /// A retry keeps the numbers of its rows, so it shares the cells of the first batch.
    #[boxed]
    pub async fn cells(&self, record: &BatchRecord) -> Result<CellReader, StoreError> {
        let (mut batch, mut retry_of) = (record.id, record.retry_of);
        while let Some(retry) = retry_of {
            batch = retry.batch;
            let earlier = store::BATCHES
                .row(record.account, batch)
                .get(self.store())
                .await?;
            retry_of = earlier.and_then(|earlier| earlier.retry_of);
        }
        Ok(self.own_cells(batch))
    }

    /// Returns the cells of a person in all batches. `is_own` tells whether an address was the
    /// person's at a time.
    #[boxed]
    pub async fn cells_of(
        &self,
        account: AccountId,
        person: &[Address],
        is_own: &(dyn Fn(&Address, Timestamp) -> bool + Sync),
    ) -> Result<Vec<(BatchId, Cells)>, BatchError> {
        let instances = self.instances_with_rows(account).await?;
        let mut found = Vec::new();
        for address in person {
            let filter =
                ListFilter::of_person(account, instances.clone(), address.clone()).with_discarded();
            let mut request = ListRequest::new(filter, None, EXPORT_STEP);
            loop {
                let mut page = self.shown().list(request.clone()).await?;
                page.messages
                    .retain(|record| is_own(address, record.stored_since()));
                for record in &page.messages {
                    if let Some(batch) = record.chunk.queue.batch()
                        && let Some(cells) = self.own_cells(batch).take(record.message()).await?
                    {
                        found.push((batch, cells));
                    }
                }
                let changed = page
                    .messages
                    .iter()
                    .zip(changed_cells(self, &page.messages).await?);
                found.extend(changed.filter_map(|(row, cells)| row.chunk.queue.batch().zip(cells)));
                let Some(next) = page.next else { break };
                request.before = Some(next);
            }
        }
        Ok(found)
    }

    pub(crate) async fn delete_changed_texts(
        &self,
        record: &BatchRecord,
    ) -> Result<(), StoreError> {
        let rows = self.cell_pages(self.cells(record).await?.batch).await? * PAGE_ROWS;
        for page in 0..rows.div_ceil(changed_texts::PAGE_ROWS) {
            CHANGED_TEXTS
                .delete_partition(self.store(), (record.id, page))
                .await?;
        }
        Ok(())
    }

    pub(crate) async fn delete_cells(&self, batch: BatchId) -> Result<(), StoreError> {
        for page in 0..self.cell_pages(batch).await? {
            PIECES.delete_partition(self.store(), (batch, page)).await?;
        }
        Ok(())
    }

    /// Includes the pages of an interrupted block, which the progress does not cover.
    async fn cell_pages(&self, batch: BatchId) -> Result<u64, StoreError> {
        let progress = store::PROGRESS.row(batch, ()).get(self.store()).await?;
        Ok((progress.unwrap_or_default().rows_received + BLOCK_ROWS as u64).div_ceil(PAGE_ROWS))
    }

    fn own_cells(&self, batch: BatchId) -> CellReader {
        CellReader {
            batches: self.clone(),
            batch,
            page: None,
            headers: Vec::new(),
            rows: FxHashMap::default(),
        }
    }
}

async fn changed_cells(
    batches: &Batches,
    rows: &[MessageRecord],
) -> Result<Vec<Option<Cells>>, StoreError> {
    let texts = changed_texts::read(batches.store(), rows)
        .await?
        .into_iter();
    Ok(texts.map(|text| Some(text?.cells)).collect())
}

impl Piece {
    fn read(bytes: &[u8]) -> Result<Self, StoreError> {
        let plain = lz4_flex::block::decompress_size_prepended(bytes)
            .map_err(|error| StoreError::corrupt(WHAT, error))?;
        decode(WHAT, &plain)
    }

    /// Returns by how many bytes the piece has grown.
    fn add(&mut self, id: RowId, cells: Cells) -> usize {
        let names = || cells.iter().map(|(name, _)| name);
        let mut bytes = cells.iter().map(|(_, text)| text.len() + 1).sum();
        let known = self
            .headers
            .iter()
            .rposition(|header| header.iter().eq(names()));
        let header = known.unwrap_or(self.headers.len());
        if known.is_none() {
            bytes += names().map(String::len).sum::<usize>();
            self.headers.push(names().cloned().collect());
        }
        let texts = cells.into_iter().map(|(_, text)| text);
        self.rows.push((id, header, texts.collect()));
        bytes
    }
}

impl RowId {
    fn new(row: u64, recipient: &Address) -> Self {
        Self((row % PAGE_ROWS) as u16, recipient.stable_hash() as u32)
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = PIECES.row((id(1), 2), 3).key;
        assert_key(&key, Table::RefusedRows, &[b"cells", ONE, TWO], &[THREE]);
    }
}
