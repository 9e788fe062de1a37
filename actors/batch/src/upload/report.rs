//! What an upload or a copy tells its sender.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use zajil_actors_reading::RowReader;
use zajil_model::batch::Progress;
use zajil_model::contacts::column::Uncompared;
use zajil_model::problem::{self, Problem};

use super::UploadProgress;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct UploadReport {
    /// The progress of the batch before these rows.
    pub before: Progress,
    pub upload: UploadProgress,
    /// Rows that the filter or a column of consent has left out.
    pub left_out: u64,
    pub consent_columns: Vec<String>,
    /// Number of rows in which a placeholder gets no text, by column.
    pub empty_values: BTreeMap<String, u64>,
    pub uncompared: Vec<Uncompared>,
    pub warnings: Vec<Problem>,
    /// Whether the rows are those of a campaign that one request has described, and for which no
    /// request has waited.
    pub(crate) is_whole: bool,
}

impl UploadReport {
    pub fn new(
        before: Progress,
        upload: UploadProgress,
        reader: RowReader,
        mut warnings: Vec<Problem>,
    ) -> Self {
        let overruled = upload.progress.without_withdrawn().overruled;
        let overruled = overruled.saturating_sub(before.without_withdrawn().overruled);
        warnings.extend(upload.notes.warnings());
        warnings.extend((overruled > 0).then(problem::rows_overruled));
        Self {
            before,
            upload,
            left_out: reader.tally.left_out + overruled,
            consent_columns: reader.tally.read_columns(&reader.only),
            uncompared: reader.only.uncompared().cloned().collect(),
            empty_values: reader.empty_values,
            warnings,
            is_whole: false,
        }
    }

    pub(crate) fn of_progress(progress: Progress) -> Self {
        let mut report = Self::default();
        report.upload.progress = progress;
        report
    }
}
