//! Commit stage of the embedded store: adds appends and conditional writes to log groups.
//!
//! The stage runs on the committer's thread. It checks the conditions of row writes, and passes
//! durable groups to the projector thread. Only small groups are applied by the stage itself.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::SyncSender;

use rustc_hash::FxHashMap;
use zajil_storage::{Condition, Result, RowKey, StoreError, WriteResult, is_violated, metrics};

use super::call::{ReplyTo, StoreCall};
use super::log::{CommitItem, CommitStage, Group, LogError, Lsn};
use super::{StoreInner, projector};
use crate::codec::{self, Encoded, Record};
use crate::projection::Positioned;

/// Maximum size of a group that this thread applies itself: about a hundred messages. Applying it
/// delays the next group less than waking the projector would.
const SMALL_BYTES: usize = 32 << 10;

/// A durable group that is not applied yet.
pub(super) struct DurableGroup {
    pub(super) calls: Vec<StoreCall>,
    /// Log position of the next group.
    pub(super) end: u64,
}

impl DurableGroup {
    fn records(&self) -> impl Iterator<Item = &Record> {
        let placed = self.calls.iter().flat_map(|call| &call.placed);
        placed.map(|placed| &placed.record)
    }

    /// Whether the group contains a sweep: a record that applies a part of a mass cancel.
    pub(super) fn sweeps(&self) -> bool {
        self.records()
            .any(|record| matches!(record, Record::ApplyCancel(_)))
    }

    /// Whether applying the group is cheap and triggers no further records.
    fn is_small(&self) -> bool {
        let simple = |record: &Record| {
            matches!(
                record,
                Record::Accept(_) | Record::Outcomes(_) | Record::Rows(_) | Record::Events(..)
            )
        };
        self.calls.iter().map(CommitItem::bytes).sum::<usize>() <= SMALL_BYTES
            && self.records().all(simple)
    }
}

pub(super) struct StoreCommitStage {
    shared: Arc<StoreInner>,
    projector: SyncSender<DurableGroup>,
    append_timer: metrics::AppendTimer,
    unapplied_rows: UnappliedRows,
}

impl StoreCommitStage {
    pub(super) fn new(shared: Arc<StoreInner>, projector: SyncSender<DurableGroup>) -> Self {
        Self {
            shared,
            projector,
            append_timer: metrics::AppendTimer::register(),
            unapplied_rows: UnappliedRows::default(),
        }
    }

    /// Returns the first row whose condition fails, with its current value.
    fn conflict(&mut self, conditions: &[(RowKey, Condition)]) -> Result<Option<WriteResult>> {
        for (key, condition) in conditions {
            let current = match self.unapplied_rows.get(key)? {
                Some(value) => value,
                None => self.shared.projection.row(key)?.map(|row| row.value),
            };
            if is_violated(condition, current.as_deref()) {
                return Ok(Some(WriteResult::Conflict {
                    key: key.clone(),
                    current,
                }));
            }
        }
        Ok(None)
    }

    /// Whether the projector is idle. Groups are applied in order, so this thread may apply a group
    /// only if the projector has none left.
    fn is_projector_idle(&self) -> bool {
        let projection = &self.shared.projection;
        self.shared.unapplied.load(Ordering::Acquire) == 0
            && projection.unflushed_bytes() <= projection.budgets().flush_bytes
            && projection.cancels_applied()
    }

    fn add_to_group(
        &mut self,
        records: Vec<Encoded>,
        group: &mut Group<'_>,
    ) -> Result<Vec<Positioned>> {
        let mut placed = Vec::with_capacity(records.len());
        for Encoded { record, payload } in records {
            let lsn = group
                .push(payload[1], &payload)
                .map_err(|error| StoreError::from(&error))?;
            let len = payload.len() as u32;
            if matches!(record, Record::Rows(_)) {
                self.unapplied_rows.unindexed.push_back((lsn.0, payload));
            }
            placed.push(Positioned {
                lsn: lsn.0,
                len,
                record,
            });
        }
        Ok(placed)
    }
}

impl CommitStage for StoreCommitStage {
    type Item = StoreCall;

    fn prepare(&mut self, mut call: StoreCall, group: &mut Group<'_>) -> Option<StoreCall> {
        self.unapplied_rows
            .remove_applied(self.shared.applied.load(Ordering::Acquire));
        let mut records = call.take_records();
        if let ReplyTo::Write {
            conditions,
            written,
            ..
        } = &mut call.reply_to
        {
            match self.conflict(conditions) {
                Ok(None) => {}
                // Reply only when the rows that caused the conflict are durable.
                Ok(Some(conflict)) => {
                    *written = conflict;
                    records.clear();
                }
                Err(error) => {
                    call.answer(Err(error));
                    return None;
                }
            }
        }
        match self.add_to_group(records, group) {
            Ok(placed) => {
                call.placed = placed;
                Some(call)
            }
            Err(error) => {
                call.answer(Err(error));
                None
            }
        }
    }

    fn durable(&mut self, calls: Vec<StoreCall>, end: Lsn) {
        let durable = DurableGroup { calls, end: end.0 };
        if durable.is_small() && self.is_projector_idle() {
            return projector::apply(&self.shared, &self.append_timer, durable);
        }
        self.shared.unapplied.fetch_add(1, Ordering::Relaxed);
        if let Err(refused) = self.projector.send(durable) {
            // The projector has failed. The next start applies the durable records.
            for call in refused.0.calls {
                call.answer(Err(StoreError::Closed));
            }
        }
    }

    fn refused(&mut self, call: StoreCall, error: &LogError) {
        let error = StoreError::from(error);
        metrics::failed(call.operation(), &error);
        self.unapplied_rows.remove_rows_of(&call);
        call.answer(Err(error));
    }
}

/// Rows that are in the log but not in the projection yet. Conditions are checked against them
/// first.
#[derive(Default)]
struct UnappliedRows {
    rows: FxHashMap<RowKey, (u64, Option<Vec<u8>>)>,
    order: VecDeque<(u64, RowKey)>,
    /// Encoded records that are newer than all of `rows`. Most are applied before any condition is
    /// checked, so their rows are never copied.
    unindexed: VecDeque<(u64, Vec<u8>)>,
}

impl UnappliedRows {
    /// Returns the newest value of a row if it is not applied yet. The inner `None` is a deletion.
    fn get(&mut self, key: &RowKey) -> Result<Option<Option<Vec<u8>>>> {
        while let Some((lsn, payload)) = self.unindexed.pop_front() {
            if let (_, Record::Rows(rows)) = codec::decode(&payload)? {
                for (key, value) in rows {
                    self.rows.insert(key.clone(), (lsn, value));
                    self.order.push_back((lsn, key));
                }
            }
        }
        Ok(self.rows.get(key).map(|(_, value)| value.clone()))
    }

    /// Removes rows that are in the projection by now.
    fn remove_applied(&mut self, applied: u64) {
        while self
            .unindexed
            .pop_front_if(|(lsn, _)| *lsn <= applied)
            .is_some()
        {}
        while self.order.front().is_some_and(|(lsn, _)| *lsn <= applied) {
            if let Some((lsn, key)) = self.order.pop_front()
                && self
                    .rows
                    .get(&key)
                    .is_some_and(|(newest, _)| *newest == lsn)
            {
                self.rows.remove(&key);
            }
        }
    }

    /// Removes the rows of a call that was not written.
    fn remove_rows_of(&mut self, call: &StoreCall) {
        for placed in &call.placed {
            if let Record::Rows(rows) = &placed.record {
                self.unindexed.retain(|(lsn, _)| *lsn != placed.lsn);
                for (key, _) in rows {
                    if self
                        .rows
                        .get(key)
                        .is_some_and(|(lsn, _)| *lsn == placed.lsn)
                    {
                        self.rows.remove(key);
                    }
                }
            }
        }
    }
}
