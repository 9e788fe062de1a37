//! Periodic tasks of a node: metrics, retention, and the conversion of earlier data.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{MissedTickBehavior, interval, sleep};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use zajil_actors::engine::Engine;
use zajil_model::time::Clock;
use zajil_storage::Store;

use crate::config::Config;
use crate::telemetry;

mod retention_clock;

use retention_clock::RetentionClock;

/// Interval between updates of the metrics of the process. Shorter than usual scrape intervals.
const PROCESS_METRICS_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between checks for data past its retention. An hour is exact enough, because data is
/// deleted in periods of one week.
const RETENTION_INTERVAL: Duration = Duration::from_secs(3_600);

/// Interval between deletions of old channel events, which are stored and deleted by day.
const DELETE_EVENTS_INTERVAL: Duration = Duration::from_secs(6 * 3_600);

/// Interval between checks for a jump of the clock, so that the warning comes soon. Retention also
/// checks before each run.
const CHECK_CLOCK_INTERVAL: Duration = Duration::from_secs(60);

/// Interval between attempts to convert the data of earlier versions. Each reads a row per account.
const CONVERT_INTERVAL: Duration = Duration::from_secs(30);

/// Interval between searches for interrupted erasures. Each reads a partition per account.
const ERASURES_INTERVAL: Duration = Duration::from_secs(600);

/// Starts all tasks. They end when `stopping` is cancelled.
pub fn start(
    config: &Config,
    engine: &Engine,
    store: &Arc<dyn Store>,
    clock: &Arc<dyn Clock>,
    tasks: &TaskTracker,
    stopping: &CancellationToken,
) {
    let collecting = run_every(PROCESS_METRICS_INTERVAL, || {
        telemetry::collect_process();
        std::future::ready(())
    });
    tasks.spawn(stopping.clone().run_until_cancelled_owned(collecting));

    let converting = convert_earlier_data(engine.clone());
    tasks.spawn(stopping.clone().run_until_cancelled_owned(converting));
    let indexing = index_contact_groups(engine.clone());
    tasks.spawn(stopping.clone().run_until_cancelled_owned(indexing));

    let erasing = finish_erasures(engine.clone());
    tasks.spawn(stopping.clone().run_until_cancelled_owned(erasing));

    let clock = Arc::new(RetentionClock::start(config, clock));
    let watched = Arc::clone(&clock);
    let watching = run_every(CHECK_CLOCK_INTERVAL, move || {
        watched.observe();
        std::future::ready(())
    });
    tasks.spawn(stopping.clone().run_until_cancelled_owned(watching));

    let (engine, time) = (engine.clone(), Arc::clone(&clock));
    let (store, retention) = (Arc::clone(store), config.retention);
    let retiring = run_every(RETENTION_INTERVAL, move || {
        let (store, now) = (Arc::clone(&store), clock.now("messages"));
        async move {
            let Some(now) = now else { return };
            match store.apply_retention(now, retention).await {
                Ok(0) => {}
                Ok(periods) => tracing::info!(periods, "deleted periods past their retention"),
                Err(error) => tracing::warn!(%error, "cannot delete periods past their retention"),
            }
        }
    });
    tasks.spawn(stopping.clone().run_until_cancelled_owned(retiring));

    let deleting = run_every(DELETE_EVENTS_INTERVAL, move || {
        let (engine, now) = (engine.clone(), time.now("events"));
        async move {
            let Some(now) = now else { return };
            if let Err(error) = engine.delete_old_events(now, retention).await {
                tracing::warn!(%error, "cannot delete old inbound messages and events");
            }
        }
    });
    tasks.spawn(stopping.clone().run_until_cancelled_owned(deleting));
}

async fn convert_earlier_data(engine: Engine) {
    loop {
        match engine.convert_earlier_data().await {
            Ok(true) => return,
            Ok(false) => tracing::debug!("other nodes still convert the data of earlier versions"),
            Err(error) => tracing::warn!(%error, "cannot convert the data of earlier versions yet"),
        }
        sleep(CONVERT_INTERVAL).await;
    }
}

async fn index_contact_groups(engine: Engine) {
    loop {
        match engine.index_contact_groups().await {
            Ok(true) => return,
            Ok(false) => tracing::debug!("the index of contact groups waits for other nodes"),
            Err(error) => tracing::warn!(%error, "cannot index the groups of contacts yet"),
        }
        sleep(CONVERT_INTERVAL).await;
    }
}

async fn finish_erasures(engine: Engine) {
    loop {
        if let Err(error) = engine.finish_erasures().await {
            tracing::warn!(%error, "cannot finish an interrupted erasure yet");
        }
        sleep(ERASURES_INTERVAL).await;
    }
}

async fn run_every<F: Future<Output = ()>>(time: Duration, mut work: impl FnMut() -> F) {
    let mut ticks = interval(time);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        work().await;
    }
}
