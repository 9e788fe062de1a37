//! Applies random events to a campaign and its edits, and checks what its state machine promises.

use proptest::prelude::*;
use zajil_model::batch::BatchCommand::{Cancel, Resume, Start};
use zajil_model::batch::Phase;
use zajil_model::problem::code;

use steps::{Settings, Setup, Step, setup, steps};
use world::World;

mod steps;
mod world;

/// No campaign has more obstacles than this, one after the other.
const MAX_REMEDIES: usize = 10;

/// Calls `check` after each step.
fn run(setup: Setup, steps: &[(usize, Step)], check: impl Fn(&World)) -> World {
    let mut world = World::new(setup);
    for (choice, step) in steps {
        world.take(choice % world.campaigns.len(), *step).ok();
        check(&world);
    }
    world
}

/// Returns what the phase and its reason tell people to do, or what the actor does by itself.
fn way_out(world: &World, at: usize) -> Vec<Step> {
    let record = &world.campaigns[at].record;
    let why = record.why_waiting();
    let without_limits = Step::Change(Settings {
        start_in: None,
        end_in: None,
        max_people: None,
        mode: record.rules.audience_mode,
        retries: false,
    });
    let tick = Step::Tick { is_settled: false };
    match (record.phase(), why.as_ref().map(|why| why.code())) {
        (Phase::Sending | Phase::Finished | Phase::Cancelled | Phase::Replaced, None) => Vec::new(),
        (Phase::Copying, Some(_)) => vec![Step::Copy],
        (Phase::Counting | Phase::Checking, Some(_)) => vec![Step::Check(None)],
        (Phase::Scheduled | Phase::RetryPlanned, Some(_)) => {
            vec![Step::Wait { minutes: 1_440 }, tick]
        }
        (Phase::CopyPaused, Some(code::COPY_PAUSED)) => vec![Step::Command(Resume, 0)],
        (Phase::Paused(_), Some(_)) => vec![Step::AcceptTemplate, Step::Command(Resume, 0)],
        (Phase::Unconfirmed, Some(_)) => vec![Step::Confirm],
        (Phase::TakingRows | Phase::Ready, Some(_)) | (_, Some(code::TOO_MANY_PEOPLE)) => {
            vec![Step::Copy, without_limits, Step::Command(Start, 0)]
        }
        (_, Some(code::TEMPLATE_EDITED_SINCE)) if !record.is_incomplete() => {
            vec![without_limits, Step::AcceptTemplate]
        }
        (_, Some(code::REPLACEMENT_UNFINISHED)) => vec![Step::Command(Cancel, 0)],
        (Phase::NotStarted | Phase::Blocked, Some(_)) if record.is_incomplete() => {
            vec![Step::AddAudience, Step::Copy]
        }
        (Phase::Blocked, Some(code::GROUP_DELETED)) => vec![Step::Command(Cancel, 0)],
        (phase, _) => panic!("nobody knows what to do about {phase:?}: {why:?}"),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4_000))]

    #[test]
    fn every_wait_has_a_reason_and_a_way_out(setup in setup(), steps in steps()) {
        let before = run(setup, &steps, |world| {
            (0..world.campaigns.len()).for_each(|at| drop(way_out(world, at)));
        });

        for at in 0..before.campaigns.len() {
            let mut world = before.clone();
            for _ in 0..MAX_REMEDIES {
                for step in way_out(&world, at) {
                    world.take(at, step).ok();
                }
            }
            let record = &world.campaigns[at].record;
            prop_assert_eq!(record.why_waiting(), None, "{:?}", record);
        }
    }

    #[test]
    fn at_most_one_of_a_campaign_and_its_edits_sends(setup in setup(), steps in steps()) {
        let world = run(setup, &steps, |_| {});

        let senders = world.campaigns.iter().filter(|campaign| campaign.has_sent);

        prop_assert!(senders.count() <= 1, "{:?}", world);
    }

    #[test]
    fn nothing_leaves_after_a_confirmed_cancel(setup in setup(), steps in steps()) {
        run(setup, &steps, |world| {
            for campaign in &world.campaigns {
                // An edit that was still being copied must not send in its place either.
                let edited = campaign.edit_of.map(|old| &world.campaigns[old]);
                let is_cancelled = campaign.was_cancelled || edited.is_some_and(|old| old.was_cancelled);
                let may_send = campaign.may_send() || campaign.record.retry_planned_at().is_some();
                assert!(!(is_cancelled && may_send), "{world:?}");
            }
        });
    }
}
