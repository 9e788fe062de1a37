//! A no holds by every route, through imports, deletions, erasures, moves and kills.
//!
//! `ZAJIL_TEST_SEED=n ./test api every_route` repeats a [story]. One that fails prints its history.
#![expect(clippy::disallowed_methods, reason = "variables configure the test")]

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use crate::support::run_case;
use nodes::LocalNodes;
use story::Story;
use story::people::People;

mod cost;
mod nodes;
mod story;
mod upgrade;

/// The stories on one node must reach all of these together.
const CASES: [&str; 11] = [
    "a mark is lifted",
    "a no is lifted",
    "an earlier import leaves a mark",
    "an earlier import leaves a no",
    "a mark holds for a new contact",
    "the deletion of a marked contact",
    "the erasure of a marked person",
    "the move of a marked person",
    "an admin ends a mark",
    "a campaign overrides a mark",
    "a kill in the middle of a change",
];

const ROUNDS: usize = 3;

/// Number of stories of each test with `ZAJIL_TEST_LONG`.
const LONG_SEEDS: u64 = 100;

/// Further seeds, which run only while a case is missing.
const SPARE_SEEDS: u64 = 10;

#[test]
fn one_node_obeys_every_no() {
    let (seeds, mut missing) = (seeds(), BTreeSet::from(CASES));
    for seed in seeds.start..seeds.end + SPARE_SEEDS {
        if seeds.contains(&seed) || !missing.is_empty() {
            missing = &missing - &run(seed, 1, 0.2);
        }
    }
    assert!(missing.is_empty(), "no story has {missing:?}");
}

#[test]
fn three_nodes_obey_every_no() {
    for seed in seeds() {
        run(seed, 3, 0.1);
    }
}

/// Returns the cases that the story has reached.
fn run(seed: u64, nodes: usize, kills: f64) -> BTreeSet<&'static str> {
    println!("ZAJIL_TEST_SEED={seed}");
    let mut cases = BTreeSet::new();
    run_case(Box::pin(async {
        let local = LocalNodes::start(Arc::default(), nodes).await;
        // A cluster gets another story than a single node.
        let mut story = Story::new(local, People::default(), seed * 10 + nodes as u64);
        story.run(ROUNDS, kills).await;
        cases = story.ledger.people.cases;
    }));
    cases
}

fn seeds() -> Range<u64> {
    let chosen = std::env::var("ZAJIL_TEST_SEED").ok();
    let chosen = chosen.map(|seed| seed.parse().expect("ZAJIL_TEST_SEED is a number"));
    if std::env::var("ZAJIL_TEST_LONG").is_ok_and(|value| value != "0") {
        let first = chosen.unwrap_or_else(|| rand::random::<u32>().into());
        return first..first + LONG_SEEDS;
    }
    let seed = chosen.unwrap_or(1);
    seed..seed + 1
}
