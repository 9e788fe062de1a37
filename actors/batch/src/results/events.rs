//! Events for the account of a batch: changes of its state, and progress. Also logs that rows have
//! expired.

use std::fmt;
use std::time::Duration;

use zajil_actors_records::audit::{AuditLine, AuditLog};
use zajil_actors_records::feed::Feed;
use zajil_actors_records::feed::events::{AccountEvent, BatchReport};
use zajil_actors_runtime::metrics::Metrics;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::auto_pause::PauseCause;
use zajil_model::message::lifecycle::Status;
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::{RowWrite, StatusCounts, StoreError, Totals, WriteResult};
use zajil_tasks::boxed;

use crate::rows::counts::{settled, unsettled};

/// Minimum interval between two events about the progress of a batch.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// Adds events to the change feed of an account. Neither method waits for another node.
#[boxed]
pub trait BatchEvents: Send + Sync + fmt::Debug {
    /// Writes the rows of a batch, and its new state as an event: both or neither.
    async fn write_change(
        &self,
        record: &BatchRecord,
        event: &AccountEvent,
        rows: Vec<RowWrite>,
    ) -> Result<WriteResult, StoreError>;

    /// If the node ends at once, the event is lost, and the next one reports the progress.
    fn write_progress(&self, record: &BatchRecord, event: &AccountEvent);
}

/// Also records an automatic pause in the log of the node, the metrics and the audit log.
#[derive(Debug)]
pub struct BatchReporter {
    pub feed: Feed,
    pub audit_log: AuditLog,
    pub metrics: Metrics,
}

#[boxed]
impl BatchEvents for BatchReporter {
    async fn write_change(
        &self,
        record: &BatchRecord,
        event: &AccountEvent,
        rows: Vec<RowWrite>,
    ) -> Result<WriteResult, StoreError> {
        let writer = (record.id.shard(), record.account);
        let written = self.feed.write_with(writer, event, rows).await?;
        if let Some((cause, at)) = record.pause_cause().zip(record.life().paused_since)
            && written == WriteResult::Applied
        {
            self.on_paused(record, cause, at).await;
        }
        Ok(written)
    }

    fn write_progress(&self, record: &BatchRecord, event: &AccountEvent) {
        self.feed.write_soon(record.account, event);
    }
}

impl BatchReporter {
    async fn on_paused(&self, record: &BatchRecord, cause: PauseCause, at: Timestamp) {
        let (batch, rule) = (record.id, cause.shown_rule().label());
        let failure = cause.failure.map(|failure| failure.reason.label());
        let code = cause.failure.map(|failure| failure.code);
        tracing::warn!(account = %record.account, %batch, rule, failure, code, "a campaign has paused by itself");
        self.metrics.batch_paused(cause.shown_rule());
        let line = AuditLine {
            at,
            actor: "system".to_owned(),
            actor_name: None,
            action: "batch.paused".to_owned(),
            subject: batch.to_string(),
            address: None,
            detail: Some(rule.to_owned()),
        };
        if let Err(error) = self.audit_log.append(record.account, &line).await {
            tracing::warn!(%batch, %error, "cannot write to the audit log");
        }
    }
}

pub(crate) struct BatchReports {
    /// Messages by status, as last counted.
    counts: Option<StatusCounts>,
    skipped: u64,
    reported: Option<StatusCounts>,
    reported_at: Mono,
    has_logged_expiry: bool,
}

impl BatchReports {
    pub(crate) const fn new(now: Mono) -> Self {
        Self {
            counts: None,
            skipped: 0,
            reported: None,
            reported_at: now,
            has_logged_expiry: false,
        }
    }

    /// Adopts new counts. Returns an event if there is progress and [`PROGRESS_INTERVAL`] has
    /// passed since the last event.
    pub(crate) fn on_counted(
        &mut self,
        totals: &Totals,
        record: &BatchRecord,
        total: u64,
        now: Mono,
    ) -> Option<AccountEvent> {
        (self.counts, self.skipped) = (Some(totals.all), totals.failures.skipped());
        self.log_expiry(record, &totals.all);
        let is_due = now.since(self.reported_at) >= PROGRESS_INTERVAL;
        if !is_due || self.reported == self.counts {
            return None;
        }
        (self.reported, self.reported_at) = (self.counts, now);
        Some(self.event(record, false, total))
    }

    /// Waits until no row is left, because a large batch needs seconds to settle its expired rows.
    fn log_expiry(&mut self, record: &BatchRecord, counts: &StatusCounts) {
        let expired = counts[Status::Expired as usize];
        if expired > 0 && unsettled(counts) == 0 && !self.has_logged_expiry {
            self.has_logged_expiry = true;
            let (account, batch, messages) = (record.account, record.id, settled(counts));
            tracing::warn!(%account, %batch, expired, messages, "messages of a campaign have expired unsent");
        }
    }

    /// `total` is the number of the batch's messages.
    pub(crate) fn event(&self, record: &BatchRecord, is_start: bool, total: u64) -> AccountEvent {
        AccountEvent::Batch(Box::new(BatchReport {
            batch: record.id,
            state: record.life().state,
            is_start,
            total,
            counts: self.counts,
            skipped: self.skipped,
            pause: record.pause_cause(),
            refused_start: record.life().refused_start(),
            is_refused_by_edit: record.is_refused_by_edit(),
            has_missed_start: record.has_missed_start(),
            replaced_by: record.replaced_by(),
        }))
    }
}
