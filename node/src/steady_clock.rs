//! The clock of a node: that of the machine, unless it is wrong for a short time.

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use zajil_actors::batch::commands::restore::has_end_by;
use zajil_model::time::clock_watch::MAX_STOP;
use zajil_model::time::clock_watch::steady::{PROBATION, Reading, SteadyTime};
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_node_host::clock::SystemClock;
use zajil_storage::RowStore;

/// Longest wait for a correction at the start. NTP sets the clock within seconds of a boot.
pub(crate) const START_WAIT: Duration = Duration::from_secs(60);

/// Microseconds by which the wall clock may move from a checked time before it is checked again.
/// So nearly all readings need neither the lock nor the monotonic clock.
const UNCHECKED_MICROS: u64 = 1_000_000;

#[derive(Debug)]
pub(crate) struct SteadyClock {
    machine: SystemClock,
    time: Mutex<SteadyTime>,
    /// The last time that [`SteadyTime`] has returned, in microseconds.
    checked: AtomicI64,
    is_in_doubt: AtomicBool,
}

impl SteadyClock {
    pub(crate) fn new(last_run: Option<Timestamp>) -> Self {
        let machine = SystemClock::new();
        let now = read(&machine);
        Self {
            machine,
            time: Mutex::new(SteadyTime::start(now, last_run)),
            checked: now.wall.as_micros().into(),
            is_in_doubt: false.into(),
        }
    }
}

impl Clock for SteadyClock {
    fn now(&self) -> Timestamp {
        let wall = self.machine.now();
        if wall
            .as_micros()
            .abs_diff(self.checked.load(Ordering::Relaxed))
            < UNCHECKED_MICROS
            && !self.is_in_doubt()
        {
            return wall;
        }
        let mut time = self.time.lock();
        let was_in_doubt = time.is_in_doubt();
        let now = time.read(read(&self.machine));
        let has_jumped = time.is_in_doubt() && !was_in_doubt;
        self.checked.store(now.as_micros(), Ordering::Relaxed);
        self.is_in_doubt
            .store(time.is_in_doubt(), Ordering::Relaxed);
        drop(time);
        if has_jumped {
            let minutes = PROBATION.as_secs() / 60;
            tracing::warn!(
                from = %now,
                to = %wall,
                "the clock jumped; the node keeps its earlier time until the new one has lasted \
                 {minutes} minutes: check the time of this machine"
            );
        }
        now
    }

    fn mono(&self) -> Mono {
        self.machine.mono()
    }

    fn is_in_doubt(&self) -> bool {
        self.is_in_doubt.load(Ordering::Relaxed)
    }
}

/// Gives NTP time to correct a clock that would end a campaign. At a start, such a clock looks like
/// a long stop, after which a short wait costs little. A clock that is far behind would end the
/// campaigns that start before its correction.
pub(crate) async fn await_correction(
    clock: &dyn Clock,
    store: &dyn RowStore,
    last_run: Timestamp,
    limit: Duration,
) {
    let is_far_ahead = || clock.now().since(last_run) > MAX_STOP;
    let is_far_behind = || last_run.since(clock.now()) > MAX_STOP;
    if !is_far_behind() && (!is_far_ahead() || has_end_by(store, clock.now()).await == Ok(false)) {
        return;
    }
    let seconds = limit.as_secs();
    tracing::warn!(
        %last_run,
        "the clock of this machine is far from the time at which the node last ran; the start \
         waits up to {seconds} s in case the clock is wrong"
    );
    for _ in (0..seconds).take_while(|_| is_far_ahead() || is_far_behind()) {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

fn read(clock: &dyn Clock) -> Reading {
    Reading {
        wall: clock.now(),
        mono: clock.mono(),
    }
}
