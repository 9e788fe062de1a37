//! Timer that wakes the actors of a node: one ordered map of deadlines and one task.
//!
//! A wake-up cannot be cancelled. That is not necessary, because an unneeded wake-up does no harm,
//! and `WakeRequests` limits their number.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use zajil_model::time::{Clock, Mono};
use zajil_tasks::Tasks;

/// Target of a wake-up. Its actor may have stopped by then.
pub trait Wake: Send + Sync {
    fn wake(self: Arc<Self>);
}

/// Pending wake-ups of one target, with the earliest at the end. While one is pending, the target
/// requests no later ones: it checks its next deadline when it wakes up.
#[derive(Debug, Default)]
pub struct WakeRequests(Vec<Mono>);

impl WakeRequests {
    /// Removes the wake-ups that are due.
    pub fn on_wake(&mut self, mono: Mono) {
        while self.0.pop_if(|at| *at <= mono).is_some() {}
    }

    /// Returns whether the target must request a wake-up for this time. If so, records the wake-up
    /// as pending.
    pub fn needs_wake(&mut self, at: Mono) -> bool {
        let is_earliest = self.0.last().is_none_or(|earliest| at < *earliest);
        if is_earliest {
            self.0.push(at);
        }
        is_earliest
    }
}

#[derive(Default)]
struct Deadlines {
    /// By time and order of the request. Targets leave at the front and mostly join near the same
    /// place, so few nodes of the tree are in use at a time. A heap would visit all its levels.
    targets: BTreeMap<(Mono, u64), Arc<dyn Wake>>,
    next_order: u64,
}

impl Deadlines {
    fn first(&self) -> Option<Mono> {
        self.targets.first_key_value().map(|((at, _), _)| *at)
    }
}

#[derive(Clone, derive_more::Debug)]
#[debug("Timer(waiting: {})", self.waiting())]
pub struct Timer {
    deadlines: Arc<Mutex<Deadlines>>,
    /// Notified when a new deadline is earlier than all others.
    earlier: Arc<Notify>,
}

/// Longest sleep of the task, so that it notices when a test moves the clock.
const MAX_SLEEP: Duration = Duration::from_secs(1);

/// Resolution of sleeps in Tokio.
const TICK: Duration = Duration::from_millis(1);

impl Timer {
    pub fn start(clock: Arc<dyn Clock>, tasks: &Tasks, stop: CancellationToken) -> Self {
        let timer = Self {
            deadlines: Arc::default(),
            earlier: Arc::new(Notify::new()),
        };
        tasks.spawn(timer.clone().run(clock, stop));
        timer
    }

    /// Wakes `target` at this time or shortly after.
    pub fn at(&self, at: Mono, target: Arc<dyn Wake>) {
        let mut deadlines = self.deadlines.lock();
        let order = deadlines.next_order;
        deadlines.next_order += 1;
        let first = deadlines.first().is_none_or(|next| at < next);
        deadlines.targets.insert((at, order), target);
        drop(deadlines);
        if first {
            self.earlier.notify_one();
        }
    }

    /// Returns the time of the next wake-up. Further targets at that time wake no thread.
    pub fn next_at(&self) -> Option<Mono> {
        self.deadlines.lock().first()
    }

    pub fn waiting(&self) -> usize {
        self.deadlines.lock().targets.len()
    }

    /// Wakes all targets that are due, and returns the next deadline. `due` is empty before and
    /// afterwards. The caller passes the same vector each time, so that its memory is reused.
    fn fire(&self, now: Mono, due: &mut Vec<Arc<dyn Wake>>) -> Option<Mono> {
        let next = {
            let mut deadlines = self.deadlines.lock();
            while let Some(first) = deadlines.targets.first_entry()
                && first.key().0 <= now
            {
                due.push(first.remove());
            }
            deadlines.first()
        };
        for target in due.drain(..) {
            target.wake();
        }
        next
    }

    async fn run(self, clock: Arc<dyn Clock>, stop: CancellationToken) {
        let mut due = Vec::new();
        // Nothing awaits `ahead`: it only saves system calls. If a new sleep ends before all other
        // sleeps, Tokio writes to a file descriptor to interrupt its workers. While targets are due
        // in every tick, `ahead` ends before each new sleep of this loop, so Tokio does not write.
        let mut ahead = pin!(tokio::time::sleep(MAX_SLEEP));
        loop {
            let next = self.fire(clock.mono(), &mut due);
            // Read the clock again, because the wake-ups took time. Otherwise, the next target
            // would be woken too late.
            let sleep = next.map_or(MAX_SLEEP, |at| at.since(clock.mono()).min(MAX_SLEEP));
            if sleep < TICK {
                ahead.as_mut().reset(Instant::now() + sleep + TICK);
            }
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = self.earlier.notified() => {}
                () = tokio::time::sleep(sleep) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pending_wake_up_replaces_later_ones() {
        let at = Mono::from_nanos;
        let mut requests = WakeRequests::default();

        assert!(requests.needs_wake(at(20)));
        assert!(!requests.needs_wake(at(30)));
        assert!(requests.needs_wake(at(10)));
        requests.on_wake(at(10));
        assert!(!requests.needs_wake(at(30)), "20 is still pending");

        requests.on_wake(at(20));
        assert!(requests.needs_wake(at(30)));
    }
}
