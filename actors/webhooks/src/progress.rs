//! Stored progress of a webhook endpoint: its position in the change feed, its retries and its last
//! failure.
//!
//! Only the owner of the endpoint writes the progress, but a write of a former owner may arrive
//! late. Some events are then posted again after the next restart, but none is lost. Every event
//! before a stored cursor was delivered or given up, or is among the stored or parked
//! retries.

use serde::{Deserialize, Serialize};
use zajil_actors_records::feed::FeedCursor;
use zajil_actors_runtime::rows::{
    Age, Export, Kept, OnErasure, Personal, Sweep, Sweeper, Swept, TypedTable,
};
use zajil_model::id::{AccountId, EndpointId};
use zajil_model::time::Timestamp;
use zajil_model::webhooks::DeliveryProgress;
use zajil_storage::{FEED_RETENTION, RowStore, RowWrite, StoreError, Table};

use super::event::EndpointEvent;
use super::gap::ReportedGap;
use super::list::EndpointList;
use super::post::ResponseSummary;
use super::record::EndpointRecord;
use super::resend_job::ResendJob;

/// The row lives as long as its endpoint. Only the error page in it expires.
pub const PROGRESS: TypedTable<EndpointId, (), EndpointProgress> = TypedTable::new(
    Table::EndpointProgress,
    "progress of a webhook endpoint",
    Kept::For(
        Age::StatedInRow,
        Sweeper::EachAccount(delete_old_error_pages),
    ),
    Personal::Yes(
        Export::HasTheOriginal,
        OnErasure::Stays("stored events are not rewritten"),
    ),
);

/// An attempt that the receiver did not accept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedAttempt {
    /// End of the attempt.
    pub at: Timestamp,
    #[serde(rename = "answer")]
    pub response: ResponseSummary,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndpointProgress {
    /// [`EndpointRecord::enabled_at`] when the progress was written.
    pub(super) enabled_at: Timestamp,
    pub(super) deliveries: DeliveryProgress<EndpointEvent, FeedCursor>,
    /// Time up to which all events were posted at least once. `None` before the first start, and
    /// if the stored progress lacks it.
    #[serde(default)]
    pub(super) posted_until: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) resend: Option<ResendJob>,
    /// The last failed attempt. Cleared by a successful attempt when no event waits to be posted
    /// again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) last_failure: Option<FailedAttempt>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) last_gap: Option<ReportedGap>,
}

impl EndpointProgress {
    /// Creates the progress of an endpoint that gets the events after `cursor`.
    pub(super) fn new(record: &EndpointRecord, cursor: FeedCursor) -> Self {
        Self {
            enabled_at: record.enabled_at,
            deliveries: DeliveryProgress::new(cursor),
            posted_until: None,
            resend: None,
            last_failure: None,
            last_gap: None,
        }
    }

    /// Returns the time of the position in the change feed, as far as it is known.
    pub(super) fn cursor_time(&self, record: &EndpointRecord) -> Timestamp {
        let written_at = self.deliveries.at.max(record.created_at);
        self.posted_until.unwrap_or(written_at)
    }

    /// Removes the error page of the last failure when it is older than the events in the change
    /// feed, because the page may repeat events. Returns whether a page was removed.
    pub(super) fn remove_old_response(&mut self, now: Timestamp) -> bool {
        self.last_failure
            .as_mut()
            .is_some_and(|FailedAttempt { at, response }| {
                let is_old_page = response.status.is_some() && now.since(*at) > FEED_RETENTION;
                is_old_page && !std::mem::take(&mut response.text).is_empty()
            })
    }

    pub(super) fn put(&self, id: EndpointId) -> RowWrite {
        PROGRESS.row(id, ()).put(self)
    }

    /// Returns `None` if the endpoint was deleted.
    pub(super) async fn load(
        store: &dyn RowStore,
        id: EndpointId,
    ) -> Result<Option<Self>, StoreError> {
        PROGRESS.row(id, ()).get(store).await
    }

    /// Applies what changed in the endpoint since the progress was written: events that it no
    /// longer selects are not sent again, and failures before it was enabled do not count.
    pub(super) fn adapt(&mut self, record: &EndpointRecord) {
        let retries = &mut self.deliveries.retries;
        retries.retain(|retry| record.wants(&retry.queued.event));
        if self.enabled_at != record.enabled_at {
            self.deliveries.forget_failures();
            self.last_failure = None;
        }
    }
}

/// Removes old error pages from the progress of disabled endpoints. An enabled endpoint does that
/// itself when it writes its progress.
fn delete_old_error_pages(sweep: Sweep<'_>, account: AccountId) -> Swept<'_> {
    Box::pin(async move {
        for record in EndpointList::read(sweep.store, account).await?.records {
            if !record.is_enabled()
                && let Some(mut progress) = EndpointProgress::load(sweep.store, record.id).await?
                && progress.remove_old_response(sweep.now)
            {
                sweep.store.write(vec![progress.put(record.id)]).await?;
            }
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use serde_json::Value;
    use zajil_actors_records::feed::FeedEvent;
    use zajil_actors_records::feed::events::{AccountEvent, BatchReport, EventCursor};
    use zajil_actors_runtime::rows::encode;
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};
    use zajil_model::batch::BatchState;
    use zajil_model::id::{BatchId, MessageId};
    use zajil_model::message::lifecycle::Status;
    use zajil_model::problem;
    use zajil_model::webhooks::{EventKind, QueuedEvent, Selection};
    use zajil_storage::{Cursor, StatusChange};

    use super::*;
    use crate::post::PostResult;
    use crate::record::example;
    use crate::testing::empty_queue;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    /// Progress with a status and an event of a batch as retries.
    fn progress(record: &EndpointRecord) -> EndpointProgress {
        let change = StatusChange {
            id: MessageId::new(42).unwrap(),
            status: Status::Sent,
            at: NOW,
        };
        let report = BatchReport {
            batch: BatchId::new(8).unwrap(),
            state: BatchState::Finished,
            is_start: false,
            total: 3,
            counts: Some([1; Status::COUNT]),
            skipped: 0,
            pause: None,
            refused_start: None,
            is_refused_by_edit: false,
            has_missed_start: false,
            replaced_by: None,
        };
        let finished = AccountEvent::Batch(Box::new(report));
        let mut queue = empty_queue(NOW);
        for event in [
            FeedEvent::Status(Cursor::default(), change),
            FeedEvent::Account(EventCursor::default(), finished),
        ] {
            let event = EndpointEvent {
                kind: event.kind().unwrap(),
                event,
                instance: None,
            };
            assert!(queue.resend(QueuedEvent { chat: None, event }, NOW));
        }
        let resend = ResendJob::new(NOW - Duration::from_secs(60), NOW);
        let failure = FailedAttempt {
            at: NOW,
            response: PostResult::none(&problem::server_slow(), Duration::ZERO).summary,
        };
        EndpointProgress {
            deliveries: queue.progress(),
            resend: Some(resend),
            last_failure: Some(failure),
            ..EndpointProgress::new(record, FeedCursor::default())
        }
    }

    #[test]
    fn error_page_is_removed_after_seven_days() {
        let mut progress = progress(&example(Selection::default()));
        progress.last_failure.as_mut().unwrap().response.status = Some(500);
        let (end, second) = (NOW + FEED_RETENTION, Duration::from_secs(1));

        let removed =
            [end, end + second, end + second].map(|now| progress.remove_old_response(now));

        assert_eq!(removed, [false, true, false]);
    }

    #[test]
    fn stored_progress_is_readable() {
        let progress = progress(&example(Selection::default()));

        let stored = PROGRESS
            .decode(&progress.put(id(1)).value.unwrap())
            .unwrap();

        assert_eq!(stored, progress);
    }

    /// Removes what version 0.2 does not store.
    fn as_released(value: &mut Value) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(as_released),
            Value::Object(fields) => {
                let is_retry = fields.contains_key("queued");
                fields.retain(|name, _| match name.as_str() {
                    "posted_until" | "parking" | "is_refusing" => false,
                    name => name != "since" || !is_retry,
                });
                fields.values_mut().for_each(as_released);
            }
            _ => {}
        }
    }

    #[test]
    fn progress_of_version_0_2_is_continued() {
        let record = example(Selection::default());
        let mut released = serde_json::to_value(progress(&record)).unwrap();
        as_released(&mut released);

        let stored = PROGRESS.decode(&encode(&released)).unwrap();

        assert_eq!(stored.deliveries.retry_count(), 2);
        assert_eq!(stored.cursor_time(&record), NOW);
    }

    #[test]
    fn enabled_endpoint_has_no_earlier_failures() {
        let mut record = example(Selection::default());
        let mut progress = progress(&record);
        record.enabled_at = NOW + Duration::from_secs(60);

        progress.adapt(&record);

        assert_eq!(progress.last_failure, None);
    }

    #[test]
    fn deselected_events_are_not_sent_again() {
        let mut progress = progress(&example(Selection::default()));
        let changed = example(Selection {
            events: BTreeSet::from([EventKind::BatchFinished]),
            ..Selection::default()
        });

        progress.adapt(&changed);

        let retries = progress.deliveries.retries.into_iter();
        let kinds: Vec<EventKind> = retries.map(|retry| retry.queued.event.kind).collect();
        assert_eq!(kinds, [EventKind::BatchFinished]);
    }

    #[test]
    fn stored_keys_stay_the_same() {
        let progress = PROGRESS.row(id(1), ()).key;
        assert_key(&progress, Table::EndpointProgress, &[ONE], &[]);
    }
}
