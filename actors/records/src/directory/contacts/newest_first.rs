//! Merges partitions that are sorted by the ids of contacts.

use std::collections::VecDeque;

use zajil_actors_runtime::rows::{Scan, read_all};
use zajil_model::id::ContactId;
use zajil_storage::{RowStore, StoreError};

/// Rows that are read ahead in each partition, at least. A request costs more than a few rows.
const MIN_PAGE: usize = 8;

pub(super) struct NewestFirst<'a, V> {
    store: &'a dyn RowStore,
    /// Those of the current generation that have rows left.
    partitions: Vec<Partition<V>>,
    unread: Vec<Partition<V>>,
}

struct Partition<V> {
    generation: u16,
    scan: Scan<ContactId, V>,
    read_ahead: VecDeque<(ContactId, V)>,
    page: usize,
    has_ended: bool,
}

impl<'a, V: Send + Sync> NewestFirst<'a, V> {
    /// Begins below `before`. Each scan comes with its generation, in ascending order, and with the
    /// number of rows to read at once.
    pub(super) fn new(
        store: &'a dyn RowStore,
        scans: Vec<(u16, Scan<ContactId, V>, usize)>,
        before: Option<ContactId>,
    ) -> Self {
        let unread = |(generation, scan, page): (u16, Scan<_, _>, usize)| Partition {
            generation,
            scan: scan.reversed().after(before),
            read_ahead: VecDeque::new(),
            page: page.max(MIN_PAGE),
            has_ended: false,
        };
        Self {
            store,
            partitions: Vec::new(),
            unread: scans.into_iter().map(unread).collect(),
        }
    }

    pub(super) async fn next(&mut self) -> Result<Option<(ContactId, V)>, StoreError> {
        let has_rows = |partition: &Partition<V>| !partition.read_ahead.is_empty();
        self.partitions.retain(has_rows);
        while self.partitions.is_empty()
            && let Some(newest) = self.unread.last().map(|last| last.generation)
        {
            let begin = self
                .unread
                .partition_point(|other| other.generation < newest);
            let store = self.store;
            let fill = |mut partition: Partition<V>| async move {
                partition.fill(store).await.map(|()| partition)
            };
            self.partitions = read_all(self.unread.split_off(begin).into_iter().map(fill)).await?;
            self.partitions.retain(has_rows);
        }
        let next_id =
            |partition: &&mut Partition<V>| partition.read_ahead.front().map(|(id, _)| *id);
        let Some(newest) = self.partitions.iter_mut().max_by_key(next_id) else {
            return Ok(None);
        };
        let row = newest.read_ahead.pop_front();
        if newest.read_ahead.is_empty() && !newest.has_ended {
            newest.fill(self.store).await?;
        }
        Ok(row)
    }

    /// Returns fewer than `limit` rows only at the end.
    pub(super) async fn take(&mut self, limit: usize) -> Result<Vec<(ContactId, V)>, StoreError> {
        let mut rows = Vec::new();
        while rows.len() < limit
            && let Some(row) = self.next().await?
        {
            rows.push(row);
        }
        Ok(rows)
    }

    pub(super) async fn skip(&mut self, mut count: u64) -> Result<(), StoreError> {
        while count > 0 && self.next().await?.is_some() {
            count -= 1;
        }
        Ok(())
    }
}

impl<V> Partition<V> {
    async fn fill(&mut self, store: &dyn RowStore) -> Result<(), StoreError> {
        let rows = self.scan.next(store, self.page).await?.unwrap_or_default();
        self.has_ended = rows.len() < self.page;
        for row in rows {
            let value = row.value()?;
            self.read_ahead.extend(row.sort().map(|id| (id, value)));
        }
        Ok(())
    }
}
