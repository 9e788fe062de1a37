//! Model for the model checker: a read of the node's own lease confirms its claims.
//!
//! A client repeats one request with an idempotency key at every owner of a shard group. An owner
//! accepts the message if its log has none, and sends every message that has no claim.
//!
//! The model has no clock. A node can be declared dead at any moment without noticing, and its
//! append can reach the log at any later time.

use stateright::{Model, Property};

mod state;
mod step;

use state::{MAX_OPENINGS, Phase, State};
use step::Step;

/// Safeguards that can be removed. Without any one of them, the message is sent twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guard {
    /// A claim waits for a read of the lease.
    LeaseRead,
    /// A claim does not join a read that began before the claim was durable.
    ReadBeginsAfterAppend,
    /// The lease must belong to the incarnation that acquired the group.
    SameIncarnation,
    /// After the read, the node checks that it has not closed or dropped the group.
    StillOpen,
    /// A node closes or drops a group before it releases the group, or acquires it again.
    ClosedBeforeChange,
    /// A new owner seals the earlier epochs.
    LogSealed,
}

pub(crate) const GUARDS: &[Guard] = &[
    Guard::LeaseRead,
    Guard::ReadBeginsAfterAppend,
    Guard::SameIncarnation,
    Guard::StillOpen,
    Guard::ClosedBeforeChange,
    Guard::LogSealed,
];

/// The rules, possibly without one safeguard.
#[derive(Clone, Copy, Debug)]
pub(crate) struct World {
    removed: Option<Guard>,
}

impl World {
    pub(crate) const fn sound() -> Self {
        Self { removed: None }
    }

    pub(crate) const fn without(guard: Guard) -> Self {
        Self {
            removed: Some(guard),
        }
    }

    fn lacks(self, guard: Guard) -> bool {
        self.removed == Some(guard)
    }
}

impl Model for World {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![State::begin()]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        step::possible(state, steps);
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        let mut next = state.clone();
        next.take(step, *self)?;
        (next != *state).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("the message is sent at most once", |_, state: &State| {
                state.senders.len() <= 1
            }),
            Property::sometimes("the last owner sends the message", |_, state: &State| {
                state.senders == [MAX_OPENINGS - 1]
            }),
            Property::sometimes("an append arrives behind the seal", |_, state: &State| {
                state.log.iter().any(|record| state.is_fenced(record))
            }),
            Property::sometimes("two claims share a read", |_, state: &State| {
                matches!(&state.openings[..], [first, second]
                    if first.node == second.node && [first.phase, second.phase] == [Phase::Reading; 2])
            }),
        ]
    }
}
