//! Ends the hold, and confirms batches. A dry run is a release that stores nothing.
//!
//! Zajil does not know when a database snapshot was taken. So a release assumes that the queued
//! messages of a batch may have been sent at any time since the batch started.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;
use zajil_model::batch::retry::RETRY_WITHIN;
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::message::lifecycle::{MessageEvent, MessageState, Status};
use zajil_model::message::{Purpose, Queue};
use zajil_model::problem;
use zajil_model::restore::missing::MissingData;
use zajil_model::restore::{Fate, RestoreHold, Tally};
use zajil_model::time::Timestamp;
use zajil_storage::{Entry, MessageRecord};
use zajil_tasks::boxed;

use super::{Restore, RestoreError, rows};
use crate::batch::{BatchRecord, part_state};
use crate::instance::restore_hold::WRITTEN_OFF;
use crate::instance::settle::Unsettled;
use crate::opt_outs::SuppressionSet;
use crate::runtime::EngineError;
use zajil_model::batch::machine::RestoreStep;

/// What a release does.
#[derive(Debug, Default)]
pub struct ReleasePlan {
    pub tally: Tally,
    /// Those that stay unconfirmed, and could still send or be retried.
    pub batches: BTreeMap<BatchId, UnconfirmedBatch>,
    /// Unsettled messages that no opt-out or erasure stops.
    pub waiting: usize,
    /// `None` unless the data comes from a snapshot of a database.
    pub missing: Option<MissingData>,
    /// Their recipients, and whether the release writes to them. Ten million take 300 MB.
    recipients: FxHashMap<u64, bool>,
    /// Whether the rows of a queue were due. Sending hours are too slow to ask for each row.
    due: FxHashMap<Queue, bool>,
    /// Batches of which an incomplete carry-over has brought only the rows. Nothing can send those.
    missing_batches: BTreeSet<BatchId>,
    resend: bool,
    now: Timestamp,
}

#[derive(Debug)]
pub struct UnconfirmedBatch {
    /// As it is before the release.
    pub record: BatchRecord,
    /// Rows that may have left by themselves.
    pub due: u64,
    /// Rows that wait for the confirmation. Of an ended batch, those that a retry might take.
    pub kept: u64,
}

impl Restore {
    #[boxed]
    pub async fn preview(&self, resend: bool) -> Result<ReleasePlan, RestoreError> {
        self.run(resend, false).await
    }

    /// Ends the hold. What may have left becomes `unknown`, unless `resend` is set.
    ///
    /// # Errors
    /// The hold stays, and the call can be repeated.
    #[boxed]
    pub async fn release(&self, resend: bool) -> Result<ReleasePlan, RestoreError> {
        if self.node.is_sending_held() && !resend {
            self.require_alone()?;
        }
        let restore = self.clone();
        let release = async move { Box::pin(restore.run(resend, true)).await };
        self.node.run_to_end(release).await?
    }

    /// Lets a batch send and be retried. `resend` is needed if people may get it twice for all that
    /// the store knows.
    #[boxed]
    pub async fn confirm(&self, record: &BatchRecord, resend: bool) -> Result<(), RestoreError> {
        let doubt = record.life().doubt.unwrap_or_default();
        if !resend && (doubt.is_retried || doubt.due.is_some()) {
            return Err(RestoreError::Refused(if doubt.is_retried {
                problem::retried_after_backup()
            } else {
                problem::sent_after_backup()
            }));
        }
        // The channel repeats the callbacks that nobody took during the outage.
        let counts = self.batches.counts(record).await?;
        let reported = [Status::Sent, Status::Delivered, Status::Read];
        let has_receipts = reported.iter().any(|status| counts[*status as usize] > 0);
        if !resend && has_receipts && record.life().started_at.is_none() {
            return Err(RestoreError::Refused(problem::started_after_backup()));
        }
        if doubt.due.is_some() {
            self.require_alone()?;
            for sender in &record.senders {
                let mut rows = Unsettled::of(sender.instance, Some(record.id));
                while let Some(page) = rows.next(&*self.node.store).await? {
                    self.mark_doubtful(sender.instance, &page).await?;
                }
            }
        }
        Ok(self.batches.restore(record, RestoreStep::Confirm).await?)
    }

    async fn run(&self, resend: bool, is_real: bool) -> Result<ReleasePlan, RestoreError> {
        let mut plan = ReleasePlan {
            resend,
            now: self.node.clock.now(),
            ..ReleasePlan::default()
        };
        for record in self.batches.unconfirmed().await? {
            let kept = self.rows_left(&record).await?;
            plan.batches.insert(
                record.id,
                UnconfirmedBatch {
                    record,
                    due: 0,
                    kept,
                },
            );
        }
        if let Some(hold) = self.instances.restore_hold().await? {
            if self.is_in_database() && !hold.is_import {
                let written_off = WRITTEN_OFF.row((), ()).get(&*self.node.store).await?;
                plan.missing = Some(written_off.unwrap_or_default());
            }
            for work in self.node.store.backlogs().await? {
                if let Some(batch) = work.queue.batch()
                    && part_state(&*self.node.store, batch, work.instance)
                        .await?
                        .is_none()
                {
                    plan.missing_batches.insert(batch);
                }
            }
            for instance in self.senders().await? {
                self.review(instance, hold, &mut plan, is_real).await?;
            }
            if is_real {
                self.end_hold(&plan).await?;
            }
        }
        plan.tally.people = plan.recipients.values().filter(|gets| **gets).count();
        plan.batches.retain(|_, batch| {
            batch.outlasts(resend) && (batch.kept > 0 || !batch.record.life().state.is_ended())
        });
        Ok(plan)
    }

    async fn rows_left(&self, record: &BatchRecord) -> Result<u64, RestoreError> {
        let statuses = if !record.life().state.is_ended() {
            Unsettled::STATUSES
        } else if self.node.clock.now() <= record.life().created_at + RETRY_WITHIN {
            [Status::Failed, Status::Expired, Status::Cancelled]
        } else {
            return Ok(0);
        };
        let counts = self.batches.counts(record).await?;
        Ok(statuses.iter().map(|status| counts[*status as usize]).sum())
    }

    async fn review(
        &self,
        instance: InstanceId,
        hold: RestoreHold,
        plan: &mut ReleasePlan,
        is_real: bool,
    ) -> Result<(), EngineError> {
        let mut unsettled = Unsettled::of(instance, None);
        while let Some(page) = unsettled.next(&*self.node.queries).await? {
            let Some(first) = page.first() else { continue };
            let opt_outs = self
                .opt_outs
                .list()
                .suppressions(first.chunk.account)
                .await?;
            let (mut unknown, mut repeated) = (Vec::new(), Vec::new());
            for record in page {
                match plan.add(hold, &record, &opt_outs) {
                    Fate::Unknown => unknown.push(record),
                    Fate::Repeat => repeated.push(record),
                    Fate::Keep => {}
                }
            }
            if is_real && self.node.ownership.owns(instance.shard()) {
                self.instances
                    .settle(instance, &unknown, |_| Some(MessageEvent::Unknown))
                    .await?;
                self.mark_doubtful(instance, &repeated).await?;
            }
        }
        Ok(())
    }

    /// If these messages do not leave again, they end as `unknown`. No retry takes them.
    async fn mark_doubtful(
        &self,
        instance: InstanceId,
        records: &[MessageRecord],
    ) -> Result<(), EngineError> {
        let mut states = Vec::new();
        for record in records {
            states.push((
                record.id(),
                MessageState {
                    doubtful: true,
                    ..record.state
                },
            ));
        }
        if !states.is_empty() {
            self.instances
                .append(instance, Entry::ImportedStates(states))
                .await?;
        }
        Ok(())
    }

    async fn end_hold(&self, plan: &ReleasePlan) -> Result<(), RestoreError> {
        let resend = plan.resend;
        // The messages of a shard that has left this node meanwhile may have been missed.
        if !resend && !self.instances.owns_every_shard() {
            return Err(EngineError::OutcomeUnknown.into());
        }
        for batch in plan.batches.values() {
            if batch
                .record
                .life()
                .doubt
                .is_some_and(|doubt| doubt.due.is_some() || doubt.is_imported)
            {
                self.batches
                    .restore(&batch.record, RestoreStep::Release { resend })
                    .await?;
            }
        }
        rows::delete_notes(&*self.node.store).await?;
        Ok(self.instances.end_hold().await?)
    }
}

impl ReleasePlan {
    /// The number of people that `waiting` is for.
    pub fn waiting_people(&self) -> usize {
        self.recipients.len()
    }

    /// Decides about a message, and counts it.
    fn add(
        &mut self,
        hold: RestoreHold,
        record: &MessageRecord,
        opt_outs: &SuppressionSet,
    ) -> Fate {
        let (message, queue) = (record.message(), record.chunk.queue);
        let batch = queue.batch().and_then(|id| self.batches.get_mut(&id));
        let was_due = match &batch {
            Some(batch) => *self
                .due
                .entry(queue)
                .or_insert_with(|| batch.record.was_due(queue.zone())),
            None => hold.was_due(&record.chunk, message),
        };
        let fate = match queue.batch() {
            Some(id) if self.missing_batches.contains(&id) => Fate::Unknown,
            _ => hold.fate(was_due, self.resend),
        };
        let mut leaves = fate != Fate::Unknown;
        self.tally.unknown += u64::from(!leaves);
        self.tally.repeated += u64::from(fate == Fate::Repeat);
        if let Some(batch) = batch {
            batch.due += u64::from(was_due);
            batch.kept = batch.kept.saturating_sub(u64::from(!leaves));
            leaves &= !batch.outlasts(self.resend);
        }
        leaves &= queue.batch().is_some() || message.expires_at(record.chunk.created_at) > self.now;
        let (to, purpose) = (
            &message.recipient,
            message.purpose.unwrap_or(Purpose::default_for(queue)),
        );
        let since = record.stored_since();
        let is_gone = opt_outs.is_erased(to, since) || opt_outs.has_left(to, since);
        if !opt_outs.suppresses(to, purpose) && !is_gone {
            self.waiting += 1;
            self.tally.to_send += u64::from(leaves);
            let person = to.duplicate_key().stable_hash() ^ record.chunk.account.get();
            *self.recipients.entry(person).or_default() |= leaves;
        }
        fate
    }
}

impl UnconfirmedBatch {
    fn outlasts(&self, resend: bool) -> bool {
        self.record
            .life()
            .doubt
            .is_some_and(|doubt| doubt.outlasts(resend))
    }
}
