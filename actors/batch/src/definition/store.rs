//! Database rows of batches: their keys, reads and writes.
//!
//! Each batch has a database row with its definition and state, one with the progress of its
//! upload, one with its account, and one in the list of unfinished batches. An upload arrives in
//! blocks of up to 1,000 rows. In a cluster, each part (the messages of a batch in one instance)
//! also has a database row for each block.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_actors_records::batch_parts::{PartPhase, PartRules, PartState};
use zajil_actors_records::directory::{Page, PageRequest};
use zajil_actors_runtime::rows::{
    Export, FromBytes as _, Kept, OnErasure, Personal, ToBytes, TypedRow, TypedTable, bucket_of,
};
use zajil_model::batch::{BatchRecord, BatchState, Progress};
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId, Shard, Tick};
use zajil_model::opt_outs::suppression::MarkOverride;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use crate::types::BatchPorts;

/// Number of batches that are read at a time.
const BATCH_PAGE_SIZE: usize = 500;

/// Number of progress rows of a part that are read at a time. Usually the newest is valid, and no
/// other is needed.
const BLOCK_PAGE_SIZE: usize = 4;

/// A batch that forwards the file of a person has their address, as the origin of that file.
pub const BATCHES: TypedTable<AccountId, BatchId, BatchRecord> = TypedTable::new(
    Table::Batches,
    "batch",
    Kept::Forever("batches stay in the list, with their totals"),
    Personal::Yes(
        Export::HasTheOriginal,
        OnErasure::Stays("the campaign must know whose file it may no longer send"),
    ),
);
pub const PROGRESS: TypedTable<BatchId, (), Progress> = TypedTable::new(
    Table::Batches,
    "progress of a batch",
    Kept::With(&BATCHES.declaration),
    Personal::No,
)
.prefixed("progress");
pub const ACCOUNTS: TypedTable<BatchId, (), AccountId> = TypedTable::plain(
    Table::BatchOwners,
    "owner of a batch",
    Kept::With(&BATCHES.declaration),
    Personal::No,
);

/// Partitions of [`ACTIVE`] besides the first. A database keeps a deleted row for ten days, so each
/// has room for 10,000 batches a day. Every search for work reads all.
const ACTIVE_LISTS: u64 = 16;

/// Unfinished batches, and those that plan a retry, by [`active_list`].
pub const ACTIVE: TypedTable<Further, BatchId, AccountId> = TypedTable::plain(
    Table::Meta,
    "unfinished batch",
    Kept::Until("the batch has ended"),
    Personal::No,
)
.prefixed("active batches");

/// Progress of a part after each block, by the id of the block's last message.
pub const PARTS: TypedTable<(BatchId, InstanceId), u64, PartProgressRow> = TypedTable::new(
    Table::Batches,
    "progress of a batch part",
    Kept::With(&BATCHES.declaration),
    Personal::No,
)
.prefixed("filled");

/// Number of a partition. The first has the key of a batch whose rows are not spread.
#[derive(derive_more::Debug)]
#[debug("Further")]
pub struct Further(pub(crate) u64);

impl ToBytes for Further {
    fn write_to(&self, bytes: &mut Vec<u8>) {
        if self.0 > 0 {
            self.0.write_to(bytes);
        }
    }
}

pub(crate) fn new_rows(record: &BatchRecord) -> Vec<RowWrite> {
    let (account, id) = (record.account, record.id);
    vec![
        BATCHES.row(account, id).insert(record),
        ACCOUNTS.row(id, ()).put(&account),
        active_row(record).put(&account),
    ]
}

/// Progress of the part of an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PartProgress {
    /// Number of the row after the last block that was appended.
    pub(crate) next_row: u64,
    /// `rows` contains all messages of the part from this row number on.
    pub(crate) complete_from: u64,
    /// The latest messages of the part with their row numbers, in the order of their ids. Contains
    /// at least the last message, and all messages that the stored progress of the batch may not
    /// cover yet.
    pub(crate) rows: Vec<(u64, MessageId)>,
}

/// Stored form of [`PartProgress`]. Row numbers and ids are stored as differences from the previous
/// entry. Differences of row numbers wrap around, because the numbers decrease where a repeated
/// block added a missing row.
#[derive(Serialize, Deserialize, derive_more::Debug)]
#[debug("PartProgressRow")]
pub struct PartProgressRow {
    upto: u64,
    /// `complete_from`, if it was stored.
    #[serde(default)]
    from: Option<u64>,
    rows: Vec<(u64, u64)>,
}

impl PartProgress {
    fn last(&self) -> Option<MessageId> {
        self.rows.last().map(|(_, id)| *id)
    }

    /// Whether the stored progress of the batch covers a message. The progress ends before the row
    /// `end`.
    pub(crate) fn is_covered(&self, id: MessageId, end: u64) -> bool {
        match self.rows.binary_search_by_key(&id, |(_, id)| *id) {
            Ok(at) => self.rows[at].0 < end,
            Err(_) => Some(id) <= self.last(),
        }
    }

    fn to_row(&self) -> PartProgressRow {
        let (mut row, mut tick) = (0, 0);
        let steps = self.rows.iter().map(|(next, id)| {
            let step = (next.wrapping_sub(row), id.tick().0.saturating_sub(tick));
            (row, tick) = (*next, id.tick().0);
            step
        });
        PartProgressRow {
            upto: self.next_row,
            from: Some(self.complete_from),
            rows: steps.collect(),
        }
    }

    fn from_row(stored: PartProgressRow, shard: Shard) -> Result<Self, StoreError> {
        let PartProgressRow { upto, from, rows } = stored;
        let (mut row, mut tick) = (0_u64, 0_u64);
        let rows = rows.into_iter().map(|(rows, ticks)| {
            row = row.wrapping_add(rows);
            tick = tick.checked_add(ticks)?;
            Some((row, MessageId::new(Tick(tick).id(shard))?))
        });
        let rows: Option<Vec<_>> = rows.collect();
        match rows {
            Some(rows) if !rows.is_empty() => Ok(Self {
                next_row: upto,
                complete_from: from.unwrap_or(upto),
                rows,
            }),
            _ => Err(StoreError::corrupt(
                "progress of a batch part",
                "no rows, or invalid ids",
            )),
        }
    }
}

/// Stores the progress of a part after a block. Each block has its own database row, newest last.
/// If a former owner appends a block late, its messages do not count, but its progress row is
/// written nevertheless. This row must not replace a valid one.
pub(crate) fn put_part_progress(
    id: BatchId,
    instance: InstanceId,
    progress: &PartProgress,
) -> RowWrite {
    let last = progress.last().map_or(0, MessageId::get);
    PARTS.row((id, instance), last).put(&progress.to_row())
}

/// Returns the progress of a part, or `None` if the part is empty. A progress row is valid if the
/// log contains the last message that the row lists.
pub(crate) async fn load_part_progress(
    ports: &BatchPorts,
    id: BatchId,
    instance: InstanceId,
) -> Result<Option<PartProgress>, StoreError> {
    let mut scan = PARTS.scan((id, instance)).reversed();
    while let Some(rows) = scan.next(&*ports.rows, BLOCK_PAGE_SIZE).await? {
        for row in rows {
            let progress = PartProgress::from_row(row.value()?, instance.shard())?;
            if let Some(last) = progress.last()
                && ports.queries.message(last).await?.is_some()
            {
                return Ok(Some(progress));
            }
        }
    }
    Ok(None)
}

/// Returns the batches of an account, newest first.
pub(crate) async fn list(
    store: &dyn RowStore,
    account: AccountId,
    page: PageRequest,
) -> Result<Page<BatchRecord>, StoreError> {
    let scan = || BATCHES.scan(account);
    Ok(Page {
        items: scan()
            .reversed()
            .page_at(store, page.skip, page.limit)
            .await?,
        total: scan().count(store, BATCH_PAGE_SIZE).await?,
    })
}

/// Returns the unfinished batches of an account, or of all, oldest first and without damaged rows.
pub(crate) async fn active(
    store: &dyn RowStore,
    account: Option<AccountId>,
) -> Result<Vec<(BatchId, AccountId)>, StoreError> {
    let lists = match account {
        Some(account) => vec![0, active_list(account)],
        None => Vec::from_iter(0..=ACTIVE_LISTS),
    };
    let keys = Vec::from_iter(lists.iter().map(|list| ACTIVE.partition(Further(*list))));
    // One request reads all short lists. Only a scan gets past very many deleted rows.
    let pages = store.rows_with_prefixes(keys, BATCH_PAGE_SIZE).await;
    let (mut pages, mut rows) = (pages.unwrap_or_default().into_iter(), Vec::new());
    for list in lists {
        if let Some(whole) = pages.next().filter(|page| page.len() < BATCH_PAGE_SIZE) {
            rows.extend(whole);
            continue;
        }
        let mut scan = ACTIVE.scan(Further(list));
        while let Some(page) = scan.next(store, BATCH_PAGE_SIZE).await? {
            rows.extend(page.into_iter().map(|row| row.raw));
        }
    }
    let mut found = Vec::new();
    for row in rows {
        found.extend(BatchId::from_bytes(&row.key.sort).zip(ACTIVE.decode(&row.value).ok()));
    }
    found.retain(|(_, owner)| account.is_none_or(|account| account == *owner));
    found.sort_unstable();
    Ok(found)
}

const fn active_list(account: AccountId) -> u64 {
    1 + bucket_of(account.get(), ACTIVE_LISTS as u16) as u64
}

/// Returns the state of a batch for the instances that send it, or `None` if the batch does not
/// exist.
#[boxed]
pub async fn part_state(
    store: &dyn RowStore,
    batch: BatchId,
    instance: InstanceId,
) -> Result<Option<PartState>, StoreError> {
    let Some(account) = ACCOUNTS.row(batch, ()).get(store).await? else {
        return Ok(None);
    };
    let record = BATCHES.row(account, batch).get(store).await?;
    Ok(record.map(|record| state_for_part(&record, instance)))
}

pub(crate) fn active_row(record: &BatchRecord) -> TypedRow<AccountId> {
    let list = record.is_spread.then(|| active_list(record.account));
    ACTIVE.row(Further(list.unwrap_or(0)), record.id)
}

pub fn state_for_part(record: &BatchRecord, instance: InstanceId) -> PartState {
    let phase = match record.life().state {
        BatchState::Draft => PartPhase::Held,
        BatchState::Running | BatchState::Finished => PartPhase::Running,
        BatchState::Paused => PartPhase::Paused,
        BatchState::Cancelled => PartPhase::Cancelled,
    };
    let unconfirmed = record.life().doubt.map(|_| phase);
    let phase = unconfirmed.map_or(phase, |_| PartPhase::Held);
    // Leave out the current pause. Parts do not use the total while they are paused.
    let now = record
        .life()
        .paused_since
        .unwrap_or(record.life().created_at);
    let (is_checked, judges_lists) = (record.is_checked(), record.judges_lists());
    // Also a timer: the instance looks at the gates of a part again only if the part has an end.
    let has_end =
        record.rules.hours.is_some() || record.rules.end_at.is_some() || is_checked || judges_lists;
    let is_under_way = matches!(phase, PartPhase::Running | PartPhase::Paused);
    let chosen = record.text.channel_template.as_ref();
    let chosen = chosen.filter(|_| !record.lacks_review());
    let rules = PartRules {
        has_cohorts: record.has_cohorts(),
        hours: record.rules.hours.clone(),
        ends_at: record
            .rows_expire_at(now)
            .filter(|_| has_end && is_under_way),
        rate: record.part_rate(instance),
        is_checked,
        checked_at: record.life().checked_at,
        judges_lists,
        unconfirmed,
        has_paused_by_itself: record.pause_cause().is_some(),
        is_replaced: record.check_not_replaced().is_err(),
        seeks_originals: record.retry_of.is_some()
            || record.excluded_as_reached().next().is_some()
            || record
                .audience
                .batches
                .iter()
                .any(|rows| rows.may_repeat_reminder()),
        reviewed: chosen.map(|chosen| chosen.reviewed_versions()),
        despite: MarkOverride::of(&record.text.only),
    };
    PartState {
        phase,
        started_at: record.life().started_at,
        paused_total: record.life().paused_total(now),
        revision: record.life().revision,
        rules: Arc::new(rules),
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(
            &BATCHES.row(id(1), id(2)).key,
            Table::Batches,
            &[ONE],
            &[TWO],
        );
        let progress = PROGRESS.row(id(2), ()).key;
        assert_key(&progress, Table::Batches, &[b"progress", TWO], &[]);
        assert_key(
            &ACCOUNTS.row(id(2), ()).key,
            Table::BatchOwners,
            &[TWO],
            &[],
        );
        let spread = ACTIVE.row(Further(active_list(id(1))), id(2)).key;
        assert_key(
            &spread,
            Table::Meta,
            &[b"active batches", &10_u64.to_be_bytes()],
            &[TWO],
        );
        let active = ACTIVE.row(Further(0), id(2)).key;
        assert_key(&active, Table::Meta, &[b"active batches"], &[TWO]);
        let part = PARTS.row((id(1), id(2)), 3).key;
        assert_key(&part, Table::Batches, &[b"filled", ONE, TWO], &[THREE]);
    }
}
