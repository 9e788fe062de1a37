//! Reads the rows that a replacement takes from the batch that it replaces, with their columns.
//! The rows of contacts get the values that those contacts have now.
//!
//! Refused and left-out rows are taken too, and all keep their order and their lines. So the new
//! batch has the same counts and downloads, and its reports need not look at the old one.

use std::collections::VecDeque;

use zajil_actors_reading::wording::Filler;
use zajil_actors_reading::{
    BLOCK_BYTES, BLOCK_ROWS, NewRow, RowErrors, RowSource, UploadRow, Wording,
};
use zajil_model::batch::audience::AudienceMode;
use zajil_model::batch::order::Kept;
use zajil_model::batch::{BatchRecord, LeftOut};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::message::Payload;
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::message::refusal::Reason;
use zajil_model::time::Timestamp;
use zajil_storage::MessageRecord;
use zajil_tasks::boxed;

use super::Gaps;
use super::contacts::ContactHeader;
use crate::Batches;
use crate::definition::store::PROGRESS;
use crate::rows::cells::{CellReader, Cells};
use crate::rows::left_out::{LeftOutRow, LeftOutRows};
use crate::rows::list_order::{Cursor, ListOrder, row_of};
use crate::rows::refused::RefusedRow;
use crate::types::BatchError;

#[derive(Debug)]
pub(crate) struct KeptRows {
    batches: Batches,
    account: AccountId,
    batch: BatchId,
    messages: ListOrder,
    /// Is read, but comes after some of the `others`.
    next_message: Option<MessageRecord>,
    others: OtherRows,
    pub(crate) cursor: Cursor,
    /// `None` if the rows of contacts keep their values.
    header: Option<ContactHeader>,
    cells: CellReader,
    /// The text of the old batch, and its default values.
    wording: Wording,
    defaults: Cells,
    keeps_groups: bool,
}

/// The rows that are no messages.
#[derive(Debug)]
struct OtherRows {
    created_at: Timestamp,
    unread: LeftOutRows,
    left_out: VecDeque<LeftOutRow>,
    refused: VecDeque<RefusedRow>,
    last_refused: Option<u64>,
    has_all_refused: bool,
    /// The rows that the filter has left out, without those that were read so far. In the end, they
    /// are the contacts that were only counted.
    filtered: u64,
}

impl Batches {
    #[boxed]
    pub(crate) async fn kept_rows(
        &self,
        new: &BatchRecord,
        kept: Kept,
    ) -> Result<Box<KeptRows>, BatchError> {
        let old = &self.record(new.account, kept.batch).await?;
        let header = self
            .contact_header(new.account, &new.text.variables)
            .await?;
        let progress = PROGRESS.row(old.id, ()).get(self.store()).await?;
        Ok(Box::new(KeptRows {
            batches: self.clone(),
            account: old.account,
            batch: old.id,
            cursor: Cursor::default(),
            header: (new.rules.audience_mode != AudienceMode::Fixed).then_some(header),
            cells: self.cells(old).await?,
            messages: self.in_list_order(old),
            next_message: None,
            others: OtherRows {
                created_at: old.life().created_at,
                unread: self.left_out_rows(old, 0).await?,
                left_out: VecDeque::new(),
                refused: VecDeque::new(),
                last_refused: None,
                has_all_refused: false,
                filtered: progress.unwrap_or_default().not_in_filter,
            },
            wording: Wording::parse(&old.text),
            defaults: old.text.variables.clone(),
            keeps_groups: kept.with_groups,
        }))
    }
}

impl KeptRows {
    pub(crate) async fn next_block(
        &mut self,
        gaps: &mut Gaps,
    ) -> Result<Vec<UploadRow>, BatchError> {
        let (mut block, mut bytes) = (Vec::new(), 0);
        let mut filler = Filler::new(&self.wording, &self.defaults);
        // The rows of an attempt are chosen again, whatever their original came from.
        let is_kept = |source: &RowSource| {
            !source.is_from_audience() || (source.is_from_group() && self.keeps_groups)
        };
        while block.len() < BLOCK_ROWS && bytes < BLOCK_BYTES {
            if self.next_message.is_none() {
                self.next_message = self.messages.next().await?;
            }
            let next = self.next_message.as_ref();
            let end = next.map_or(u64::MAX, |record| row_of(record).map_or(0, u64::from));
            let others = &mut self.others;
            others.read(&self.batches, self.account, self.batch).await?;
            if let Some((number, row)) = others.take_before(end) {
                if self.cursor.pass_row(number) && is_kept(&row.source) {
                    gaps.kept_refusals += u64::from(row.source.left_out.is_none());
                    block.push(row);
                }
                continue;
            }
            let Some(record) = self.next_message.take() else {
                if others.filtered == 0 || !self.keeps_groups {
                    break;
                }
                others.filtered -= 1;
                let is_new = self.cursor.pass_row(self.cursor.next);
                block.extend(is_new.then(UploadRow::blank));
                continue;
            };
            let message = record.message();
            let mut source = RowSource {
                line: message.line(),
                origin_at: Some(record.stored_since()),
                copied_from: message.copied_from,
                copy_of: message.copy_of,
                ..RowSource::default()
            };
            if !self.cursor.pass(&record) || !is_kept(&source) {
                continue;
            }
            if record.state.status.is_settled() {
                source.left_out = Some((why_ended(&record.state), Some(message.recipient.clone())));
                let row = Err(RowErrors::new());
                block.push(UploadRow { row, source });
                continue;
            }
            let cells = self.cells.take(message).await?;
            gaps.without_cells
                .extend(cells.is_none().then_some(self.batch));
            // A row of JSON can have a text of its own, which is not among its cells. Such a text
            // is one that the text of the batch does not yield.
            let own_text = cells.as_ref().and_then(|cells| {
                let (text, usual) = (text_of(&message.payload)?, filler.payload(cells).ok());
                (usual.as_ref().and_then(text_of) != Some(text)).then(|| text.to_owned())
            });
            let row = NewRow {
                recipient: message.recipient.clone(),
                variables: cells.unwrap_or_default(),
                content: own_text,
                client_ref: message.client_ref.as_deref().map(str::to_owned),
            };
            let sizes = row
                .variables
                .iter()
                .map(|(name, text)| name.len() + text.len());
            bytes += message.size_bytes() + sizes.sum::<usize>();
            let row = Ok(row);
            block.push(UploadRow { row, source });
        }
        self.follow_contacts(&mut block).await?;
        Ok(block)
    }

    /// The row of a deleted contact stays as it is, and the check at the start skips it.
    async fn follow_contacts(&self, block: &mut [UploadRow]) -> Result<(), BatchError> {
        let Some(header) = &self.header else {
            return Ok(());
        };
        let of_groups = block
            .iter_mut()
            .filter(|row| row.source.copied_from.is_some());
        let (phones, rows): (Vec<_>, Vec<_>) = of_groups
            .flat_map(|copy| &mut copy.row)
            .filter_map(|row| Some((row.recipient.phone()?, row)))
            .unzip();
        let stored = &self.batches.0.ports.contacts;
        let contacts = stored.by_phone(self.account, phones).await?;
        for (row, contact) in rows.into_iter().zip(contacts) {
            if let Some(contact) = contact {
                row.variables = header.row(&contact).variables;
            }
        }
        Ok(())
    }
}

impl OtherRows {
    /// Afterwards, the next row of each kind is known.
    async fn read(
        &mut self,
        batches: &Batches,
        account: AccountId,
        batch: BatchId,
    ) -> Result<(), BatchError> {
        while self.left_out.is_empty()
            && let Some(rows) = self.unread.next_page().await?
        {
            self.left_out = rows.into();
        }
        if self.refused.is_empty() && !self.has_all_refused {
            let rows = batches.refused(account, batch, self.last_refused, BLOCK_ROWS);
            self.refused = rows.await?.into();
            self.last_refused = self.refused.back().map(|refused| refused.row);
            self.has_all_refused = self.refused.is_empty();
        }
        Ok(())
    }

    /// Returns the next row with its number, if that is below `end`.
    fn take_before(&mut self, end: u64) -> Option<(u64, UploadRow)> {
        let first = self
            .left_out
            .front()
            .map_or(end, |row| row.position.min(end));
        let (number, errors, mut source) =
            if let Some(refused) = self.refused.pop_front_if(|refused| refused.row < first) {
                (refused.row, refused.errors, refused.source)
            } else {
                let row = self.left_out.pop_front_if(|row| row.position < end)?;
                let is_filtered = row.why == LeftOut::NotInFilter;
                self.filtered = self.filtered.saturating_sub(u64::from(is_filtered));
                (row.position, RowErrors::new(), row.into_source())
            };
        // An erasure must still hide the row, although the new batch may be created after it.
        source.origin_at.get_or_insert(self.created_at);
        let row = Err(errors);
        Some((number, UploadRow { row, source }))
    }
}

/// Returns the reason for a row whose message has ended before the start. Whoever cancels such a
/// message excludes its person.
fn why_ended(state: &MessageState) -> LeftOut {
    match state.failure.map(|failure| failure.reason) {
        Some(Reason::NoConsent) => LeftOut::NoConsent,
        Some(Reason::NotInFilter) => LeftOut::NotInFilter,
        _ if state.status == Status::Suppressed => LeftOut::OptedOut,
        _ => LeftOut::Excluded,
    }
}

fn text_of(payload: &Payload) -> Option<&str> {
    match payload {
        Payload::Template(_) => None,
        Payload::Media(media) => media.caption.as_deref(),
        _ => Some(payload.headline()),
    }
}
