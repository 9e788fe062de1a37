//! Queues of replies that wait for the log, one for each instance that has some.
//!
//! One task empties each queue. While it stores a group, the next one forms, so groups grow with the
//! load. A group is finished even if its callers have left.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::sync::oneshot;
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_model::intake::IntakeLoad;
use zajil_model::problem;

use super::Callbacks;
use super::reply::Reply;
use crate::runtime::EngineError;

/// Number of replies at which a group takes no further callback. A callback is never split.
const GROUP_REPLIES: usize = 1_000;

#[derive(Debug, Default)]
pub(super) struct Intakes(Mutex<FxHashMap<InstanceId, Intake>>);

/// Exists while its task runs.
#[derive(Debug, Default)]
struct Intake {
    waiting: VecDeque<(Vec<Reply>, Done)>,
    load: IntakeLoad,
}

type Done = oneshot::Sender<Result<(), EngineError>>;

/// Removes the queue of a task that has panicked. Its callers then get an error, and the next reply
/// starts a new task.
struct PanicGuard<'a>(&'a Intakes, InstanceId);

impl Drop for PanicGuard<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.0.lock().remove(&self.1);
        }
    }
}

impl Intakes {
    /// Returns the next group. If nothing waits, removes the queue.
    fn take_group(&self, instance: InstanceId) -> Option<(Vec<Reply>, Vec<Done>)> {
        let mut intakes = self.0.lock();
        let intake = intakes.get_mut(&instance)?;
        let (mut group, mut callers) = (Vec::new(), Vec::new());
        while group.len() < GROUP_REPLIES
            && let Some((replies, done)) = intake.waiting.pop_front()
        {
            group.extend(replies);
            callers.push(done);
        }
        if callers.is_empty() {
            intakes.remove(&instance);
            return None;
        }
        Some((group, callers))
    }
}

impl Callbacks {
    /// Returns when the replies are durable, or at once if too many wait. A stop word applies on this
    /// node even then.
    pub(super) async fn store_replies(
        &self,
        instance: &Arc<Instance>,
        replies: Vec<Reply>,
    ) -> Result<(), EngineError> {
        if replies.is_empty() {
            return Ok(());
        }
        let requests: Vec<_> = replies.iter().flat_map(Reply::evident_requests).collect();
        self.opt_outs.hold_back(instance.account, &requests);
        let (done, stored) = oneshot::channel();
        let is_first = {
            let mut intakes = self.intakes.0.lock();
            let is_first = !intakes.contains_key(&instance.id);
            let intake = intakes.entry(instance.id).or_default();
            if !intake.load.admit(replies.len(), !requests.is_empty()) {
                self.node
                    .metrics
                    .refused_replies
                    .increment(replies.len() as u64);
                return Err(EngineError::Unavailable(problem::too_many_replies()));
            }
            intake.waiting.push_back((replies, done));
            is_first
        };
        if is_first {
            let emptying = self.clone().empty_intake(Arc::clone(instance));
            self.node.spawn_ahead_of_requests(emptying);
        }
        stored.await.unwrap_or(Err(EngineError::OutcomeUnknown))
    }

    async fn empty_intake(self, instance: Arc<Instance>) {
        let _guard = PanicGuard(&self.intakes, instance.id);
        let clock = &self.node.clock;
        while let Some((group, callers)) = self.intakes.take_group(instance.id) {
            let (count, begun) = (group.len(), clock.mono());
            let stored = self.store_group(&instance, group).await;
            if let Err(error) = &stored {
                tracing::debug!(instance = %instance.id, ?error, "replies are not stored yet");
            }
            if let Some(intake) = self.intakes.0.lock().get_mut(&instance.id) {
                intake.load.on_finished(count, clock.mono().since(begun));
            }
            for done in callers {
                // The caller may have stopped waiting.
                drop(done.send(stored.clone()));
            }
        }
    }
}
