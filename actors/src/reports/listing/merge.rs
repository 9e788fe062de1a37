//! Merges the lists of each day by time: that of the single messages, and one for each batch.
//!
//! Each list has the order of its ids, in which a queue is sent. So no index by time is needed,
//! which every sent message would have to write.

use zajil_model::id::{BatchId, MessageId};
use zajil_model::time::Day;
use zajil_storage::{DayFilter, ListFilter, ListPage, ListRequest, StoreError};
use zajil_tasks::try_join_all;

use super::{Found, Listing, time_of};

/// Lists that are read together. Each older batch of a day joins when one of them has ended.
const MAX_MERGED: usize = 8;

/// Rounds of reads for one page: enough for a month with one message a day.
const MAX_ROUNDS: usize = 31;

/// Names a list by its day and batch.
type ListKey = (Day, Option<BatchId>);

/// Where a list that has begun continues.
struct Position {
    batch: Option<BatchId>,
    before: Option<MessageId>,
}

impl Listing<'_> {
    /// The cursor has the key of the list that began last, then the positions. 0 stands for none.
    pub async fn by_day(&self) -> Result<Found, StoreError> {
        let (mut last, mut open) = self.read_cursor();
        let (mut unread, mut found) = (self.lists_after(last), Vec::new());
        for _ in 0..MAX_ROUNDS {
            while open.len() < MAX_MERGED
                && let Some(key) = unread.pop_if(|key| open.is_empty() || key.0 == last.0)
            {
                last = key;
                open.push(Position {
                    batch: key.1,
                    before: None,
                });
            }
            let room = self.query.limit - found.len();
            if open.is_empty() || room == 0 {
                break;
            }
            let reads = Vec::from_iter(
                open.iter()
                    .map(|position| self.read(last.0, position, room)),
            );
            let pages = try_join_all(reads).await?;
            let mut lists = Vec::from_iter(open.drain(..).zip(pages));
            for _ in 0..room {
                let latest = lists
                    .iter_mut()
                    .max_by_key(|(_, page)| page.messages.first().map(time_of));
                if let Some((position, page)) = latest.filter(|list| !list.1.messages.is_empty()) {
                    position.before = Some(page.messages[0].id());
                    found.push(page.messages.remove(0));
                }
            }
            open.extend(lists.into_iter().filter_map(|(mut position, page)| {
                if page.messages.is_empty() {
                    position.before = Some(page.next?);
                }
                Some(position)
            }));
        }
        let number = |batch: Option<BatchId>| batch.map_or(0, BatchId::get);
        let positions = open
            .iter()
            .map(|at| [number(at.batch), at.before.map_or(0, MessageId::get)]);
        let cursor = Vec::from_iter(
            [[last.0.0 as u64, number(last.1)]]
                .into_iter()
                .chain(positions),
        );
        Ok((found, (open.len() + unread.len() > 0).then_some(cursor)))
    }

    fn read_cursor(&self) -> (ListKey, Vec<Position>) {
        let batch = |id: u64| BatchId::new(id).filter(|_| id > 0);
        let Some((&[day, last], positions)) = self.query.cursor.split_first() else {
            return ((Day(i32::MAX), None), Vec::new());
        };
        let positions = positions
            .iter()
            .take(MAX_MERGED)
            .map(|&[id, before]| Position {
                batch: batch(id),
                before: MessageId::new(before).filter(|_| before > 0),
            });
        ((Day(day as i32), batch(last)), positions.collect())
    }

    /// Returns the lists that have matches and have not begun. The next one is last.
    fn lists_after(&self, last: ListKey) -> Vec<ListKey> {
        let rank = |(day, batch): ListKey| (day, batch.is_none(), batch);
        let lists = self.totals.days.iter().filter(|(key, totals)| {
            rank(**key) < rank(last)
                && self.query.days.contains(&key.0)
                && self.filter(**key).count(&totals.counts, totals.skipped) > 0
        });
        let mut keys = Vec::from_iter(lists.map(|(key, _)| *key));
        keys.sort_unstable_by_key(|key| rank(*key));
        keys
    }

    /// Unless they are asked for, the unsent rows of a batch would bury all that was sent.
    fn filter(&self, (day, batch): ListKey) -> DayFilter {
        let mut filter = DayFilter {
            day,
            ..self.wanted.clone()
        };
        if batch != self.query.batch && !self.query.has_figure {
            filter.statuses.retain(|status| status.has_left());
        }
        filter
    }

    async fn read(
        &self,
        day: Day,
        position: &Position,
        limit: usize,
    ) -> Result<ListPage, StoreError> {
        let (key, is_hidden) = ((day, position.batch), self.hides(position.batch).await?);
        let Some(totals) = self.totals.days.get(&key).filter(|_| !is_hidden) else {
            return Ok(ListPage::default());
        };
        let filter = ListFilter {
            instances: totals.instances.clone(),
            batch: position.batch,
            of_day: Some(Box::new(self.filter(key))),
            ..ListFilter::default()
        };
        let request = ListRequest::new(filter, position.before, limit);
        self.queries.list(request).await
    }
}
