//! Write requests of the embedded store: log records, and the caller that gets the result.

use tokio::sync::oneshot;
use zajil_model::time::Mono;
use zajil_storage::{AppendCallback, Condition, Result, RowKey, WriteResult};

use super::log::{AppendClass, CommitItem};
use crate::codec::{Encoded, Record};
use crate::projection::Positioned;

pub(super) type WriteReply = oneshot::Sender<Result<WriteResult>>;

/// Caller that gets the result of a request.
pub(super) enum ReplyTo {
    Append(AppendCallback),
    /// An append for whose result no caller waits.
    AppendSoon(AppendCallback),
    /// A write of rows.
    Write {
        /// Conditions of the rows that have one.
        conditions: Vec<(RowKey, Condition)>,
        /// Result if the write becomes durable. A failed condition changes it to a conflict.
        written: WriteResult,
        reply: WriteReply,
    },
    /// A record that the store itself has created. May have a caller that waits until it is
    /// applied.
    Own(Option<oneshot::Sender<Result<()>>>),
}

pub(super) struct StoreCall {
    records: Vec<Encoded>,
    /// The records with their log positions, after they were added to a group.
    pub(super) placed: Vec<Positioned>,
    bytes: usize,
    class: AppendClass,
    pub(super) reply_to: ReplyTo,
    /// Start of the call, for metrics.
    pub(super) begun: Mono,
}

impl StoreCall {
    pub(super) fn new(records: Vec<Encoded>, reply_to: ReplyTo, begun: Mono) -> Self {
        let accepts = records
            .iter()
            .any(|encoded| matches!(encoded.record, Record::Accept(_)));
        let class = if accepts {
            AppendClass::Accept
        } else {
            AppendClass::Other
        };
        let bytes = records.iter().map(|record| record.payload.len()).sum();
        Self {
            records,
            placed: Vec::new(),
            bytes,
            class,
            reply_to,
            begun,
        }
    }

    pub(super) fn take_records(&mut self) -> Vec<Encoded> {
        std::mem::take(&mut self.records)
    }

    pub(super) fn answer(self, result: Result<()>) {
        match self.reply_to {
            ReplyTo::Append(done) | ReplyTo::AppendSoon(done) => done(result),
            ReplyTo::Write { written, reply, .. } => {
                // The caller may have stopped waiting.
                drop(reply.send(result.map(|()| written)));
            }
            ReplyTo::Own(reply) => drop(reply.map(|reply| reply.send(result))),
        }
    }

    /// Operation label in metrics.
    pub(super) const fn operation(&self) -> &'static str {
        match self.reply_to {
            ReplyTo::Append(_) | ReplyTo::AppendSoon(_) => "append",
            ReplyTo::Write { .. } => "write",
            ReplyTo::Own(_) => "own",
        }
    }
}

impl CommitItem for StoreCall {
    fn bytes(&self) -> usize {
        self.bytes
    }

    fn records(&self) -> usize {
        // At least one, so that the queue also limits the number of calls without records.
        self.records.len().max(1)
    }

    fn class(&self) -> AppendClass {
        self.class
    }

    fn can_wait(&self) -> bool {
        matches!(self.reply_to, ReplyTo::AppendSoon(_))
    }
}
