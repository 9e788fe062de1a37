//! Audit log of an account: lines that are appended and never changed.

use std::sync::atomic::Ordering;

use zajil_model::id::AccountId;
use zajil_storage::{StoreError, Table};

use super::records::AuditLine;
use super::{Directory, DirectoryError};
use crate::rows::{ScannedRow, TypedTable};

/// Lines by their time in microseconds and a counter.
const LINES: TypedTable<AccountId, (u64, u64), AuditLine> =
    TypedTable::new(Table::Audit, "audit line");

/// Maximum number of lines on a page.
const MAX_PAGE: usize = 200;

impl Directory {
    /// # Errors
    /// An error of the store.
    pub async fn audit(&self, account: AccountId, line: AuditLine) -> Result<(), DirectoryError> {
        let at = line.at.as_micros().unsigned_abs();
        // Distinguishes lines of the same microsecond.
        let order = self.inner.audit_line_count.fetch_add(1, Ordering::Relaxed);
        let row = LINES.row(account, (at, order));
        Ok(row.set(self.store(), &line).await?)
    }

    /// Returns up to 200 lines that are older than the cursor, newest first, and the cursor for the
    /// next page.
    ///
    /// # Errors
    /// `Field` if the cursor is invalid.
    pub async fn audit_lines(
        &self,
        account: AccountId,
        before: Option<&str>,
        limit: usize,
    ) -> Result<(Vec<AuditLine>, Option<String>), DirectoryError> {
        let before = before.map(read_cursor).transpose()?;
        let limit = limit.clamp(1, MAX_PAGE);
        let mut scan = LINES.scan(account).reversed().after(before);
        let rows = scan.next(self.store(), limit).await?.unwrap_or_default();
        let last = rows.last().filter(|_| rows.len() == limit);
        let next = last.and_then(ScannedRow::sort);
        let next = next.map(|(at, order)| format!("{at}-{order}"));
        let lines = rows.iter().map(ScannedRow::value);
        Ok((lines.collect::<Result<_, StoreError>>()?, next))
    }
}

fn read_cursor(text: &str) -> Result<(u64, u64), DirectoryError> {
    let numbers = text
        .split_once('-')
        .and_then(|(at, order)| Some((at.parse::<u64>().ok()?, order.parse::<u64>().ok()?)));
    numbers.ok_or_else(|| DirectoryError::Field {
        field: "cursor",
        message: "The selected cursor is invalid.".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, THREE, TWO, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let line = LINES.row(id(1), (2, 3)).key;
        assert_key(&line, Table::Audit, &[ONE], &[TWO, THREE]);
    }
}
