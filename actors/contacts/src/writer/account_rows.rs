//! The few rows that describe all contacts of an account. A turn reads them with one request.

use zajil_actors_runtime::rows::{TypedRow, Version};
use zajil_model::contacts::column::ColumnNames;
use zajil_model::contacts::recount::{COUNT_PARTS, Recount, count_part};
use zajil_model::contacts::{Block, Change, Contact, ContactGroup};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError};

use crate::earlier::recount::RECOUNT;
use crate::rows::generations::{Generations, STARTS};
use crate::rows::partitions::{self, SPREAD, SPREAD_FROM};
use crate::rows::{COUNTS, GROUPS, NAMES};

pub(crate) struct AccountRows {
    pub(crate) account: AccountId,
    pub(crate) generations: Generations,
    pub(crate) counts: [u64; COUNT_PARTS],
    /// `None` until the recount begins.
    pub(crate) recount: Option<Recount>,
    /// Empty unless a change needs them, like `groups`.
    pub(crate) names: ColumnNames,
    groups: Vec<ContactGroup>,
    is_spread: bool,
    read: Versions,
}

/// The rows as they were read.
struct Versions {
    spread: Version,
    starts: Version,
    recount: Version,
    counts: Vec<Version>,
    names: Version,
    groups: Version,
}

impl AccountRows {
    pub(crate) async fn read(
        store: &dyn RowStore,
        account: AccountId,
        changes: &[&Change],
    ) -> Result<Self, StoreError> {
        let needs_names = changes.iter().any(|change| change.needs_column_names());
        let needs_groups = changes.iter().any(|change| change.needs_group_names());
        Self::read_with(store, account, needs_names, needs_groups).await
    }

    /// The names are large, and a damaged row of them must not stop an erasure.
    pub(crate) async fn read_with(
        store: &dyn RowStore,
        account: AccountId,
        needs_names: bool,
        needs_groups: bool,
    ) -> Result<Self, StoreError> {
        let (spread, starts) = (SPREAD.row(account, ()), STARTS.row(account, ()));
        let (names, groups) = (NAMES.row(account, ()), GROUPS.row(account, ()));
        let (recount, counts) = (RECOUNT.row(account, ()), count_rows(account));
        let mut keys = vec![&spread.key, &starts.key, &recount.key];
        keys.extend(counts.iter().map(|row| &row.key));
        keys.extend(needs_names.then_some(&names.key));
        keys.extend(needs_groups.then_some(&groups.key));
        let mut values = store.values(keys).await?.into_iter();
        let mut next = || values.next().flatten();
        let read = Versions {
            spread: next(),
            starts: next(),
            recount: next(),
            counts: counts.iter().map(|_| next()).collect(),
            names: needs_names.then(&mut next).flatten(),
            groups: needs_groups.then(&mut next).flatten(),
        };
        let count = |part: usize| counts[part].decode(&read.counts[part]).unwrap_or(None);
        Ok(Self {
            account,
            generations: Generations(starts.decode(&read.starts)?.unwrap_or_default()),
            counts: std::array::from_fn(|part| count(part).unwrap_or(0)),
            // A recount whose position is damaged begins again.
            recount: recount.decode(&read.recount).unwrap_or(None),
            names: names.decode(&read.names)?.unwrap_or_default(),
            groups: groups.decode(&read.groups)?.unwrap_or_default(),
            is_spread: read.spread.is_some(),
            read,
        })
    }

    pub(super) fn lend_names(&mut self, block: &mut Block) {
        block.names = std::mem::take(&mut self.names);
        block.groups = std::mem::take(&mut self.groups);
    }

    /// Spreads the further contacts of a large account over many partitions, and adds a generation
    /// when those are full.
    pub(super) async fn spread(
        &mut self,
        store: &dyn RowStore,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        let count = self.counts.iter().sum();
        self.is_spread |= count >= SPREAD_FROM;
        if self.generations.is_full(count) {
            let mut all = partitions::all(store, self.account, None, 1).await?;
            let newest = all.next().await?.map(|(id, _)| id);
            self.generations.add(count, newest, now);
        }
        Ok(())
    }

    pub(super) fn new_row(&self, id: ContactId) -> TypedRow<Contact> {
        let generations = self.is_spread.then_some(&self.generations);
        partitions::new_row(self.account, generations, id)
    }

    /// `growth` is 1 for a new contact, and -1 for a deleted one.
    pub(super) fn count(&mut self, id: ContactId, growth: i64) {
        let count = &mut self.counts[count_part(id)];
        *count = count.saturating_add_signed(growth);
        if let Some(recount) = &mut self.recount {
            recount.on_contact(id, growth);
        }
    }

    /// Returns the writes of the rows that have changed, with the names of `block` if it has them.
    pub(crate) fn into_writes(self, block: Option<&Block>) -> Vec<RowWrite> {
        let (account, read, mut writes) = (self.account, self.read, Vec::new());
        if self.is_spread && read.spread.is_none() {
            writes.push(SPREAD.row(account, ()).put(&()));
        }
        let (names, groups) = block.map_or((&self.names, &self.groups), |block| {
            (&block.names, &block.groups)
        });
        writes.extend(changed(&NAMES.row(account, ()), &read.names, names));
        writes.extend(changed(&GROUPS.row(account, ()), &read.groups, groups));
        let starts = STARTS.row(account, ());
        writes.extend(changed(&starts, &read.starts, &self.generations.0));
        for ((row, version), count) in count_rows(account)
            .iter()
            .zip(&read.counts)
            .zip(self.counts)
        {
            writes.extend(changed(row, version, &count));
        }
        let row = RECOUNT.row(account, ());
        let recount = self.recount.map(|recount| row.put(&recount));
        writes.extend(recount.filter(|write| write.value != read.recount));
        writes
    }
}

fn count_rows(account: AccountId) -> [TypedRow<u64>; COUNT_PARTS] {
    std::array::from_fn(|part| COUNTS.row(account, part as u64))
}

/// A row that is missing or damaged counts as having the default value.
fn changed<V: Default + PartialEq>(
    row: &TypedRow<V>,
    version: &Version,
    value: &V,
) -> Option<RowWrite> {
    let before = row.decode(version).unwrap_or(None).unwrap_or_default();
    (before != *value).then(|| row.put(value))
}
