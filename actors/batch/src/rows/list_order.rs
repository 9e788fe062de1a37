//! Reads the messages of a batch in the order of its list.
//!
//! The ids of a part follow the rows, except within a block. So each part is read a little ahead and
//! sorted, and the parts are merged. Memory does not grow with the batch.

use std::collections::VecDeque;

use zajil_actors_limits::opt_outs::WithoutErased;
use zajil_actors_reading::BLOCK_ROWS;
use zajil_model::batch::BatchRecord;
use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_storage::{MessageQueries, MessageRecord, StoreError};
use zajil_tasks::boxed;

use crate::Batches;

/// Fewest messages that are read at a time. With many instances, each has few rows of a block.
const MIN_STEP: usize = 100;

/// Leaves out erased people and discarded rows.
#[derive(Debug)]
pub struct ListOrder {
    queries: WithoutErased,
    batch: BatchId,
    parts: Vec<Part>,
    /// Number of places by which retries may have moved a message within its part: each sorts its
    /// own blocks by cohort.
    displaced: usize,
    /// Number of messages that were found so far, also those of erased people.
    pub(crate) found: u64,
}

/// Tells the rows of a batch that a copy has read before from those that it has not.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Cursor {
    /// The rows below this number were read by an earlier attempt.
    pub(crate) from: u64,
    /// The number behind the last row that was read.
    pub(crate) next: u64,
}

#[derive(Debug)]
struct Part {
    instance: InstanceId,
    after: Option<MessageId>,
    /// Sorted by row.
    ahead: VecDeque<MessageRecord>,
    has_ended: bool,
}

impl Batches {
    pub fn in_list_order(&self, record: &BatchRecord) -> ListOrder {
        let parts = record.senders.iter().map(|sender| Part {
            instance: sender.instance,
            after: None,
            ahead: VecDeque::new(),
            has_ended: false,
        });
        let retry = record.retry_of.filter(|_| record.has_cohorts());
        ListOrder {
            queries: self.shown(),
            batch: record.id,
            parts: parts.collect(),
            displaced: retry.map_or(0, |retry| (usize::from(retry.generation) + 1) * BLOCK_ROWS),
            found: 0,
        }
    }
}

impl ListOrder {
    /// Returns the next `limit` messages, and fewer only at the end.
    #[boxed]
    pub async fn next_rows(&mut self, limit: usize) -> Result<Vec<MessageRecord>, StoreError> {
        let mut rows = Vec::new();
        while rows.len() < limit
            && let Some(row) = self.next().await?
        {
            rows.push(row);
        }
        Ok(rows)
    }

    #[boxed]
    pub async fn next(&mut self) -> Result<Option<MessageRecord>, StoreError> {
        let step = MIN_STEP.max(BLOCK_ROWS / self.parts.len().max(1));
        for part in &mut self.parts {
            while !part.knows_its_first(self.displaced) {
                let page = self
                    .queries
                    .recipients(part.instance, self.batch, part.after, step)
                    .await?;
                let ids: Vec<_> = page.into_iter().map(|(id, _)| id).collect();
                let mut rows = self.queries.messages(&ids).await?;
                rows.retain(|row| !row.as_ref().is_some_and(|row| row.state.discarded));
                self.found += rows.len() as u64;
                part.ahead.extend(rows.into_iter().flatten());
                part.ahead.make_contiguous().sort_by_key(row_of);
                (part.after, part.has_ended) = (ids.last().copied(), ids.is_empty());
            }
        }
        let parts = self.parts.iter_mut().filter(|part| !part.ahead.is_empty());
        let first = parts.min_by_key(|part| row_of(&part.ahead[0]));
        Ok(first.and_then(|part| part.ahead.pop_front()))
    }
}

impl Cursor {
    /// Moves past the next row of the list, and returns whether it is new.
    pub(crate) fn pass(&mut self, record: &MessageRecord) -> bool {
        self.pass_row(row_of(record).map_or(self.next, u64::from))
    }

    pub(crate) const fn pass_row(&mut self, row: u64) -> bool {
        self.next = row + 1;
        row >= self.from
    }
}

impl Part {
    /// Whether no unread message can come before the first of `ahead`.
    fn knows_its_first(&self, displaced: usize) -> bool {
        let ends = self
            .ahead
            .front()
            .and_then(row_of)
            .zip(self.ahead.back().and_then(row_of));
        let spans_a_block = ends.is_none_or(|(first, last)| (last - first) as usize >= BLOCK_ROWS);
        self.has_ended || (self.ahead.len() > displaced && spans_a_block)
    }
}

/// `None` for a row that was stored without its position.
pub(crate) fn row_of(record: &MessageRecord) -> Option<u32> {
    record.message().list_position.map(|position| position.0)
}
