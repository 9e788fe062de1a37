//! One turn of the writer: it reads, decides, and stores the result in one step.

use zajil_actors_runtime::EngineError;
use zajil_model::contacts::{Block, Change, NewIds};
use zajil_model::id::{AccountId, Epoch};
use zajil_model::opt_outs::suppression::OptOutRequest;
use zajil_storage::{Entry, RowWrite, StoreError};
use zajil_tasks::boxed;

use super::{AccountRows, Job, Key, Step, WriterReply, writes};
use crate::Contacts;

#[derive(Default)]
struct Decided {
    writes: Vec<RowWrite>,
    answers: Vec<WriterReply>,
    ended_marks: Vec<OptOutRequest>,
}

impl Contacts {
    /// `jobs` are changes, or one job of another kind. Returns an answer for each.
    #[boxed]
    pub(super) async fn run_turn(
        &self,
        account: AccountId,
        jobs: Vec<Job>,
    ) -> Result<Vec<WriterReply>, EngineError> {
        let epoch = self.0.node.open_epoch(account.shard()).await?;
        let (mut changes, mut step) = (Vec::new(), Step::default());
        for job in jobs {
            match job {
                Job::Change(change, note) => changes.push((change, note)),
                Job::DeleteRows(keys) => {
                    step.writes = keys.into_iter().filter_map(Key::deletion).collect();
                }
                Job::BeginImport(id) => step = self.begin_step(account, id).await?,
                Job::SearchHolders => step = self.search_step(account).await?,
                Job::Recount => step = self.recount_step(account).await?,
            }
        }
        let decided = if changes.is_empty() {
            let mut decided = Decided {
                writes: step.writes,
                ..Decided::default()
            };
            if !step.changes.is_empty() {
                let first = step.changes.into_iter().map(|change| (change, None));
                decided = self.decide(account, first.collect()).await?;
            }
            let (done, has_more) = (Ok(step.done), step.has_more);
            decided.answers = vec![WriterReply { done, has_more }];
            decided
        } else {
            self.decide(account, changes).await?
        };
        self.append(account, epoch, decided.writes).await?;
        if !decided.ended_marks.is_empty() {
            let ended = self.0.opt_outs.enter(account, decided.ended_marks).await;
            ended.map_err(EngineError::midway)?;
        }
        Ok(decided.answers)
    }

    async fn decide(
        &self,
        account: AccountId,
        mut changes: Vec<(Change, Option<Key>)>,
    ) -> Result<Decided, EngineError> {
        let (store, now) = (self.store(), self.0.node.clock.now());
        let mut block = Block::new(now, self.limits().block);
        let all = Vec::from_iter(changes.iter().map(|(change, _)| change));
        let (mut own, rows) = tokio::try_join!(
            AccountRows::read(store, account, &all),
            self.load(account, &all, &mut block)
        )?;
        own.lend_names(&mut block);
        let needed = block.ids_needed(&all) as u64;
        if needed > 0 {
            block.new_ids = self.new_ids(account, needed).await?;
            own.spread(store, now).await?;
        }
        self.obey_answers(account, &mut changes, &block).await?;
        let (mut answers, mut notes) = (Vec::new(), Vec::new());
        for (change, note) in changes {
            let (done, has_more) = (block.apply(change), false);
            let has_applied = done.as_ref().is_ok_and(|done| done.changed > 0);
            notes.extend(note.filter(|_| has_applied).and_then(Key::deletion));
            answers.push(WriterReply { done, has_more });
        }
        let mut writes = writes::of_block(store, &block, rows, own, now).await?;
        writes.extend(notes);
        Ok(Decided {
            writes,
            answers,
            ended_marks: self.add_marks(account, &block).await?,
        })
    }

    /// The clock of the account's shard goes from owner to owner, so newer contacts have higher ids.
    async fn new_ids(&self, account: AccountId, count: u64) -> Result<NewIds, StoreError> {
        let (node, shard) = (&self.0.node, account.shard());
        let (next, shard) = if node.ownership.is_alone() {
            node.clocks.allocate_for_rows(count).await?
        } else {
            (node.clocks.allocate(shard, count).await?.0, shard)
        };
        Ok(NewIds { next, shard })
    }

    /// Also a turn that changes nothing is confirmed only if no other owner can have written yet.
    async fn append(
        &self,
        account: AccountId,
        epoch: Epoch,
        writes: Vec<RowWrite>,
    ) -> Result<(), EngineError> {
        let (node, shard) = (&self.0.node, account.shard());
        if !writes.is_empty() {
            return node.append(shard, epoch, vec![Entry::Rows(writes)]).await;
        }
        node.store.check_shard(shard, epoch)?;
        if node
            .ownership
            .may_answer_for(shard, epoch, node.clock.mono())
        {
            Ok(())
        } else {
            Err(StoreError::NotOpen(shard).into())
        }
    }
}
