//! Tests of the driver and of periodic duties, with a duty whose rows say how they behave.

use std::sync::atomic::{AtomicUsize, Ordering};

use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use zajil_storage::{StoreError, Table};
use zajil_storage_engines::MemoryStore;

use super::*;
use crate::paused_clock::PausedClock;
use crate::rows::{Kept, Personal, TypedTable};

const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(86_400);
const SHARD: Shard = Shard::of(1);

#[derive(Clone, Copy, Serialize, Deserialize)]
enum Chore {
    TakesASecond,
    Fails,
    Panics,
    /// Failed ten minutes before the node started, and is not due again.
    FailedEarlier,
}

#[derive(Clone)]
struct Chores {
    duties: Duties,
    driver: Arc<Driver>,
    /// The key of each row that has begun to run.
    begun: Arc<Mutex<Vec<u64>>>,
}

impl Duty for Chores {
    type Partition = Shard;
    type Key = u64;
    type Row = Chore;

    const NAME: &'static str = "chores";
    const ROWS: TypedTable<Shard, u64, Chore> = TypedTable::new(
        Table::Events,
        "chore",
        Kept::Until("the chore is done"),
        Personal::No,
    );
    const AT_ONCE: usize = 4;
    const RETRY: Backoff = Backoff::doubling(Duration::from_secs(10), Duration::from_secs(40));
    const IF_DAMAGED: &'static str = "Do it yourself.";

    fn driver(&self) -> &Driver {
        &self.driver
    }

    fn describe(key: u64) -> String {
        format!("chore {key}")
    }

    async fn run(&self, _: Shard, key: u64, chore: Chore) -> Result<Next, DutyError> {
        self.begun.lock().push(key);
        match chore {
            Chore::TakesASecond => sleep(SECOND).await,
            Chore::Fails => return Err(StoreError::Overloaded.into()),
            Chore::Panics => panic!("a bug in a duty"),
            Chore::FailedEarlier => {
                let since = PausedClock::start().now() - SECOND * 600;
                return Ok(Next::WaitAfterFailure(since));
            }
        }
        Ok(Next::Done(Vec::new()))
    }
}

impl Chores {
    /// Starts a node on a store.
    fn on(store: Arc<dyn RowStore>) -> Self {
        let (clock, stop) = (PausedClock::start(), CancellationToken::new());
        let duties = Duties::new(store, clock, Ownership::alone(), Tasks::new(), stop);
        Self {
            driver: Arc::new(Driver::new::<Self>(&duties)),
            duties,
            begun: Arc::default(),
        }
    }

    /// Stores rows with the keys 0, 1 and so on.
    async fn stored(rows: &[Chore]) -> Self {
        let store = Arc::new(MemoryStore::new());
        let put = |(key, chore): (u64, &Chore)| Self::ROWS.row(SHARD, key).put(chore);
        let chores = Self::on(store);
        let rows = (0..).zip(rows).map(put).collect();
        chores.duties.store().write(rows).await.unwrap();
        chores
    }

    async fn left(&self) -> u64 {
        let scan = Self::ROWS.scan(SHARD);
        scan.count(self.duties.store(), 1_000).await.unwrap()
    }

    fn report(&self, name: &str) -> DutyReport {
        let mut reports = self.duties.reports().into_iter();
        reports.find(|report| report.name == name).unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn large_backlog_is_counted_and_runs_few_at_once() {
    let chores = Chores::stored(&[Chore::TakesASecond; 250]).await;

    resume(&chores, SHARD);
    sleep(SECOND * 3 / 2).await;
    assert_eq!(chores.begun.lock().len(), 2 * Chores::AT_ONCE);
    assert_eq!(chores.report("chores").backlog, 246);

    sleep(SECOND * 70).await;
    assert_eq!(*chores.begun.lock(), Vec::from_iter(0..250));
    assert_eq!(
        (chores.left().await, chores.report("chores").backlog),
        (0, 0)
    );
    assert!(chores.duties.tasks.is_empty());
}

#[tokio::test(start_paused = true)]
async fn new_rows_beyond_the_limit_of_memory_still_run() {
    let chores = Chores::stored(&[Chore::TakesASecond; 1_200]).await;

    (0..1_200).for_each(|key| run_soon(&chores, SHARD, key));
    assert_eq!(chores.duties.tasks.len(), 1_001);

    sleep(SECOND * 900).await;
    assert_eq!(
        (chores.left().await, chores.report("chores").backlog),
        (0, 0)
    );
}

#[tokio::test(start_paused = true)]
async fn row_that_always_fails_is_named_and_blocks_no_other() {
    let mut rows = [Chore::TakesASecond; 9];
    rows[..5].copy_from_slice(&[
        Chore::Panics,
        Chore::Fails,
        Chore::Fails,
        Chore::Fails,
        Chore::Fails,
    ]);
    let chores = Chores::stored(&rows).await;

    resume(&chores, SHARD);
    sleep(SECOND * 90).await;

    let report = chores.report("chores");
    assert_eq!((chores.left().await, report.backlog), (5, 5));
    assert_eq!(report.failing_for, Some(SECOND * 90));
    let expected = format!("chore 4 of shard {SHARD}: {}", StoreError::Overloaded);
    assert_eq!(report.last_error.unwrap().1, expected);
    let attempts = chores.begun.lock().iter().filter(|key| **key == 0).count();
    assert_eq!(attempts, 3, "the pauses are 20 and 40 seconds");
}

#[tokio::test(start_paused = true)]
async fn failure_ends_when_the_row_succeeds() {
    let chores = Chores::stored(&[Chore::Fails]).await;
    run_soon(&chores, SHARD, 0);
    sleep(SECOND * 15).await;
    assert!(chores.report("chores").failing_for.is_some());

    let row = Chores::ROWS.row(SHARD, 0);
    row.set(chores.duties.store(), &Chore::TakesASecond)
        .await
        .unwrap();
    sleep(SECOND * 30).await;

    let report = chores.report("chores");
    assert_eq!((chores.left().await, report.failing_for), (0, None));
    assert!(report.last_success.unwrap() > report.last_error.unwrap().0);
}

#[tokio::test(start_paused = true)]
async fn time_of_failure_is_that_of_the_oldest_failing_row() {
    let chores = Chores::stored(&[Chore::Fails; 3]).await;
    let (store, row) = (chores.duties.store(), |key| Chores::ROWS.row(SHARD, key));
    let failing_for = || chores.report("chores").failing_for;
    (0..2).for_each(|key| run_soon(&chores, SHARD, key));
    sleep(SECOND * 5).await;
    run_soon(&chores, SHARD, 2);
    sleep(SECOND * 10).await;
    assert_eq!(failing_for(), Some(SECOND * 15));

    row(0).set(store, &Chore::TakesASecond).await.unwrap();
    store.write(vec![row(1).delete()]).await.unwrap();
    sleep(SECOND * 30).await;

    assert_eq!(failing_for(), Some(SECOND * 40));
}

#[tokio::test(start_paused = true)]
async fn row_that_failed_before_a_restart_is_still_failing() {
    let chores = Chores::stored(&[Chore::FailedEarlier]).await;

    resume(&chores, SHARD);
    sleep(SECOND * 90).await;

    let report = chores.report("chores");
    assert_eq!(report.failing_for, Some(SECOND * 690));
    assert!(report.last_error.unwrap().1.starts_with("chore 0 "));
}

#[tokio::test(start_paused = true)]
async fn work_ends_when_the_node_stops() {
    let chores = Chores::stored(&[Chore::TakesASecond; 9]).await;
    resume(&chores, SHARD);
    sleep(SECOND / 2).await;

    chores.duties.stop.cancel();
    sleep(SECOND / 4).await;

    assert!(chores.duties.tasks.is_empty());
    assert_eq!(chores.left().await, 9);
}

#[tokio::test(start_paused = true)]
async fn damaged_row_is_reported_after_a_restart_until_it_expires() {
    let chores = Chores::stored(&[]).await;
    let damaged = Chores::ROWS.row(SHARD, 7).put_bytes(b"damaged".to_vec());
    chores.duties.store().write(vec![damaged]).await.unwrap();
    run_now(&chores, SHARD).await.unwrap();
    let now = chores.duties.shared.clock.now();

    let mut counts = Vec::new();
    for days in [None, Some(29), Some(31), None] {
        let restarted = Chores::on(Arc::clone(&chores.duties.shared.store));
        let review = restarted
            .duties
            .review_damaged_rows(days.map(|days| now + DAY * days));
        review.await.unwrap();
        counts.push(restarted.report("chores").damaged_rows);
    }

    assert_eq!(counts, [1, 1, 0, 0]);
    let name = &chores.report("chores").newest_damaged[0].name;
    assert_eq!(*name, format!("chore 7 of shard {SHARD}"));
}

#[tokio::test(start_paused = true)]
async fn unreadable_copy_of_a_damaged_row_is_deleted() {
    let duties = Chores::stored(&[]).await.duties;
    let row = damaged::SET_ASIDE.row((), vec![7]);
    let unreadable = row.put_bytes(b"damaged".to_vec());
    duties.store().write(vec![unreadable]).await.unwrap();

    for (now, is_kept) in [(None, true), (Some(duties.shared.clock.now()), false)] {
        duties.review_damaged_rows(now).await.unwrap();

        let stored = row.get_bytes(duties.store()).await.unwrap();
        assert_eq!(stored.is_some(), is_kept);
    }
}

#[tokio::test(start_paused = true)]
async fn periodic_duty_is_repeated_sooner_after_a_failure() {
    let (chores, calls) = (Chores::stored(&[]).await, Arc::new(AtomicUsize::new(0)));
    chores
        .duties
        .every("hourly", SECOND * 3_600, &calls, |calls| async move {
            match calls.fetch_add(1, Ordering::Relaxed) {
                0 | 1 => Err(StoreError::Overloaded.into()),
                2 => Ok(Round::Done),
                _ => Ok(Round::Last),
            }
        });

    let mut seen = Vec::new();
    for seconds in [59, 2, 120, 3_000, 700, 9_000] {
        sleep(SECOND * seconds).await;
        let is_failing = chores.report("hourly").failing_for.is_some();
        seen.push((calls.load(Ordering::Relaxed), is_failing));
    }

    let expected = [
        (1, true),
        (2, true),
        (3, false),
        (3, false),
        (4, false),
        (4, false),
    ];
    assert_eq!(seen, expected);
}
