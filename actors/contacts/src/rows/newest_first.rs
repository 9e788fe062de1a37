//! Merges partitions that are sorted by the ids of contacts.

use zajil_actors_runtime::rows::{Scan, ScannedRow, read_all};
use zajil_model::id::ContactId;
use zajil_storage::{RowStore, StoreError};

/// Rows that are read ahead in each partition, at least. A request costs more than a few rows.
const MIN_PAGE: usize = 8;

pub(crate) struct NewestFirst<'a, V> {
    store: &'a dyn RowStore,
    /// Those of the current generation that have rows left.
    partitions: Vec<Partition<V>>,
    unread: Vec<Partition<V>>,
    /// Rows that are newer than all unread ones, the newest last.
    ready: Vec<Undecoded<V>>,
}

type Undecoded<V> = (ContactId, ScannedRow<ContactId, V>);

struct Partition<V> {
    generation: u16,
    scan: Scan<ContactId, V>,
    read_ahead: Vec<Undecoded<V>>,
    page: usize,
    has_ended: bool,
}

impl<'a, V: Send + Sync> NewestFirst<'a, V> {
    /// Begins below `before`. Each scan comes with its generation, in ascending order, and with the
    /// number of rows to read at once.
    pub(crate) fn new(
        store: &'a dyn RowStore,
        scans: Vec<(u16, Scan<ContactId, V>, usize)>,
        before: Option<ContactId>,
    ) -> Self {
        let unread = |(generation, scan, page): (u16, Scan<_, _>, usize)| Partition {
            generation,
            scan: scan.reversed().after(before),
            read_ahead: Vec::new(),
            page: page.max(MIN_PAGE),
            has_ended: false,
        };
        Self {
            store,
            partitions: Vec::new(),
            unread: scans.into_iter().map(unread).collect(),
            ready: Vec::new(),
        }
    }

    pub(crate) async fn next(&mut self) -> Result<Option<(ContactId, V)>, StoreError> {
        let row = self.next_row().await?;
        row.map(|(id, row)| Ok((id, row.value()?))).transpose()
    }

    pub(crate) async fn next_row(&mut self) -> Result<Option<Undecoded<V>>, StoreError> {
        while self.ready.is_empty() && !(self.partitions.is_empty() && self.unread.is_empty()) {
            self.read_more().await?;
        }
        Ok(self.ready.pop())
    }

    /// Returns fewer than `limit` rows only at the end.
    pub(crate) async fn take(&mut self, limit: usize) -> Result<Vec<(ContactId, V)>, StoreError> {
        let mut rows = Vec::new();
        while rows.len() < limit
            && let Some(row) = self.next().await?
        {
            rows.push(row);
        }
        Ok(rows)
    }

    pub(crate) async fn skip(&mut self, mut count: u64) -> Result<(), StoreError> {
        while count > 0 && self.next().await?.is_some() {
            count -= 1;
        }
        Ok(())
    }

    /// Partitions run low at about the same time, so they are read together.
    async fn read_more(&mut self) -> Result<(), StoreError> {
        if self.partitions.is_empty() {
            let newest = self.unread.last().map_or(0, |last| last.generation);
            let begin = self
                .unread
                .partition_point(|other| other.generation < newest);
            self.partitions = self.unread.split_off(begin);
        }
        let store = self.store;
        read_all(
            self.partitions
                .iter_mut()
                .map(|partition| partition.fill(store)),
        )
        .await?;
        let open = self
            .partitions
            .iter()
            .filter(|partition| !partition.has_ended);
        let known_to = open
            .filter_map(|partition| Some(partition.read_ahead.last()?.0))
            .max();
        for Partition { read_ahead, .. } in &mut self.partitions {
            let end = read_ahead.partition_point(|(id, _)| Some(*id) >= known_to);
            self.ready.extend(read_ahead.drain(..end));
        }
        self.ready.sort_by_cached_key(|(id, _)| *id);
        self.partitions
            .retain(|partition| !partition.has_ended || !partition.read_ahead.is_empty());
        Ok(())
    }
}

impl<V> Partition<V> {
    async fn fill(&mut self, store: &dyn RowStore) -> Result<(), StoreError> {
        while !self.has_ended && self.read_ahead.len() < self.page / 2 {
            let rows = self.scan.next(store, self.page).await?.unwrap_or_default();
            self.has_ended = rows.len() < self.page;
            for row in rows {
                self.read_ahead.extend(row.sort().map(|id| (id, row)));
            }
        }
        Ok(())
    }
}
