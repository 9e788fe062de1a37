//! Carries the rows of the old store over, as the list of tables [says](Carry) for each.
//!
//! To merge a row, the node must know what the backup had. So its first start after a restore
//! copies the merged tables to [`BASE`]. A carry-over then replaces each copy by the row of the old
//! store, so that a repetition finds nothing new, and undoes nothing that was changed in between.

use std::collections::BTreeSet;

use zajil_model::id::Tick;
use zajil_model::restore::RestoreHold;
use zajil_storage::transfer::{ExportedRow, partitions};
use zajil_storage::{
    Condition, Row, RowKey, RowStore, RowWrite, Store, StoreError, Table, WriteResult,
};

use super::{Restore, RestoreError};
use crate::batch::commands::restore::{MARKED, mark_unconfirmed};
use crate::contacts::restore::contact_of;
use crate::contacts::rows::partitions::FIRST;
use crate::instance::restore_hold::REPORTS;
use crate::rows::{
    Carry, Declaration, Export, Kept, MAX_UPDATE_ATTEMPTS, OnErasure, Personal, TypedRow,
    TypedTable, Versions, carry_of, encode, read_all,
};
use crate::{drafts, feed};

/// Number of copies that are read at a time. The largest, which are drafts, make that 13 MB.
const BASE_ROWS: usize = 100;

/// Size from which copies are written. Each write costs one sync, and holds about 4,000 contacts.
const COPY_BYTES: usize = 256 << 10;

/// A row, and the [version](super::Part::Rows) of the old store in which it was last found.
type BaseRow = (ExportedRow, Option<Tick>);

/// By the key of the row.
pub(crate) const BASE: TypedTable<(), Vec<u8>, BaseRow> = TypedTable::new(
    Table::Checkpoints,
    "row of a backup",
    Kept::Until("the restore is released"),
    Personal::Yes(
        Export::HasTheOriginal,
        OnErasure::Stays("the copy is deleted when sending resumes"),
    ),
)
.prefixed("backup rows");

/// Prepares a restored store, once for each hold. No actor may run yet.
pub(crate) async fn begin_hold(
    store: &dyn Store,
    hold: RestoreHold,
    tables: &[(Declaration, Carry)],
) -> Result<(), StoreError> {
    let mark = MARKED.row((), ());
    if mark.get(store).await? == Some(hold.restored_at) {
        return Ok(());
    }
    feed::forks::add(store, hold.restored_at).await?;
    // The marks count as part of the backup, so a carry-over replaces them.
    mark_unconfirmed(store, hold).await?;
    drafts::mark_restored(store).await?;
    delete_notes(store).await?;
    let is_merged = |carry| matches!(carry, Carry::Merged(_) | Carry::AsContact);
    let merged = tables.iter().filter(|(_, carry)| is_merged(*carry));
    for table in BTreeSet::from_iter(merged.map(|(declared, _)| declared.table)) {
        let Some(contents) = store.contents() else {
            break;
        };
        let (mut copies, mut bytes) = (Vec::new(), 0);
        for page in contents.table_rows(table) {
            for row in page? {
                if is_merged(carry_of(tables, &row.key)) {
                    bytes += row.value.len();
                    copies.push(put_base(row, None));
                }
            }
            if bytes >= COPY_BYTES {
                store.write(std::mem::take(&mut copies)).await?;
                bytes = 0;
            }
        }
        if !copies.is_empty() {
            store.write(copies).await?;
        }
    }
    mark.set(store, &hold.restored_at).await
}

/// Deletes what the node has noted for a carry-over.
pub(super) async fn delete_notes(store: &dyn RowStore) -> Result<(), StoreError> {
    BASE.delete_partition(store, ()).await?;
    feed::restore::KNOWN.delete_partition(store, ()).await?;
    feed::restore::NOTED_UNTIL
        .delete_partition(store, ())
        .await?;
    REPORTS.delete_partition(store, ()).await
}

impl Restore {
    /// Stores rows as the old store has them. A value of `None` means that it has deleted the row.
    pub(crate) async fn carry_rows(
        &self,
        tables: &[(Declaration, Carry)],
        version: Tick,
        rows: &[RowWrite],
    ) -> Result<(), RestoreError> {
        Box::pin(self.carry_contacts(version, rows)).await?;
        let store = &*self.node.store;
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let mut reads = Vec::new();
            for row in rows {
                reads.push(self.writes_for(carry_of(tables, &row.key), version, row));
            }
            let writes = read_all(reads).await?.concat();
            if !self.node.ownership.is_alone() {
                let parts = partitions(writes).into_iter().map(|part| store.write(part));
                return Ok(read_all(parts).await.map(drop)?);
            }
            if writes.is_empty() || store.write(writes).await? == WriteResult::Applied {
                return Ok(());
            }
        }
        Err(StoreError::Overloaded.into())
    }

    /// Merges the rows of the backup that the old store lacks: either the contacts, or all others.
    /// Call this after the old store has sent all such rows.
    pub(crate) async fn carry_deletions(
        &self,
        tables: &[(Declaration, Carry)],
        version: Tick,
        of_contacts: bool,
    ) -> Result<(), RestoreError> {
        let mut scan = BASE.scan(());
        while let Some(page) = scan.next(&*self.node.store, BASE_ROWS).await? {
            let mut deleted = Vec::new();
            for copy in page {
                let (row, found_in) = copy.value()?;
                let missing = row.row().filter(|row| {
                    found_in != Some(version) && contact_of(&row.key).is_some() == of_contacts
                });
                deleted.extend(missing.map(|row| RowWrite::delete(row.key)));
            }
            self.carry_rows(tables, version, &deleted).await?;
        }
        Ok(())
    }

    /// Returns a row as the backup had it. A database has no copy of its backup, so the present row
    /// stands in for it, and the old store wins.
    pub(super) async fn base(
        &self,
        key: &RowKey,
        ours: Option<Vec<u8>>,
    ) -> Result<Option<Vec<u8>>, StoreError> {
        let store = &*self.node.store;
        let copy = base_row(key).get(store).await?;
        let base = copy.and_then(|(row, _)| Some(row.row()?.value));
        Ok(base.or(ours.filter(|_| store.contents().is_none())))
    }

    async fn writes_for(
        &self,
        carry: Carry,
        version: Tick,
        theirs: &RowWrite,
    ) -> Result<Vec<RowWrite>, StoreError> {
        let (store, key) = (&*self.node.store, &theirs.key);
        let ours = store.row(key).await?.map(|row| row.value);
        let merge = match carry {
            Carry::Merged(merge) => merge,
            Carry::Copied if ours != theirs.value => return Ok(vec![theirs.clone()]),
            Carry::Copied | Carry::AsContact | Carry::No(_) => return Ok(Vec::new()),
        };
        let base = self.base(key, ours.clone()).await?;
        let value = merge(Versions {
            base: base.as_deref(),
            ours: ours.as_deref(),
            theirs: theirs.value.as_deref(),
        });
        let mut writes = Vec::new();
        if value != ours {
            // The node goes on changing rows. A database allows no condition for some tables.
            let mut condition = Condition::None;
            if self.node.ownership.is_alone() {
                condition = ours.map_or(Condition::Absent, Condition::Is);
            }
            let key = key.clone();
            writes.push(RowWrite {
                key,
                value,
                condition,
            });
        }
        writes.push(note_base(theirs, version));
        Ok(writes)
    }
}

/// Replaces the copy of a row by the row of the old store.
pub(super) fn note_base(theirs: &RowWrite, version: Tick) -> RowWrite {
    let key = theirs.key.clone();
    match theirs.value.clone() {
        Some(value) => put_base(Row { key, value }, Some(version)),
        None => base_row(&key).delete(),
    }
}

pub(super) fn base_row(key: &RowKey) -> TypedRow<BaseRow> {
    // The two stores may have one contact in different partitions.
    let of_contact = contact_of(key).map(|(account, id)| FIRST.row(account, id).key);
    let (key, value) = (of_contact.unwrap_or_else(|| key.clone()), Vec::new());
    BASE.row((), encode(&ExportedRow::new(Row { key, value })))
}

fn put_base(row: Row, found_in: Option<Tick>) -> RowWrite {
    base_row(&row.key).put(&(ExportedRow::new(row), found_in))
}
