//! Lists the rows of a partition of the CQL table, in the order of their sort keys.

use scylla::serialize::row::SerializeRow;
use zajil_storage::{Result, Row, RowKey, Table};

use super::{Cell, SERIAL_TABLES};
use crate::cql::db::CqlDatabase;
use crate::cql::request_error::RequestError;
use crate::cql::split_range;
use crate::cql::statements::Prepared;
use crate::intents::{StoredRow, add_locked};
use crate::kv::{Direction, KeyRange, continue_if};

/// Table of [`SERIAL_TABLES`] that every node scans repeatedly. These scans are not serial, so they
/// may miss a change in progress. That is harmless, because every update names the value that it
/// expects. A serial scan would take part in the consensus of the database and slow down updates.
const SCANNED_TABLE: Table = Table::ShardOwners;

/// Length of the upper end of a range over all sort keys. It consists of bytes 255, so that it is
/// above all sort keys.
pub(super) const MAX_SORT_KEY: usize = 64;

/// Maximum initial page size of a listing.
const INITIAL_PAGE_SIZE: usize = 256;

/// Rows of a partition, while they are read.
struct Listing<'a> {
    db: &'a CqlDatabase,
    table: Table,
    partition: &'a [u8],
    limit: usize,
    rows: Vec<Row>,
    locked: Vec<(RowKey, StoredRow)>,
}

impl Listing<'_> {
    /// Adds the rows that a statement returns, up to the limit.
    async fn read(
        &mut self,
        statement: &Prepared,
        values: impl SerializeRow,
    ) -> Result<(), RequestError> {
        let visit = |(sort, value, lock): (Vec<u8>, Cell, Cell)| {
            let key = RowKey::new(self.table, self.partition, sort);
            if lock.is_some() {
                self.locked.push((key, StoredRow { value, lock }));
            } else if let Some(value) = value {
                self.rows.push(Row { key, value });
            }
            continue_if(self.rows.len() < self.limit)
        };
        let page = self.limit.min(INITIAL_PAGE_SIZE);
        self.db.scan(statement, page, values, visit).await
    }

    async fn into_rows(mut self, reverse: bool) -> Result<Vec<Row>> {
        if !self.locked.is_empty() {
            add_locked(self.db, &mut self.rows, self.locked).await?;
            if reverse {
                self.rows.reverse();
            }
            self.rows.truncate(self.limit);
        }
        Ok(self.rows)
    }
}

pub(in crate::cql) async fn rows(
    db: &CqlDatabase,
    table: Table,
    partition: &[u8],
    after: Option<&[u8]>,
    limit: usize,
    reverse: bool,
) -> Result<Vec<Row>> {
    if limit == 0 {
        return Ok(Vec::new());
    }
    let mut listing = Listing {
        db,
        table,
        partition,
        limit,
        rows: Vec::new(),
        locked: Vec::new(),
    };
    let (reads, tab) = (&db.statements.row_reads, table as i8);
    let is_serial = SERIAL_TABLES.contains(&table) && table != SCANNED_TABLE;
    let read = if let Some(after) = after {
        let statement = if reverse {
            &reads.scan_down_after
        } else {
            &reads.scan_up_after
        };
        listing.read(statement, (tab, partition, after)).await
    } else {
        let statement = match (reverse, is_serial) {
            (true, _) => &reads.scan_down,
            (false, true) => &reads.scan_up_serial,
            (false, false) => &reads.scan_up,
        };
        listing.read(statement, (tab, partition)).await
    };
    match read {
        Ok(()) => {}
        Err(failed) if failed.is_read_failure => {
            listing.rows.clear();
            read_in_parts(&mut listing, after, Direction::of(reverse)).await?;
        }
        Err(failed) => return Err(failed.of("read rows")),
    }
    listing.into_rows(reverse).await
}

/// Reads the rows of a partition in several smaller ranges, because it has too many deleted rows
/// for one read.
async fn read_in_parts(
    listing: &mut Listing<'_>,
    after: Option<&[u8]>,
    direction: Direction,
) -> Result<()> {
    let (mut from, mut to) = (Vec::new(), vec![u8::MAX; MAX_SORT_KEY]);
    let (db, tab, partition) = (listing.db, listing.table as i8, listing.partition);
    let statement = match direction {
        Direction::Up => {
            from = after.map_or(from, |after| [after, &[0]].concat());
            &db.statements.row_reads.range_up
        }
        Direction::Down => {
            to = after.map_or(to, <[u8]>::to_vec);
            &db.statements.row_reads.range_down
        }
    };
    let mut ranges = vec![KeyRange { from, to }];
    while let Some(range) = ranges.pop() {
        let before = listing.rows.len();
        let values = (tab, partition, &range.from, &range.to);
        match listing.read(statement, values).await {
            Ok(()) if listing.rows.len() >= listing.limit => break,
            Ok(()) => {}
            Err(failed) => {
                let parts = split_range::parts_after(&failed, &range, direction);
                if parts.is_empty() {
                    return Err(failed.of("read rows"));
                }
                listing.rows.truncate(before);
                ranges.extend(parts);
            }
        }
    }
    Ok(())
}
