//! Validation and creation of batches.

use std::sync::Arc;

use rustc_hash::FxHashSet;
use zajil_model::batch::machine::Definition;
use zajil_model::batch::{
    BatchRecord, DEFAULT_ROW_TTL_SECONDS, MAX_INSTANCES, Progress, Sender, check_end,
};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::instance::Instance;
use zajil_model::message::limits::{MIN_TTL_SECONDS, check_due, check_template, check_ttl};
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage::{RowWrite, WriteResult};
use zajil_tasks::boxed;

use super::{notify, store};
use crate::types::{BatchError, BatchView, NewBatch};
use crate::{BatchShared, Batches};

/// Maximum length of a name, in characters.
const MAX_NAME: usize = 255;

/// Maximum number of variables that a batch sets for all its rows.
const MAX_VARIABLES: usize = 100;

fn check(new: &NewBatch, now: Timestamp) -> Result<(), BatchError> {
    if new.name.trim().is_empty() {
        return Err(problem::required().in_field("name").into());
    }
    if new.name.chars().take(MAX_NAME + 1).count() > MAX_NAME {
        return Err(problem::too_long(MAX_NAME).in_field("name").into());
    }
    let mut ids = FxHashSet::default();
    if !new.instances.iter().all(|instance| ids.insert(instance.id)) {
        return Err(problem::duplicate().in_field("instances").into());
    }
    if !(1..=MAX_INSTANCES).contains(&new.instances.len()) {
        return Err(problem::wrong_count_between(MAX_INSTANCES)
            .in_field("instances")
            .into());
    }
    if new.text.channel_template.is_none() && !new.text.is_file_alone() {
        check_template(&new.text.content)?;
    }
    if new.text.variables.len() > MAX_VARIABLES {
        return Err(problem::too_many(MAX_VARIABLES)
            .in_field("template_variables")
            .into());
    }
    if let Some(ttl) = new.ttl_seconds {
        check_ttl(i64::from(ttl))?;
    }
    if let Some(at) = new.start_at {
        check_due("start_at", at, new.ttl_or_default(), now)?;
    }
    Ok(check_end(new.rules.end_at, new.start_at, now)?)
}

impl NewBatch {
    fn ttl_or_default(&self) -> u32 {
        // A retry repeats this value as its own `ttl`, so it must be one that a request may have.
        let of_codes = self.text.code_ttl().map(|ttl| ttl.max(MIN_TTL_SECONDS));
        self.ttl_seconds
            .or(of_codes)
            .unwrap_or(DEFAULT_ROW_TTL_SECONDS)
    }

    fn into_record(
        self,
        id: BatchId,
        account: AccountId,
        senders: Vec<Sender>,
        now: Timestamp,
    ) -> BatchRecord {
        let definition = Definition {
            id,
            account,
            senders,
            ttl_seconds: self.ttl_or_default(),
            name: self.name,
            text: self.text,
            start_at: self.start_at,
            deadline: self.deadline,
            duplicates: self.duplicates,
            on_ambiguous: self.on_ambiguous,
            country: self.country,
            recipient_column: self.recipient_column,
            rules: self.rules,
            exclude: self.exclude,
        };
        BatchRecord::draft(definition, now)
    }
}

impl Batches {
    /// Creates a batch as a draft.
    ///
    /// # Errors
    /// `Field` if a field is invalid.
    #[boxed]
    pub async fn create(&self, account: AccountId, new: NewBatch) -> Result<BatchView, BatchError> {
        self.create_as(account, None, new).await
    }

    /// Like [`Self::create`]. Without an `id`, the batch gets a new one.
    #[boxed]
    pub async fn create_as(
        &self,
        account: AccountId,
        id: Option<BatchId>,
        new: NewBatch,
    ) -> Result<BatchView, BatchError> {
        let record = self.new_record(account, id, new).await?;
        let id = record.id;
        self.store_new(&record, Vec::new()).await?;
        let mono = self.0.ports.clock.mono();
        let draft = BatchShared::new(Arc::new(record), Progress::default(), mono);
        match self.find(account, id).await {
            Ok(open) => self.view(&open.shared).await,
            // Another node owns the batch, and starts its actor when the batch has work.
            Err(BatchError::Moved) => self.view(&draft).await,
            Err(error) => Err(error),
        }
    }

    /// Returns the id for a batch that is about to be created.
    pub async fn new_id(&self, reserved: Option<BatchId>) -> Result<BatchId, BatchError> {
        match reserved {
            Some(id) => Ok(id),
            None => Ok(self.0.ports.ids.allocate().await?),
        }
    }

    pub(crate) async fn new_record(
        &self,
        account: AccountId,
        id: Option<BatchId>,
        new: NewBatch,
    ) -> Result<BatchRecord, BatchError> {
        let now = self.0.ports.clock.now();
        check(&new, now)?;
        let senders = self.senders_of(account, &new.instances).await?;
        Ok(new.into_record(self.new_id(id).await?, account, senders, now))
    }

    /// Returns instances as senders, with the rates that they have in the store. Those of the
    /// caller may come from a cache, and a batch keeps its weights for good.
    pub(crate) async fn senders_of(
        &self,
        account: AccountId,
        named: &[Arc<Instance>],
    ) -> Result<Vec<Sender>, BatchError> {
        let stored = if named.len() > 1 {
            let ids = Vec::from_iter(named.iter().map(|instance| instance.id));
            self.0.ports.directory.instances_at(account, &ids).await?
        } else {
            // One instance gets all rows, whatever its weight.
            Vec::new()
        };
        let sender = |instance: &Arc<Instance>| {
            let current = stored.iter().find(|current| current.id == instance.id);
            Sender::of(current.unwrap_or(instance))
        };
        Ok(named.iter().map(sender).collect())
    }

    /// Stores the batch and the rows in `along` together, or nothing.
    pub(crate) async fn store_new(
        &self,
        record: &BatchRecord,
        along: Vec<RowWrite>,
    ) -> Result<(), BatchError> {
        let mut rows = store::new_rows(record);
        rows.extend(along);
        match self.store().write(rows).await? {
            WriteResult::Applied => {}
            WriteResult::Conflict { .. } => return Err(BatchError::Outdated),
        }
        notify::upload_file(&self.0.ports, record);
        Box::pin(self.link_by_exclusion(record)).await
    }
}
