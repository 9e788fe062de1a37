//! Uploads the list of `zajil campaign send` block by block, and prints the warnings of the upload.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use zajil_contract::batches::{BatchDetail, GetBatch, UploadRecipients};
use zajil_lists::{Language, ListOptions, left_out_warning};
use zajil_model::problem;

use super::refusals::Refusals;
use super::send::SendArgs;
use crate::client::{Client, NodeClient};
use crate::command::list_file::upload::upload_block;
use crate::command::list_file::warnings::BlockWarnings;
use crate::command::list_file::{HiddenRows, RecipientFile, add_names};
use crate::output;
use crate::progress::Progress;

pub(super) struct ListUpload {
    rows: RecipientFile,
    /// Column with the phone numbers in the uploaded rows, if the batch names another in the file.
    recipient_column: Option<&'static str>,
}

impl ListUpload {
    /// Opens the list. The rows that the batch already has are sent again, so that the node notices
    /// another file. A batch that takes no more rows would refuse them.
    pub(super) async fn open(
        file: &Path,
        args: &SendArgs,
        batch: Option<&BatchDetail>,
    ) -> Result<Self> {
        let stored = batch.and_then(|detail| detail.batch.recipient_column.as_ref());
        let options = ListOptions {
            recipient_column: args.column.as_ref().or(stored).cloned(),
            worksheet: args.worksheet.clone(),
            includes_hidden_rows: args.hidden_rows == HiddenRows::Include,
            language: Language::stored(args.list_language.as_deref()),
            clarifies_values: false,
        };
        let recipient_column = options.recipient_column.as_ref().map(|_| "recipient");
        let stored_rows = batch.map_or(0, |detail| detail.rows_received);
        let is_closed = batch.is_some_and(|detail| detail.batch.sealed);
        let skipped = if is_closed { stored_rows } else { 0 };
        let rows = RecipientFile::open(file, options, skipped).await?;
        Ok(Self {
            rows,
            recipient_column,
        })
    }

    /// Uploads the rows. Returns the refused ones, counted by their cause.
    pub(super) async fn upload(mut self, client: &NodeClient, id: u64) -> Result<Refusals> {
        // The list is opened before the batch exists, which gets its language from the account.
        let detail = client.call(GetBatch::call(id)).await?.data;
        let (batch, mut end) = (detail.batch, None);
        self.rows
            .set_language(Language::stored(batch.list_language.as_deref()))?;
        let call = UploadRecipients::call(id).recipient_column(self.recipient_column);
        let (mut refusals, mut empty_values) =
            (Refusals::default(), BTreeMap::<String, u64>::new());
        let mut warnings = BlockWarnings::default();
        let (mut left_out, mut not_in_filter, mut consent_columns) = (0_u64, 0, Vec::new());
        let mut progress = Progress::new(None, "rows uploaded");
        while let Some(block) = self.rows.block().await? {
            let uploaded = upload_block(client, &call.clone().from_row(block.first), &block).await;
            let uploaded = uploaded
                .with_context(|| format!("cannot upload the rows from {} on", block.first))?;
            refusals.add(&uploaded.data.refusals, &uploaded.data.first_refusals);
            warnings.add(&uploaded.causes);
            left_out += uploaded.data.left_out;
            not_in_filter = uploaded.data.not_in_filter;
            add_names(&mut consent_columns, uploaded.data.consent_columns);
            for (column, count) in uploaded.data.empty_values {
                *empty_values.entry(column).or_default() += count;
            }
            end = Some(block.first + block.rows);
            progress.set(block.first + block.rows, "");
        }
        progress.finish();
        ensure!(
            end.is_none_or(|end| end >= detail.rows_received),
            "the file has fewer rows than the campaign: use the same file as before"
        );
        self.rows.print_warnings();
        let left_out = left_out_warning(
            left_out.saturating_sub(not_in_filter),
            &consent_columns,
            false,
        );
        let language = self.rows.summary.as_ref().and_then(|summary| {
            let country = batch.country.as_deref()?.parse().ok();
            summary.language_warning(batch.list_language.as_deref(), country)
        });
        warnings.print();
        for warning in left_out.iter().chain(&language) {
            output::warning(&warning.to_string());
        }
        for (column, count) in empty_values {
            output::warning(&problem::empty_cells(column, count).to_string());
        }
        Ok(refusals)
    }
}
