//! Ends the blocks of a business and counts their people, on the owner of its count.

use std::collections::BTreeSet;
use std::time::Duration;

use zajil_actors_runtime::EngineError;
use zajil_model::first_contacts::block::BlockId;
use zajil_model::lease::NodeId;
use zajil_tasks::join_all;

use super::change::{BlockChange, Change, CountPeople, LoadedCount};
use super::holdings::RecallBlocks;
use super::stored::Changed;
use super::{Business, DailyLimits, journal};

/// Time limit of a recall. The called node only changes its memory, and messages wait meanwhile.
const RECALL_TIMEOUT: Duration = Duration::from_millis(500);

/// Shortest interval at which the journals are read only to show the count.
const SHOW_INTERVAL: Duration = Duration::from_secs(1);

impl DailyLimits {
    /// Brings the count up to date as far as a group of requests needs it.
    pub(super) async fn settle_blocks(
        &self,
        business: Business,
        group: &[CountPeople],
        loaded: &mut LoadedCount,
        changed: &mut Changed,
    ) -> Result<(), EngineError> {
        let (count, clock) = (&mut loaded.count, &self.node.clock);
        let (mut takes, mut kept, mut has_returns) = (0, 0, false);
        for change in group.iter().flat_map(|request| &request.changes) {
            match *change {
                Change::Take(.., percent) => (takes, kept) = (takes + 1, percent.max(kept)),
                Change::GiveBack(..) => has_returns = true,
            }
        }
        let recalled = count.blocks_to_recall(takes, kept, clock.now());
        let mut ended = self.recall(business, &recalled).await;
        ended.extend(group.iter().filter_map(|request| match request.block {
            Some(BlockChange::Return(id)) => Some(id),
            _ => None,
        }));
        let is_shown = group.iter().any(CountPeople::only_reads)
            && (loaded.journals_read_at).is_none_or(|at| clock.mono().since(at) >= SHOW_INTERVAL);
        // A message can only give back a place that has been counted.
        let reads_all = is_shown || has_returns || !recalled.is_empty();
        if reads_all {
            loaded.journals_read_at = Some(clock.mono());
        }
        for mut block in std::mem::take(&mut count.blocks) {
            let mut has_ended = ended.contains(&block.id);
            let mut add = |person, contact| {
                if let Some(contact) = count.count(person, contact) {
                    changed.put(person, contact);
                }
            };
            if (has_ended || reads_all)
                && let Err(error) =
                    journal::read(&self.node, business.account, &mut block, &mut add).await
            {
                if has_returns {
                    return Err(error.into());
                }
                // The block stays reserved, and the next read continues behind the counted entries.
                tracing::warn!(account = %business.account, %error, "cannot count a block of the daily limit yet");
                has_ended = false;
            }
            count.blocks.extend((!has_ended).then_some(block));
        }
        Ok(())
    }

    /// Returns those of some blocks that their nodes certainly spend no more.
    async fn recall(&self, business: Business, blocks: &[BlockId]) -> Vec<BlockId> {
        let request = RecallBlocks {
            business,
            blocks: blocks.to_vec(),
        };
        let (router, request) = (&self.node.shard_router, &request);
        let is_silent = |holder: NodeId| async move {
            if holder == self.node.ownership.node() {
                self.holdings.give_up(business, blocks);
                return None;
            }
            let response = router.call_node(holder, request, RECALL_TIMEOUT).await;
            response.is_err().then_some(holder)
        };
        let holders = BTreeSet::from_iter(blocks.iter().map(|id| id.holder));
        let silent = join_all(holders.into_iter().map(is_silent)).await;
        let mut silent = Vec::from_iter(silent.into_iter().flatten());
        // A node without a lease sends nothing, and forgets its blocks when it joins again.
        if !silent.is_empty()
            && let Ok(live) = self.node.other_live_nodes().await
        {
            silent.retain(|holder| live.contains(holder));
        }
        let has_ended = |id: &&BlockId| !silent.contains(&id.holder);
        blocks.iter().filter(has_ended).copied().collect()
    }
}
