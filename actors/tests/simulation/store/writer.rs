//! Writer of a log. It writes the waiting appends as one group at a time, and repeats the
//! group unchanged until it gets a response.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout};
use zajil_model::id::{SHARD_BITS, Shard, Tick};
use zajil_model::time::Clock as _;
use zajil_storage::{Append, AppendCallback, RowStore as _, RowWrite, StoreError};
use zajil_tasks::SpawnBoxed as _;

use super::owned_log::{self, Call, OwnedLog};
use super::{NodeStore, REQUEST_TIMEOUT};
use crate::database::{Appended, Group, Position, log_of};
use crate::rare::Rare;
use crate::wire::Lateness;

/// Delay before an append without a response is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Interval between flushes. At a flush, a former owner notices that it has lost the shard.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);

impl NodeStore {
    pub(super) fn enqueue(&self, append: Append, is_claim: bool, done: AppendCallback) {
        let Append {
            shard,
            epoch,
            entries,
        } = append;
        let owned = match self.owned(shard) {
            Ok(owned) if owned.epoch == epoch => owned,
            Ok(owned) => {
                let current = owned.epoch;
                return done(Err(StoreError::Fenced {
                    shard,
                    ours: epoch,
                    current,
                }));
            }
            Err(error) => return done(Err(error)),
        };
        if owned.push(Call {
            entries,
            is_claim,
            done,
        }) {
            let writes = self.clone().write_all(log_of(shard), owned);
            tokio::runtime::Handle::current().spawn_boxed(writes);
        }
    }

    async fn write_all(self, shard: Shard, owned: Arc<OwnedLog>) {
        let mut flushed_at = Instant::now();
        while let Some(calls) = owned.next_group() {
            let group: Group = Arc::new(calls.iter().map(|call| call.entries.clone()).collect());
            let has_claims = calls.iter().any(|call| call.is_claim);
            let Some(first) = self.write_group(shard, &owned, &group, has_claims).await else {
                owned.lose();
                for call in calls {
                    // The outcome is unknown. If the append is durable, the next owner reads it
                    // from the log.
                    (call.done)(Err(StoreError::Closed));
                }
                break;
            };
            for (tick, call) in (first..).zip(calls) {
                owned.apply(shard, Tick(tick).id(shard), call.entries);
                (call.done)(Ok(()));
            }
            owned.log.applied();
            self.fire_signals(&owned, Tick(first).id(shard));
            if flushed_at.elapsed() >= FLUSH_INTERVAL {
                flushed_at = Instant::now();
                self.flush(shard, &owned).await;
            }
        }
        for call in owned.rest() {
            (call.done)(Err(StoreError::NotOpen(shard)));
        }
    }

    /// Appends a group to the log, and then writes the rows that it contains. Returns the tick of
    /// its first append, or `None` if the shard was lost.
    async fn write_group(
        &self,
        shard: Shard,
        owned: &OwnedLog,
        group: &Group,
        has_claims: bool,
    ) -> Option<u64> {
        let calls = group.len() as u64;
        let first = loop {
            if let Some(positions) = owned.log.allocate(calls, self.0.clock.now()) {
                break positions[0] >> SHARD_BITS;
            }
            self.raise_log(shard, owned).await.ok()?;
        };
        let position = (owned.epoch, first);
        let written = self
            .append_until_confirmed(shard, owned, position, group)
            .await;
        // No seal excludes rows. So, like the CQL store, write only those that later owners find.
        let rows = owned_log::rows(group);
        let counts = written && ((rows.is_empty() && !has_claims) || self.confirm(owned).await);
        (counts && self.put_rows(owned, first, &rows).await).then_some(first)
    }

    /// Raises the durable limit of a log.
    pub(super) async fn raise_log(&self, shard: Shard, owned: &OwnedLog) -> Result<(), StoreError> {
        let (epoch, to) = (owned.epoch, owned.log.next_ceiling(self.0.clock.now()));
        while owned.is_alive() {
            let raised = self.ask("raise a log", Lateness::Seldom, move |database| {
                database.set_log_limit(shard, epoch, (to, false))
            });
            match raised.await {
                Ok(Ok(())) => {
                    owned.log.raise(to);
                    return Ok(());
                }
                Ok(Err(_)) => owned.lose(),
                Err(_) => sleep(RETRY_DELAY).await,
            }
        }
        Err(StoreError::NotOpen(shard))
    }

    /// Releases a shard: its log ends here, and the next owner continues right after it.
    pub(super) async fn release(&self, shard: Shard, owned: &OwnedLog) -> Result<(), StoreError> {
        let epoch = owned.epoch;
        while owned.is_alive() {
            let last = owned.log.last();
            let released = self.ask("release a shard", Lateness::Seldom, move |database| {
                database.set_log_limit(shard, epoch, (last, true))
            });
            match released.await {
                Ok(result) => return result,
                Err(_) => sleep(RETRY_DELAY).await,
            }
        }
        Err(StoreError::NotOpen(shard))
    }

    /// Repeats the write of a group's rows until it succeeds. Of several writes of a row, the one
    /// with the latest timestamp counts, whichever node made it.
    async fn put_rows(&self, owned: &OwnedLog, stamp: u64, rows: &[RowWrite]) -> bool {
        while owned.is_alive() {
            if self.put_rows_once(stamp, rows).await.is_ok() {
                return true;
            }
            sleep(RETRY_DELAY).await;
        }
        false
    }

    /// Tries once to write the rows of a group.
    pub(super) async fn put_rows_once(
        &self,
        stamp: u64,
        rows: &[RowWrite],
    ) -> Result<(), StoreError> {
        if rows.is_empty() {
            return Ok(());
        }
        let rows = rows.to_vec();
        let put = self.ask(
            "write rows of an append",
            Lateness::Often,
            move |database| {
                database.write_stamped(stamp, &rows);
            },
        );
        put.await
    }

    /// Repeats an append until it gets a response. Returns `false` if the shard was lost.
    async fn append_until_confirmed(
        &self,
        shard: Shard,
        owned: &OwnedLog,
        position: Position,
        group: &Group,
    ) -> bool {
        while owned.is_alive() {
            if self.append_once(shard, position, group).await {
                return true;
            }
            sleep(RETRY_DELAY).await;
        }
        false
    }

    /// Tries once to append a group. Returns `true` if a response confirmed it. The database does
    /// not check which node owns the shard.
    async fn append_once(&self, shard: Shard, position: Position, group: &Group) -> bool {
        let (there, back) = self.routes();
        let (answer, answered) = oneshot::channel();
        let (wire, database) = (self.0.wire.clone(), Arc::clone(&self.0.database));
        let (group, reached) = (Arc::clone(group), Arc::clone(&self.0.reached));
        let has_rows = owned_log::parts(&group).next().is_some();
        let lateness = if has_rows {
            Lateness::VeryOften
        } else {
            Lateness::Often
        };
        self.0.wire.send(there, lateness, move || {
            let accepts = owned_log::accepts(&group);
            if database.append(shard, position, &group) == Appended::Void {
                reached.note(Rare::LateAppend);
                if has_rows {
                    reached.note(Rare::LateRows);
                }
            }
            let note = Arc::clone(&reached);
            let comes = move || {
                if answer.send(()).is_err() && accepts {
                    note.note(Rare::AcceptAppliedButTimedOut);
                }
            };
            if wire.send(back, Lateness::Seldom, comes).is_none() && accepts {
                reached.note(Rare::AcceptAppliedButTimedOut);
            }
        });
        matches!(timeout(REQUEST_TIMEOUT, answered).await, Ok(Ok(())))
    }

    /// Reads the lease of this process. If it is still held, and the process has not given the log
    /// up, every later owner will read the records that are durable now.
    async fn confirm(&self, owned: &OwnedLog) -> bool {
        let lease = &owned.lease;
        while owned.is_alive() {
            if let Ok(row) = self.row(&lease.key).await {
                let row = row.and_then(|row| (lease.decode)(&row.value).ok());
                return row.is_some_and(|row| !lease.owner.is_gone(&row)) && owned.is_alive();
            }
            sleep(RETRY_DELAY).await;
        }
        false
    }

    /// Compares the epoch with the one in the database, like the conditional write of a real flush.
    /// If they differ, another node has acquired the shard.
    async fn flush(&self, shard: Shard, owned: &OwnedLog) {
        let epoch = self.ask("flush", Lateness::Seldom, move |database| {
            database.epoch(shard)
        });
        if epoch.await.is_ok_and(|epoch| epoch != owned.epoch) {
            self.0.reached.note(Rare::FoundOutByFlush);
            owned.lose();
        }
    }
}
