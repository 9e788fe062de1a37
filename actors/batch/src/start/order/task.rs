//! The task in which the actor of a batch carries out its order.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::batch::machine::{Event, OrderStep};
use zajil_model::batch::order::{Order, Source, Start};
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::problem::{self, Problem};
use zajil_model::time::backoff::Backoff;
use zajil_tasks::AbortOnDrop;

use crate::types::BatchError;
use crate::{BatchShared, Batches};

/// Pauses after a failed attempt. The next one goes on at the bookmark, so it costs little.
const AFTER_FAILURE: Backoff =
    Backoff::doubling(Duration::from_millis(250), Duration::from_secs(10));

/// A copy without an order counts as abandoned if it stores no block for this long. A node that
/// still runs it stores several a second.
const ABANDONED_AFTER: Duration = Duration::from_secs(10);

/// Dropping it ends the task.
pub(crate) struct OrderTask {
    /// Whether the task only waits to give an abandoned copy an order.
    adopts: bool,
    task: AbortOnDrop<()>,
}

struct Worker {
    batches: Batches,
    shared: Arc<BatchShared>,
}

impl Batches {
    /// Begins the task that the batch needs. A copy is not aborted when its batch is cancelled,
    /// because the cancel must cover the block that is being stored.
    pub(crate) fn follow_order(&self, shared: &Arc<BatchShared>, running: &mut Option<OrderTask>) {
        let record = shared.record();
        let adopts = record.open_order().is_none();
        running.take_if(|old| old.task.is_finished() || (old.adopts && !adopts));
        let has_work = record.life().doubt.is_none() && (!adopts || record.lacks_order());
        if has_work && running.is_none() {
            let worker = Worker {
                batches: self.clone(),
                shared: Arc::clone(shared),
            };
            let task = AbortOnDrop::new(self.0.ports.tracker.spawn(async move {
                if adopts {
                    Box::pin(worker.adopt()).await;
                } else {
                    Box::pin(worker.run()).await;
                }
            }));
            *running = Some(OrderTask { adopts, task });
        }
    }
}

impl Worker {
    async fn run(&self) {
        let (account, mut failures) = (self.shared.record().account, 0);
        let source = self
            .shared
            .record()
            .open_order()
            .map(|order| order.source.clone());
        loop {
            let record = self.shared.record();
            let Some(order) = record.open_order() else {
                break;
            };
            let error = match Box::pin(self.attempt(&record, order)).await {
                Err(error) if is_final(&error) => {
                    let (why, cancels) = (error.into(), !order.is_addition());
                    self.apply(&record, OrderStep::Fail { why, cancels })
                        .await
                        .err()
                }
                attempt => attempt.err(),
            };
            if let Some(error) = error {
                self.note(&record, error);
                failures += 1;
                tokio::time::sleep(AFTER_FAILURE.pause(failures)).await;
                self.shared.order.lock().error = None;
            }
        }
        if let Some(Source::List(list)) = source {
            self.batches
                .0
                .ports
                .orders
                .delete_list(account, &list)
                .await;
        }
    }

    async fn attempt(&self, record: &BatchRecord, order: &Order) -> Result<(), BatchError> {
        let (batches, clock) = (&self.batches, &self.batches.0.ports.clock);
        let (began_at, was_held) = (clock.now(), batches.0.ports.instances.is_sending_held());
        let mut report = batches.copy(record, order).await?;
        report.is_whole = order.seals && order.replaces.is_none() && order.source != Source::Retry;
        // Kept rows and inherited definitions are only judged by a check. After a restore, the
        // contacts may be outdated until sending is released.
        let is_fresh = report.before.rows_received == 0
            && !was_held
            && record.inherited.is_empty()
            && matches!(order.source, Source::Audience(None, _) | Source::List(_));
        self.shared.order.lock().finish(report, began_at);
        if order.start != Start::Separate {
            Box::pin(batches.review_before_sending(record.account, record.id)).await?;
        }
        let is_cancelled = self.shared.record().open_order().is_none();
        if let Some(old) = order.replaces.filter(|_| !is_cancelled) {
            batches.displace(record, old).await?;
        }
        let finish = OrderStep::Finish {
            checked_at: is_fresh.then_some(began_at),
            may_start: !order.is_addition(),
        };
        self.apply(record, finish).await
    }

    /// Waits until a copy without an order is abandoned, and then completes it.
    async fn adopt(&self) {
        while self.shared.record().lacks_order() {
            let before = *self.shared.progress.lock();
            tokio::time::sleep(ABANDONED_AFTER).await;
            let record = self.shared.record();
            let is_idle =
                before == *self.shared.progress.lock() && self.shared.upload.try_lock().is_ok();
            if is_idle
                && record.lacks_order()
                && let Err(error) = Box::pin(self.complete_abandoned(&record)).await
            {
                self.note(&record, error);
            }
        }
    }

    /// Nobody knows any more whether the batch should still be sent, so only a draft gets its rows.
    async fn complete_abandoned(&self, record: &BatchRecord) -> Result<(), BatchError> {
        let fail = |why| OrderStep::Fail { why, cancels: true };
        let place = |order| OrderStep::Place(Box::new(order), record.life().commands);
        let step = match (record.replaces(), record.copying().cloned()) {
            (Some(old), _) => {
                let old = self.batches.record(record.account, old).await?;
                if old.replaced_by() == Some(record.id) {
                    let now = self.batches.0.ports.clock.now();
                    let start_at = old.start_at().filter(|at| *at > now);
                    return self
                        .batches
                        .take_over(record, start_at, old.life().sealed)
                        .await;
                }
                fail(problem::replacement_unfinished(old.id))
            }
            _ if record.life().state != BatchState::Draft => fail(problem::copy_after_start()),
            _ if record.retry_of.is_some() => place(Order::retry()),
            (None, Some(audience)) if !audience.is_empty() => place(Order::addition(audience)),
            _ => fail(problem::list_gone()),
        };
        self.apply(record, OrderStep::Adopt(Box::new(step))).await
    }

    async fn apply(&self, record: &BatchRecord, step: OrderStep) -> Result<(), BatchError> {
        let event = Event::Order(step);
        self.batches
            .submit((record.account, record.id), 0, event)
            .await
            .map(drop)
    }

    /// A move of the batch, a command and an upload only delay the copy for a moment.
    fn note(&self, record: &BatchRecord, error: BatchError) {
        if !matches!(
            error,
            BatchError::Moved | BatchError::Outdated | BatchError::RowGap { .. }
        ) {
            tracing::warn!(batch = %record.id, %error, "cannot copy the rows of a campaign; retrying");
            self.shared.order.lock().error = Some(Problem::from(error));
        }
    }
}

/// Whether another attempt would fail in the same way.
const fn is_final(error: &BatchError) -> bool {
    matches!(
        error,
        BatchError::Field(_)
            | BatchError::NotPossible(_)
            | BatchError::NotFound
            | BatchError::WrongState(_)
            | BatchError::TakesNoRows
    )
}
