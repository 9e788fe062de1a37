//! The first state of a batch that copies its own rows: a whole campaign, or the edit of a draft.

use super::Replacement;
use crate::batch::audience::{Audience, EarlierRows, Inherited, RowOutcome};
use crate::batch::order::{Kept, Order, Predecessor, Source, Start, StoredList};
use crate::batch::{Batch, BatchRecord, BatchState, BatchText, DeletedGroups, Progress};
use crate::id::BatchId;
use crate::problem::{self, Problem};

#[derive(Debug)]
pub enum Recipients {
    Audience(Audience),
    List(StoredList),
    /// Those of the draft that the request replaces.
    Same,
}

/// A batch and its order, neither of which is stored yet.
#[derive(Debug)]
pub struct PlannedBatch {
    pub record: BatchRecord,
    pub order: Order,
}

/// The batch that was edited into a new one.
#[derive(Clone, Copy, Debug)]
pub enum Edited<'a> {
    /// A draft whose place the new batch takes.
    Draft(&'a BatchRecord, Progress),
    /// A draft that was cancelled meanwhile has no place to give up.
    GivenUp(&'a BatchRecord),
}

/// What a replacement has in place of the old batch's own.
#[derive(Debug)]
pub struct Revision {
    pub text: BatchText,
    pub audience: Audience,
    pub exclude: Audience,
    pub deleted_groups: DeletedGroups,
    pub people: KeptPeople,
}

/// Which rows of the old batch a replacement keeps. Rows of earlier batches are always read again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeptPeople {
    /// Nobody who has joined a group since is added.
    All,
    /// The groups are read again, for those who now belong.
    OfLists,
    Nobody,
}

impl PlannedBatch {
    /// Plans a whole campaign. With `starts_now`, a draft without a start time starts as soon as it
    /// has its rows.
    pub fn new(
        mut record: BatchRecord,
        recipients: Recipients,
        edited: Option<Edited<'_>>,
        starts_now: bool,
    ) -> Result<Self, Problem> {
        let starts = starts_now || record.start_at.is_some();
        let source = match (recipients, edited) {
            (Recipients::Audience(audience), _) => Source::Audience(None, audience),
            (Recipients::List(list), _) => Source::List(Box::new(list)),
            (Recipients::Same, Some(Edited::Draft(draft, _) | Edited::GivenUp(draft))) => {
                same_people(draft, &mut record)
            }
            (Recipients::Same, None) => return Err(problem::required().in_field("replaces")),
        };
        record.audience.add(&source.audience());
        let has_list = matches!(source, Source::List(_));
        let replaces = match edited {
            Some(Edited::Draft(old, progress)) => {
                Some(record.prepare_to_replace(old, progress, has_list))
            }
            Some(Edited::GivenUp(_)) | None => None,
        };
        let order = Order {
            source,
            seals: true,
            start: if starts {
                Start::Wanted
            } else {
                Start::Separate
            },
            replaces,
        };
        Ok(Self { record, order })
    }

    /// Plans a batch that differs from a draft only by the revision.
    pub fn revised(old: &BatchRecord, progress: Progress, id: BatchId, revision: Revision) -> Self {
        let people = revision.people;
        let kept = (people != KeptPeople::Nobody).then_some(Kept {
            batch: old.id,
            with_groups: people == KeptPeople::All,
        });
        let to_read = match people {
            KeptPeople::All => revision.audience.only_batches(),
            KeptPeople::OfLists | KeptPeople::Nobody => revision.audience.clone(),
        };
        let is_draft = old.life.state == BatchState::Draft;
        let mut record = BatchRecord {
            id,
            text: revision.text,
            audience: revision.audience,
            exclude: revision.exclude,
            deleted_groups: revision.deleted_groups,
            inherited: Inherited::default(),
            start_at: old.start_at.filter(|_| is_draft),
            // The file of the batch is kept for a time that counts from the first creation.
            life: Batch::draft(old.life.created_at),
            is_spread: true,
            pause_cause: None,
            past_pauses: Vec::new(),
            copies: 0,
            copy_failure: None,
            ..old.clone()
        };
        record.set_refused_start(None);
        let order = Order {
            source: Source::Audience(kept, to_read),
            seals: old.life.sealed,
            start: Start::Separate,
            replaces: Some(record.prepare_to_replace(old, progress, false)),
        };
        Self { record, order }
    }

    /// Returns the batch with its order, as it is stored first.
    pub fn into_record(self) -> BatchRecord {
        BatchRecord {
            copying: Some(self.order.source.audience()),
            order: Some(Box::new(self.order)),
            ..self.record
        }
    }
}

impl BatchRecord {
    /// Marks a new batch as the unfinished replacement of a draft. Its start time waits in the
    /// result. Unless it has a new list, the same audience keeps what the draft knows of its people.
    fn prepare_to_replace(
        &mut self,
        old: &Self,
        progress: Progress,
        has_list: bool,
    ) -> Predecessor {
        let batch = old.id;
        self.replacement = Some(Replacement::Unfinished(batch));
        self.earlier_draft = (self.audience == old.audience && !has_list).then_some(batch);
        Predecessor {
            batch,
            commands: old.life.commands,
            rows_received: progress.rows_received,
            start_at: self.start_at.take(),
        }
    }
}

/// Nobody who has joined a group since is added. The rows of earlier batches are always read again.
fn same_people(draft: &BatchRecord, record: &mut BatchRecord) -> Source {
    if draft.was_given_up() {
        let audience = Audience {
            batches: vec![EarlierRows::of(draft.id, RowOutcome::All)],
            ..Audience::default()
        };
        return Source::Audience(None, audience);
    }
    record.audience.clone_from(&draft.audience);
    record.deleted_groups.of_audience = draft.deleted_groups.of_audience;
    let kept = Kept {
        batch: draft.id,
        with_groups: true,
    };
    Source::Audience(Some(kept), draft.audience.only_batches())
}
