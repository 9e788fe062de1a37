//! An append that waits for the writer of its group.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use zajil_model::id::Shard;
use zajil_model::time::Mono;
use zajil_storage::{AppendCallback, Result, metrics};

use crate::codec::{Encoded, Record, encode_single};
use crate::cql::shared_requests::Urgency;

/// Caller that gets the result of an append.
pub(in crate::cql) enum AppendReply {
    Append(AppendCallback),
    /// A claim: an append that every later owner of the group is certain to see.
    Claim(AppendCallback),
    Nobody,
}

pub(in crate::cql) struct AppendCall {
    pub(in crate::cql) shard: Shard,
    pub(in crate::cql) records: Vec<Encoded>,
    pub(in crate::cql) size: WaitingBytes,
    pub(in crate::cql) reply: AppendReply,
    pub(in crate::cql) urgency: Urgency,
    pub(in crate::cql) begun: Mono,
}

/// Counts an append among the waiting bytes of the node, until it is dropped.
pub(in crate::cql) struct WaitingBytes {
    pub(super) bytes: usize,
    total: Arc<AtomicUsize>,
}

impl AppendCall {
    /// Creates the call for a record of the store itself.
    pub(in crate::cql) fn own(shard: Shard, record: Record, reply: AppendReply, now: Mono) -> Self {
        let records = vec![encode_single(record)];
        Self {
            shard,
            size: WaitingBytes::new(&records, Arc::default()),
            records,
            reply,
            urgency: Urgency::Now,
            begun: now,
        }
    }

    pub(super) const fn is_claim(&self) -> bool {
        matches!(self.reply, AppendReply::Claim(_))
    }
}

impl AppendReply {
    pub(in crate::cql) fn answer(self, result: Result<()>) {
        if let Err(error) = &result {
            metrics::failed("append", error);
        }
        if let Self::Append(done) | Self::Claim(done) = self {
            done(result);
        }
    }
}

impl WaitingBytes {
    pub(in crate::cql) fn new(records: &[Encoded], total: Arc<AtomicUsize>) -> Self {
        let bytes = records.iter().map(|record| record.payload.len()).sum();
        total.fetch_add(bytes, Ordering::AcqRel);
        Self { bytes, total }
    }
}

impl Drop for WaitingBytes {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::AcqRel);
    }
}
