//! Links the [attempts](zajil_model::batch::attempts) of a campaign to its first batch.
//!
//! Two steps see to it that each row reaches its person once:
//!
//! 1. When rows are copied, the [`Campaign`] tells which of them another attempt has. Those are left
//!    out, so that previews and advice are right.
//! 2. When a copy is about to be sent, [`Holders`](zajil_actors_limits::holders::Holders) decides.
//!    Every attempt passes this step, and only this step has to be exact.

use std::collections::BTreeSet;

use zajil_actors_records::directory::DirectoryError;
use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::batch::attempts::{Attempt, Relatives};
use zajil_model::batch::audience::{Audience, EarlierRows, Inherited, RowOutcome};
use zajil_model::batch::retry::RETRY_WITHIN;
use zajil_model::batch::{BatchRecord, BatchText};
use zajil_model::id::BatchId;
use zajil_storage::{RowStore, StoreError, Table};
use zajil_tasks::boxed;

use crate::Batches;
use crate::definition::store;
use crate::types::BatchError;

mod campaign;
pub mod earlier;
pub(super) mod originals;
pub(super) mod reminders;
mod results;
pub(super) mod retried;

pub use campaign::Campaign;
pub(crate) use campaign::is_in_audiences;
pub use retried::Retried;

/// Only batches that have attempts or reminders, or are an attempt, have a row.
pub const RELATIVES: TypedTable<BatchId, (), Relatives> = TypedTable::new(
    Table::Batches,
    "attempts of a batch",
    Kept::With(&store::BATCHES.declaration),
    Personal::No,
)
.prefixed("attempts");

impl Batches {
    #[boxed]
    pub async fn relatives(&self, record: &BatchRecord) -> Result<Relatives, BatchError> {
        Ok(stored_relatives(self.store(), record.id).await?)
    }

    /// Links a batch to the sources of its audience, as their attempt or their reminder.
    pub(super) async fn link_to_sources(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<(), BatchError> {
        self.link_follow_up(record, audience).await?;
        reminders::link(self.store(), record, audience, self.0.ports.clock.now()).await
    }

    /// Links a batch to those sources of its audience of which it is an attempt.
    async fn link_follow_up(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<(), BatchError> {
        for rows in &audience.batches {
            let source = self.record(record.account, rows.batch).await?;
            if is_attempt(record, rows, &source) {
                let attempt = Attempt {
                    batch: record.id,
                    selection: None,
                };
                // Otherwise a newsletter that is a copy of the last one would have all earlier ones
                // as its ancestors.
                let inherits = rows.outcome.is_unsent() || source.retry_of.is_some();
                link(self.store(), &attempt, source.id, inherits).await?;
            }
        }
        Ok(())
    }

    /// Links a new batch that excludes those whom an earlier one has reached. That is another way to
    /// send the rest of a campaign, so the same rule applies as for a copy of all its rows.
    pub(super) async fn link_by_exclusion(&self, record: &BatchRecord) -> Result<(), BatchError> {
        let reached = record.excluded_as_reached();
        let all_rows = reached.map(|batch| EarlierRows::of(batch, RowOutcome::All));
        let audience = Audience {
            batches: all_rows.collect(),
            ..Audience::default()
        };
        self.link_follow_up(record, &audience).await
    }

    /// Returns what a follow-up takes over from the batches whose unsent rows it copies.
    pub(super) async fn inheritance(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<Inherited, BatchError> {
        let mut inherited = Inherited::default();
        for rows in &audience.batches {
            let source = self.current_record(record.account, rows.batch).await?;
            if inherits_definition(record, rows, &source) {
                inherited.add(&Inherited {
                    replaces: vec![rows.clone()],
                    audience: source.checked_audience(),
                    exclude: source.checked_exclusions(),
                    parts: source.checked_parts(),
                });
            }
        }
        Ok(inherited)
    }
}

/// Lists an attempt with its source, and if it `inherits` them, with the ancestors of the source.
/// An attempt gets rows only after this, so an interrupted request repeats it.
pub(super) async fn link(
    store: &dyn RowStore,
    attempt: &Attempt,
    source: BatchId,
    inherits: bool,
) -> Result<(), BatchError> {
    let mut line = stored_relatives(store, source).await?.ancestors;
    line.retain(|ancestor| inherits && *ancestor != attempt.batch);
    line.push(source);
    for &ancestor in &line {
        let listed = Attempt {
            batch: attempt.batch,
            selection: attempt.selection.clone().filter(|_| ancestor == source),
        };
        let add = |relatives: &mut Relatives| relatives.add_attempt(listed.clone());
        change_relatives(store, ancestor, add).await?;
    }
    let add = |relatives: &mut Relatives| relatives.add_ancestors(&line);
    change_relatives(store, attempt.batch, add).await
}

async fn stored_relatives(store: &dyn RowStore, id: BatchId) -> Result<Relatives, StoreError> {
    let stored = RELATIVES.row(id, ()).get(store).await?;
    Ok(stored.unwrap_or_default())
}

/// Writes nothing if the change was made before.
async fn change_relatives(
    store: &dyn RowStore,
    id: BatchId,
    change: impl Fn(&mut Relatives) + Send + Sync,
) -> Result<(), BatchError> {
    let before = stored_relatives(store, id).await?;
    let mut after = before.clone();
    change(&mut after);
    if after != before {
        let apply = |relatives: &mut Relatives| {
            change(relatives);
            Ok::<_, DirectoryError>(())
        };
        let row = RELATIVES.row(id, ());
        let updated = row.update_default(store, apply).await;
        updated.map_err(DirectoryError::from)?;
    }
    Ok(())
}

/// Whether a batch that takes these rows is an attempt of their batch.
///
/// A batch that takes all rows for the same message is one, too, as long as a retry is possible: it
/// does the work of that retry. A rehearsal on the simulated number reaches nobody, so it is none.
pub(super) fn is_attempt(record: &BatchRecord, rows: &EarlierRows, source: &BatchRecord) -> bool {
    let is_copy = rows.outcome == RowOutcome::All
        && record.life().created_at <= source.life().created_at + RETRY_WITHIN
        && says_the_same(&source.text, &record.text);
    (is_copy || rows.outcome.is_unsent()) && (source.is_simulated() || !record.is_simulated())
}

/// Whether the copies of these rows are checked as their originals would have been.
pub(super) fn inherits_definition(
    record: &BatchRecord,
    rows: &EarlierRows,
    source: &BatchRecord,
) -> bool {
    rows.outcome.is_unsent()
        && !rows.again
        && source.is_checked()
        && is_attempt(record, rows, source)
}

/// Whether two batches send the same message: the same text, or the same template with the same
/// parameters. A file makes a difference only if it is the whole message.
fn says_the_same(one: &BatchText, other: &BatchText) -> bool {
    let [one, other] = [one, other].map(|text| {
        let template = text.channel_template.as_ref().map(|chosen| {
            let parameters = BTreeSet::from_iter(&chosen.parameters);
            (&chosen.template.name, parameters, &chosen.components)
        });
        (
            &text.content,
            text.media.as_ref().filter(|_| text.is_file_alone()),
            BTreeSet::from_iter(&text.variables),
            template,
        )
    });
    one == other
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = RELATIVES.row(id(1), ()).key;
        assert_key(&key, Table::Batches, &[b"attempts", ONE], &[]);
    }
}
