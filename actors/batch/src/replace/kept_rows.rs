//! Reads the rows that a replacement takes from the batch that it replaces, with their columns.

use zajil_model::batch::audience::SourceKind;
use zajil_model::id::BatchId;
use zajil_model::message::Payload;
use zajil_tasks::boxed;

use crate::audience::copied;
use crate::wording::Filler;
use crate::{
    BLOCK_BYTES, BLOCK_ROWS, BatchError, BatchRecord, Batches, CellReader, Cells, Gaps, ListOrder,
    NewRow, UploadRow, Wording,
};

#[derive(Debug)]
pub struct KeptRows {
    batch: BatchId,
    messages: ListOrder,
    cells: CellReader,
    /// The text of the old batch, and its default values.
    wording: Wording,
    defaults: Cells,
    keeps_groups: bool,
}

impl Batches {
    /// Reads the waiting rows that came from lists, and with `keeps_groups` also those from groups.
    #[boxed]
    pub async fn kept_rows(
        &self,
        old: &BatchRecord,
        keeps_groups: bool,
    ) -> Result<Box<KeptRows>, BatchError> {
        Ok(Box::new(KeptRows {
            batch: old.id,
            cells: self.cells(old).await?,
            messages: self.in_list_order(old),
            wording: Wording::parse(&old.text),
            defaults: old.text.variables.clone(),
            keeps_groups,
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
        Ok(block)
    }
}

fn text_of(payload: &Payload) -> Option<&str> {
    match payload {
        Payload::Template(_) => None,
        Payload::Media(media) => media.caption.as_deref(),
        _ => Some(payload.headline()),
    }
}
