//! The numbered steps of the migration.
//!
//! A new step goes to the end of its list, with a number above all others in both lists. A step must
//! be safe to repeat and to interrupt, and must not fail because of a single damaged row. Do not
//! rewrite messages, logs or rows that expire: they keep their readers.

use zajil_actors_records::earlier::settle_ambiguous_scope;
use zajil_model::migration::Position;
use zajil_storage::StoreError;

use super::task::{Task, Work};
use crate::contacts::earlier::marks;
use crate::contacts::earlier::recount::ALL_RECOUNTED;
use crate::engine::Engine;
use crate::inbound::without_taps;
use crate::migration_record::EARLIER_TOTALS;
use crate::migration_record::earlier::{ATTEMPTS_CONVERTED, REPLIES_INDEXED};
use crate::rows::TypedTable;
use crate::runtime::shard_router::merge_singles;
use crate::{batch, inbound, marketing_cap, opt_outs};

/// All nodes wait for these steps, so their time must not grow with the messages or the contacts of
/// the last release.
pub(super) const BEFORE_SERVING: &[Step<()>] = &[
    Step::new(1, "finishing interrupted writes", finish_writes),
    Step::new(2, "merging shards into groups", merge_shards),
    Step::new(3, "converting opt-outs", |task, ()| {
        task.each_account(|store, account, now| opt_outs::earlier::convert(store, account.id, now))
    }),
    Step::new(4, "indexing inbound messages by person", |task, ()| {
        task.each_account(|store, account, now| inbound::index_earlier(store, account, now.day()))
    }),
    Step::new(5, "indexing recent replies", |task, ()| {
        task.each_account(|store, account, _| without_taps::earlier::complete(store, account.id))
    })
    .unless(REPLIES_INDEXED),
    Step::new(
        6,
        "setting what words such as \"cancel\" stop",
        |task, ()| {
            task.each_account(|store, account, now| settle_ambiguous_scope(store, account, now))
        },
    ),
    Step::new(7, "linking retries and follow-ups", |task, ()| {
        task.each_account(|store, account, _| batch::attempts::earlier::convert(store, account.id))
    })
    .unless(ATTEMPTS_CONVERTED),
    Step::new(8, "completing drafts", |task, ()| {
        task.each_account(|store, account, _| {
            batch::rows::earlier::complete_drafts(store, account.id)
        })
    }),
    Step::new(9, "keeping the counts of the marketing cap", |task, ()| {
        task.each_account(|store, account, now| {
            marketing_cap::earlier::close_pages(store, account.id, now)
        })
    }),
    Step::new(13, "listing the reminders of campaigns", |task, ()| {
        task.each_account(|store, account, now| {
            batch::attempts::earlier::list_reminders(store, account.id, now)
        })
    }),
    Step::new(14, "holding marketing back for step 15", |task, ()| {
        task.each_account(|store, account, _| marks::begin_wait(store, account.id))
    }),
];

/// Marketing waits for the first step, so no other may delay it.
pub(super) const WHILE_SERVING: &[Step<Engine>] = &[
    Step::new(
        15,
        "finding contacts with a status such as Blocked",
        enter_marks,
    ),
    Step::new(16, "counting contacts", count_contacts).unless(ALL_RECOUNTED),
    Step::new(17, "finding people who have moved", convert_moves),
    Step::new(18, "listing old rows for the retention", |task, _| {
        task.data.store.find_earlier_partitions()
    }),
    Step::new(
        EARLIER_TOTALS,
        "keeping the totals of deleted messages",
        keep_totals,
    ),
];

/// `C` is what the step gets besides the store.
pub(super) struct Step<C> {
    pub(super) number: u32,
    /// Completes the sentence "The node is …".
    pub(super) what: &'static str,
    work: for<'a> fn(&'a Task<'a>, &'a C) -> Work<'a>,
    /// The row with which an earlier version has noted that it did this work.
    mark: Option<TypedTable<(), (), ()>>,
}

impl<C: Sync> Step<C> {
    const fn new(
        number: u32,
        what: &'static str,
        work: for<'a> fn(&'a Task<'a>, &'a C) -> Work<'a>,
    ) -> Self {
        Self {
            number,
            what,
            work,
            mark: None,
        }
    }

    const fn unless(self, mark: TypedTable<(), (), ()>) -> Self {
        let mark = Some(mark);
        Self { mark, ..self }
    }

    pub(super) async fn run(&self, task: &Task<'_>, context: &C) -> Result<(), StoreError> {
        if let Some(mark) = &self.mark
            && mark.row((), ()).get_bytes(task.rows()).await?.is_some()
        {
            return Ok(());
        }
        (self.work)(task, context).await
    }
}

/// Returns the steps of a list that are not finished.
pub(super) fn behind<C>(steps: &[Step<C>], position: Position) -> &[Step<C>] {
    &steps[steps.partition_point(|step| step.number <= position.finished)..]
}

/// Returns the number of the last step in a list.
pub(super) fn last<C>(steps: &[Step<C>]) -> u32 {
    steps.last().map_or(0, |step| step.number)
}

fn finish_writes<'a>(task: &'a Task<'a>, (): &'a ()) -> Work<'a> {
    Box::pin(async move {
        let open = || StoreError::io("finish interrupted writes", "one is still open");
        match task.rows().finish_open_writes().await {
            // The store goes on reporting it, and can work without it.
            Err(error @ StoreError::Corrupt { .. }) => {
                tracing::error!(%error, "an interrupted write is damaged, and stays unfinished");
                Ok(())
            }
            finished => finished?.then_some(()).ok_or_else(open),
        }
    })
}

fn merge_shards<'a>(task: &'a Task<'a>, (): &'a ()) -> Work<'a> {
    Box::pin(async move {
        if !task.data.is_cluster {
            return Ok(());
        }
        let count = |done, all| task.count(done as usize, all as usize, "groups");
        merge_singles(task.data.store, &count).await
    })
}

fn count_contacts<'a>(task: &'a Task<'a>, engine: &'a Engine) -> Work<'a> {
    Box::pin(async move {
        let accounts = task.accounts().await?;
        let ids = Vec::from_iter(accounts.iter().map(|account| account.id));
        let count = |done| task.count(done, ids.len(), "accounts");
        let counted = engine.contacts().recount(&ids, &count).await;
        counted.map_err(|error| StoreError::io("count contacts", error))
    })
}

/// If an account fails, the others still get their marketing back.
fn enter_marks<'a>(task: &'a Task<'a>, engine: &'a Engine) -> Work<'a> {
    Box::pin(async move {
        let (accounts, mut result) = (task.accounts().await?, Ok(()));
        for (done, account) in accounts.iter().enumerate() {
            let count = |read| {
                let unit = format!("accounts, and {read} contacts of the next");
                task.count(done, accounts.len(), &unit);
            };
            count(0);
            let entered = engine.contacts().enter_earlier_marks(account.id, &count);
            result = result.and(entered.await);
        }
        result.map_err(|error| StoreError::io("enter the marks of contacts", error))
    })
}

fn convert_moves<'a>(task: &'a Task<'a>, engine: &'a Engine) -> Work<'a> {
    Box::pin(async move {
        let accounts = Vec::from_iter(task.accounts().await?.iter().map(|account| account.id));
        let converted = engine.people().convert_moves(&accounts).await;
        converted.map_err(|error| StoreError::io("find people who have moved", error))
    })
}

fn keep_totals<'a>(task: &'a Task<'a>, engine: &'a Engine) -> Work<'a> {
    Box::pin(async move {
        // A deleted account keeps its totals, and has them only in its batches until it is closed.
        let accounts = task.accounts_with_deleted().await?;
        for (done, account) in accounts.iter().enumerate() {
            task.count(done, accounts.len(), "accounts");
            engine.reports().keep_earlier_totals_of(account.id).await?;
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_have_rising_and_distinct_numbers() {
        let first = Vec::from_iter(BEFORE_SERVING.iter().map(|step| step.number));
        let second = Vec::from_iter(WHILE_SERVING.iter().map(|step| step.number));
        let mut all = [&first[..], &second].concat();
        all.sort_unstable();

        assert!(first.is_sorted() && second.is_sorted());
        assert!(all.is_sorted_by(|one, next| one < next), "{all:?}");
    }
}
