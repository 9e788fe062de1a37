//! Narrows a list to one day of sending.

use zajil_storage::{DayFilter, ListFilter, Result};

use super::QueueWalk;
use crate::kv::Kv;
use crate::projection::Projection;
use crate::projection::block::Slot;
use crate::projection::chunk_cache::ChunkSource;
use crate::projection::count::READ_TOGETHER;
use crate::projection::pending_cancel::effective;

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Cuts the ranges that can have matches out of the walks of ascending queues.
    pub(super) fn walks_of_day(
        &self,
        whole: &[QueueWalk],
        filter: &DayFilter,
    ) -> Result<Vec<QueueWalk>> {
        let mut walks = Vec::new();
        for group in whole.chunks(READ_TOGETHER) {
            let spans = Vec::from_iter(group.iter().map(|walk| [walk.queue; 2]));
            for ((queue, created), of_day) in self.counts_by_day(&spans, true)? {
                if let Some(ids) = of_day.matching_ids(created, filter)
                    && let Ok(index) = group.binary_search_by_key(&queue, |walk| walk.queue)
                {
                    let mut walk = group[index].clone();
                    (walk.low, walk.at) = (walk.low.max(*ids.start()), walk.at.min(*ids.end()));
                    walk.block = walk.block.filter(|first| *first <= walk.at);
                    (walk.created, walk.sending) = (Some(created), of_day.sending);
                    walks.extend((walk.low <= walk.at).then_some(walk));
                }
            }
        }
        Ok(walks)
    }
}

impl QueueWalk {
    pub(super) fn selects(&self, filter: &ListFilter, slot: &Slot, index: u32) -> bool {
        let Some((filter, created)) = filter.of_day.as_ref().zip(self.created) else {
            return true;
        };
        let id = slot.first.plus(u64::from(index));
        let state = effective(&self.cancels, self.queue.queue, slot, index);
        slot.created_at.day() == created
            && filter.matches(&state)
            && self.sending.day_of(id, &state, created) == filter.day
    }
}
