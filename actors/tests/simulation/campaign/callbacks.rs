//! Meta posts its callbacks to any node, and repeats them with growing pauses until a node confirms
//! them.

use std::sync::Arc;
use std::time::Duration;

use rand::seq::IndexedRandom;
use zajil_model::id::InstanceId;
use zajil_tasks::SpawnBoxed as _;
use zajil_transport::TransportEvent;

use super::Campaign;
use super::meta::Meta;
use crate::posts::post;

/// Time from the first post to the second. A node responds within three seconds.
const FIRST_PAUSE: Duration = Duration::from_secs(4);

/// The pauses double up to this. Meta's own grow for days, which would only make a run longer.
const MAX_PAUSE: Duration = Duration::from_secs(32);

#[derive(Clone, Debug)]
pub(crate) struct Callback {
    pub(crate) instance: InstanceId,
    pub(crate) event: TransportEvent,
    /// `None` while the callback waits for [`Meta::repeat_withheld`].
    due: Option<Duration>,
    /// Time from the next post to the one after it. `None` withholds that repeat.
    pause: Option<Duration>,
    posted_at: Option<Duration>,
    /// The process that got the last post, if that process had confirmed another post before. A
    /// process that has not may need the database to verify the signature.
    pub(crate) verified_by: Option<u32>,
}

impl Callback {
    pub(crate) const fn new(instance: InstanceId, event: TransportEvent, due: Duration) -> Self {
        Self {
            instance,
            event,
            due: Some(due),
            pause: Some(FIRST_PAUSE),
            posted_at: None,
            verified_by: None,
        }
    }

    /// Lets Meta post the callback only once, until [`Meta::repeat_withheld`].
    pub(crate) fn without_repeats(self) -> Self {
        Self {
            pause: None,
            ..self
        }
    }
}

impl Meta {
    /// Whether a callback is still to be posted, apart from withheld repeats.
    pub(crate) fn has_callbacks(&self) -> bool {
        let callbacks = self.callbacks.lock();
        callbacks.iter().any(|callback| callback.due.is_some())
    }

    pub(crate) fn repeat_withheld(&self, now: Duration) {
        for callback in self.callbacks.lock().iter_mut() {
            callback.due.get_or_insert(now);
            callback.pause.get_or_insert(FIRST_PAUSE);
        }
    }

    /// Returns the events of an instance that are due, and notes that a process gets them now.
    fn take_due(&self, instance: InstanceId, process: u32, now: Duration) -> Vec<TransportEvent> {
        let can_verify = self.confirming.lock().contains(&process);
        let mut events = Vec::new();
        for callback in self.callbacks.lock().iter_mut() {
            if callback.instance == instance && callback.due.is_some_and(|due| due <= now) {
                callback.due = callback.pause.map(|pause| now + pause);
                callback.pause = callback.pause.map(|pause| MAX_PAUSE.min(pause * 2));
                callback.posted_at = Some(now);
                callback.verified_by = can_verify.then_some(process);
                events.push(callback.event.clone());
            }
        }
        events
    }

    fn on_confirmed(&self, instance: InstanceId, process: u32, posted_at: Duration) {
        self.confirming.lock().insert(process);
        self.callbacks.lock().retain(|callback| {
            callback.instance != instance || callback.posted_at != Some(posted_at)
        });
    }
}

impl Campaign {
    /// Posts the due callbacks of each instance to any node, also to a frozen one.
    pub(super) fn post_callbacks(&mut self) {
        let (ready, now) = (self.world.ready(), self.world.now());
        for (&id, instance) in &self.instances {
            let Some(node) = ready.choose(&mut self.world.random) else {
                return;
            };
            let process = &self.world.nodes[node];
            let events = self.meta.take_due(id, process.number, now);
            let Some(engine) = process.engine().filter(|_| !events.is_empty()) else {
                continue;
            };
            let posted = post(engine.clone(), Arc::clone(instance), events);
            let (meta, number) = (Arc::clone(&self.meta), process.number);
            process.handle().spawn_boxed(async move {
                if posted.await.is_ok() {
                    meta.on_confirmed(id, number, now);
                }
            });
        }
    }
}
