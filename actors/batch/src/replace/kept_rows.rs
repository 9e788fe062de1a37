//! Reads the rows that a replacement takes from the batch that it replaces, with their columns.
//! The rows of contacts get the values that those contacts have now.

use zajil_model::batch::audience::{AudienceMode, SourceKind};
use zajil_model::batch::order::Kept;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::message::Payload;
use zajil_tasks::boxed;

use crate::audience::contacts::ContactHeader;
use crate::audience::copied;
use crate::list_order::Cursor;
use crate::wording::Filler;
use crate::{
    BLOCK_BYTES, BLOCK_ROWS, BatchError, BatchRecord, Batches, CellReader, Cells, Gaps, ListOrder,
    NewRow, UploadRow, Wording,
};

#[derive(Debug)]
pub(crate) struct KeptRows {
    batches: Batches,
    account: AccountId,
    batch: BatchId,
    messages: ListOrder,
    pub(crate) cursor: Cursor,
    /// `None` if the rows of contacts keep their values.
    header: Option<ContactHeader>,
    cells: CellReader,
    /// The text of the old batch, and its default values.
    wording: Wording,
    defaults: Cells,
    keeps_groups: bool,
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
        Ok(Box::new(KeptRows {
            batches: self.clone(),
            account: old.account,
            batch: old.id,
            cursor: Cursor::default(),
            header: (new.rules.audience_mode != AudienceMode::Fixed).then_some(header),
            cells: self.cells(old).await?,
            messages: self.in_list_order(old),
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
        while block.len() < BLOCK_ROWS
            && bytes < BLOCK_BYTES
            && let Some(record) = self.messages.next().await?
        {
            if !self.cursor.pass(&record) {
                continue;
            }
            let (message, from) = (record.message(), record.message().copied_from);
            let is_kept = from.is_none_or(|kind| kind == SourceKind::Group && self.keeps_groups);
            // The rows of an attempt are chosen again, whatever their original came from.
            if !is_kept || message.copy_of.is_some() || record.state.status.is_settled() {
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
            block.push(copied(row, record.stored_since(), from));
        }
        self.renew(&mut block).await?;
        Ok(block)
    }

    /// The row of a deleted contact stays as it is, and the check at the start skips it.
    async fn renew(&self, block: &mut [UploadRow]) -> Result<(), BatchError> {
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

fn text_of(payload: &Payload) -> Option<&str> {
    match payload {
        Payload::Template(_) => None,
        Payload::Media(media) => media.caption.as_deref(),
        _ => Some(payload.headline()),
    }
}
