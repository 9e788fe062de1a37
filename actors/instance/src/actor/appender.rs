//! Appends attempts and outcomes of an instance actor to the log, and collects the results.
//!
//! If more content may still join an append, a timer starts the append later. When the result of an
//! append arrives, the actor is woken only if it waits for that result, or if the append has
//! failed. So the actor can stay asleep between two submissions while attempts and outcomes are
//! recorded.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use ractor::ActorRef;
use tokio::sync::oneshot;
use zajil_actors_runtime::timer::{Wake, WakeRequests};
use zajil_model::cluster::lease::shard::Claim;
use zajil_model::id::{Epoch, MessageId};
use zajil_model::message::lifecycle::Outcome;
use zajil_model::time::Mono;
use zajil_storage::{Append, Entry, RowWrite, StoreError};

use crate::actor::InstanceMsg;
use crate::actor::actor_context::ActorContext;
use crate::actor::handle::InstanceHandle;
use crate::actor::paced_outbox::PreparedMessage;
use crate::actor::requests::answer;
use crate::context::InstanceContext;

/// Content of one append, with the data for processing its result.
#[derive(Default)]
pub(super) struct AppendContent {
    /// Attempts and outcomes, in order.
    pub(super) outcomes: Vec<Outcome>,
    /// Messages whose attempts are in the append.
    pub(super) prepared: Vec<PreparedMessage>,
    /// Whether the attempts are claims, because the channel cannot detect repeated ids.
    pub(super) claimed: bool,
    /// Messages that leave their queue with the outcomes in the append.
    pub(super) ends: Vec<MessageId>,
    /// Claims whose outcomes are in the append.
    pub(super) resolved_claims: Vec<Claim>,
    /// Callers that wait until the outcomes are durable.
    pub(super) waiting: Vec<oneshot::Sender<()>>,
    /// What is noted beside the outcomes, such as channel ids. After a failure, only callers that
    /// wait report it again.
    pub(super) rows: Vec<RowWrite>,
    /// Messages whose acknowledgement and channel id are both in the append.
    pub(super) confirms: Vec<MessageId>,
    pub(super) checkpoint: Option<RowWrite>,
    /// When the append has to start. If `None`, the time is set after the actor has processed the
    /// current mailbox message.
    pub(super) due: Option<Mono>,
    /// Whether the store may delay the append, so that several share one write.
    pub(super) can_wait: bool,
}

pub(super) struct AppendResult {
    /// If the append failed, the outcomes in `content` are appended again.
    pub(super) content: Box<AppendContent>,
    pub(super) result: Result<(), StoreError>,
}

/// Shared by the actor, the timer and the callbacks of the store.
pub(super) struct Appender {
    /// Weak, because the timer may hold the appender even after the node has stopped. A strong
    /// reference would then keep the context of the node in memory.
    context: Weak<InstanceContext>,
    myself: ActorRef<InstanceMsg>,
    handle: Arc<InstanceHandle>,
    /// Epoch (ownership period of the shard) in which the actor started. The actor must not write
    /// in a later epoch.
    epoch: Epoch,
    /// Append that was left to the timer. Locked while the timer starts it, so that the actor
    /// cannot start a later append first.
    delayed: Mutex<DelayedAppend>,
    results: Mutex<ResultQueue>,
}

#[derive(Default)]
struct DelayedAppend {
    content: Option<Box<AppendContent>>,
    wakes: WakeRequests,
}

#[derive(Default)]
struct ResultQueue {
    written: Vec<AppendResult>,
    /// Number of appends whose results the actor has not taken.
    pending: usize,
    /// Whether the actor waits for the next result.
    awaited: bool,
}

impl Appender {
    pub(super) fn new(me: &ActorContext, epoch: Epoch) -> Self {
        Self {
            context: Arc::downgrade(&me.context),
            myself: me.myself.clone(),
            handle: Arc::clone(&me.handle),
            epoch,
            delayed: Mutex::default(),
            results: Mutex::default(),
        }
    }

    /// Starts an append. `confirm` gets the result before the actor does.
    pub(super) fn append(
        self: &Arc<Self>,
        mut content: Box<AppendContent>,
        confirm: impl FnOnce(&Result<(), StoreError>) + Send + 'static,
    ) {
        let Some(context) = self.context.upgrade() else {
            return;
        };
        let (node, shard) = (&context.node, self.handle.shard());
        let current = node
            .clocks
            .epoch(shard)
            .filter(|epoch| *epoch == self.epoch);
        let epoch = current.unwrap_or_default();
        let mut entries = vec![Entry::Outcomes(content.outcomes.clone())];
        let statuses = context
            .take_statuses(shard, epoch)
            .and_then(|group| group.close(&context.status_groups));
        let (statuses, finish_statuses) = statuses.unzip();
        entries.extend(statuses.unwrap_or_default());
        let mut rows = std::mem::take(&mut content.rows);
        rows.extend(content.checkpoint.take());
        if !rows.is_empty() {
            entries.push(Entry::Rows(rows));
        }
        let append = Append {
            shard,
            epoch,
            entries,
        };
        // In a cluster, every write is a request to the database. There, an append is urgent only if
        // a single message waits for it, or attempts that are not recorded as early as claims.
        let claimed = content.claimed;
        let has_time = |message: &PreparedMessage| claimed && message.ready.queue.batch().is_some();
        let can_wait = content.can_wait
            || (!node.ownership.is_alone() && content.prepared.iter().all(has_time));
        let appender = Arc::clone(self);
        let done = move |result: Result<(), StoreError>| {
            confirm(&result);
            if let Some(finish) = finish_statuses {
                finish(result.is_ok());
            }
            appender.on_result(content, result);
        };
        self.results.lock().pending += 1;
        if claimed {
            append_claims(&context, append, can_wait, done);
        } else if can_wait {
            node.store.append_soon(append, Box::new(done));
        } else {
            node.store.append(append, Box::new(done));
        }
    }

    /// Leaves an append to the timer, which starts it when it is due.
    pub(super) fn delay(self: &Arc<Self>, content: Box<AppendContent>, due: Mono) {
        let mut delayed = self.delayed.lock();
        delayed.content = Some(content);
        self.request_wake(&mut delayed, due);
    }

    fn request_wake(self: &Arc<Self>, delayed: &mut DelayedAppend, due: Mono) {
        if delayed.wakes.needs_wake(due)
            && let Some(context) = self.context.upgrade()
        {
            context.append_timer.at(due, self.clone());
        }
    }

    /// Takes back the append that was left to the timer. Returns `None` if the timer has started
    /// it.
    pub(super) fn take_back(&self) -> Option<Box<AppendContent>> {
        self.delayed.lock().content.take()
    }

    /// Adds a result to the queue. Notifies the actor if it waits for a result, or if the append
    /// failed.
    fn on_result(&self, mut content: Box<AppendContent>, result: Result<(), StoreError>) {
        let failed = result.is_err();
        // Here and not in the actor, which may sleep until after the next status has arrived.
        if !failed
            && !content.confirms.is_empty()
            && let Some(context) = self.context.upgrade()
        {
            let mut counted = context.counted_reports.lock();
            content.confirms.iter().for_each(|id| counted.confirm(*id));
        }
        for reply in content.waiting.drain(..) {
            // After a failure, drop `reply` without an answer. The caller then repeats its request.
            if !failed {
                answer(reply, ());
            }
        }
        let awaited = {
            let mut results = self.results.lock();
            results.written.push(AppendResult { content, result });
            std::mem::take(&mut results.awaited)
        };
        if awaited || failed {
            // Ignore an error: if the actor has stopped, the next one reads the outcomes from the
            // store.
            drop(self.myself.cast(InstanceMsg::AppendFinished));
        }
    }

    /// Moves the results that have arrived to `taken`, which must be empty.
    pub(super) fn take_results(&self, taken: &mut Vec<AppendResult>) {
        let mut results = self.results.lock();
        results.awaited = false;
        std::mem::swap(&mut results.written, taken);
        results.pending -= taken.len();
    }

    /// Returns `true` if a result has already arrived. Otherwise, requests a notification of the
    /// next one.
    pub(super) fn await_result(&self) -> bool {
        let mut results = self.results.lock();
        results.awaited = results.written.is_empty();
        !results.awaited
    }

    /// Whether a result has arrived that the actor has not taken.
    pub(super) fn has_results(&self) -> bool {
        !self.results.lock().written.is_empty()
    }

    /// Whether the actor has taken the results of all appends.
    pub(super) fn is_idle(&self) -> bool {
        self.results.lock().pending == 0
    }
}

/// Appends claims, and measures the time until every later owner is certain to see them.
fn append_claims(
    context: &InstanceContext,
    append: Append,
    can_wait: bool,
    done: impl FnOnce(Result<(), StoreError>) + Send + 'static,
) {
    let (clock, meters) = (
        context.node.clock.clone(),
        context.node.metrics.claims.clone(),
    );
    let begun = clock.mono();
    let timed = move |result: Result<(), StoreError>| {
        meters.append_finished(clock.mono().since(begun), result.is_ok());
        done(result);
    };
    if can_wait {
        context
            .node
            .store
            .append_claim_soon(append, Box::new(timed));
    } else {
        context.node.store.append_claim(append, Box::new(timed));
    }
}

impl Wake for Appender {
    fn wake(self: Arc<Self>) {
        let Some(now) = self
            .context
            .upgrade()
            .map(|context| context.node.clock.mono())
        else {
            return;
        };
        let mut delayed = self.delayed.lock();
        delayed.wakes.on_wake(now);
        let due = delayed.content.as_ref().and_then(|content| content.due);
        match due {
            None => {}
            Some(due) if due > now => self.request_wake(&mut delayed, due),
            // That turn starts the append, so that the reports share it.
            Some(_) if self.handle.wake_for_reports() => {}
            Some(_) => {
                if let Some(content) = delayed.content.take() {
                    self.append(content, |_| {});
                }
            }
        }
    }
}
