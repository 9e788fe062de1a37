//! Stores a receipt for each uploaded block of rows. A receipt lists the people who said no or were
//! left out, and has a digest of every row, which tells a repeated upload from a different list.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use zajil_actors_reading::{BLOCK_ROWS, UploadRow};
use zajil_actors_runtime::rows::{Export, Kept, OnErasure, Personal, TypedTable};
use zajil_model::batch::{BatchRecord, Progress};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::people::address::{Address, fnv1a};
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage::{RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use super::declined::DeclinedRow;
use super::left_out::LeftOutRow;
use super::refused;
use crate::Batches;
use crate::definition::store;
use crate::types::BatchError;

/// Rows whose receipts share a partition, and are read together: 50 kB, or 2 MB if all say no. Part
/// of the stored keys.
const PAGE_ROWS: u64 = 10_000;

/// Receipts by their page and their first row. The repetition of an interrupted block begins at the
/// same row, so it replaces the receipt.
pub const RECEIPTS: TypedTable<(BatchId, u64), u64, Receipt> = TypedTable::new(
    Table::RefusedRows,
    "receipt of uploaded rows",
    Kept::With(&refused::REFUSED.declaration),
    Personal::Yes(Export::Includes, OnErasure::Hidden),
)
.prefixed("receipts");

#[derive(Debug, Serialize, Deserialize)]
pub struct Receipt {
    digests: Vec<u32>,
    pub(crate) declined: Vec<DeclinedRow>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) left_out: Vec<LeftOutRow>,
    /// Whether `left_out` has the rows of every reason. Version 0.8 and earlier stored only
    /// duplicates, excluded people and opt-outs.
    #[serde(default)]
    pub(crate) is_complete: bool,
}

/// Reads the receipts of a batch, and then those of the drafts whose lists it has kept.
#[derive(Debug)]
pub(crate) struct ReceiptPages {
    batches: Batches,
    account: AccountId,
    created_at: Timestamp,
    /// The batch and its drafts, newest first.
    pub(crate) drafts: Vec<(BatchId, Progress)>,
    /// A row of the next page, if the rows of all drafts are counted in that order.
    pub(crate) position: u64,
}

/// Has no rows of erased people.
#[derive(Debug)]
pub(crate) struct ReceiptPage {
    pub(crate) receipts: Vec<Receipt>,
    /// False for an earlier draft.
    pub(crate) is_own: bool,
    /// The position of the first row of its draft.
    pub(crate) offset: u64,
}

impl ReceiptPages {
    pub(crate) async fn next(&mut self) -> Result<Option<ReceiptPage>, StoreError> {
        let (ports, mut offset) = (&self.batches.0.ports, 0);
        for (place, (batch, progress)) in self.drafts.iter().enumerate() {
            let (row, end) = (self.position - offset, progress.rows_received);
            if row >= end {
                offset += end;
                continue;
            }
            let page = row / PAGE_ROWS;
            let stored = RECEIPTS.scan((*batch, page)).entries(&*ports.rows).await?;
            let opt_outs = ports.opt_outs.suppressions(self.account).await?;
            let is_shown = |person: &Address, origin_at: Option<Timestamp>| {
                let at = origin_at.unwrap_or(self.created_at);
                !opt_outs.is_erased(person, at.min(self.created_at))
            };
            let mut receipts = Vec::new();
            for (_, mut receipt) in stored.into_iter().filter(|(first, _)| *first < end) {
                let (noes, rows) = (&mut receipt.declined, &mut receipt.left_out);
                noes.retain(|no| is_shown(&no.recipient, no.origin_at));
                rows.retain(|row| row.recipient.iter().all(|to| is_shown(to, row.origin_at)));
                receipts.push(receipt);
            }
            self.position = offset + end.min((page + 1) * PAGE_ROWS);
            return Ok(Some(ReceiptPage {
                receipts,
                is_own: place == 0,
                offset,
            }));
        }
        Ok(None)
    }
}

impl Receipt {
    pub(crate) fn new(rows: &[UploadRow], declined: Vec<DeclinedRow>) -> Self {
        let filled = rows.iter().take_while(|row| !row.source.is_blank());
        let digests = filled.map(digest).collect();
        Self {
            digests,
            declined,
            left_out: Vec::new(),
            is_complete: true,
        }
    }

    pub(crate) fn to_write(&self, batch: BatchId, first: u64) -> RowWrite {
        RECEIPTS.row((batch, first / PAGE_ROWS), first).put(self)
    }
}

impl Batches {
    /// Returns the progress of a batch and of the drafts whose lists it has kept, newest first.
    #[boxed]
    pub async fn uploads_of(
        &self,
        record: &BatchRecord,
    ) -> Result<Vec<(BatchId, Progress)>, StoreError> {
        let earlier = record.earlier_draft().filter(|_| record.retry_of.is_none());
        let (mut next, mut found) = (Some((record.id, earlier)), Vec::new());
        while let Some((id, earlier)) = next.take() {
            let progress = store::PROGRESS.row(id, ()).get(self.store()).await?;
            found.push((id, progress.unwrap_or_default()));
            if let Some(earlier) = earlier {
                let draft = store::BATCHES
                    .row(record.account, earlier)
                    .get(self.store())
                    .await?;
                next = draft.map(|draft| (draft.id, draft.earlier_draft()));
            }
        }
        Ok(found)
    }

    pub(crate) async fn receipt_pages(
        &self,
        record: &BatchRecord,
    ) -> Result<ReceiptPages, StoreError> {
        Ok(ReceiptPages {
            batches: self.clone(),
            account: record.account,
            created_at: record.life().created_at,
            drafts: self.uploads_of(record).await?,
            position: 0,
        })
    }

    /// Refuses rows that differ from those that the batch has at their positions, which begin at
    /// `from`. Rows that were stored without a receipt cannot be compared.
    pub(crate) async fn check_repeated(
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

    pub(crate) async fn delete_receipts(&self, batch: BatchId) -> Result<(), StoreError> {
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
const fn pages(end: u64) -> Range<u64> {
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
