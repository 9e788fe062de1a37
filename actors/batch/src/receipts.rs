//! Stores a receipt for each uploaded block of rows. A receipt lists the people who said no or were
//! left out, and has a digest of every row, which tells a repeated upload from a different list.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{Export, Kept, OnErasure, Personal, TypedTable};
use zajil_model::id::BatchId;
use zajil_model::people::address::fnv1a;
use zajil_model::problem;
use zajil_storage::{RowWrite, StoreError, Table};

use super::{BLOCK_ROWS, BatchError, Batches, DeclinedRow, LeftOutRow, UploadRow, store};

/// Rows whose receipts share a partition, and are read together: 50 kB, or 1 MB if all say no. Part
/// of the stored keys.
const PAGE_ROWS: u64 = 10_000;

/// Receipts by their page and their first row. The repetition of an interrupted block begins at the
/// same row, so it replaces the receipt.
pub const RECEIPTS: TypedTable<(BatchId, u64), u64, Receipt> = TypedTable::new(
    Table::RefusedRows,
    "receipt of uploaded rows",
    Kept::With(&store::REFUSED.declaration),
    Personal::Yes(Export::Includes, OnErasure::Hidden),
)
.prefixed("receipts");

#[derive(Debug, Serialize, Deserialize)]
pub struct Receipt {
    digests: Vec<u32>,
    pub(super) declined: Vec<DeclinedRow>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) left_out: Vec<LeftOutRow>,
}

impl Receipt {
    pub(super) fn new(rows: &[UploadRow], declined: Vec<DeclinedRow>) -> Self {
        let filled = rows.iter().take_while(|row| !row.is_blank());
        let digests = filled.map(digest).collect();
        Self {
            digests,
            declined,
            left_out: Vec::new(),
        }
    }

    /// Stands for renewed rows. It matches no uploaded row, so a client that still counts without
    /// them is told the next number, and none of its rows is taken for a repetition.
    pub(super) fn of_renewed(rows: usize) -> Self {
        Self {
            digests: vec![0; rows],
            declined: Vec::new(),
            left_out: Vec::new(),
        }
    }

    pub(super) fn to_write(&self, batch: BatchId, first: u64) -> RowWrite {
        RECEIPTS.row((batch, first / PAGE_ROWS), first).put(self)
    }
}

impl Batches {
    /// Refuses rows that differ from those that the batch has at their positions, which begin at
    /// `from`. Rows that were stored without a receipt cannot be compared.
    pub(super) async fn check_repeated(
        &self,
        batch: BatchId,
        from: u64,
        rows: &[UploadRow],
        rows_received: u64,
    ) -> Result<(), BatchError> {
        let first_page = from.saturating_sub(BLOCK_ROWS as u64) / PAGE_ROWS;
        for page in pages(from + rows.len() as u64).skip(first_page as usize) {
            for (first, receipt) in RECEIPTS.scan((batch, page)).entries(self.store()).await? {
                for (number, stored) in (first..).zip(receipt.digests) {
                    let row = number
                        .checked_sub(from)
                        .and_then(|at| rows.get(at as usize));
                    if row.is_some_and(|row| digest(row) != stored) {
                        return Err(problem::rows_differ(number, rows_received).into());
                    }
                }
            }
        }
        Ok(())
    }

    pub(super) async fn delete_receipts(&self, batch: BatchId) -> Result<(), StoreError> {
        let progress = store::PROGRESS.row(batch, ()).get(self.store()).await?;
        // An interrupted block begins behind the received rows.
        for page in pages(progress.unwrap_or_default().rows_received + 1) {
            RECEIPTS
                .delete_partition(self.store(), (batch, page))
                .await?;
        }
        Ok(())
    }
}

/// Returns the pages of the blocks that begin before a row.
pub(super) const fn pages(end: u64) -> Range<u64> {
    0..end.div_ceil(PAGE_ROWS)
}

/// Neither empty cells nor the order of the columns count, so CSV and JSON give the same digest.
fn digest(UploadRow { row, source }: &UploadRow) -> u32 {
    let cell = |name: &str, text: &str| match text {
        "" => 0,
        _ => (fnv1a(name.as_bytes()) | 1).wrapping_mul(fnv1a(text.as_bytes())),
    };
    let cells = |cells: &[(String, String)]| {
        let hashes = cells.iter().map(|(name, text)| cell(name, text));
        hashes.fold(0, u64::wrapping_add)
    };
    let hash = match row {
        Ok(row) => {
            fnv1a(&row.recipient.stable_hash().to_le_bytes())
                ^ cell("content", row.content.as_deref().unwrap_or_default())
                ^ cell("client_ref", row.client_ref.as_deref().unwrap_or_default())
                ^ cells(&row.variables)
        }
        Err(_) => cells(&source.fields) ^ cells(&source.cells),
    };
    (hash ^ (hash >> 32)) as u32
}
