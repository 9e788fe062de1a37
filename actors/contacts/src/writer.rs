//! The one writer of an account's contacts.
//!
//! Any node submits [`Job`]s to the owner of the account's shard. The owner works in turns: it reads
//! what the jobs of a turn need, decides, and appends the resulting rows to its log. An append is
//! atomic, the next owner completes it, and it succeeds only in the epoch in which the turn has
//! read. So the rows need no conditions, and nothing is ever rolled back.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::contacts::{BlockLimits, Change, Done};
use zajil_model::id::AccountId;
use zajil_model::problem::Problem;
use zajil_storage::transfer::ExportedRow;
use zajil_storage::{Row, RowKey, RowWrite, StoreError};

use crate::Contacts;

mod account_rows;
mod consent;
mod load;
mod queue;
mod turn;
mod writes;

pub(crate) use account_rows::AccountRows;
pub(crate) use queue::Queues;

/// The embedded store syncs once for a block, so large blocks are quick. A MiB delays the messages
/// in the same log by a few milliseconds.
const EMBEDDED_LIMITS: Limits = Limits {
    items: 1_024,
    block: BlockLimits {
        rows: 16_384,
        bytes: 1 << 20,
    },
};

/// Messages in the same log wait until a database has written a block. Most rows of a block have
/// partitions of their own, and these take a server about 30 ms of CPU time.
const DATABASE_LIMITS: Limits = Limits {
    items: 128,
    block: BlockLimits {
        rows: 384,
        bytes: 256 << 10,
    },
};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Job {
    /// The row is deleted in the same step, if the change applies.
    Change(Change, Option<Key>),
    DeleteRows(Vec<Key>),
    /// With the hash of the `import_id`.
    BeginImport(Option<u64>),
    /// One step of the search for unused names of columns.
    SearchHolders,
    /// One step of the [recount](crate::earlier::recount).
    Recount,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WriterReply {
    pub(crate) done: Result<Done, Problem>,
    /// Whether a job of several steps has to be submitted again.
    pub(crate) has_more: bool,
}

/// The key of a row on its way to the writer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Key(ExportedRow);

/// What a job other than a change stores in one turn.
#[derive(Default)]
pub(crate) struct Step {
    pub(crate) writes: Vec<RowWrite>,
    /// Changes that must come first. They take this turn, and the job is submitted again.
    pub(crate) changes: Vec<Change>,
    pub(crate) has_more: bool,
    pub(crate) done: Done,
}

/// What one turn takes at most.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// Rows of an import, contacts of a change, or single changes.
    pub(crate) items: usize,
    pub(crate) block: BlockLimits,
}

owner_request!(
    /// Asks the writer of an account's contacts to carry out a job.
    pub struct WriteContacts {
        account: AccountId,
        job: Job,
    }

    // A repetition would find its own contact, and call the number taken.
    #[number(400)]
    #[retry(Never)]
    #[traffic(Bulk)]
    #[redirect(Err(EngineError::Store(StoreError::NotOpen(_) | StoreError::Fenced { .. })))]
    async fn execute(self, contacts: &Contacts) -> Result<WriterReply, EngineError> {
        contacts.enqueue(self.account, self.job).await
    }
);

impl Contacts {
    /// Passes a job to the writer of an account, and returns its answer.
    pub(crate) async fn submit(
        &self,
        account: AccountId,
        job: Job,
    ) -> Result<WriterReply, EngineError> {
        let (router, request) = (&self.0.node.shard_router, WriteContacts { account, job });
        router.execute(account.shard(), request, self).await?
    }

    pub(crate) fn limits(&self) -> Limits {
        if self.store().writes_partitions_at_once() {
            EMBEDDED_LIMITS
        } else {
            DATABASE_LIMITS
        }
    }
}

impl From<RowKey> for Key {
    fn from(key: RowKey) -> Self {
        let value = Vec::new();
        Self(ExportedRow::new(Row { key, value }))
    }
}

impl Key {
    fn deletion(self) -> Option<RowWrite> {
        self.0.row().map(|row| RowWrite::delete(row.key))
    }
}
