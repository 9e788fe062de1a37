//! Reads the rows of all partitions, in the order of their tokens: the hashes of their keys.
//!
//! Cassandra refuses a read that passes too many deleted rows. The scan then continues in smaller
//! sections, down to parts of a single partition.

use std::ops::ControlFlow;

use zajil_storage::{Blob, Result, Row, RowKey, ScanPage, StoreError, Table};

use super::Cell;
use super::listing::MAX_SORT_KEY;
use crate::cql::db::CqlDatabase;
use crate::cql::request_error::RequestError;
use crate::cql::split_range;
use crate::intents::{StoredRow, visible_value};
use crate::kv::{Direction, KeyRange};

/// Token, table, partition, sort key, value and lock of a row.
type Columns = (i64, i8, Vec<u8>, Vec<u8>, Cell, Cell);

/// Visits each row once, until `visit` breaks with the result.
pub(in crate::cql) async fn each_row(
    db: &CqlDatabase,
    mut visit: impl FnMut(Row) -> ControlFlow<Result<()>>,
) -> Result<()> {
    each_row_in(db, vec![Section::ALL], |_, row| visit(row)).await
}

/// A position consists of a token, and of the sort key with which its partition continues.
pub(in crate::cql) async fn scan_page(db: &CqlDatabase, from: Option<Blob>) -> Result<ScanPage> {
    let sections = match from.as_ref().and_then(|from| from.0.split_first_chunk()) {
        Some((token, sort)) => {
            Section::from_row(i64::from_be_bytes(*token), sort.to_vec(), i64::MAX)
        }
        None => vec![Section::ALL],
    };
    let mut page = ScanPage::default();
    let add = |token: i64, row: Row| {
        if page.is_full() {
            page.next = Some(Blob([&token.to_be_bytes()[..], &row.key.sort].concat()));
            return ControlFlow::Break(Ok(()));
        }
        page.push(row);
        ControlFlow::Continue(())
    };
    each_row_in(db, sections, add).await?;
    Ok(page)
}

/// Visits each row with its token. The sections are in reverse order.
async fn each_row_in(
    db: &CqlDatabase,
    mut sections: Vec<Section>,
    mut visit: impl FnMut(i64, Row) -> ControlFlow<Result<()>>,
) -> Result<()> {
    let reads = &db.statements.row_reads;
    while let Some(section) = sections.pop() {
        let (mut last, mut result, mut locked) = (None, None, None);
        let each = |(token, table, partition, sort, value, lock): Columns| {
            last = Some((token, sort.clone()));
            let flow = match (Table::from_number(table.cast_unsigned()), value) {
                (Some(table), value) if lock.is_some() => {
                    let key = RowKey::new(table, partition, sort);
                    locked = Some((token, key, StoredRow { value, lock }));
                    return ControlFlow::Break(());
                }
                // Deleted rows may still exist, without a value.
                (_, None) => ControlFlow::Continue(()),
                (None, _) => {
                    ControlFlow::Break(Err(StoreError::corrupt("row", format!("table {table}"))))
                }
                (Some(table), Some(value)) => {
                    let key = RowKey::new(table, partition, sort);
                    visit(token, Row { key, value })
                }
            };
            flow.map_break(|ended| result = Some(ended))
        };
        let read = match &section {
            Section::Tokens(from, to) => db.scan(&reads.all, 1, (*from, *to), each).await,
            Section::Partition(token, sorts) => {
                let values = (*token, *token, sorts.from.clone(), sorts.to.clone());
                db.scan(&reads.range_of_all, 1, values, each).await
            }
        };
        if let Some(result) = result {
            return result;
        }
        if let Some((token, key, row)) = locked {
            sections.extend(section.behind(token, &key.sort));
            if let Some(value) = visible_value(db, &key, row).await?
                && let ControlFlow::Break(result) = visit(token, Row { key, value })
            {
                return result;
            }
        } else if let Err(failed) = read {
            let rest = section.rest(&failed, last);
            if rest.is_empty() {
                return Err(failed.of("read rows"));
            }
            sections.extend(rest);
        }
    }
    Ok(())
}

enum Section {
    /// Includes both ends.
    Tokens(i64, i64),
    /// A token has 64 bits, so it stands for one partition.
    Partition(i64, KeyRange),
}

impl Section {
    /// No partition has the lowest token. As an upper end, it would mean that there is no end.
    const ALL: Self = Self::Tokens(i64::MIN + 1, i64::MAX);

    /// Returns the rest of a partition and the tokens up to `last_token`, in reverse order.
    fn from_row(token: i64, from: Vec<u8>, last_token: i64) -> Vec<Self> {
        let later = (token < last_token).then(|| Self::Tokens(token + 1, last_token));
        let to = vec![u8::MAX; MAX_SORT_KEY];
        let rest = Self::Partition(token, KeyRange { from, to });
        later.into_iter().chain([rest]).collect()
    }

    /// Returns what follows a row of this section, in reverse order.
    fn behind(self, token: i64, sort: &[u8]) -> Vec<Self> {
        let from = [sort, &[0]].concat();
        match self {
            Self::Tokens(_, to) => Self::from_row(token, from, to),
            Self::Partition(_, sorts) => vec![Self::Partition(token, KeyRange { from, ..sorts })],
        }
    }

    /// Returns what remains after a read that failed behind the row `last`, in reverse order. The
    /// list is empty if smaller reads would fail, too.
    fn rest(self, failed: &RequestError, last: Option<(i64, Vec<u8>)>) -> Vec<Self> {
        let partition = |token, from, to| Self::Partition(token, KeyRange { from, to });
        let end = vec![u8::MAX; MAX_SORT_KEY];
        match (self, last) {
            _ if !failed.is_read_failure => Vec::new(),
            (section, Some((token, sort))) => section.behind(token, &sort),
            (Self::Tokens(from, to), None) if from < to => {
                let middle = i64::midpoint(from, to - 1);
                vec![Self::Tokens(middle + 1, to), Self::Tokens(from, middle)]
            }
            (Self::Tokens(token, _), None) => vec![partition(token, Vec::new(), end)],
            (Self::Partition(token, sorts), None) => {
                let parts = split_range::parts_after(failed, &sorts, Direction::Up).into_iter();
                parts.map(|sorts| Self::Partition(token, sorts)).collect()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_return_each_row_once_despite_deleted_rows() {
        let sizes = (-40..40).map(|token| (token, if token % 20 == 0 { 90_u8 } else { 1 }));
        let rows: Vec<(i64, Vec<u8>)> = sizes
            .chain([(i64::MAX, 90)])
            .flat_map(|(token, size)| (0..size).map(move |sort| (token, vec![sort])))
            .collect();
        let is_live = |row: &(i64, Vec<u8>)| (row.0 % 31 + i64::from(row.1[0])) % 31 == 15;
        let failed = RequestError {
            is_read_failure: true,
            ..RequestError::unreadable(&"too many deleted rows")
        };

        let (mut sections, mut found) = (vec![Section::ALL], Vec::new());
        while let Some(section) = sections.pop() {
            let (mut last, mut deleted) = (None, 0);
            for row in rows.iter().filter(|(token, sort)| match &section {
                Section::Tokens(from, to) => (from..=to).contains(&token),
                Section::Partition(own, sorts) => {
                    own == token && (&sorts.from..&sorts.to).contains(&sort)
                }
            }) {
                deleted += u32::from(!is_live(row));
                if is_live(row) && deleted <= 10 {
                    last = Some(row.clone());
                    found.push(row);
                }
            }
            if deleted > 10 {
                sections.extend(section.rest(&failed, last));
            }
        }

        assert_eq!(
            found,
            Vec::from_iter(rows.iter().filter(|row| is_live(row)))
        );
    }
}
