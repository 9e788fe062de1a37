//! Summary of a queue (its head), and message counts of a queue by day.

use zajil_model::id::{AccountId, MessageId};
use zajil_model::message::lifecycle::Status;
use zajil_model::reports::failure_counts::{FailureCount, FailureCounts};
use zajil_model::reports::results::ResultCounts;
use zajil_storage::query::Figures;
use zajil_storage::{Result, StatusCounts};

use super::later_days::LaterDays;
use super::sending_days::SendingDays;
use crate::codec::outcomes::{put_failure, put_result, read_failure, read_result};
use crate::codec::varint::{self, Reader};
use crate::codec::{read_account, read_message};

const VERSION: u8 = 1;

/// Comes before the count of a result. No failure begins with this byte.
const RESULT: u8 = 255;

/// Number of unsettled statuses (scheduled, pending and processing). They come first in the order
/// of statuses.
const UNSETTLED: usize = 3;

/// Summary of a queue. Its messages are stored in blocks, which contain several chunks each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct QueueHead {
    pub(crate) account: AccountId,
    /// First id of the oldest block.
    pub(crate) first: MessageId,
    /// First id of the newest block, which gets the next chunk.
    pub(crate) open: MessageId,
    /// All messages in blocks before this one are settled.
    pub(crate) low: MessageId,
    /// Highest id in the queue.
    pub(crate) last: MessageId,
    /// Number of scheduled, pending and processing messages.
    pub(crate) counts: [u64; UNSETTLED],
    /// Whether the next flush has to write the head.
    pub(crate) dirty: bool,
}

impl QueueHead {
    pub(crate) const fn new(account: AccountId, first: MessageId) -> Self {
        Self {
            account,
            first,
            open: first,
            low: first,
            last: first,
            counts: [0; UNSETTLED],
            dirty: true,
        }
    }

    pub(crate) fn unsettled(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// Number of messages that a mass cancel applies to.
    pub(crate) const fn waiting(&self) -> u64 {
        self.counts[Status::Scheduled as usize] + self.counts[Status::Pending as usize]
    }

    pub(crate) fn add(&mut self, status: Status, count: u64) {
        if let Some(total) = self.counts.get_mut(status as usize) {
            *total += count;
            self.dirty = true;
        }
    }

    pub(crate) fn sub(&mut self, status: Status, count: u64) {
        if let Some(total) = self.counts.get_mut(status as usize) {
            *total = total.saturating_sub(count);
            self.dirty = true;
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        varint::put(&mut out, self.account.get());
        for id in [self.first, self.open, self.low, self.last] {
            varint::put(&mut out, id.get());
        }
        self.counts
            .iter()
            .for_each(|count| varint::put(&mut out, *count));
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self> {
        let mut reader = Reader::versioned("head of a queue", VERSION, bytes)?;
        let account = read_account(&mut reader)?;
        let [first, open, low, last] = [
            read_message(&mut reader)?,
            read_message(&mut reader)?,
            read_message(&mut reader)?,
            read_message(&mut reader)?,
        ];
        let counts = [reader.number()?, reader.number()?, reader.number()?];
        Ok(Self {
            account,
            first,
            open,
            low,
            last,
            counts,
            dirty: false,
        })
    }
}

/// Counts of a queue for one day.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DayCounts {
    pub(crate) counts: StatusCounts,
    /// Only for parts of batches. This, `failures` and `results` are stored behind the
    /// counts, where earlier versions do not read.
    pub(crate) held_back: u64,
    /// For single messages, only the skips.
    pub(crate) failures: FailureCounts,
    /// Of single messages, version 0.6 has counted only the charges, and version 0.5 nothing.
    pub(crate) results: ResultCounts,
    pub(crate) later: LaterDays,
    /// Has a row of its own, which only queries by sending read.
    pub(crate) sending: SendingDays,
    /// Whether the next flush has to write the counts.
    pub(crate) dirty: bool,
}

impl DayCounts {
    pub(crate) fn figures(&self) -> Figures {
        Figures {
            counts: self.counts,
            skipped: self.failures.skipped(),
            results: self.results.clone(),
        }
    }

    pub(crate) fn shift(&mut self, from: Status, to: Status, count: u64) {
        self.counts[from as usize] = self.counts[from as usize].saturating_sub(count);
        self.counts[to as usize] += count;
        self.dirty = true;
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        self.counts
            .iter()
            .for_each(|count| varint::put(&mut out, *count));
        varint::put(&mut out, self.held_back);
        put_results(&mut out, &self.results);
        self.later.encode(&mut out);
        for failed in self.failures.iter() {
            put_failure(&mut out, failed.failure);
            varint::put(&mut out, failed.count);
            varint::put(&mut out, failed.example.get());
        }
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self> {
        let mut reader = Reader::versioned("totals", VERSION, bytes)?;
        let mut of_day = Self::default();
        for count in &mut of_day.counts {
            *count = reader.number()?;
        }
        if !reader.is_empty() {
            of_day.held_back = reader.number()?;
        }
        of_day.results = read_results(&mut reader)?;
        of_day.later = LaterDays::decode(&mut reader)?;
        while !reader.is_empty() {
            of_day.failures.add(FailureCount {
                failure: read_failure(&mut reader)?,
                count: reader.number()?,
                example: read_message(&mut reader)?,
            });
        }
        Ok(of_day)
    }
}

pub(super) fn put_results(out: &mut Vec<u8>, results: &ResultCounts) {
    for (result, count) in results.all() {
        out.push(RESULT);
        put_result(out, result);
        varint::put(out, count);
    }
}

pub(super) fn read_results(reader: &mut Reader<'_>) -> Result<ResultCounts> {
    let mut results = ResultCounts::default();
    while reader.skip(RESULT) {
        results.add(read_result(reader)?, reader.number()?);
    }
    Ok(results)
}
