//! Carries out one job of the actor: stores the changed batch, and then notifies the instances.

use std::sync::Arc;
use std::time::Duration;

use ractor::ActorRef;
use zajil_actors_runtime::rows::Version;
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::batch::BatchState;
use zajil_model::batch::machine::{Effects, Event, News};
use zajil_model::problem;
use zajil_storage::{StoreError, WriteResult};

use super::{BatchActor, BatchActorState, BatchMsg};
use crate::commands::job::BatchJob;
use crate::definition::{notify, store};
use crate::run::watch::SAMPLES;
use crate::types::BatchError;

/// Maximum number of attempts to update the stored batch while other nodes change it.
const MAX_UPDATE_ATTEMPTS: u32 = 5;

/// Delay before instances that have not confirmed are notified again.
const NOTIFY_RETRY_DELAY: Duration = Duration::from_secs(5);

/// An update that is being stored.
pub(crate) struct PendingUpdate {
    job: BatchJob,
    effects: Effects,
    bytes: Version,
    round: u32,
}

impl BatchActor {
    /// Determines what a job changes in the batch, and stores the changed batch.
    pub(super) fn begin(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        job: BatchJob,
        round: u32,
    ) {
        let (progress, now) = (*self.shared.progress.lock(), self.ports.clock.now());
        let answer = match self.shared.record().on(&job.event, progress, now) {
            Ok(Some(effects)) => return self.store(myself, state, job, effects, round),
            Ok(None) => Ok(Barrier::confirmed()),
            Err(rejection) => Err(rejection.into()),
        };
        job.answer(answer);
        self.run_next(myself, state);
    }

    fn store(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        job: BatchJob,
        effects: Effects,
        round: u32,
    ) {
        state.busy = true;
        let record = &effects.record;
        let row = store::BATCHES.row(record.account, record.id);
        let write = row.replace(state.stored.clone(), record);
        let bytes = write.value.clone();
        let mut writes = vec![write];
        writes.extend_from_slice(&job.other_rows);
        if effects.is_done {
            writes.push(store::active_row(record).delete());
        }
        let report = |news| {
            state
                .reports
                .event(record, news == News::Started, self.accepted_rows())
        };
        let event = effects.news.map(report);
        let change = Box::new(PendingUpdate {
            job,
            effects,
            bytes,
            round,
        });
        let (ports, myself) = (self.ports.clone(), myself.clone());
        self.ports.tracker.spawn(async move {
            let written = match &event {
                Some(event) => {
                    ports
                        .events
                        .write_change(&change.effects.record, event, writes)
                        .await
                }
                None => ports.rows.write(writes).await,
            };
            // Ignore an error: if the actor has stopped, the caller retries with the next actor.
            myself.send_message(BatchMsg::Stored(change, written)).ok();
        });
    }

    pub(super) fn on_stored(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        change: PendingUpdate,
        written: Result<WriteResult, StoreError>,
    ) {
        let PendingUpdate {
            job,
            effects,
            bytes,
            round,
        } = change;
        match written {
            Ok(WriteResult::Applied) => {
                state.stored = bytes;
                let (before, after) = (self.shared.record(), &effects.record);
                if after.life().state.is_ended()
                    && before.life().ended_at.is_none()
                    && before.life().started_at.is_some()
                {
                    self.write_samples(SAMPLES.row(after.id, ()).delete());
                }
                if let Some(batches) = self.batches.upgrade() {
                    batches.neighbours.lists.forget(&after.account);
                }
                *self.shared.record.write() = Arc::new(effects.record);
                self.follow_tasks(myself, state);
                self.notify(myself, state, job, effects.notifies_instances);
            }
            Ok(WriteResult::Conflict { key, .. })
                if job.other_rows.iter().any(|row| row.key == key) =>
            {
                job.answer(Err(BatchError::Outdated));
                self.run_next(myself, state);
            }
            Ok(WriteResult::Conflict {
                current: Some(current),
                ..
            }) if round < MAX_UPDATE_ATTEMPTS => {
                state.busy = false;
                match store::BATCHES.decode(&current) {
                    Ok(record) => {
                        state.stored = Some(current);
                        *self.shared.record.write() = Arc::new(record);
                        self.begin(myself, state, job, round + 1);
                    }
                    Err(error) => self.fail(myself, state, job, error.into()),
                }
            }
            Ok(WriteResult::Conflict {
                current: Some(_), ..
            }) => {
                let error = BatchError::Unavailable(problem::batch_contended());
                self.fail(myself, state, job, error);
            }
            Ok(WriteResult::Conflict { current: None, .. }) => {
                self.fail(myself, state, job, BatchError::NotFound);
            }
            Err(error) => self.fail(myself, state, job, error.into()),
        }
    }

    /// Stops the actor, because the stored state of the batch is unknown. The next actor reads it.
    fn fail(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        job: BatchJob,
        error: BatchError,
    ) {
        for waiting in state.waiting.drain(..) {
            waiting.answer(Err(error.clone()));
        }
        job.answer(Err(error));
        myself.stop(None);
    }

    fn notify(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        job: BatchJob,
        tells_instances: bool,
    ) {
        state.busy = true;
        let (ports, shared, myself) =
            (self.ports.clone(), Arc::clone(&self.shared), myself.clone());
        self.ports.tracker.spawn(async move {
            notify::after_block(&shared).await;
            let record = shared.record();
            if record.life().state == BatchState::Running {
                // Upload the file again if the channel has deleted it since the batch was created.
                notify::upload_file(&ports, &record);
            }
            // The instances of a finished batch have no rows left.
            let finished = record.life().state == BatchState::Finished;
            let barrier = if tells_instances && !finished {
                notify::notify_instances(&ports, &record).await
            } else {
                Ok(Barrier::confirmed())
            };
            if barrier == Ok(Barrier::confirmed()) && record.life().state == BatchState::Cancelled {
                // All instances have confirmed, so nothing is left to do after a restart.
                let delete = store::active_row(&record).delete();
                if let Err(error) = ports.rows.write(vec![delete]).await {
                    tracing::warn!(batch = %record.id, %error, "cannot remove a cancelled campaign from the unfinished ones");
                }
            }
            let notified = BatchMsg::Notified(job, tells_instances.then_some(barrier));
            // Ignore an error: if the actor has stopped, the caller retries with the next actor.
            myself.send_message(notified).ok();
        });
    }

    pub(super) fn on_notified(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        job: BatchJob,
        barrier: Option<Result<Barrier, EngineError>>,
    ) {
        if let Some(barrier) = &barrier {
            let again = self.ports.clock.mono() + NOTIFY_RETRY_DELAY;
            state.notify_at = (*barrier != Ok(Barrier::confirmed())).then_some(again);
        }
        let barrier = barrier.unwrap_or(Ok(Barrier::confirmed()));
        job.answer(barrier.map_err(|error| BatchError::Unavailable(error.into())));
        self.run_next(myself, state);
    }

    pub(super) fn run_next(&self, myself: &ActorRef<BatchMsg>, state: &mut BatchActorState) {
        state.busy = false;
        if let Some(cause) = state.must_pause.take() {
            self.begin(myself, state, Event::Pause(cause).into(), 0);
        } else if let Some(job) = state.waiting.pop_front() {
            self.begin(myself, state, job, 0);
        }
    }
}
