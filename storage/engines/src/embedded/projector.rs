//! Background threads of the embedded store: one applies log records, one flushes the projection.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use zajil_storage::{Result, StoreError, metrics};

use super::StoreInner;
use super::call::{ReplyTo, StoreCall};
use super::commit_stage::DurableGroup;
use super::disk_space::SpaceLevel;
use super::fjall_kv::FjallKv;
use super::log::{CommitItem, Committer, Failpoints, LogState, PushError};
use super::shared::{LogChunkSource, PIECE_BYTES};
use crate::codec::{Record, encode_single};
use crate::projection::Projection;

/// Interval between flushes at low load. A shorter one would write the same data more often,
/// because a busy instance changes one block of message states for many seconds.
const FLUSH_INTERVAL: Duration = Duration::from_secs(5);

/// Growth of the log that starts a flush early, because a restart replays all unflushed records.
/// The limit on unflushed changes is not enough: bulks add much to the log, but few changes.
const MAX_REPLAY_BYTES: u64 = 32 << 20;

/// Pause after each step of a periodic flush, as a multiple of the step's duration. So the flush
/// uses at most a fifth of the time of a processor and of the disk.
const PAUSE_FACTOR: u32 = 4;

/// Maximum duration of the pause after a step. It applies after a step of more than 5 ms. Such a
/// step has mostly waited for the disk or for a processor, so it does not need a pause of four
/// times its duration.
const MAX_PAUSE: Duration = Duration::from_millis(20);

/// Factor by which unflushed data may exceed the threshold for a flush. Above it, the projector
/// thread flushes before it applies more records, so that memory is bounded when the disk is slow.
const FLUSH_BEHIND: usize = 3;

/// Maximum number of steps that add older messages to the search index before each flush: 32,000
/// to 130,000 messages. With their pauses, the steps delay the flush by less than three seconds.
const BACKFILL_STEPS: usize = 128;

/// Held by the projector thread and by the flush thread. Stops the periodic flushes when one of
/// them ends. After a panic, it also marks the store as failed: the unfinished work of the thread
/// is in the log, and only a restart can complete it.
struct ProjectorGuard<'a>(&'a StoreInner);

impl Drop for ProjectorGuard<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.fail(
                "run its threads",
                &StoreError::Invalid("a thread panicked".into()),
            );
        }
        self.0.flusher.stop();
    }
}

pub(super) fn project(
    shared: &StoreInner,
    committer: &Arc<Committer<StoreCall>>,
    durable: &Receiver<DurableGroup>,
) {
    let _end = ProjectorGuard(shared);
    let append_timer = metrics::AppendTimer::register();
    let mut sweeping = sweep(shared, committer);
    let mut requested_at = 0;
    while let Ok(group) = durable.recv() {
        let end = group.end;
        sweeping &= !group.sweeps();
        apply(shared, &append_timer, group);
        shared.unapplied.fetch_sub(1, Ordering::Release);
        if !sweeping {
            sweeping = sweep(shared, committer);
        }
        let unflushed = shared.projection.unflushed_bytes();
        let due = shared.projection.budgets().flush_bytes;
        if unflushed > FLUSH_BEHIND * due {
            log_failure(flush_if_room(shared));
        } else if unflushed > due || is_replay_long(shared.projection.lag(), requested_at, end) {
            requested_at = end;
            shared.flusher.wake();
        }
    }
}

/// Whether more than [`MAX_REPLAY_BYTES`] of the log are neither flushed nor part of a requested
/// flush. `lag` is the number of unflushed bytes. The log ended at `requested_at` when the last
/// flush was requested, and ends at `end` now.
fn is_replay_long(lag: u64, requested_at: u64, end: u64) -> bool {
    lag.min(end.saturating_sub(requested_at)) > MAX_REPLAY_BYTES
}

/// Applies a group and replies to its callers. All earlier groups must be applied.
pub(super) fn apply(shared: &StoreInner, append_timer: &metrics::AppendTimer, group: DurableGroup) {
    let end = group.end;
    for mut call in group.calls {
        let records = std::mem::take(&mut call.placed);
        let last = records.last().map(|record| record.lsn);
        let result = shared
            .check()
            .and_then(|()| shared.step(Failpoints::APPLY))
            .and_then(|()| shared.projection.apply(records))
            .map(|grown| shared.feed_signals.fire(&grown));
        if let Err(error) = &result {
            shared.fail("apply a record", error);
        }
        if let Some(lsn) = last {
            shared.applied.store(lsn, Ordering::Release);
        }
        // Calls that can wait were delayed on purpose, so their duration says nothing about the
        // store.
        if !call.can_wait() {
            append_timer.answered(shared.clock.mono().since(call.begun));
        }
        call.answer(result);
    }
    shared.projection.advance(end);
}

/// If a mass cancel is pending, appends a sweep: a record that applies the next part of the cancel.
/// Returns whether a sweep was appended.
fn sweep(shared: &StoreInner, committer: &Committer<StoreCall>) -> bool {
    let Some(instance) = shared.projection.pending_cancels().first().copied() else {
        return false;
    };
    let record = encode_single(Record::ApplyCancel(instance));
    let call = StoreCall::new(vec![record], ReplyTo::Own(None), shared.clock.mono());
    match committer.push(call) {
        Ok(()) => true,
        // If the queue is full, this thread will apply the groups in it and then try again. If the
        // store is closed, the sweeps continue after the next start.
        Err(PushError::Overloaded(_) | PushError::Closed(_)) => false,
    }
}

/// Flushes periodically, and early when much has changed, until the projector ends.
pub(super) fn flush_periodically(shared: &StoreInner) {
    let _end = ProjectorGuard(shared);
    let mut pause = FLUSH_INTERVAL;
    while shared.flusher.wait(pause) {
        let begun = shared.clock.mono();
        let is_log_full = shared.log().is_ok_and(|log| log.state() == LogState::Full);
        if is_log_full || shared.space_monitor.level() > SpaceLevel::Normal {
            if let Err(error) = shared.projection.kv().release_space() {
                tracing::warn!(%error, "cannot release unused files of the projection");
            }
        } else if let Err(error) = backfill(shared) {
            tracing::warn!(%error, "cannot add older messages to the search index; retrying");
        }
        if shared.projection.is_behind() {
            log_failure(flush_in_steps(shared));
        }
        pause = FLUSH_INTERVAL.saturating_sub(shared.clock.mono().since(begun));
    }
}

/// Adds some of the messages that an earlier version has stored to the search index.
fn backfill(shared: &StoreInner) -> Result<()> {
    for _ in (0..BACKFILL_STEPS).take_while(|_| shared.projection.can_backfill()) {
        let begun = shared.clock.mono();
        shared.projection.backfill_step()?;
        let worked = shared.clock.mono().since(begun);
        shared.flusher.pause((worked * PAUSE_FACTOR).min(MAX_PAUSE));
    }
    Ok(())
}

fn log_failure(flushed: Result<bool>) {
    if let Err(error) = flushed {
        tracing::debug!(%error, "the projection was not flushed");
    }
}

/// Flushes in small steps with pauses, so that responses do not wait for a processor or the disk.
/// Stops pausing if the next flush is already due, so that memory stays bounded.
fn flush_in_steps(shared: &StoreInner) -> Result<bool> {
    let begun = Cell::new(shared.clock.mono());
    let pause = || {
        let worked = shared.clock.mono().since(begun.get());
        shared.flusher.pause((worked * PAUSE_FACTOR).min(MAX_PAUSE));
        begun.set(shared.clock.mono());
    };
    flush_with(shared, |projection| projection.flush_in_steps(&pause))
}

/// Flushes now, unless the disk is full, and returns whether it did. Unflushed data is in the log
/// and is flushed when there is space again.
pub(super) fn flush_if_room(shared: &StoreInner) -> Result<bool> {
    let flusher = &shared.flusher;
    flusher.without_pauses(|| flush_with(shared, Projection::flush))
}

/// Flushes with `flush`. A failed flush makes the store fail: its changes are now only in the log,
/// and another flush would store a log position after them, so that no restart would replay them.
fn flush_with(
    shared: &StoreInner,
    flush: impl FnOnce(&Projection<FjallKv, LogChunkSource>) -> Result<u64>,
) -> Result<bool> {
    shared.check()?;
    let log = shared.log()?;
    // Do not flush while the disk is full. Meanwhile, changes accumulate in memory, but not more
    // than fit into the segments that the log has ready.
    let begun = shared.clock.mono();
    if !write_rows_ahead(shared)? {
        return Ok(false);
    }
    let flush = || {
        shared.step(Failpoints::FLUSH)?;
        flush(&shared.projection)?;
        shared.step(Failpoints::FLUSHED)
    };
    let demand = || shared.projection.demand();
    let Some(flushed) = shared.space_monitor.with_room(demand, flush) else {
        return Ok(false);
    };
    flushed.inspect_err(|error| shared.fail("flush the projection", error))?;
    let took = shared.clock.mono().since(begun);
    metrics::flushed(took, log.bytes(), shared.projection.lag());
    Ok(true)
}

/// Writes rows in pieces until the disk has room to flush the rest at once. Returns false if not
/// even a piece fits.
fn write_rows_ahead(shared: &StoreInner) -> Result<bool> {
    let (projection, monitor) = (&shared.projection, &shared.space_monitor);
    while projection.unflushed_row_bytes() > PIECE_BYTES
        && !monitor.can_spare(projection.demand().next_flush)
    {
        let write = || {
            shared
                .check()
                .and_then(|()| projection.write_rows_ahead(PIECE_BYTES))
        };
        let Some(written) = monitor.with_room(|| projection.least_demand(), write) else {
            return Ok(false);
        };
        written.inspect_err(|error| shared.fail("flush the projection", error))?;
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use zajil_storage::Entry;

    use super::*;
    use crate::projection::testing::{START, chunk};
    use crate::{EmbeddedConfig, EmbeddedStore, codec};

    #[derive(Debug)]
    struct Still;

    impl zajil_model::time::Clock for Still {
        fn now(&self) -> zajil_model::time::Timestamp {
            START
        }

        fn mono(&self) -> zajil_model::time::Mono {
            zajil_model::time::Mono::from_nanos(0)
        }
    }

    #[test]
    fn flush_thread_indexes_older_messages() {
        let dir = tempfile::tempdir().unwrap();
        let config = EmbeddedConfig {
            segment_bytes: 1 << 20,
            ..EmbeddedConfig::new(dir.path(), Arc::new(Still), Arc::new(|_| {}))
        };
        let (store, chunk) = (EmbeddedStore::open(config).unwrap(), chunk(START, 0));
        let (reply, applied) = tokio::sync::oneshot::channel();
        let record = codec::encode(vec![Entry::Accept(Arc::clone(&chunk))]).unwrap();
        store.submit(store.call(record, ReplyTo::Own(Some(reply))));
        applied.blocking_recv().unwrap().unwrap();

        let wake = || store.shared.flusher.wake();
        let projection = &store.shared.projection;
        let flush = || assert!(projection.flush().is_ok());

        assert_eq!(projection.await_backfill(&chunk, flush, wake), 256);
    }

    #[test]
    fn long_replay_requests_one_flush() {
        let end = 10 * MAX_REPLAY_BYTES;

        assert!(!is_replay_long(MAX_REPLAY_BYTES, 0, end));
        assert!(is_replay_long(MAX_REPLAY_BYTES + 1, 0, end));
        assert!(!is_replay_long(MAX_REPLAY_BYTES + 1, end - 1, end));
    }
}
