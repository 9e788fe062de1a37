//! Remembers the batches that do the work of a retry by an audience, so that no retry repeats it.
//!
//! Such a follow-up takes the cancelled rows of a batch, or all its rows for the same message.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use zajil_model::batch::audience::{Audience, RowOutcome};
use zajil_model::batch::retry::is_unsent;
use zajil_model::id::BatchId;
use zajil_model::message::Message;
use zajil_model::problem;
use zajil_storage::{MessageRecord, Table};

use crate::batch::record::BatchText;
use crate::batch::{BatchError, BatchRecord, Batches};
use crate::rows::{Kept, Personal, TypedTable};

/// By the batch whose rows they take.
pub(crate) const FOLLOW_UPS: TypedTable<BatchId, BatchId, BatchId> = TypedTable::plain(
    Table::Batches,
    "follow-up of a batch",
    Kept::With(&crate::batch::store::BATCHES.declaration),
    Personal::No,
)
.prefixed("follow-ups");

/// People, with a follow-up that holds them. Ten million take 300 MB.
#[derive(Debug, Default)]
pub(super) struct FollowedUp(FxHashMap<u64, BatchId>);

impl FollowedUp {
    pub(super) fn by(&self, message: &Message) -> Option<BatchId> {
        self.0.get(&person(message)).copied()
    }
}

impl Batches {
    pub(in crate::batch) async fn note_follow_up(
        &self,
        record: &BatchRecord,
        audience: &Audience,
    ) -> Result<(), BatchError> {
        for rows in &audience.batches {
            let source = self.record(record.account, rows.batch).await?;
            let is_copy =
                rows.outcome == RowOutcome::All && says_the_same(&source.text, &record.text);
            if is_copy || rows.outcome == RowOutcome::Cancelled {
                // A conflict means that the request is repeated.
                let note = FOLLOW_UPS.row(source.id, record.id).insert(&record.id);
                self.store().write(vec![note]).await?;
            }
        }
        Ok(())
    }

    /// Adds the people whom the follow-ups of a batch hold.
    pub(super) async fn add_followed_up(
        &self,
        source: &BatchRecord,
        people: &mut FollowedUp,
    ) -> Result<(), BatchError> {
        for id in FOLLOW_UPS.scan(source.id).all(self.store()).await? {
            let record = self.record(source.account, id).await?;
            if record.is_incomplete() {
                return Err(problem::follow_up_incomplete(id).into());
            }
            let gives_back = record.life.state.is_ended()
                && record.life.started_at.is_none()
                && self.retries_of(&record).await?.is_empty()
                && FOLLOW_UPS.scan(id).page(self.store(), 1).await?.is_empty();
            let add = |row: &MessageRecord| {
                // After a restore, rows of a draft may have been sent.
                if !gives_back || !is_unsent(&row.state) {
                    people.0.insert(person(row.message()), id);
                }
            };
            self.visit_rows(&record, vec![None], add).await?;
        }
        Ok(())
    }
}

/// An audience numbers its rows anew, so only the recipient is common to a row and its copy.
fn person(message: &Message) -> u64 {
    message.recipient.duplicate_key().stable_hash()
}

fn says_the_same(one: &BatchText, other: &BatchText) -> bool {
    let [one, other] = [one, other].map(|text| {
        let template = text.channel_template.as_ref().map(|chosen| {
            let parameters = BTreeSet::from_iter(&chosen.parameters);
            (&chosen.template.name, parameters, &chosen.components)
        });
        (
            &text.content,
            BTreeSet::from_iter(&text.variables),
            template,
        )
    });
    one == other
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, TWO, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let key = FOLLOW_UPS.row(id(1), id(2)).key;
        assert_key(&key, Table::Batches, &[b"follow-ups", ONE], &[TWO]);
    }
}
