//! Finds the languages that the rows of a batch use, and those that they cannot use.

use std::collections::BTreeSet;

use zajil_actors_reading::wording::LANGUAGE_FIELD;
use zajil_model::batch::cohort::UsedLanguages;
use zajil_model::batch::{BatchRecord, BatchText};
use zajil_model::contacts::column::are_same;
use zajil_model::problem::{self, Problem};
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::refused::RefusedRow;
use crate::Batches;
use crate::definition::store;

impl Batches {
    #[boxed]
    pub async fn used_languages(&self, record: &BatchRecord) -> Result<UsedLanguages, StoreError> {
        if record.text.language_column().is_none() {
            return Ok(UsedLanguages::default());
        }
        let progress = store::PROGRESS.row(record.id, ()).get(self.store()).await?;
        Ok(progress.unwrap_or_default().languages)
    }
}

/// Fails if rows were refused for their translation, and names their cells.
pub(crate) fn check_translations(text: &BatchText, refused: &[RefusedRow]) -> Result<(), Problem> {
    let mut errors = refused.iter().flat_map(|row| &row.errors);
    let error = errors.find(|error| error.field() == Some(LANGUAGE_FIELD));
    let Some((error, column)) = error.zip(text.language_column()) else {
        return Ok(());
    };
    let values: BTreeSet<_> = refused
        .iter()
        .filter(|row| row.errors.contains(error))
        .flat_map(|row| &row.source.cells)
        .filter(|(name, _)| are_same(name, column))
        .map(|(_, cell)| format!("`{}`", cell.trim()))
        .collect();
    let values = problem::unfit_language_values(Vec::from_iter(values).join(", "));
    Err(problem::followed_by(error.clone(), values).at(LANGUAGE_FIELD))
}
