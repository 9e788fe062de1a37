//! Audit log of an account: who changed what, and when.
//!
//! Each hour has a partition of its own, and a list names the hours that have lines.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::rows::{
    Age, Export, Kept, OnErasure, Personal, Scan, Sweep, Sweeper, Swept, TypedTable,
};
use zajil_model::id::AccountId;
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage::{RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use crate::directory::DirectoryError;

mod creation;
pub mod earlier;
mod filter;
mod unconfirmed;

pub use filter::AuditFilter;
pub use unconfirmed::Unconfirmed;

/// Lifetime of a line: three years, so that a yearly audit can compare with the two before it.
const KEPT: Duration = Duration::from_secs(1_096 * 86_400);

/// Maximum number of lines on a page.
const MAX_PAGE: usize = 200;

/// Number of hours that are read at a time. A page of a quiet account spans many.
const CONCURRENT_HOURS: usize = 8;

/// Limits a search to 5,000 lines for each request: about a second with a database.
const MAX_FURTHER_READS: usize = 25;

const HOUR_MICROS: u64 = 3_600_000_000;

/// Time of a line in microseconds, and a counter.
type Position = (u64, u64);

/// By the number of their hour, counted from 1970.
pub const LINES: TypedTable<(AccountId, u64), Position, AuditLine> = TypedTable::new(
    Table::Audit,
    "audit line",
    Kept::For(Age::Fixed(KEPT), Sweeper::EachAccount(delete_old_hours)),
    Personal::Yes(
        Export::Omits("the audit log has only masked numbers"),
        OnErasure::Stays("it shows that the erasure took place"),
    ),
)
.prefixed("lines");

pub const HOURS: TypedTable<AccountId, u64, ()> = TypedTable::plain(
    Table::Audit,
    "hour of audit lines",
    Kept::With(&LINES.declaration),
    Personal::No,
)
.prefixed("hours");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditLine {
    pub at: Timestamp,
    /// `user:ID`, `key:ID`, `operator`, `system` or `anonymous`.
    pub actor: String,
    /// Email address of the user or name of the key, which outlasts their removal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub actor_name: Option<String>,
    /// Such as `key.created` or `instance.deleted`.
    pub action: String,
    /// Id or name of what was changed.
    pub subject: String,
    /// IP address of the client, if the request came over the network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<IpAddr>,
    /// What else identifies the change, such as the name of a key. Never a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

#[derive(Clone, Debug)]
pub struct AuditLog {
    node: Arc<NodeContext>,
    /// Number of lines that this process has written. Distinguishes those of the same microsecond.
    written: Arc<AtomicU64>,
    /// Positions of the lines that were withdrawn since the last line of each account. Using them
    /// again keeps refused requests from filling a database with tombstones, which reads must skip.
    vacant: Arc<Mutex<BTreeMap<AccountId, Vec<Position>>>>,
}

impl AuditLog {
    pub fn new(node: Arc<NodeContext>) -> Self {
        Self {
            node,
            written: Arc::default(),
            vacant: Arc::default(),
        }
    }

    /// Stores a line under its own time.
    ///
    /// # Errors
    /// The store failed. The line may be stored all the same.
    #[boxed]
    pub async fn append(&self, account: AccountId, line: &AuditLine) -> Result<(), StoreError> {
        self.conclude(account, None, std::slice::from_ref(line))
            .await
    }

    /// Like [`Self::append`], so that the time of a response does not tell whether it was called.
    pub fn append_in_background(&self, account: AccountId, line: AuditLine) {
        let log = self.clone();
        drop(self.node.run_to_end(async move {
            if let Err(error) = log.append(account, &line).await {
                tracing::error!(%error, action = line.action, "cannot write an audit line");
            }
        }));
    }

    /// Returns up to 200 matching lines that are older than the cursor, newest first, and the cursor
    /// for the next page. With a filter, a page before the last may be short or empty.
    ///
    /// # Errors
    /// `Field` if the cursor is invalid.
    #[boxed]
    pub async fn page(
        &self,
        account: AccountId,
        filter: &AuditFilter,
        before: Option<&str>,
        limit: usize,
    ) -> Result<(Vec<AuditLine>, Option<String>), DirectoryError> {
        let end = filter
            .to
            .map(|to| (to.as_micros().max(0).unsigned_abs(), 0));
        let mut before = before
            .map(read_cursor)
            .transpose()?
            .into_iter()
            .chain(end)
            .min();
        let (limit, mut lines) = (limit.clamp(1, MAX_PAGE), Vec::new());
        for step in std::iter::once(limit).chain([MAX_PAGE; MAX_FURTHER_READS]) {
            let read = self.read(account, before, step).await?;
            let is_last = read.len() < step;
            for (position, line) in read {
                if Some(line.at) < filter.from {
                    return Ok((lines, None));
                }
                before = Some(position);
                lines.extend(filter.matches(&line).then_some(line));
                if lines.len() == limit {
                    return Ok((lines, before.map(cursor)));
                }
            }
            if is_last {
                return Ok((lines, None));
            }
        }
        Ok((lines, before.map(cursor)))
    }

    fn next_position(&self, at: Timestamp) -> Position {
        let order = self.written.fetch_add(1, Ordering::Relaxed);
        (at.as_micros().unsigned_abs(), order)
    }

    async fn read(
        &self,
        account: AccountId,
        before: Option<Position>,
        limit: usize,
    ) -> Result<Vec<(Position, AuditLine)>, StoreError> {
        let mut found = self.of_hours(account, before, limit).await?;
        found.extend(
            self.newest(earlier::LINES.scan(account), before, limit)
                .await?,
        );
        found.sort_unstable_by_key(|(position, _)| std::cmp::Reverse(*position));
        found.truncate(limit);
        Ok(found)
    }

    /// Returns the newest `limit` lines before a position, and possibly more.
    async fn of_hours(
        &self,
        account: AccountId,
        before: Option<Position>,
        limit: usize,
    ) -> Result<Vec<(Position, AuditLine)>, StoreError> {
        let above = before.map(|position| hour_of(position) + 1);
        let mut scan = HOURS.scan(account).reversed().after(above);
        let mut found = Vec::new();
        while let Some(hours) = scan.next(&*self.node.store, limit).await? {
            let hours = hours.iter().filter_map(|row| row.sort());
            let read = |hour| self.newest(LINES.scan((account, hour)), before, limit);
            let reads: Vec<_> = hours.map(read).collect();
            let mut reads = pin!(stream::iter(reads).buffered(CONCURRENT_HOURS));
            while let Some(lines) = reads.try_next().await? {
                found.extend(lines);
                if found.len() >= limit {
                    return Ok(found);
                }
            }
        }
        Ok(found)
    }

    async fn newest(
        &self,
        scan: Scan<Position, AuditLine>,
        before: Option<Position>,
        limit: usize,
    ) -> Result<Vec<(Position, AuditLine)>, StoreError> {
        let mut scan = scan.reversed().after(before);
        let mut found = Vec::new();
        for row in scan.next(&*self.node.store, limit).await?.iter().flatten() {
            let line = row.value()?;
            found.extend(row.sort().map(|position| (position, line)));
        }
        Ok(found)
    }
}

/// Deletes the lines of the hours that are too old. An hour leaves the list last, so that an
/// interrupted deletion continues.
fn delete_old_hours(sweep: Sweep<'_>, account: AccountId) -> Swept<'_> {
    let store = sweep.store;
    let oldest_kept = sweep.oldest_kept.as_micros().unsigned_abs() / HOUR_MICROS;
    Box::pin(async move {
        let mut scan = HOURS.scan(account);
        while let Some(row) = scan.next(store, 1).await?.and_then(|mut rows| rows.pop())
            && let Some(hour) = row.sort().filter(|hour| *hour < oldest_kept)
        {
            LINES.delete_partition(store, (account, hour)).await?;
            store.write(vec![row.delete()]).await?;
        }
        Ok(())
    })
}

const fn hour_of((at, _): Position) -> u64 {
    at / HOUR_MICROS
}

/// Returns the rows of lines that are in one hour.
fn rows_of(account: AccountId, lines: &[(Position, &AuditLine)]) -> Vec<RowWrite> {
    let hour = lines.first().map(|(position, _)| hour_of(*position));
    let mut rows = Vec::from_iter(hour.map(|hour| HOURS.row(account, hour).put(&())));
    for (position, line) in lines {
        rows.push(
            LINES
                .row((account, hour_of(*position)), *position)
                .put(line),
        );
    }
    rows
}

fn cursor((at, order): Position) -> String {
    format!("{at}-{order}")
}

fn read_cursor(text: &str) -> Result<Position, DirectoryError> {
    let numbers = text
        .split_once('-')
        .and_then(|(at, order)| Some((at.parse::<u64>().ok()?, order.parse::<u64>().ok()?)));
    numbers.ok_or_else(|| DirectoryError::Field(problem::cursor_invalid().at("cursor")))
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let earlier = earlier::LINES.row(id(1), (2, 3)).key;
        assert_key(&earlier, Table::Audit, &[ONE], &[TWO, THREE]);
        let line = LINES.row((id(1), 2), (2, 3)).key;
        assert_key(&line, Table::Audit, &[b"lines", ONE, TWO], &[TWO, THREE]);
        let hour = HOURS.row(id(1), 2).key;
        assert_key(&hour, Table::Audit, &[b"hours", ONE], &[TWO]);
    }
}
