//! What earlier versions have stored: refused rows in the form of Zajil 0.4, and drafts that 0.7 has
//! created only in part.

use serde::{Deserialize, Serialize};
use zajil_actors_reading::RowSource;
use zajil_actors_runtime::rows::SCAN_ROWS;
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::AccountId;
use zajil_model::problem::{Problem, ProblemCode};
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::boxed;

use super::refused::RefusedRow;
use crate::definition::store::{ACCOUNTS, BATCHES, PROGRESS};

/// The sentences are where Zajil 0.4 has stored them, and their codes are beside them.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredRefusedRow {
    row: u64,
    /// The path of each field, with the sentences about that field.
    errors: Vec<(String, Vec<String>)>,
    #[serde(default)]
    source: RowSource,
    /// The code of each sentence, in their order. Empty if 0.4 or earlier wrote the row.
    #[serde(default)]
    codes: Vec<ProblemCode>,
}

impl From<RefusedRow> for StoredRefusedRow {
    fn from(refused: RefusedRow) -> Self {
        let entry = |problem: &Problem| {
            let field = problem.field().unwrap_or_default();
            (field.to_owned(), vec![problem.to_string()])
        };
        Self {
            row: refused.row,
            errors: refused.errors.iter().map(entry).collect(),
            source: refused.source,
            codes: refused.errors.iter().map(Problem::to_code).collect(),
        }
    }
}

impl From<StoredRefusedRow> for RefusedRow {
    fn from(stored: StoredRefusedRow) -> Self {
        let (mut errors, mut codes) = (Vec::new(), stored.codes.into_iter());
        for (field, sentences) in stored.errors {
            let restore = |sentence| Problem::received(sentence, codes.next()).at(&field);
            errors.extend(sentences.into_iter().map(restore));
        }
        Self {
            row: stored.row,
            errors,
            source: stored.source,
        }
    }
}

/// Completes the drafts of an account that have no rows yet.
#[boxed]
pub async fn complete_drafts(store: &dyn RowStore, account: AccountId) -> Result<(), StoreError> {
    let mut scan = BATCHES.scan(account);
    while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
        for record in rows.iter().filter_map(|row| row.value().ok()) {
            if record.life().state == BatchState::Draft
                && PROGRESS
                    .row(record.id, ())
                    .get_bytes(store)
                    .await?
                    .is_none()
            {
                complete_new_rows(store, &record).await?;
            }
        }
    }
    Ok(())
}

/// Stores the other rows of a new batch, if a database lacks them. Zajil 0.7 wrote them after the
/// batch itself, and completed an interrupted write only as long as nobody had changed the batch.
/// Without them, no instance would send its rows, and no new owner would find it.
async fn complete_new_rows(store: &dyn RowStore, record: &BatchRecord) -> Result<(), StoreError> {
    for row in [
        ACCOUNTS.row(record.id, ()),
        crate::definition::store::active_row(record),
    ] {
        if row.get_bytes(store).await?.is_none() {
            store.write(vec![row.put(&record.account)]).await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::{decode, encode};
    use zajil_model::problem::{self, code};

    use super::*;

    #[derive(Serialize)]
    struct RefusedRowOf04 {
        row: u64,
        errors: Vec<(String, Vec<String>)>,
    }

    #[test]
    fn row_keeps_its_codes() {
        // No pattern of 0.4 gives this code, so only the row can have carried it.
        let problem = problem::row_too_large(7).at("row");
        let row = RefusedRow {
            row: 3,
            errors: vec![problem, problem::required().in_field("recipient")],
            source: RowSource::default(),
        };

        let stored = encode(&row);

        assert_eq!(decode::<RefusedRow>("row", &stored).unwrap(), row);
    }

    #[test]
    fn row_of_0_4_gets_codes_from_its_sentences() {
        let sentence = "The variable city has no value.";
        let errors = vec![("variables.city".to_owned(), vec![sentence.to_owned()])];

        let stored = encode(&RefusedRowOf04 { row: 3, errors });

        let problem = &decode::<RefusedRow>("row", &stored).unwrap().errors[0];
        assert_eq!(problem.code(), code::VALUE_MISSING);
        assert_eq!(problem.value("name"), Some("city"));
        assert_eq!(problem.field(), Some("variables.city"));
        assert_eq!(problem.to_string(), sentence);
    }
}
