//! Applies the [barrier logs](zajil_model::cluster::barrier::log) of the other nodes. The node sends only
//! while this succeeds.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};
use zajil_model::cluster::barrier::log::BarrierEntry;
use zajil_model::cluster::lease::RENEW_INTERVAL;
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_storage::StoreError;

use super::Engine;
use crate::batch::BatchError;
use crate::batch::commands::command::RunBatchCommand;
use crate::directory::DirectoryError;
use crate::rows::read_all;
use crate::runtime::barrier_log::BarrierReader;
use crate::runtime::duties::DutyError;

/// Pause after a failure. As short as that of the lease, so that sending resumes with the database.
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// One damaged row must not stop all numbers of a node for good.
const SKIPPED: &str = "cannot apply a pause or cancel, because its row is damaged";

/// The instances and batches whose stored state this node has to read.
#[derive(Default)]
struct Changed {
    instances: BTreeSet<(AccountId, InstanceId)>,
    batches: BTreeSet<BatchId>,
}

impl Engine {
    pub(super) async fn follow_barrier_logs(self, mut reader: BarrierReader) {
        let job = self.duties().job("barriers");
        loop {
            let next = Instant::now() + RENEW_INTERVAL;
            match job.attempt(self.catch_up(&mut reader)).await {
                Ok(()) => {
                    job.succeeded();
                    sleep_until(next).await;
                }
                Err(_) => sleep(RETRY_DELAY).await,
            }
        }
    }

    async fn catch_up(&self, reader: &mut BarrierReader) -> Result<(), DutyError> {
        loop {
            let (mut news, mut changed) = (reader.read().await?, Changed::default());
            for entry in std::mem::take(&mut news.entries) {
                self.take_entry(entry, &mut changed);
            }
            if news.has_gap {
                self.close_gap(&mut changed).await?;
            }
            let instances = changed.instances.into_iter();
            read_all(Vec::from_iter(instances.map(|id| self.follow_instance(id)))).await?;
            let batches = changed.batches.into_iter().map(|id| self.follow_batch(id));
            read_all(Vec::from_iter(batches)).await?;
            if reader.on_applied(news) {
                return Ok(());
            }
        }
    }

    fn take_entry(&self, entry: BarrierEntry, changed: &mut Changed) {
        match entry {
            BarrierEntry::OptOutState(account, person, consent) => {
                self.opt_outs().list().merge(account, &person, consent);
            }
            BarrierEntry::Instance(account, id) => {
                changed.instances.insert((account, id));
            }
            BarrierEntry::Batch(id) => {
                changed.batches.insert(id);
            }
            BarrierEntry::Command(account, id, command, after) => {
                self.batches().follow_command(RunBatchCommand {
                    account,
                    id,
                    command,
                    after,
                    max_people: None,
                });
            }
        }
    }

    /// Makes up for missing records: reads all opt-outs again, and takes all work as changed.
    async fn close_gap(&self, changed: &mut Changed) -> Result<(), DutyError> {
        tracing::warn!("this node has missed barriers, and reads all opt-outs and pauses again");
        self.opt_outs().list().read_again();
        let loading = self.opt_outs().clone().load_all(self.directory().clone());
        Box::pin(loading).await;
        changed.instances.extend(self.instances().running_ids());
        let backlogs = self.0.node.store.backlogs().await?;
        let batches = backlogs.iter().filter_map(|work| work.queue.batch());
        changed.batches.extend(batches);
        Ok(())
    }

    async fn follow_instance(
        &self,
        (account, id): (AccountId, InstanceId),
    ) -> Result<(), DirectoryError> {
        match self.instances().follow_settings(account, id).await {
            Err(DirectoryError::Store(error @ StoreError::Corrupt { .. })) => {
                tracing::error!(instance = %id, %error, "{SKIPPED}");
                Ok(())
            }
            followed => followed,
        }
    }

    async fn follow_batch(&self, id: BatchId) -> Result<(), BatchError> {
        let record = match self.batches().record_by_id(id).await {
            Err(BatchError::NotFound) => return Ok(()),
            Err(BatchError::Store(error @ StoreError::Corrupt { .. })) => {
                tracing::error!(batch = %id, %error, "{SKIPPED}");
                return Ok(());
            }
            found => found?,
        };
        for sender in &record.senders {
            let state = crate::batch::definition::store::state_for_part(&record, sender.instance);
            self.instances().follow_part(sender.instance, id, state);
        }
        Ok(())
    }
}
