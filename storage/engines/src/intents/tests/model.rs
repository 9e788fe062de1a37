//! Checks that a history is linearizable: its results are those of single steps in some order, in
//! which each step lies between the start and the end of its call.

use std::collections::BTreeMap;

use zajil_storage::{RowKey, RowWrite, WriteResult, is_violated};

pub(super) type Rows = BTreeMap<RowKey, Vec<u8>>;

#[derive(Debug)]
pub(super) struct Call {
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) outcome: Outcome,
}

#[derive(Debug)]
pub(super) enum Outcome {
    /// The result is `None` if the write has failed or never ended. It may then take effect at any
    /// time, but only once.
    Write(Vec<RowWrite>, Option<WriteResult>),
    Read(RowKey, Option<Vec<u8>>),
    /// Nobody else has acted while these rows were read.
    ReadAll(Rows),
}

pub(super) fn is_linearizable(rows: &Rows, calls: &[&Call]) -> bool {
    let is_open = |call: &Call| matches!(call.outcome, Outcome::Write(_, None));
    let ends = calls.iter().filter(|call| !is_open(call));
    let Some(first_end) = ends.map(|call| call.end).min() else {
        return true;
    };
    let mut next = (0..calls.len()).filter(|index| calls[*index].start <= first_end);
    next.any(|index| {
        let rest = [&calls[..index], &calls[index + 1..]].concat();
        step(rows, &calls[index].outcome).is_some_and(|rows| is_linearizable(&rows, &rest))
    })
}

/// Returns the rows after a call, or `None` if it cannot have this outcome now.
fn step(rows: &Rows, outcome: &Outcome) -> Option<Rows> {
    let value = |key: &RowKey| rows.get(key).map(Vec::as_slice);
    let (writes, result) = match outcome {
        Outcome::Read(key, seen) => return (value(key) == seen.as_deref()).then(|| rows.clone()),
        Outcome::ReadAll(seen) => return (seen == rows).then(|| rows.clone()),
        Outcome::Write(writes, result) => (writes, result),
    };
    let is_failed = |write: &&RowWrite| is_violated(&write.condition, value(&write.key));
    let failed = writes.iter().find(is_failed);
    if let Some(WriteResult::Conflict { key, current }) = result {
        let is_true =
            failed.is_some_and(|first| first.key == *key) && value(key) == current.as_deref();
        return is_true.then(|| rows.clone());
    }
    if failed.is_some() {
        return None;
    }
    let mut after = rows.clone();
    for write in writes {
        after.remove(&write.key);
        after.extend(write.value.clone().map(|value| (write.key.clone(), value)));
    }
    Some(after)
}
