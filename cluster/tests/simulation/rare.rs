//! Coverage of the simulation: rare states that all runs together must reach.

use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rare {
    /// A running node was declared dead while it served shards.
    FencedWhileServing,
    /// A node could not renew its lease in time, and continued in the same incarnation.
    SuspendedAndBack,
    /// A renewal was applied, but its response was lost.
    LostAnswerToRenewal,
    /// A change of a shard row was applied, but its response was lost.
    LostAnswerToShard,
    /// An append of a previous owner arrived after its epoch was sealed.
    LateAppend,
    /// Most leases expired at the same time, so a node waited one more lease period before it
    /// declared the others dead.
    MassGuard,
    /// A peer could not be declared dead, because it had renewed its lease.
    ChallengeRefused,
    /// A second process with the same node id was refused.
    TwinRefused,
    /// A second process with the same node id took over while the first one was suspended.
    TwinTookOver,
    /// A released shard was acquired by another node than the designated one.
    TakenByAnother,
    /// A drain handed over all shards.
    Drained,
    /// A drain reached its deadline.
    DrainCut,
    /// A crashed node restarted before its lease expired, and recognized its own incarnation.
    QuickRestart,
    /// A node handed its shards over because of its wrong clock.
    ClockOff,
    /// A node gave up its shards, because it was cut off from other nodes.
    SteppedAside,
    LostWhileOpening,
    /// A shard was opened with the state of its previous owner.
    HandedOver,
    OpenFailed,
}

impl Rare {
    pub(crate) const ALL: [Self; 18] = [
        Self::FencedWhileServing,
        Self::SuspendedAndBack,
        Self::LostAnswerToRenewal,
        Self::LostAnswerToShard,
        Self::LateAppend,
        Self::MassGuard,
        Self::ChallengeRefused,
        Self::TwinRefused,
        Self::TwinTookOver,
        Self::TakenByAnother,
        Self::Drained,
        Self::DrainCut,
        Self::QuickRestart,
        Self::ClockOff,
        Self::SteppedAside,
        Self::LostWhileOpening,
        Self::HandedOver,
        Self::OpenFailed,
    ];
}

/// How often each state was reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reached(pub(crate) BTreeMap<Rare, u64>);

impl Reached {
    pub(crate) fn note(&mut self, rare: Rare) {
        *self.0.entry(rare).or_default() += 1;
    }

    pub(crate) fn add(&mut self, other: &Self) {
        for (rare, times) in &other.0 {
            *self.0.entry(*rare).or_default() += times;
        }
    }

    pub(crate) fn missing(&self) -> Vec<Rare> {
        Rare::ALL
            .into_iter()
            .filter(|rare| !self.0.contains_key(rare))
            .collect()
    }
}
