//! Reads and deletes the rows that uploads have refused. They have the cells of the list, so they are
//! personal data, and live as long as messages.

use serde::{Deserialize, Serialize};
use zajil_actors_reading::{RowErrors, RowSource};
use zajil_actors_records::directory::DirectoryError;
use zajil_actors_runtime::rows::{
    Age, Export, Kept, OnErasure, Personal, SCAN_ROWS, Scan, Sweep, Sweeper, Swept, TypedTable,
};
use zajil_model::batch::BatchRecord;
use zajil_model::id::{AccountId, BatchId, InstanceId, SHARD_BITS, Tick};
use zajil_model::people::address::Address;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{StoreError, Table};
use zajil_tasks::boxed;

use super::earlier::StoredRefusedRow;
use crate::Batches;
use crate::definition::store::{BATCHES, Further, PROGRESS};
use crate::types::BatchError;

/// Half of the rows at which ScyllaDB warns of a partition, and 200 MB at most.
pub(crate) const REFUSED_TOGETHER: u64 = 50_000;

/// Refused rows of an upload, by their number.
pub const REFUSED: TypedTable<(BatchId, Further), u64, RefusedRow> = TypedTable::new(
    Table::RefusedRows,
    "refused row",
    Kept::For(Age::Retention, Sweeper::EachAccount(delete_old_lists)),
    Personal::Yes(Export::Includes, OnErasure::Hidden),
);

/// The newest batch of an account whose refused rows and cells are deleted.
pub const EXPIRED: TypedTable<AccountId, (), BatchId> = TypedTable::plain(
    Table::Meta,
    "last batch without refused rows",
    Kept::Forever("each account has one small row"),
    Personal::No,
)
.prefixed("refused");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredRefusedRow", into = "StoredRefusedRow")]
pub struct RefusedRow {
    /// Number of the row, from 0.
    pub row: u64,
    /// Why the row is refused. Each problem has its field.
    pub errors: RowErrors,
    /// Original text of the row, without cells that exceed the size limit. Empty if an earlier
    /// version of Zajil stored the row.
    pub source: RowSource,
}

impl Batches {
    /// Returns refused rows in order, starting after the row `after`, and none only at their end.
    #[boxed]
    pub async fn refused(
        &self,
        account: AccountId,
        id: BatchId,
        after: Option<u64>,
        limit: usize,
    ) -> Result<Vec<RefusedRow>, BatchError> {
        let batch = self.record(account, id).await?;
        // A cluster stores the refused rows of a block before its progress. So read the progress
        // first, and leave out the rows of a block that may never be confirmed.
        let progress = PROGRESS.row(id, ()).get(self.store()).await?;
        let end = progress.unwrap_or_default().rows_received;
        let mut rows = self.refused_in(&batch, after, limit).await?;
        rows.retain(|row| row.row < end);
        Ok(rows)
    }

    /// Returns the refused rows of one batch that name a person.
    #[boxed]
    pub async fn refused_naming(
        &self,
        batch: &BatchRecord,
        person: &[Address],
    ) -> Result<Vec<RefusedRow>, StoreError> {
        let keys: Vec<_> = person.iter().map(Address::opt_out_key).collect();
        let (mut found, mut after) = (Vec::new(), None);
        while let rows = self.refused_in(batch, after, SCAN_ROWS).await?
            && let Some(last) = rows.last()
        {
            after = Some(last.row);
            let is_own =
                |row: &RefusedRow| names(batch, row, |to| keys.contains(&to.opt_out_key()));
            found.extend(rows.into_iter().filter(is_own));
        }
        Ok(found)
    }

    /// Returns the refused rows that name a person, and their rows that were left out, each with the
    /// time of its batch. They have no index, so this reads all batches that were created after
    /// `since`. `is_own` tells whether an address was the person's at a time.
    #[boxed]
    pub async fn refused_since(
        &self,
        account: AccountId,
        person: &[Address],
        since: Timestamp,
        is_own: &(dyn Fn(&Address, Timestamp) -> bool + Sync),
    ) -> Result<Vec<(BatchId, Timestamp, RefusedRow)>, StoreError> {
        let keys: Vec<_> = person.iter().map(Address::opt_out_key).collect();
        // An id can be ahead of the creation of its batch, but never a day behind.
        let mut scan = match Tick::at(Day(since.day().0 - 1).start()) {
            Tick(0) => self.unexpired(account).await?,
            Tick(tick) => BATCHES
                .scan(account)
                .after(BatchId::new(tick << SHARD_BITS)),
        };
        let mut found = Vec::new();
        while let Some(batches) = scan.next(self.store(), SCAN_ROWS).await? {
            for batch in batches {
                let batch = batch.value()?;
                let at = batch.life().created_at;
                if at <= since {
                    continue;
                }
                let is_own = |to: &Address, origin_at: Option<Timestamp>| {
                    keys.contains(&to.opt_out_key()) && is_own(to, origin_at.unwrap_or(at).min(at))
                };
                let mut own = self.refused_naming(&batch, person).await?;
                own.retain(|row| names(&batch, row, |to| is_own(to, row.source.origin_at)));
                found.extend(own.into_iter().map(|row| (batch.id, at, row)));
                let mut pages = self.receipt_pages(&batch).await?;
                // The rows of an earlier draft are found under that draft.
                pages.drafts.truncate(1);
                while let Some(page) = pages.next().await? {
                    let noes = page.receipts.iter().flat_map(|own| &own.declined);
                    for no in noes.filter(|no| is_own(&no.recipient, no.origin_at)) {
                        let why = ["no_consent", no.scope.label()];
                        found.push((batch.id, at, as_refused(&no.recipient, no.row, why)));
                    }
                    let others = page.receipts.iter().flat_map(|own| &own.left_out);
                    for row in others.filter(|row| row.no.is_none()) {
                        let to = row.recipient.iter().find(|to| is_own(to, row.origin_at));
                        let why = ["left_out", row.why.label()];
                        found
                            .extend(to.map(|to| (batch.id, at, as_refused(to, row.position, why))));
                    }
                }
            }
        }
        Ok(found)
    }

    /// Returns the present and the deleted instances of an account. One that a version before 0.4
    /// has deleted is known only from its batches, whose rows a retry can still copy.
    #[boxed]
    pub async fn instances_with_rows(
        &self,
        account: AccountId,
    ) -> Result<Vec<InstanceId>, DirectoryError> {
        let known = self.0.ports.directory.instances_ever(account).await?;
        let mut instances = Vec::from_iter(known.into_iter().map(|instance| instance.id));
        let mut scan = self.unexpired(account).await?;
        while let Some(batches) = scan.next(self.store(), SCAN_ROWS).await? {
            for batch in batches {
                instances.extend(batch.value()?.senders.iter().map(|sender| sender.instance));
            }
            instances.sort_unstable();
            instances.dedup();
        }
        Ok(instances)
    }

    /// Deletes the refused rows and the cells of older batches.
    async fn delete_lists_before(
        &self,
        account: AccountId,
        oldest_kept: Timestamp,
    ) -> Result<(), StoreError> {
        let (mut scan, mut is_first) = (self.unexpired(account).await?, true);
        while let Some(rows) = scan.next(self.store(), SCAN_ROWS).await? {
            for row in rows {
                // A batch that was created while the clock was ahead comes before older ones.
                let batch = row.value()?;
                if batch.life().created_at >= oldest_kept {
                    is_first = false;
                    continue;
                }
                for partition in 0..=self.last_refused_partition(&batch).await? {
                    REFUSED
                        .delete_partition(self.store(), (batch.id, Further(partition)))
                        .await?;
                }
                self.delete_cells(batch.id).await?;
                self.delete_receipts(batch.id).await?;
                // Rows that wait outlive their retention, and must keep their texts.
                if !batch.audience.is_empty() {
                    if batch.life().ended_at.is_none_or(|at| at >= oldest_kept) {
                        is_first = false;
                        continue;
                    }
                    self.delete_changed_texts(&batch).await?;
                }
                if is_first {
                    EXPIRED
                        .row(account, ())
                        .set(self.store(), &batch.id)
                        .await?;
                }
            }
        }
        Ok(())
    }

    async fn unexpired(
        &self,
        account: AccountId,
    ) -> Result<Scan<BatchId, BatchRecord>, StoreError> {
        let last = EXPIRED.row(account, ()).get(self.store()).await?;
        Ok(BATCHES.scan(account).after(last))
    }

    async fn last_refused_partition(&self, batch: &BatchRecord) -> Result<u64, StoreError> {
        let progress = PROGRESS.row(batch.id, ()).get(self.store()).await?;
        Ok(refused_partition(
            batch,
            progress.unwrap_or_default().refused,
        ))
    }

    async fn refused_in(
        &self,
        batch: &BatchRecord,
        mut after: Option<u64>,
        limit: usize,
    ) -> Result<Vec<RefusedRow>, StoreError> {
        let (set, at) = (
            self.0.ports.opt_outs.suppressions(batch.account).await?,
            batch.life().created_at,
        );
        let (mut partition, mut found) = (0, Vec::new());
        while found.is_empty() {
            let scan = REFUSED.scan((batch.id, Further(partition))).after(after);
            found = scan.page(self.store(), limit).await?;
            // Spares most batches the read of their progress.
            let may_be_full = after >= Some(REFUSED_TOGETHER - 1);
            match found.last() {
                Some(last) => after = Some(last.row),
                None if may_be_full && partition < self.last_refused_partition(batch).await? => {
                    partition += 1
                }
                None => break,
            }
            found.retain(|row: &RefusedRow| {
                let at = row.source.origin_at.unwrap_or(at).min(at);
                !set.has_erasure_since(at)
                    || !names(batch, row, |address| set.is_erased(address, at))
            });
        }
        Ok(found)
    }
}

pub(crate) fn delete_old_lists(sweep: Sweep<'_>, account: AccountId) -> Swept<'_> {
    let deleted = sweep
        .feature::<Batches>()
        .delete_lists_before(account, sweep.oldest_kept);
    Box::pin(async move { Ok(deleted.await?) })
}

/// Returns the partition for the refused rows of a block that follows this many others.
pub(crate) fn refused_partition(record: &BatchRecord, earlier: u64) -> u64 {
    u64::from(record.is_spread) * (earlier / REFUSED_TOGETHER)
}

/// Whether a refused row names a person.
///
/// Looks at all cells and their parts, because a refused row is often shifted, kept as one text, or
/// lacks its `+`.
pub(crate) fn names(
    batch: &BatchRecord,
    row: &RefusedRow,
    is_person: impl Fn(&Address) -> bool,
) -> bool {
    let cells = row.source.fields.iter().chain(&row.source.cells);
    let mut parts = cells.flat_map(|(_, text)| {
        text.split(['|', ',', ';', ':', '/', '"', '\t', '\n'])
            .chain([text.as_str()])
    });
    let is_named = |text: &str| {
        Address::read_chat(text, batch.country).is_ok_and(|address| is_person(&address))
    };
    parts.any(|part| is_named(part.trim()) || is_named(&format!("+{}", part.trim())))
}

fn as_refused(recipient: &Address, row: u64, [field, why]: [&str; 2]) -> RefusedRow {
    let fields = vec![
        ("recipient".to_owned(), recipient.to_string()),
        (field.to_owned(), why.to_owned()),
    ];
    RefusedRow {
        row,
        errors: Vec::new(),
        source: RowSource {
            fields,
            ..RowSource::default()
        },
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = |partition| REFUSED.row((id(1), Further(partition)), 2).key;
        assert_key(&key(0), Table::RefusedRows, &[ONE], &[TWO]);
        assert_key(&key(3), Table::RefusedRows, &[ONE, THREE], &[TWO]);
    }
}
