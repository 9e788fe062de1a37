//! Makes a new draft of the rows of an ended batch that can be sent again.
//!
//! The batch keeps a list of its retries, which changes together with the creation of each. If the
//! copying of rows is interrupted, the next request continues it.

use serde::{Deserialize, Serialize};
use zajil_model::batch::audience::Audience;
use zajil_model::batch::retry::{Ending, MAX_RETRIES, RETRY_WITHIN, RetryOf, Selection};
use zajil_model::batch::{Batch, BatchCommand, BatchState};
use zajil_model::channel_template::TemplateSlots;
use zajil_model::id::{AccountId, BatchId, MessageId};
use zajil_model::message::Message;
use zajil_model::time::Timestamp;
use zajil_storage::{ListFilter, ListRequest, MessageQueries, MessageRecord, Table, WriteResult};

use super::copy::{CopiedRow, CopyRows};
use super::create::{check_end, check_not_past, field};
use super::record::{BatchRecord, Duplicates};
use super::{BLOCK_ROWS, BatchError, BatchView, Batches, notify, store};
use crate::rows::{TypedTable, Version};

/// Oldest first. Only the last may be a draft.
const RETRIES: TypedTable<BatchId, (), Vec<Retry>> =
    TypedTable::new(Table::Batches, "retries of a batch").prefixed("retries");

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Retry {
    batch: BatchId,
    selection: Selection,
}

/// What a retry would take.
#[derive(Debug)]
pub struct RetryPlan {
    /// In ascending order. Ten million take 80 MB.
    rows: Vec<MessageId>,
    /// When the last of the rows may be sent again.
    pub not_before: Timestamp,
    /// Without the instances that were deleted.
    source: BatchRecord,
    selection: Selection,
    earlier: Vec<Retry>,
    version: Version,
    /// A retry whose rows are not all copied.
    interrupted: Option<BatchId>,
}

impl RetryPlan {
    /// Includes those whose recipient has opted out.
    pub const fn rows(&self) -> usize {
        self.rows.len()
    }
}

impl Batches {
    /// Finds the rows for a retry, and stores nothing.
    ///
    /// # Errors
    /// `NotPossible` if the batch has not ended, is too old, or has a retry that is still a draft.
    pub async fn plan_retry(
        &self,
        (account, id): (AccountId, BatchId),
        endings: Vec<Ending>,
    ) -> Result<RetryPlan, BatchError> {
        let now = self.0.ports.clock.now();
        let source = self.source(account, id, now).await?;
        let (retries, version) = RETRIES.row(id, ()).get_with_version(self.store()).await?;
        let mut plan = RetryPlan {
            rows: Vec::new(),
            not_before: now,
            selection: Selection {
                endings,
                ended_by: now,
                generation: source
                    .retry_of
                    .map_or(1, |retry| retry.generation.saturating_add(1)),
            },
            source,
            earlier: retries.unwrap_or_default(),
            version,
            interrupted: None,
        };
        if let Some(last) = plan.earlier.pop() {
            let life = self.record(account, last.batch).await?.life;
            if life.takes_rows() {
                (plan.interrupted, plan.selection) = (Some(last.batch), last.selection);
            } else if life.state == BatchState::Draft {
                return Err(BatchError::NotPossible(format!(
                    "Batch {} is a retry of this batch: start it or cancel it.",
                    last.batch
                )));
            } else if life.started_at.is_some() {
                plan.earlier.push(last);
            }
        }
        self.find_rows(&mut plan).await?;
        Ok(plan)
    }

    /// Creates the retry as a sealed draft.
    ///
    /// # Errors
    /// `NotPossible` if the plan has no rows, `Field` if `start_at` is too early or too late.
    pub async fn retry(
        &self,
        plan: RetryPlan,
        start_at: Option<Timestamp>,
    ) -> Result<BatchView, BatchError> {
        let account = plan.source.account;
        let id = match plan.interrupted {
            Some(id) => id,
            None => self.create_retry(&plan, start_at).await?,
        };
        let progress = store::PROGRESS.row(id, ()).get(self.store()).await?;
        let copied = progress.and_then(|progress| progress.copied);
        let first = plan.rows.partition_point(|id| Some(*id) <= copied);
        for block in plan.rows[first..].chunks(BLOCK_ROWS) {
            let records = self.shown().messages(block).await?;
            // Check again: a failed message may have been delivered meanwhile.
            let records = records.into_iter().flatten();
            let rows = records.filter(|record| self.due_at(&plan, record).is_some());
            let rows = rows.map(|record| CopiedRow {
                source: record.id(),
                instance: record.chunk.instance,
                message: Message {
                    origin_at: Some(record.stored_since()),
                    ..record.message().clone()
                },
                zone: record.chunk.queue.zone(),
            });
            let rows = rows.collect();
            let (router, request) = (&self.0.ports.shard_router, CopyRows { account, id, rows });
            router.execute(id.shard(), request, self).await??;
        }
        Ok(self.command(account, id, BatchCommand::Seal).await?.view)
    }

    async fn source(
        &self,
        account: AccountId,
        id: BatchId,
        now: Timestamp,
    ) -> Result<BatchRecord, BatchError> {
        let (ports, mut source) = (&self.0.ports, self.record(account, id).await?);
        let state = source.life.state;
        if !state.is_ended() {
            return Err(BatchError::NotPossible(format!(
                "The batch is {state}. Let it finish, or cancel it, before you retry its rows."
            )));
        }
        // The rows of a retry that never started have gone back to the first batch.
        if let Some(retry) = source.retry_of.filter(|_| source.life.started_at.is_none()) {
            return Err(BatchError::NotPossible(format!(
                "This retry was cancelled before its start. Retry batch {} instead.",
                retry.batch
            )));
        }
        if now > not_after(&source) {
            return Err(too_old());
        }
        for sender in std::mem::take(&mut source.senders) {
            let instance = ports.directory.instance_of(account, sender.instance);
            source.senders.extend(instance.await?.map(|_| sender));
        }
        self.check_template(&source).await?;
        Ok(source)
    }

    /// Refuses rows whose stored parameters no longer fit their template.
    async fn check_template(&self, source: &BatchRecord) -> Result<(), BatchError> {
        let Some(sent) = source
            .text
            .channel_template
            .as_ref()
            .map(|sent| &sent.template)
        else {
            return Ok(());
        };
        let (directory, slots) = (&self.0.ports.directory, TemplateSlots::of(sent));
        for sender in &source.senders {
            let stored = directory
                .channel_templates(sender.instance, Some(&sent.name))
                .await?;
            let current = stored
                .iter()
                .find(|template| template.language == sent.language);
            if current
                .is_some_and(|template| !slots.has_same_variables(&TemplateSlots::of(template)))
            {
                let why = "The template has other variables now. Send the rows as a new batch: the \
                           report of this one lists them.";
                return Err(BatchError::NotPossible(why.to_owned()));
            }
        }
        Ok(())
    }

    pub async fn retries_of(&self, record: &BatchRecord) -> Result<Vec<BatchId>, BatchError> {
        if !record.life.state.is_ended() {
            return Ok(Vec::new());
        }
        let retries = RETRIES.row(record.id, ()).get(self.store()).await?;
        Ok(retries.iter().flatten().map(|retry| retry.batch).collect())
    }

    async fn find_rows(&self, plan: &mut RetryPlan) -> Result<(), BatchError> {
        let statuses: Vec<_> = plan.selection.statuses().collect();
        for status in statuses {
            let mut request = ListRequest {
                filter: ListFilter {
                    instances: plan.source.totals_filter().instances,
                    status: Some(status),
                    batch: Some(plan.source.id),
                    ..ListFilter::default()
                },
                before: None,
                skip: 0,
                limit: BLOCK_ROWS,
            };
            loop {
                let page = self.shown().list(request.clone()).await?;
                for record in &page.messages {
                    if let Some(due) = self.due_at(plan, record) {
                        plan.rows.push(record.id());
                        plan.not_before = plan.not_before.max(due);
                    }
                }
                let Some(next) = page.next else { break };
                request.before = Some(next);
            }
        }
        plan.rows.sort_unstable();
        plan.rows.dedup();
        Ok(())
    }

    /// Returns when a row may be sent again, if this retry takes it.
    fn due_at(&self, plan: &RetryPlan, record: &MessageRecord) -> Option<Timestamp> {
        let channels = self.0.ports.directory.channels();
        let resend = |failure| plan.source.advice(channels, failure).resend;
        let due_at = |selection: &Selection| selection.due_at(&record.state, resend);
        let is_taken = plan
            .earlier
            .iter()
            .any(|retry| due_at(&retry.selection).is_some());
        due_at(&plan.selection).filter(|_| !is_taken)
    }

    async fn create_retry(
        &self,
        plan: &RetryPlan,
        start_at: Option<Timestamp>,
    ) -> Result<BatchId, BatchError> {
        let (ports, source) = (&self.0.ports, &plan.source);
        let retry_of = check(plan, start_at)?;
        let mut rules = source.rules.clone();
        let now = ports.clock.now();
        rules.end_at = rules.end_at.filter(|end| *end > now);
        check_not_past(start_at, now)?;
        check_end(rules.end_at, start_at, now)?;
        let record = BatchRecord {
            rules,
            id: ports.ids.allocate().await?,
            start_at,
            deadline: None,
            // The upload of the first batch has decided about duplicates and exclusions.
            duplicates: Duplicates::Keep,
            exclude: Audience::default(),
            life: Batch::draft(ports.clock.now()),
            pause_cause: None,
            retry_of: Some(retry_of),
            ..source.clone()
        };
        let (batch, selection) = (record.id, plan.selection.clone());
        let mut retries = plan.earlier.clone();
        retries.push(Retry { batch, selection });
        let mut rows = store::new_rows(&record);
        let list = RETRIES.row(source.id, ());
        rows.push(list.replace(plan.version.clone(), &retries));
        if self.store().write(rows).await? != WriteResult::Applied {
            return Err(BatchError::Outdated);
        }
        notify::upload_file(ports, &record);
        Ok(batch)
    }
}

/// Refuses the start of a retry outside of its time.
pub(super) fn check_start(record: &BatchRecord, now: Timestamp) -> Result<(), BatchError> {
    match record.retry_of {
        Some(retry) if now < retry.not_before => Err(BatchError::NotPossible(format!(
            "WhatsApp asks for a wait before these people get the message again. Start this retry \
             at {} or later.",
            retry.not_before
        ))),
        Some(retry) if now > retry.not_after => Err(too_old()),
        _ => Ok(()),
    }
}

fn check(plan: &RetryPlan, start_at: Option<Timestamp>) -> Result<RetryOf, BatchError> {
    if plan.rows.is_empty() {
        let taken = plan.earlier.last().map(|retry| retry.batch);
        let taken = taken.map(|id| format!(" Batch {id} is an earlier retry."));
        return Err(BatchError::NotPossible(format!(
            "No row is left to send again.{} Failures that stay until you remove their cause are \
             taken only if `reasons` (`--reason`) names them, and `unknown` rows never.",
            taken.unwrap_or_default()
        )));
    }
    if plan.earlier.len() >= MAX_RETRIES {
        let why = format!("A batch can have {MAX_RETRIES} retries. Upload the rows to a new one.");
        return Err(BatchError::NotPossible(why));
    }
    let (not_before, not_after) = (plan.not_before, not_after(&plan.source));
    let has_wait = not_before > plan.selection.ended_by;
    if start_at.is_some_and(|at| (has_wait && at < not_before) || at > not_after) {
        let message = format!("The start at field must be from {not_before} to {not_after}.");
        return Err(field("start_at", message));
    }
    Ok(RetryOf {
        batch: plan.source.id,
        generation: plan.selection.generation,
        // Without a wait, the clock of another node must not delay the start.
        not_before: if has_wait {
            not_before
        } else {
            plan.source.life.created_at
        },
        not_after,
    })
}

fn not_after(source: &BatchRecord) -> Timestamp {
    let own = source.life.created_at + RETRY_WITHIN;
    source.retry_of.map_or(own, |retry| retry.not_after)
}

fn too_old() -> BatchError {
    let days = RETRY_WITHIN.as_secs() / 86_400;
    BatchError::NotPossible(format!(
        "A retry must start within {days} days of the first batch. Upload the rows to a new one."
    ))
}
