//! Blocks: parts of the daily limit that a node spends without asking the owner of the count.
//!
//! The owner reserves a [`Block`] for a node, whose numbers share it. The node writes each place
//! that it spends into the journal of the block, before the message leaves. The owner reads the
//! journal later, and counts its people. So a crash of the node loses neither people nor unspent
//! places.
//!
//! A block ends only when its node has stopped spending it: the node has returned it, has confirmed
//! a recall, or has lost its lease. So the limit does not depend on any clock.
//!
//! A node that is cut off therefore keeps its block, which is up to a sixth of the remaining limit
//! in a cluster of three. Near the limit, templates to new people wait until the network recovers
//! or that node is stopped.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{COUNTED_FOR, FirstContactUsage};
use crate::cluster::lease::NodeId;
use crate::time::{Mono, Timestamp};

/// How long a node spends a block. A business that sends a template now and then still has a block
/// when its count loses its owner. The journal has to be kept for this much longer than a day.
pub const LIFETIME: Duration = Duration::from_hours(6);

/// Pause after the owner has refused a block. It refuses near the limit, which lasts for hours.
const PAUSE_AFTER_REFUSAL: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockId {
    pub holder: NodeId,
    /// The holder chooses it, so that a repeated request gets the same block.
    pub number: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    pub id: BlockId,
    pub granted_at: Timestamp,
    pub size: u32,
    /// The owner has read the journal up to this position, and counted its people.
    pub counted: u32,
    /// The block leaves this percentage of the limit to single messages.
    pub kept_percent: u8,
}

/// What a number needs from a block.
#[derive(Clone, Copy, Debug, Default)]
pub struct Needs {
    /// The limit, if the channel has stated it to the number.
    pub stated: Option<u32>,
    /// The percentage of the limit that the batches of the number leave to single messages.
    pub kept_percent: u8,
}

/// Places that a node has taken from its block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spent {
    pub block: Block,
    /// Position of the first place in the journal.
    pub first: u32,
    /// An estimate, which lacks what other nodes have spent since the grant.
    pub usage: Option<FirstContactUsage>,
}

/// What one node has of the limit of one business.
#[derive(Debug, Default)]
pub struct Holding {
    held: Option<HeldBlock>,
    /// The block for which a request is on its way.
    requested: Option<BlockId>,
    asks_again_at: Option<Mono>,
}

#[derive(Debug)]
struct HeldBlock {
    block: Block,
    /// The count at the time of the grant.
    usage: Option<FirstContactUsage>,
    spent: u32,
    received_at: Mono,
}

impl Block {
    /// Returns how many places the block may still add to the count.
    pub const fn reserved(&self) -> u32 {
        self.size.saturating_sub(self.counted)
    }
}

impl Holding {
    /// Takes `count` places for messages that leave by `use_by`, if the block has that many.
    pub fn spend(
        &mut self,
        count: u32,
        use_by: Timestamp,
        needs: Needs,
        mono: Mono,
    ) -> Option<Spent> {
        let held = self.held.as_mut().filter(|held| held.suits(needs))?;
        let first = held.spent;
        if first + count > held.block.size || mono.since(held.received_at) >= LIFETIME {
            return None;
        }
        held.spent += count;
        if let Some(usage) = &mut held.usage {
            let frees_at = use_by + COUNTED_FOR;
            let first_frees_at = if usage.used == 0 {
                frees_at
            } else {
                usage.frees.0
            };
            (usage.used, usage.frees) = (usage.used + count, (first_frees_at, frees_at));
        }
        Some(Spent {
            block: held.block,
            first,
            usage: held.usage,
        })
    }

    /// Whether the node has not given up a block. Check this after writing to its journal: only
    /// then is the owner certain to read the places.
    pub fn holds(&self, id: BlockId) -> bool {
        self.held.as_ref().is_some_and(|held| held.block.id == id)
    }

    /// Whether to ask for the next block now. Half of the present block is left to outlast a
    /// takeover.
    pub fn needs_block(&self, needs: Needs, mono: Mono) -> bool {
        let lasts = |held: &HeldBlock| {
            held.suits(needs)
                && held.spent < held.block.size / 2
                && mono.since(held.received_at) < LIFETIME / 2
        };
        self.requested.is_none()
            && self.asks_again_at.is_none_or(|at| mono >= at)
            && !self.held.as_ref().is_some_and(lasts)
    }

    pub const fn on_requested(&mut self, id: BlockId) {
        self.requested = Some(id);
    }

    /// Takes a granted block, unless it was recalled on its way. Returns the block that it
    /// replaces.
    pub fn on_granted(
        &mut self,
        block: Block,
        usage: Option<FirstContactUsage>,
        mono: Mono,
    ) -> Option<BlockId> {
        self.requested.take_if(|id| *id == block.id)?;
        let new = HeldBlock {
            block,
            usage,
            spent: 0,
            received_at: mono,
        };
        self.held.replace(new).map(|old| old.block.id)
    }

    /// Ends a request that has brought no block. The next one comes after a pause if it was
    /// refused.
    pub fn on_not_granted(&mut self, id: BlockId, is_refused: bool, mono: Mono) {
        if self.requested.take_if(|other| *other == id).is_some() && is_refused {
            self.asks_again_at = Some(mono + PAUSE_AFTER_REFUSAL);
        }
    }

    /// Gives up these blocks, also one whose grant has not arrived yet.
    pub fn on_recalled(&mut self, ids: &[BlockId]) {
        self.held.take_if(|held| ids.contains(&held.block.id));
        self.requested.take_if(|id| ids.contains(id));
    }

    /// Whether the node has nothing to spend, and expects nothing.
    pub fn is_unused(&self, mono: Mono) -> bool {
        let has_ended = |held: &HeldBlock| mono.since(held.received_at) >= LIFETIME;
        self.requested.is_none() && self.held.as_ref().is_none_or(has_ended)
    }
}

impl HeldBlock {
    /// A block of a higher limit, or of an unknown one, could let a number exceed what it was told.
    fn suits(&self, needs: Needs) -> bool {
        let is_within = |stated| self.usage.is_some_and(|usage| usage.limit <= stated);
        needs.stated.is_none_or(is_within) && needs.kept_percent <= self.block.kept_percent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);
    const MONO: Mono = Mono::from_nanos(0);

    fn block(number: u64) -> Block {
        let holder = NodeId(1);
        Block {
            id: BlockId { holder, number },
            granted_at: NOW,
            size: 10,
            counted: 0,
            kept_percent: 10,
        }
    }

    /// Holds block 1 of a limit of 250.
    fn holding() -> Holding {
        let (mut holding, frees) = (Holding::default(), (NOW, NOW));
        let (limit, used) = (250, 0);
        holding.on_requested(block(1).id);
        holding.on_granted(
            block(1),
            Some(FirstContactUsage { limit, used, frees }),
            MONO,
        );
        holding
    }

    #[test]
    fn block_is_renewed_at_its_half_and_never_overspent() {
        let (mut holding, needs) = (holding(), Needs::default());

        let steps = [4, 4, 4, 2].map(|count| {
            let spent = holding.spend(count, NOW, needs, MONO);
            (spent.map(|one| one.first), holding.needs_block(needs, MONO))
        });

        let renewed = [(Some(4), true), (None, true), (Some(8), true)];
        assert_eq!((steps[0], &steps[1..]), ((Some(0), false), &renewed[..]));
    }

    #[test]
    fn block_is_not_spent_under_stricter_terms() {
        let is_spent = |(stated, kept_percent)| {
            let needs = Needs {
                stated: Some(stated),
                kept_percent,
            };
            holding().spend(1, NOW, needs, MONO).is_some()
        };

        let spent = [(250, 10), (2_000, 0), (50, 10), (250, 20)].map(is_spent);

        assert_eq!(spent, [true, true, false, false]);
    }

    #[test]
    fn block_that_is_recalled_before_it_arrives_is_not_taken() {
        let mut holding = holding();
        holding.on_requested(block(2).id);

        holding.on_recalled(&[block(1).id, block(2).id]);
        holding.on_granted(block(2), None, MONO);

        assert_eq!(holding.spend(1, NOW, Needs::default(), MONO), None);
    }
}
