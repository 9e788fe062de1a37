//! Actor of one batch: executes commands, notifies the instances, and finishes the batch when all
//! messages are settled.
//!
//! The actor runs one job at a time. It passes the job's event to the
//! [state machine](zajil_model::batch::machine), stores the new state by compare-and-set, and then
//! notifies the instances. Jobs that arrive meanwhile wait. If another node has changed the batch,
//! the write fails, and the actor repeats the job with the stored state.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use zajil_actors_runtime::rows::Version;
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::batch::auto_pause::PauseCause;
use zajil_model::batch::machine::{Event, TemplateReview, Work};
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::Epoch;
use zajil_model::problem;
use zajil_model::time::Mono;
use zajil_storage::{RowWrite, StoreError, Totals, TotalsFilter, WriteResult};
use zajil_tasks::AbortOnDrop;

use super::watch::{BatchWatch, Samples};
use crate::commands::job::BatchJob;
use crate::commands::review::{ReviewTimes, read_review};
use crate::results::events::BatchReports;
use crate::results::outlook::Outlooks;
use crate::rows::counts::{settled, unsettled};
use crate::start::check::RunningCheck;
use crate::start::order::task::OrderTask;
use crate::types::{BatchError, BatchPorts};
use crate::{BatchHandle, BatchShared, Batches, BatchesInner};
use update::PendingUpdate;

mod update;

/// Maximum number of waiting commands: people repeat a command a few times, not more.
const MAX_QUEUED_COMMANDS: usize = 32;

/// If the batch has no work, its actor stops after this time without requests.
const IDLE_TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) enum BatchMsg {
    Command(BatchJob),
    /// Regular check, which the node requests every second.
    Tick,
    Counted(Result<Box<(Totals, Outlooks)>, BatchError>),
    TemplateRead(Result<TemplateReview, BatchError>),
    Stored(Box<PendingUpdate>, Result<WriteResult, StoreError>),
    /// The instances were notified, with this result. `None` if they need not know of the job.
    Notified(BatchJob, Option<Result<Barrier, EngineError>>),
}

pub(crate) struct BatchActor {
    pub(crate) ports: BatchPorts,
    /// Weak, because the batches own their actors.
    pub(crate) batches: Weak<BatchesInner>,
    /// Epoch (ownership period) of the shard when the batch was read.
    pub(crate) epoch: Epoch,
    pub(crate) shared: Arc<BatchShared>,
}

pub(crate) struct BatchActorState {
    /// Content of the batch's database row, as last read or written.
    stored: Version,
    /// An update is being stored, or instances are being notified.
    busy: bool,
    counting: bool,
    waiting: VecDeque<BatchJob>,
    /// When to notify the instances that have not confirmed; `None` if all have.
    notify_at: Option<Mono>,
    reports: BatchReports,
    watch: BatchWatch,
    check: Option<RunningCheck>,
    order: Option<OrderTask>,
    auto_retry: Option<AbortOnDrop<()>>,
    reviews: ReviewTimes,
    /// Why the batch must pause, as soon as the running job has ended.
    must_pause: Option<PauseCause>,
}

impl Actor for BatchActor {
    type Msg = BatchMsg;
    type State = BatchActorState;
    type Arguments = (Version, Option<Samples>);

    async fn pre_start(
        &self,
        _myself: ActorRef<BatchMsg>,
        (stored, samples): Self::Arguments,
    ) -> Result<BatchActorState, ActorProcessingErr> {
        let state = self.shared.record().life().state;
        // The previous actor may have stored an update without notifying the instances.
        let must_notify = !matches!(state, BatchState::Draft | BatchState::Finished);
        let (now, mut order) = (self.ports.clock.mono(), None);
        if let Some(batches) = self.batches.upgrade() {
            Batches(batches).follow_order(&self.shared, &mut order);
        }
        Ok(BatchActorState {
            stored,
            busy: false,
            counting: false,
            waiting: VecDeque::new(),
            notify_at: must_notify.then_some(now),
            reports: BatchReports::new(now),
            watch: BatchWatch::new(&self.shared.record(), samples, self.ports.clock.now()),
            check: None,
            order,
            auto_retry: None,
            reviews: ReviewTimes::default(),
            must_pause: None,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<BatchMsg>,
        message: BatchMsg,
        state: &mut BatchActorState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            // All instances may ask at once, and must not crowd out a pause.
            BatchMsg::Command(BatchJob {
                event: Event::EndWait(_),
                ..
            }) if !state.waiting.is_empty() => {}
            BatchMsg::Command(job) if state.busy => {
                if state.waiting.len() < MAX_QUEUED_COMMANDS {
                    state.waiting.push_back(job);
                } else {
                    let busy = BatchError::Unavailable(problem::too_many_batch_commands());
                    job.answer(Err(busy));
                }
            }
            BatchMsg::Command(job) => {
                self.begin(&myself, state, job, 0);
            }
            BatchMsg::Tick => self.on_tick(&myself, state),
            BatchMsg::Counted(totals) => self.on_counted(&myself, state, totals),
            BatchMsg::TemplateRead(read) => self.on_template_read(&myself, state, read),
            BatchMsg::Stored(change, written) => self.on_stored(&myself, state, *change, written),
            BatchMsg::Notified(job, barrier) => self.on_notified(&myself, state, job, barrier),
        }
        Ok(())
    }

    async fn post_stop(
        &self,
        _myself: ActorRef<BatchMsg>,
        state: &mut BatchActorState,
    ) -> Result<(), ActorProcessingErr> {
        state.check = None;
        state.auto_retry = None;
        self.shared.close().await;
        state.order = None;
        Ok(())
    }
}

impl BatchActor {
    /// Performs the regular check: repeats notifications, starts or ends the batch when it is time,
    /// checks its audience, counts its messages, makes its planned retry, or stops an idle actor.
    fn on_tick(&self, myself: &ActorRef<BatchMsg>, state: &mut BatchActorState) {
        if state.busy || state.counting {
            return;
        }
        let Some(batches) = self.follow_tasks(myself, state) else {
            return;
        };
        let record = self.shared.record();
        let (now, mono) = (self.ports.clock.now(), self.ports.clock.mono());
        let life = record.life();
        if (!life.takes_rows() || mono.since(self.shared.used_at()) >= IDLE_TIMEOUT)
            && let Ok(mut upload) = self.shared.upload.try_lock()
        {
            upload.forget();
        }
        if let Some(asks_channel) = state.reviews.begin(&record, now, mono) {
            self.read_template(myself, Arc::clone(&record), asks_channel);
        }
        if state.notify_at.is_some_and(|again| again <= mono) {
            return self.begin(myself, state, Event::NotifyAgain.into(), 0);
        }
        let is_busy = state.notify_at.is_some() || state.order.is_some();
        match record.work(now) {
            Work::TimeOut => self.begin(myself, state, Event::TimedOut.into(), 0),
            Work::CountRows => self.count(myself, state, record),
            Work::Retry => batches.follow_auto_retry(record, &mut state.auto_retry),
            // A start waits for the read of its template.
            _ if state.reviews.is_reading => {}
            Work::Start => self.begin(myself, state, Event::StartTime.into(), 0),
            Work::Nothing if !is_busy && self.is_idle(mono) => myself.stop(None),
            Work::Nothing | Work::Wait => {}
        }
    }

    /// Begins the check and the copy that the batch needs. `None` if the node is stopping.
    fn follow_tasks(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
    ) -> Option<Batches> {
        let batches = Batches(self.batches.upgrade()?);
        let handle = BatchHandle {
            epoch: self.epoch,
            actor: myself.clone(),
            shared: Arc::clone(&self.shared),
        };
        batches.follow_check(handle, &mut state.check);
        batches.follow_order(&self.shared, &mut state.order);
        Some(batches)
    }

    fn read_template(&self, myself: &ActorRef<BatchMsg>, record: Arc<BatchRecord>, asks: bool) {
        let (ports, myself) = (self.ports.clone(), myself.clone());
        self.ports.tracker.spawn(async move {
            let read = read_review(&ports, &record, asks).await;
            myself.send_message(BatchMsg::TemplateRead(read)).ok();
        });
    }

    fn on_template_read(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        read: Result<TemplateReview, BatchError>,
    ) {
        state.reviews.is_reading = false;
        match read {
            Ok(review) => {
                state.waiting.push_back(Event::TemplateRead(review).into());
                if !state.busy {
                    self.run_next(myself, state);
                }
            }
            Err(error) => tracing::warn!(%error, "cannot read the template of a campaign"),
        }
    }

    fn is_idle(&self, now: Mono) -> bool {
        now.since(self.shared.used_at()) >= IDLE_TIMEOUT && self.shared.upload.try_lock().is_ok()
    }

    fn count(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        record: Arc<BatchRecord>,
    ) {
        state.counting = true;
        let (ports, myself) = (self.ports.clone(), myself.clone());
        self.ports.tracker.spawn(async move {
            let counted = async {
                let outlooks = if BatchWatch::needs_outlooks(&record) {
                    Outlooks::ask(&ports, &record).await?
                } else {
                    Outlooks::default()
                };
                let totals = ports
                    .queries
                    .totals(TotalsFilter::of_batch(&record))
                    .await?;
                Ok(Box::new((totals, outlooks)))
            };
            myself.send_message(BatchMsg::Counted(counted.await)).ok();
        });
    }

    fn on_counted(
        &self,
        myself: &ActorRef<BatchMsg>,
        state: &mut BatchActorState,
        counted: Result<Box<(Totals, Outlooks)>, BatchError>,
    ) {
        state.counting = false;
        let (totals, outlooks) = match counted {
            Ok(counted) => *counted,
            Err(error) => {
                tracing::warn!(%error, "cannot count the messages of a campaign");
                return;
            }
        };
        let counts = totals.all;
        *self.shared.counts.lock() = counts;
        self.shared.results.lock().clone_from(&totals.results);
        let (now, accepted_rows) = (self.ports.clock.mono(), self.accepted_rows());
        let record = self.shared.record();
        let settled = settled(&counts);
        self.shared
            .rate
            .lock()
            .note(record.life().state, now, settled);
        let progress = state
            .reports
            .on_counted(&totals, &record, accepted_rows, now);
        let complete = counts.iter().sum::<u64>() >= accepted_rows;
        let batch = (&*record, self.ports.directory.channels());
        let cause = state.watch.judge(batch, &totals, &outlooks);
        // Without unsettled rows, the batch is about to end, or has nothing to lose.
        if unsettled(&counts) > 0
            && let Some(write) = state.watch.checkpoint(&record, self.ports.clock.now(), now)
        {
            self.write_samples(write);
        }
        if complete && unsettled(&counts) == 0 && !state.busy && record.life().sealed {
            self.begin(myself, state, Event::Settled.into(), 0);
        } else if cause.is_some() {
            state.must_pause = cause;
            if !state.busy {
                self.run_next(myself, state);
            }
        } else if let Some(event) = progress {
            self.ports.events.write_progress(&record, &event);
        }
    }

    /// Does not wait. If the write fails, the next actor goes on with older samples.
    fn write_samples(&self, write: RowWrite) {
        let rows = Arc::clone(&self.ports.rows);
        self.ports
            .tracker
            .spawn(async move { rows.write(vec![write]).await.ok() });
    }

    /// Number of rows that became messages.
    fn accepted_rows(&self) -> u64 {
        self.shared.progress.lock().accepted
    }
}
