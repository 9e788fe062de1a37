//! The audit lines that versions 0.1 and 0.2 wrote, in one partition for each account, and the
//! access of the migration to the audit log.

use zajil_actors_runtime::rows::{Export, Kept, OnErasure, Personal, SCAN_ROWS, TypedTable};
use zajil_model::id::AccountId;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use super::{AuditLine, HOURS, Position, rows_of};

pub const LINES: TypedTable<AccountId, Position, AuditLine> = TypedTable::new(
    Table::Audit,
    "audit line",
    Kept::Forever("the partition no longer grows"),
    Personal::Yes(
        Export::Omits("the audit log has only masked numbers"),
        OnErasure::Stays("it shows that the erasure took place"),
    ),
);

/// Whether any intact line of an account passes a test.
pub(crate) async fn has_line(
    store: &dyn RowStore,
    account: AccountId,
    test: fn(&AuditLine) -> bool,
) -> Result<bool, StoreError> {
    let mut scans = vec![LINES.scan(account)];
    for (hour, ()) in HOURS.scan(account).entries(store).await? {
        scans.push(super::LINES.scan((account, hour)));
    }
    for mut scan in scans {
        while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
            if rows
                .iter()
                .any(|row| row.value().is_ok_and(|line| test(&line)))
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns the rows of a line of the migration. No node gives a line the same position.
pub(crate) fn rows_of_line(account: AccountId, line: &AuditLine) -> Vec<RowWrite> {
    let position = (line.at.as_micros().unsigned_abs(), u64::MAX);
    rows_of(account, &[(position, line)])
}
