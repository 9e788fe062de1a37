//! Periodic duties of a node: metrics, retention and deletions.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use zajil_actors::batch::BatchError;
use zajil_actors::engine::Engine;
use zajil_actors::migration;
use zajil_actors::runtime::duties::{DutyError, Round};
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{Store, StoreError};
use zajil_tasks::Tasks;

use crate::config::Config;
use crate::telemetry;

mod retention_clock;

use retention_clock::RetentionClock;
pub(crate) use retention_clock::{inherit_record, last_record};

/// Interval between updates of the metrics of the process. Shorter than usual scrape intervals.
const PROCESS_METRICS_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between checks for messages past their retention. An hour is exact enough, because
/// messages are deleted in periods of one week.
const RETENTION_INTERVAL: Duration = Duration::from_secs(3_600);

/// Interval between sweeps of the rows that have a lifetime. Most of them are deleted by day.
const SWEEP_INTERVAL: Duration = Duration::from_hours(6);

/// Interval between checks for a jump of the clock, so that the warning comes soon. Retention also
/// checks before each run.
const CHECK_CLOCK_INTERVAL: Duration = Duration::from_secs(60);

/// Interval at which interrupted searches of earlier replies are repeated. Finding them is one read.
const SEARCHES_INTERVAL: Duration = Duration::from_secs(60);

/// Interval between searches for interrupted erasures. Each reads a partition per account.
const ERASURES_INTERVAL: Duration = Duration::from_secs(600);

/// Interval between the steps that delete accounts. Without work, one node reads the list of
/// accounts. It is longer than a node caches a key or the numbers of an app.
const DELETIONS_INTERVAL: Duration = Duration::from_secs(30);

/// How long such a step scans the store. A crash loses no more work than this.
const DELETIONS_WORK_TIME: Duration = Duration::from_secs(20);

/// Interval between reads of the damaged rows. The node that finds one reports it at once, and the
/// other nodes after this time.
const DAMAGED_ROWS_INTERVAL: Duration = Duration::from_secs(3_600);

/// Interval between checks of idle numbers. Two intervals are longer than the day after which Meta
/// is asked again, and shorter than the 25 hours after which the alert about a token ends.
const IDLE_NUMBERS_INTERVAL: Duration = Duration::from_secs(12 * 3_600 + 900);

#[derive(Clone)]
struct Maintenance {
    engine: Engine,
    store: Arc<dyn Store>,
    clock: Arc<RetentionClock>,
    retention: Duration,
}

impl Maintenance {
    /// Returns `None` while retention pauses. It also does so until a restore is released, because
    /// a carry-over adds data to the days and weeks that it would have deleted.
    fn retention_time(&self, what: &'static str) -> Option<Timestamp> {
        self.clock.now(what).filter(|_| !self.engine.is_held())
    }
}

/// Starts all duties. They end when `stopping` is cancelled.
pub fn start(
    config: &Config,
    engine: &Engine,
    store: &Arc<dyn Store>,
    clock: &Arc<dyn Clock>,
    tasks: &Tasks,
    stopping: &CancellationToken,
) {
    let duties = engine.duties().running_in(tasks.clone(), stopping.clone());
    let node = Maintenance {
        engine: engine.clone(),
        store: Arc::clone(store),
        clock: Arc::new(RetentionClock::start(config, clock)),
        retention: config.retention,
    };
    duties.every(
        "process_metrics",
        PROCESS_METRICS_INTERVAL,
        &(),
        collect_metrics,
    );
    migration::while_serving(engine, &duties);
    duties.every("reply_search", SEARCHES_INTERVAL, engine, resume_searches);
    duties.every("erasure_search", ERASURES_INTERVAL, engine, resume_erasures);
    duties.every(
        "account_deletions",
        DELETIONS_INTERVAL,
        engine,
        delete_accounts,
    );
    duties.every("idle_numbers", IDLE_NUMBERS_INTERVAL, engine, check_idle);
    duties.every("clock_check", CHECK_CLOCK_INTERVAL, &node, check_clock);
    duties.every(
        "message_retention",
        RETENTION_INTERVAL,
        &node,
        delete_old_messages,
    );
    duties.every("retention_sweep", SWEEP_INTERVAL, &node, sweep);
    duties.every(
        "damaged_rows",
        DAMAGED_ROWS_INTERVAL,
        &node,
        review_damaged_rows,
    );
}

async fn collect_metrics((): ()) -> Result<Round, DutyError> {
    telemetry::collect_process();
    Ok(Round::Done)
}

async fn resume_searches(engine: Engine) -> Result<Round, DutyError> {
    engine
        .callbacks()
        .resume_searches(engine.audit_log())
        .await?;
    Ok(Round::Done)
}

/// Erasures need no steady clock, so they also continue while retention pauses.
async fn resume_erasures(engine: Engine) -> Result<Round, DutyError> {
    engine.people().resume_erasures().await?;
    Ok(Round::Done)
}

async fn delete_accounts(engine: Engine) -> Result<Round, DutyError> {
    engine.account_deletion().advance(DELETIONS_WORK_TIME).await
}

async fn check_idle(engine: Engine) -> Result<Round, DutyError> {
    engine.instances().check_idle().await
}

async fn check_clock(node: Maintenance) -> Result<Round, DutyError> {
    node.clock.observe();
    Ok(Round::Done)
}

async fn delete_old_messages(node: Maintenance) -> Result<Round, DutyError> {
    if !node.engine.ownership().is_alone() {
        node.clock.share(&*node.store).await;
    }
    let Some(now) = node.retention_time("messages") else {
        return Ok(Round::Skipped);
    };
    let oldest_kept = now - node.retention;
    let oldest_kept = match node.engine.reports().keep_totals(oldest_kept).await {
        // Only the deletion can free a full disk.
        Err(BatchError::Store(StoreError::Full)) => {
            tracing::warn!(
                "the disk is full, so the oldest campaigns and days may lose their totals"
            );
            oldest_kept
        }
        kept => kept?,
    };
    let retention = now.since(oldest_kept);
    let periods = node.store.apply_retention(now, retention).await?;
    if periods > 0 {
        tracing::info!(periods, "deleted periods past their retention");
    }
    Ok(Round::Done)
}

async fn sweep(node: Maintenance) -> Result<Round, DutyError> {
    let Some(now) = node.retention_time("events") else {
        return Ok(Round::Skipped);
    };
    node.engine.run_retention_sweep(now, node.retention).await?;
    Ok(Round::Done)
}

async fn review_damaged_rows(node: Maintenance) -> Result<Round, DutyError> {
    let now = node.clock.steady_now();
    node.engine.duties().review_damaged_rows(now).await?;
    Ok(Round::Done)
}
