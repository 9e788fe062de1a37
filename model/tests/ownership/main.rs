//! Model checker for the rules of shard ownership. It visits every reachable state, within bounds,
//! and checks the guarantees in each. The rules are the same code that runs in production.
//!
//! There are four small models, because a single one would never finish: [`owner`] covers leases,
//! shard rows, appends, seals and ids; [`confirm`] covers the lease read that confirms claims;
//! [`deliver`] covers attempts, frames and outcomes; [`barrier`] covers barriers. Each model relies
//! on the guarantees of the previous ones. In [`deliver`], for example, a takeover always ends the
//! lease of the previous owner. The shard of a model stands for a whole shard group.
//!
//! To show that the checks can fail, each safeguard is removed in turn, and the checker must then
//! find a violation. All clocks run at the same speed here; `lease/renewal_race.rs` tests different
//! speeds.

mod barrier;
mod checker;
mod confirm;
mod deliver;
mod owner;
mod takeover;

/// Minimum number of states in all models together. A smaller number means that a model lost some
/// of its steps.
const MIN_STATES: usize = 1_000_000;

#[test]
fn no_reachable_state_violates_a_guarantee() {
    let owner = owner::SCOPES
        .map(|(name, scope)| checker::every_state(name, || owner::World::sound(scope)));
    let confirm = checker::every_state("confirm", confirm::World::sound);
    let deliver = deliver::channels()
        .map(|(name, channel)| checker::every_state(name, || deliver::World::sound(channel)));
    let barrier = checker::every_state("barrier", barrier::World::sound);

    let states = owner.iter().chain(&deliver).sum::<usize>() + confirm + barrier;
    println!("{states} states in all, without a violation");
    assert!(states >= MIN_STATES, "only {states} states");
}

#[test]
fn every_safeguard_is_needed() {
    for guard in owner::GUARDS {
        checker::counterexample(guard, || owner::World::without(*guard));
    }
    for guard in confirm::GUARDS {
        checker::counterexample(guard, || confirm::World::without(*guard));
    }
    for guard in deliver::GUARDS {
        checker::counterexample(guard, || deliver::World::without(*guard));
    }
    for guard in barrier::GUARDS {
        checker::counterexample(guard, || barrier::World::without(*guard));
    }
}
