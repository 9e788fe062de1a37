//! Reads the rows of an audience for a batch, and notes what its sender should know.

use zajil_actors_reading::{RowReader, UploadRow, Wording};
use zajil_model::batch::audience::{Audience, AudienceMode};
use zajil_model::batch::order::Kept;
use zajil_model::batch::{BatchRecord, Duplicates};
use zajil_model::contacts::Contact;
use zajil_model::id::BatchId;
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;

use crate::Batches;
use crate::audience::AudienceReader;
use crate::types::BatchError;

/// Previews and copies both read their rows with this.
#[derive(Debug)]
pub struct AudienceRows<'a> {
    pub(super) reader: AudienceReader<'a>,
    pub cells: RowReader,
    /// Whether all rows come from contacts.
    needs_contacts: bool,
    has_kept_rows: bool,
    /// Warnings about the settings of the earlier batches that the new one lacks.
    pub(super) dropped_settings: Vec<Problem>,
    /// The latest other reminder that sends the same message at about the same time.
    same_reminder: Option<BatchId>,
}

impl Batches {
    #[boxed]
    pub async fn audience_rows(
        &self,
        record: &BatchRecord,
        kept: Option<Kept>,
        audience: &Audience,
    ) -> Result<AudienceRows<'_>, BatchError> {
        if audience.batches.iter().any(|rows| rows.batch == record.id) {
            return Err(problem::audience_is_own_batch().in_field("batches").into());
        }
        if audience.sources() > 1 && record.duplicates == Duplicates::Keep {
            return Err(problem::duplicates_in_sources().into());
        }
        let mut cells = RowReader::for_batch(None, &record.text);
        cells.remember(self.0.ports.contacts.asked_columns(record.account).await?);
        let mut reader = self
            .read_audience(record.account, audience)
            .for_batch(record);
        if let Some(kept) = kept {
            reader.begin_with(self.kept_rows(record, kept).await?);
        }
        let others = self.other_reminders(record, audience).await?;
        Ok(AudienceRows {
            same_reminder: others.and_then(|others| Some(others.batches.last()?.id)),
            reader,
            cells,
            needs_contacts: kept.is_none() && audience.batches.is_empty(),
            has_kept_rows: kept.is_some(),
            dropped_settings: self.dropped_settings(record, audience).await?,
        })
    }

    /// Warns of the settings of earlier batches that the new one lacks, and probably needs.
    async fn dropped_settings(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<Vec<Problem>, BatchError> {
        let (text, mut warnings) = (&record.text, Vec::new());
        for rows in &audience.batches {
            let earlier = self.current_record(record.account, rows.batch).await?;
            if text.channel_template.is_some() && text.language_column().is_none() {
                let column = earlier.text.language_column();
                warnings.extend(column.map(problem::language_column_not_inherited));
            }
            // A reminder has the current values, so it would tell somebody who has paid to pay 0.
            for condition in &earlier.text.only {
                let (column, wording) = ([&*condition.column], Wording::parse(text));
                let is_shown = wording
                    .templates()
                    .any(|text| text.column_uses(&column).next().is_some());
                if is_shown
                    && (rows.again || !rows.outcome.is_unsent())
                    && record.rules.audience_mode != AudienceMode::Fixed
                    && !text.only.iter().any(|own| own.is_about(&condition.column))
                    && self.follows_contacts(record.account, audience).await?
                {
                    warnings.push(problem::filter_not_inherited(condition));
                }
            }
        }
        warnings.dedup();
        Ok(warnings)
    }
}

impl AudienceRows<'_> {
    /// Returns `None` after the last row.
    #[boxed]
    pub async fn next_block(&mut self) -> Result<Option<Vec<UploadRow>>, BatchError> {
        let mut takes =
            |contact: &Contact, columns: &[String]| self.cells.takes_contact(contact, columns);
        let mut block = self.reader.next_block_with(&mut takes).await?;
        for row in block.iter_mut().flatten() {
            self.cells.check_copy(row);
        }
        self.cells.check_only()?;
        Ok(block)
    }

    pub fn warnings(&self) -> Vec<Problem> {
        let gaps = &self.reader.gaps;
        let deleted = gaps.deleted.iter();
        let deleted = deleted.map(|(batch, rows)| problem::source_rows_gone(batch, rows));
        let held = gaps.in_other_attempts.iter();
        let held = held.map(|(batch, rows)| problem::rows_in_other_attempt(batch, rows));
        let repeated = gaps.repeated.iter();
        let repeated = repeated.map(|(batch, rows)| problem::rows_repeated(batch, rows));
        let nobody = (self.reader.rows() == 0 && !self.has_kept_rows).then(problem::audience_empty);
        self.missing_columns()
            .into_iter()
            .chain(deleted)
            .chain(held)
            .chain(repeated)
            .chain(self.same_reminder.map(problem::reminder_repeated))
            .chain(nobody)
            .chain((gaps.kept_refusals > 0).then(problem::refused_rows_stay_out))
            .chain(self.dropped_settings.clone())
            .chain(self.cells.warnings())
            .collect()
    }

    /// Adds to the error about a placeholder why its column is missing.
    pub fn explained(&self, error: BatchError) -> BatchError {
        explained(error, self.missing_columns())
    }

    /// Like [`Self::next_block`], but groups without any contact are an error.
    pub(super) async fn first_block(&mut self) -> Result<Option<Vec<UploadRow>>, BatchError> {
        let block = self.next_block().await?;
        if self.needs_contacts && self.reader.rows() == 0 {
            return Err(problem::group_without_contacts()
                .in_field("group_id")
                .into());
        }
        Ok(block)
    }

    pub(super) fn missing_columns(&self) -> Vec<Problem> {
        let batches = self.reader.gaps.without_cells.iter();
        batches.map(problem::columns_gone).collect()
    }
}

pub(super) fn explained(error: BatchError, missing_columns: Vec<Problem>) -> BatchError {
    match error {
        BatchError::Field(problem) => BatchError::Field(
            missing_columns
                .into_iter()
                .fold(problem, problem::followed_by),
        ),
        error => error,
    }
}
