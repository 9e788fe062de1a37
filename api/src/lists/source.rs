//! Reads the list in the body of a request, block by block.

use axum::extract::Request;
use zajil_actors::reading::RowBlock;
use zajil_lists::{ListOptions, Row, Summary, is_workbook};
use zajil_model::problem::Problem;
use zajil_model::time::Mono;

use super::media_type;
use super::text_list::TextList;
use super::workbook::WorkbookRows;
use crate::edge::body::{BodyReader, MAX_UPLOAD, UPLOAD_RATE};
use crate::edge::error::Answer;
use crate::state::ApiState;

/// The first bytes of a file, which tell whether it is a workbook.
const SIGNATURE_BYTES: usize = 8;

pub(crate) struct ListSource<'a> {
    api: &'a ApiState,
    /// `None` after the last block.
    rest: Option<Rest>,
    /// Known after the last block.
    pub(crate) summary: Option<Summary>,
}

enum Rest {
    Text(Box<Text>),
    Workbook(WorkbookRows),
}

struct Text {
    reader: BodyReader,
    list: TextList,
    has_all_bytes: bool,
    /// When the last block was returned. The client is not to blame for the time until the next call.
    busy_since: Option<Mono>,
}

impl<'a> ListSource<'a> {
    pub(crate) async fn open(
        api: &'a ApiState,
        request: Request,
        options: ListOptions,
    ) -> Answer<Self> {
        let (parts, body) = request.into_parts();
        media_type::require_list(&parts.headers)?;
        let mut reader = BodyReader::new(&parts.headers, body, MAX_UPLOAD, UPLOAD_RATE)?;
        let rest = if is_workbook(reader.peek(SIGNATURE_BYTES).await?) {
            let file = reader.read_to_end(&api.bodies).await?;
            Rest::Workbook(WorkbookRows::read(api, file, options).await?)
        } else {
            Rest::Text(Box::new(Text {
                reader,
                list: TextList::new(media_type::is_declared_as_json(&parts.headers), options),
                has_all_bytes: false,
                busy_since: None,
            }))
        };
        let rest = Some(rest);
        Ok(Self {
            api,
            rest,
            summary: None,
        })
    }

    /// Returns `None` at the end of the list.
    pub(crate) async fn next_block(&mut self) -> Answer<Option<Vec<Row>>> {
        let block = match &mut self.rest {
            None => return Ok(None),
            Some(Rest::Text(text)) => text.next_block(self.api).await?,
            Some(Rest::Workbook(rows)) => rows.next().await,
        };
        if block.is_none()
            && let Some(rest) = self.rest.take()
        {
            self.summary = match rest {
                Rest::Text(text) => text.list.summary(),
                Rest::Workbook(rows) => Some(rows.finish().await?),
            };
        }
        Ok(block)
    }

    /// After the last block: whether the body had not even a header.
    pub(super) const fn is_empty(&self) -> bool {
        self.summary.is_none()
    }

    /// Returns the number of hidden rows that were left out.
    pub(crate) fn hidden(&self) -> u64 {
        self.summary
            .as_ref()
            .map_or(0, |summary| summary.hidden.left_out())
    }

    pub(crate) fn warnings(&self) -> Vec<Problem> {
        self.summary.iter().flat_map(Summary::warnings).collect()
    }
}

impl Text {
    async fn next_block(&mut self, api: &ApiState) -> Answer<Option<Vec<Row>>> {
        let (clock, mut block) = (api.clock(), RowBlock::default());
        if let Some(since) = self.busy_since {
            self.reader.exclude_time(clock.mono().since(since));
        }
        // Before the first piece, the list has nothing to say about its rows.
        let mut has_bytes = self.busy_since.is_some();
        loop {
            while has_bytes && let Some(row) = self.list.next_row()? {
                if let Some(rows) = block.push(row) {
                    self.busy_since = Some(clock.mono());
                    return Ok(Some(rows));
                }
            }
            if self.has_all_bytes {
                self.busy_since = None;
                return Ok(block.finish());
            }
            let piece = self.reader.next().await?;
            self.list.push(piece.as_deref());
            (has_bytes, self.has_all_bytes) = (true, piece.is_none());
        }
    }
}
