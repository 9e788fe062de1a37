//! Seeded simulation of a single node under every operation that changes state.
//!
//! An operator calls the [`routes`] in random order, makes [`campaigns`] for [`groups`] that
//! change, and follows the [`advice`] that Zajil prints. Meta delivers some messages that it has
//! called failed.
//! Meanwhile clients hang up, the node dies between any two writes or stays off for months, its
//! [`disk`] fills up or is [restored](restore), and its clock jumps. At the [`end`], the faults stop.
//! The [`ledger`] knows what people got and what Zajil has confirmed, and [`request`] compares each
//! response with what has changed.
//!
//! `ZAJIL_TEST_SEED=n ./test node simulation` repeats a run. One that fails prints its history.
//! `actors/tests/simulation` has the faults of a cluster.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]
#![expect(
    clippy::disallowed_methods,
    reason = "tasks end with their runtime, and variables configure the test"
)]

use std::collections::BTreeSet;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use http::Method;
use parking_lot::Mutex;

use self::ledger::Ledger;
use self::routes::{LEFT_OUT, OPERATIONS};
use self::world::World;

mod advice;
mod campaigns;
mod choices;
mod clock;
mod disk;
mod end;
mod groups;
mod ledger;
mod outside;
mod process;
mod repeats;
mod request;
mod restore;
mod routes;
mod world;

/// Always the same, so that a change does not pass or fail by chance.
const SEEDS: Range<u64> = 1..33;

/// Further seeds, which run only while a situation is not reached.
const SPARE_SEEDS: u64 = 60;

/// Number of seeds with `ZAJIL_TEST_LONG`, from `ZAJIL_TEST_SEED` or a random one.
const SEEDS_LONG: u64 = 2_000;

/// All seeds together must reach these, and a visible change by each route: a check proves nothing if its
/// case never occurs.
const RARE: &[&str] = &[
    "a change by a client that hung up",
    "a change just before a crash",
    "a refusal by a full disk",
    "a restore of waiting messages that people have got",
    "a restore of a single message that has left",
    "a restore of rows that were retried since",
    "a release with the old folder",
    "a release without the old folder",
    "a release with plans",
    "a row shown by a retry",
    "a row shown by a follow-up",
    "a delivery after a failure",
    "a row skipped as already sent",
    "a row skipped for a changed group",
    "a list again without the delivered",
    "all rows again",
    "a retry of unknown rows",
    "a group that changes while its rows wait",
    "an edit of a draft with rows",
    "a carry-over of newer contacts",
    "a pause of retention",
];

#[test]
fn operations_in_any_order_do_no_harm() {
    let seeds = seeds();
    let mut missing: BTreeSet<_> = RARE.iter().copied().chain(simulated()).collect();

    missing = &missing - &run_all(&seeds);

    if seeds.end == seeds.start + 1 {
        return;
    }
    // A change of the product changes the runs, and must not fail because they now miss a case.
    for first in (seeds.end..seeds.end + SPARE_SEEDS).step_by(2) {
        if !missing.is_empty() {
            missing = &missing - &run_all(&(first..first + 2));
        }
    }
    assert!(missing.is_empty(), "no run reached {missing:?}");
}

#[test]
fn every_route_that_changes_state_is_simulated_or_excused() {
    let routes = zajil_contract::ROUTES.iter().copied().flatten();
    let writing: BTreeSet<_> = routes
        .filter(|route| route.method != Method::GET)
        .map(|route| route.name)
        .collect();
    let excused = LEFT_OUT
        .iter()
        .flat_map(|(_, names)| names.split_whitespace());
    let listed: BTreeSet<_> = simulated().chain(excused).collect();

    let differing: Vec<_> = writing.symmetric_difference(&listed).collect();

    assert!(
        differing.is_empty(),
        "correct OPERATIONS or LEFT_OUT in simulation/routes.rs: {differing:?}"
    );
}

fn simulated() -> impl Iterator<Item = &'static str> {
    OPERATIONS.iter().map(|operation| operation.route)
}

fn seeds() -> Range<u64> {
    let chosen = std::env::var("ZAJIL_TEST_SEED").ok();
    let chosen = chosen.map(|seed| seed.parse().expect("ZAJIL_TEST_SEED is a number"));

    if std::env::var("ZAJIL_TEST_LONG").is_ok_and(|value| value != "0") {
        let first = chosen.unwrap_or_else(|| rand::random::<u32>().into());
        return first..first + SEEDS_LONG;
    }
    chosen.map_or(SEEDS, |seed| seed..seed + 1)
}

/// Runs seeds on all cores, and returns what they have reached.
fn run_all(seeds: &Range<u64>) -> BTreeSet<&'static str> {
    let (left, reached, failed) = (
        Mutex::new(seeds.clone()),
        Mutex::new(BTreeSet::new()),
        Mutex::new(Vec::new()),
    );
    let work = || {
        for seed in std::iter::from_fn(|| left.lock().next()) {
            let ledger = run(seed);
            reached.lock().extend(ledger.reached);
            let mut failed = failed.lock();
            if failed.is_empty() && (!ledger.faults.is_empty() || seeds.end == seeds.start + 1) {
                println!("history of seed {seed}:\n{}", ledger.history.join("\n"));
            }
            failed.extend(
                ledger
                    .faults
                    .iter()
                    .map(|fault| format!("ZAJIL_TEST_SEED={seed}: {fault}")),
            );
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    let failed = failed.into_inner();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
    reached.into_inner()
}

fn run(seed: u64) -> Ledger {
    let ledger = Arc::new(Mutex::new(Ledger::default()));
    let ended = catch_unwind(AssertUnwindSafe(|| World::new(seed, ledger.clone()).run()));
    let mut ledger = std::mem::take(&mut *ledger.lock());
    if ended.is_err() {
        ledger.fail("the run has panicked".to_owned());
    }
    ledger
}
