//! Validation and creation of batches.

use std::sync::Arc;

use rustc_hash::FxHashSet;
use zajil_model::batch::{Batch, DEFAULT_ROW_TTL_SECONDS, MAX_INSTANCES, START_TOLERANCE};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::message::limits::{check_due, check_template, check_ttl};
use zajil_model::time::Timestamp;
use zajil_storage::WriteResult;

use super::record::{BatchRecord, Progress, Sender};
use super::{BatchError, BatchShared, BatchView, Batches, NewBatch, notify, store};

/// Maximum length of a name, in characters.
const MAX_NAME: usize = 255;

/// Maximum number of variables that a batch sets for all its rows.
const MAX_VARIABLES: usize = 100;

pub(super) fn field(field: &'static str, message: impl Into<String>) -> BatchError {
    BatchError::Field {
        field,
        message: message.into(),
    }
}

pub(super) fn check(new: &NewBatch, now: Timestamp) -> Result<(), BatchError> {
    if new.name.trim().is_empty() {
        return Err(field("name", "The name field is required."));
    }
    if new.name.chars().take(MAX_NAME + 1).count() > MAX_NAME {
        return Err(field(
            "name",
            "The name field must not be greater than 255 characters.",
        ));
    }
    let mut ids = FxHashSet::default();
    if !new.instances.iter().all(|instance| ids.insert(instance.id)) {
        return Err(field(
            "instances",
            "The instances field has a duplicate value.",
        ));
    }
    if !(1..=MAX_INSTANCES).contains(&new.instances.len()) {
        return Err(field(
            "instances",
            "The instances field must have between 1 and 100 items.",
        ));
    }
    if new.text.channel_template.is_none() && !new.text.is_file_alone() {
        check_template(&new.text.content).map_err(|fault| field("content", fault))?;
    }
    if new.text.variables.len() > MAX_VARIABLES {
        let message = "The template variables field must not have more than 100 items.";
        return Err(field("template_variables", message));
    }
    if let Some(ttl) = new.ttl_seconds {
        check_ttl(i64::from(ttl)).map_err(|fault| field("ttl", fault))?;
    }
    if let Some(at) = new.start_at {
        let ttl = new.ttl_seconds.unwrap_or(DEFAULT_ROW_TTL_SECONDS);
        check_due("start_at", at, ttl, now).map_err(|fault| field("start_at", fault))?;
    }
    check_end(new.rules.end_at, new.start_at, now)
}

/// Refuses a start that would send stored rows at once, although a time was meant.
pub(super) fn check_not_past(
    start_at: Option<Timestamp>,
    now: Timestamp,
) -> Result<(), BatchError> {
    if start_at.is_some_and(|at| at + START_TOLERANCE < now) {
        let message = "The start at field is in the past: check its day and its time zone. To send \
                       at once, start the batch.";
        return Err(field("start_at", message));
    }
    Ok(())
}

pub(super) fn check_end(
    end_at: Option<Timestamp>,
    start_at: Option<Timestamp>,
    now: Timestamp,
) -> Result<(), BatchError> {
    if end_at.is_some() && end_at <= start_at.max(Some(now)) {
        return Err(field(
            "end_at",
            "The end at field must be in the future, and after the start: change or remove it.",
        ));
    }
    Ok(())
}

impl NewBatch {
    pub(super) fn into_record(
        self,
        id: BatchId,
        account: AccountId,
        now: Timestamp,
    ) -> BatchRecord {
        let senders = self.instances.iter().map(|instance| Sender::of(instance));
        BatchRecord {
            id,
            account,
            senders: senders.collect(),
            name: self.name,
            text: self.text,
            ttl_seconds: self.ttl_seconds.unwrap_or(DEFAULT_ROW_TTL_SECONDS),
            start_at: self.start_at,
            deadline: self.deadline,
            duplicates: self.duplicates,
            on_ambiguous: self.on_ambiguous,
            country: self.country,
            recipient_column: self.recipient_column,
            life: Batch::draft(now),
            has_zones: self.rules.needs_zones(),
            is_spread: true,
            rules: self.rules,
            pause_cause: None,
            retry_of: None,
            copying: None,
            exclude: self.exclude,
        }
    }
}

impl Batches {
    /// Creates a batch as a draft.
    ///
    /// # Errors
    /// `Field` if a field is invalid.
    pub async fn create(&self, account: AccountId, new: NewBatch) -> Result<BatchView, BatchError> {
        let now = self.0.ports.clock.now();
        check(&new, now)?;
        let record = new.into_record(self.0.ports.ids.allocate().await?, account, now);
        let id = record.id;
        match self.store().write(store::new_rows(&record)).await? {
            WriteResult::Applied => {}
            WriteResult::Conflict { .. } => return Err(BatchError::unavailable("the id is taken")),
        }
        notify::upload_file(&self.0.ports, &record);
        let mono = self.0.ports.clock.mono();
        let draft = BatchShared::new(Arc::new(record), Progress::default(), mono);
        match self.find(account, id).await {
            Ok(open) => self.view(&open.shared).await,
            // Another node owns the batch, and starts its actor when the batch has work.
            Err(BatchError::Moved) => self.view(&draft).await,
            Err(error) => Err(error),
        }
    }
}
