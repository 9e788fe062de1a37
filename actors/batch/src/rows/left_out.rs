//! The rows without errors that became no message. They are stored with the receipt of their block,
//! so that a report can say why somebody has got nothing.
//!
//! Each row of a batch is either a message, or refused, or left out. Only a contact that is not in
//! the filter is merely counted, because a filter may leave out millions of them every day.

use std::ops::Not;

use rustc_hash::FxHashSet;
use serde::{Deserialize, Serialize};
use zajil_actors_reading::{BLOCK_ROWS, RowSource};
use zajil_model::batch::audience::SourceKind;
use zajil_model::batch::{BatchRecord, LeftOut};
use zajil_model::message::Purpose;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::receipts::{RECEIPTS, ReceiptPages};
use crate::Batches;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeftOutRow {
    /// `None` if the row has no valid recipient.
    pub recipient: Option<Address>,
    pub why: LeftOut,
    /// The number of the row. When rows of earlier drafts are read, their numbers follow those of
    /// the batch.
    #[serde(rename = "row")]
    pub position: u64,
    pub line: Option<u64>,
    /// To what the row itself says no, whatever its reason is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no: Option<OptOutScope>,
    is_from_list: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    is_from_group: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) origin_at: Option<Timestamp>,
}

/// Reads the left-out rows of a batch in their order, without those of erased people.
#[derive(Debug)]
pub struct LeftOutRows {
    pages: ReceiptPages,
    /// The position at which the next page begins.
    pub from: u64,
    /// The positions below this one are numbers of the batch's list.
    own_rows: u64,
    purpose: Purpose,
    has_only_lists: bool,
    has_only_noes: bool,
    /// A hash of each person for whose no a row was returned.
    named: FxHashSet<u64>,
}

impl LeftOutRow {
    pub(crate) fn new(
        recipient: Option<Address>,
        why: LeftOut,
        position: u64,
        source: &RowSource,
    ) -> Self {
        Self {
            recipient,
            why,
            position,
            line: source.line,
            no: source.says_no.as_ref().map(|(_, scope)| *scope),
            is_from_list: !source.is_from_audience(),
            is_from_group: source.is_from_group(),
            origin_at: source.origin_at,
        }
    }

    /// Returns the source with which another batch leaves the row out for the same reason.
    pub(crate) fn into_source(self) -> RowSource {
        let kind = if self.is_from_group {
            SourceKind::Group
        } else {
            SourceKind::Batch
        };
        RowSource {
            line: self.line,
            says_no: self.recipient.clone().zip(self.no),
            left_out: Some((self.why, self.recipient)),
            origin_at: self.origin_at,
            copied_from: (!self.is_from_list).then_some(kind),
            ..RowSource::default()
        }
    }
}

impl Batches {
    /// Begins at the position `from`.
    #[boxed]
    pub async fn left_out_rows(
        &self,
        record: &BatchRecord,
        from: u64,
    ) -> Result<LeftOutRows, StoreError> {
        let mut rows = self.people_who_said_no(record).await?;
        // An edit by version 0.8 or earlier has left these rows in the draft that it replaced.
        for (place, (draft, _)) in (1..rows.pages.drafts.len()).zip(&rows.pages.drafts) {
            let first = RECEIPTS.row((*draft, 0), 0).get(self.store()).await?;
            if first.is_some_and(|receipt| receipt.is_complete) {
                rows.pages.drafts.truncate(place);
                break;
            }
        }
        // A filter may have left out millions of contacts, whose pages are all empty.
        if let [(_, only)] = rows.pages.drafts[..]
            && only.rows_received == only.accepted + only.not_in_filter
            && (only.not_in_filter == 0
                || (!only.has_filtered_list && record.audience.batches.is_empty()))
        {
            rows.pages.drafts.clear();
        }
        // The receipt of a row may begin on the page before it.
        rows.pages.position = from.saturating_sub(BLOCK_ROWS as u64);
        (rows.from, rows.has_only_noes) = (from, false);
        Ok(rows)
    }

    /// Reads one row for each person who has no message because a list says no.
    #[boxed]
    pub async fn people_who_said_no(
        &self,
        record: &BatchRecord,
    ) -> Result<LeftOutRows, StoreError> {
        let pages = self.receipt_pages(record).await?;
        // The rows of a retry are known by their numbers in the first batch.
        let own = pages.drafts.first().filter(|_| record.retry_of.is_none());
        Ok(LeftOutRows {
            own_rows: own.map_or(0, |(_, progress)| progress.rows_received),
            pages,
            from: 0,
            purpose: record.text.purpose(),
            has_only_lists: record.audience.is_empty(),
            has_only_noes: true,
            named: FxHashSet::default(),
        })
    }
}

impl LeftOutRows {
    /// Returns `None` at the end. A page may be empty.
    #[boxed]
    pub async fn next_page(&mut self) -> Result<Option<Vec<LeftOutRow>>, StoreError> {
        let Some(page) = self.pages.next().await? else {
            return Ok(None);
        };
        let mut rows = Vec::new();
        for mut receipt in page.receipts {
            if self.has_only_noes || !receipt.is_complete {
                receipt.declined.retain(|no| {
                    no.scope.suppresses(self.purpose)
                        && !(no.has_message && page.is_own)
                        && self.named.insert(no.recipient.consent_key().stable_hash())
                });
                rows.extend(receipt.declined.into_iter().map(|no| LeftOutRow {
                    recipient: Some(no.recipient),
                    why: LeftOut::NoConsent,
                    position: no.row,
                    line: no.line,
                    no: Some(no.scope),
                    is_from_list: self.has_only_lists,
                    is_from_group: false,
                    origin_at: no.origin_at,
                }));
            }
            // A later draft may have read the audience again, with another result.
            let is_wanted =
                |row: &LeftOutRow| !self.has_only_noes && (page.is_own || row.is_from_list);
            rows.extend(receipt.left_out.into_iter().filter(is_wanted));
        }
        rows.retain_mut(|row| {
            row.position += page.offset;
            row.position >= self.from
        });
        rows.sort_by_key(|row| row.position);
        let behind = rows.last().map_or(self.from, |row| row.position + 1);
        self.from = behind.max(self.pages.position);
        Ok(Some(rows))
    }

    /// Whether the person of a row has refused the messages of the batch.
    pub fn is_refusal(&self, row: &LeftOutRow) -> bool {
        matches!(row.why, LeftOut::NoConsent | LeftOut::OptedOut)
            || row.no.is_some_and(|scope| scope.suppresses(self.purpose))
    }

    /// Returns the number that a row has in the batch's list.
    pub fn number_of(&self, row: &LeftOutRow) -> Option<u64> {
        Some(row.position).filter(|position| *position < self.own_rows)
    }
}
