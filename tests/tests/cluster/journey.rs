//! The cluster journey: three nodes send through the Cloud API while one fault follows another.
//!
//! Starting a cluster takes longer than most faults, so all faults share one cluster. Each phase
//! starts the same [traffic], causes its fault, ends it, and waits until the cluster is whole
//! again. Then the [checks] compare the [ledger] with what Meta, the webhook and the API show. So a
//! failure names the phase that caused it.
//!
//! - To add a fault, add a file to `journey/phases`, a variant to [`Phase`], and list it in
//!   [`SHORT`] or [`FAULTS`].
//! - To add a guarantee, add a function to [`checks`]. It then runs after every phase.
//! - To run only some phases, name them: `ZAJIL_TEST_PHASES=Cut,Drain ./test cluster journey`.

mod campaigns;
mod checks;
mod ending;
mod ledger;
mod phases;
mod quotes;
mod setup;
mod snapshot;
mod stored_rows;
mod traffic;
mod work;

use std::panic::AssertUnwindSafe;

use anyhow::{Context, Result};
use futures_util::FutureExt as _;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use zajil_tests::clock::Stopwatch;
use zajil_tests::previous_version;
use zajil_tests::program::Program;
use zajil_tests::test_run::{seeded_rng, setting};

use ending::Ending;
use phases::Phase;
use setup::Journey;
use traffic::Traffic;

/// The short form. It drains and kills a node only with a slow database, which is the harder case.
const SHORT: [Phase; 7] = [
    Phase::Calm,
    Phase::Slow,
    Phase::SlowKill,
    Phase::Freeze,
    Phase::Cut,
    Phase::CutMessage,
    Phase::Hang,
];

/// The faults that the long form repeats.
const FAULTS: [Phase; 5] = [
    Phase::Kill,
    Phase::Freeze,
    Phase::Drain,
    Phase::Cut,
    Phase::Hang,
];

/// The faults that the long form has once, before the daily limit is used up.
const EARLY_FAULTS: [Phase; 3] = [Phase::Slow, Phase::SlowKill, Phase::CutMessage];

/// The previous version runs the first two campaigns, and the third one meets the upgrade.
const UPGRADE: [Phase; 3] = [Phase::Calm, Phase::Calm, Phase::Upgrade];

/// How often the long form goes through all faults. With three rounds, most faults hit every node.
const LONG_ROUNDS: usize = 3;

#[tokio::test(flavor = "multi_thread")]
async fn cluster_keeps_its_guarantees_through_every_fault() -> Result<()> {
    let rng = seeded_rng("journey");
    let Some(names) = setting("ZAJIL_TEST_PHASES") else {
        return travel(Program::UnderTest, &SHORT, Some(Ending::Purge), rng).await;
    };
    let find = |name: &str| {
        let mut all = SHORT.into_iter().chain(FAULTS);
        let found = all.find(|phase| format!("{phase:?}") == name);
        found.with_context(|| format!("ZAJIL_TEST_PHASES: there is no phase {name}"))
    };
    let phases: Vec<_> = names.split(',').map(find).collect::<Result<_>>()?;
    // An ending demands that the cap and the limit were reached, which takes several phases.
    travel(Program::UnderTest, &phases, None, rng).await
}

/// The cap counts messages of both versions, and the limit is reached after the upgrade.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it builds the previous version"]
async fn cap_and_limit_stay_exact_through_an_upgrade() -> Result<()> {
    previous_version::provide().await?;
    let phases = [&UPGRADE[..], &[Phase::Calm; 3]].concat();
    travel(
        Program::Previous,
        &phases,
        Some(Ending::Purge),
        seeded_rng("upgrade"),
    )
    .await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it builds the previous version, and repeats every fault"]
async fn upgraded_cluster_keeps_its_guarantees_through_shuffled_faults() -> Result<()> {
    previous_version::provide().await?;
    let mut rng = seeded_rng("long journey");
    let mut faults = FAULTS.repeat(LONG_ROUNDS);
    faults.shuffle(&mut rng);
    let phases = [&UPGRADE[..], &EARLY_FAULTS, &faults].concat();
    travel(Program::Previous, &phases, Some(Ending::Wait), rng).await
}

/// Starts a cluster with a program, and takes it through the phases.
async fn travel(
    program: Program,
    phases: &[Phase],
    ending: Option<Ending>,
    rng: StdRng,
) -> Result<()> {
    let took = Stopwatch::start();
    let own_people: u32 = phases.iter().copied().map(Phase::own_people).sum();
    let daily_limit = campaigns::daily_limit(phases.len()) + own_people;
    let mut journey = Box::pin(Journey::start(program, daily_limit, rng)).await?;
    println!("the cluster has started after {:.1?}", took.elapsed());
    for (number, phase) in (1..).zip(phases) {
        let name = format!("phase {number} ({phase:?})");
        named(&name, Box::pin(run_phase(&mut journey, *phase))).await;
    }
    if let Some(ending) = ending {
        named("the ending", Box::pin(ending.run(&mut journey))).await;
    }
    let erasure = Box::pin(quotes::erasure_finds_every_message(&journey));
    named("the erasure", erasure).await;
    Ok(())
}

async fn run_phase(journey: &mut Journey, phase: Phase) -> Result<()> {
    phase.prepare(journey).await?;
    let traffic = Traffic::start(journey).await;
    phase.run(journey).await?;
    journey.await_whole().await;
    traffic.stop(&mut journey.ledger).await;
    checks::run(journey).await.map(drop)
}

/// Runs a part of the journey. If it fails or panics, panics with its name and the cause.
async fn named(name: &str, part: impl Future<Output = Result<()>>) {
    println!("{name} begins");
    let took = Stopwatch::start();
    let cause = match AssertUnwindSafe(part).catch_unwind().await {
        Ok(Ok(())) => return println!("{name} has passed after {:.1?}", took.elapsed()),
        Ok(Err(error)) => format!("{error:#}"),
        Err(panic) => match panic.downcast::<String>() {
            Ok(message) => *message,
            Err(_) => "see the panic above".to_owned(),
        },
    };
    panic!("{name} failed: {cause}");
}
