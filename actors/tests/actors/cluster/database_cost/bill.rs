//! The requests that the CQL store makes for a call. These are the rules of `writer.rs`,
//! `shared_requests.rs` and `row_table.rs` in `storage/engines/src/cql`, and must change with them.
//!
//! The database responds at once, so appends share a request only on the beat. The states of
//! messages are in memory, as they are when statuses arrive within minutes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Add, Mul};
use std::time::Duration;

use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Shard;
use zajil_storage::{Append, Condition, Entry, RowKey, RowWrite, Table};

/// Limits of a request with several partitions, and what each row adds to its size.
const MAX_PARTITIONS: usize = 10;
const MAX_SHARED_BYTES: usize = 4_096;
const ROW_OVERHEAD: usize = 48;
const LOG_ROW_OVERHEAD: usize = 144;

/// Limits of a read: its rows, its partitions, and the sort keys that it names.
pub(super) const PAGE_ROWS: usize = 256;
pub(super) const KEYS_IN_A_READ: usize = 48;
const NAMED_ROWS: usize = 100;

/// Upper limits for the encoded size of an outcome, and of a record without its outcomes and rows.
const OUTCOME_BYTES: usize = 24;
const RECORD_BYTES: usize = 16;

const FLUSH_INTERVAL: Duration = Duration::from_secs(30);

/// Partitions for an entry of the index of people, if a node writes the 13,800 of a minute together.
const INDEX_PARTITIONS: f64 = 0.29;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    pub(super) requests: f64,
    pub(super) partitions: f64,
    pub(super) paxos_rounds: f64,
}

#[derive(Debug, Default)]
pub(super) struct Bill {
    by_cause: BTreeMap<String, Cost>,
    changed: BTreeSet<Shard>,
    deferred: BTreeMap<ShardGroup, Vec<RowWrite>>,
}

impl Bill {
    pub(super) fn add(&mut self, cause: &str, cost: Cost) {
        let sum = self.by_cause.entry(cause.to_owned()).or_default();
        *sum = *sum + cost;
    }

    /// Adds the commits that begin at the same moment. Each has the appends of one group.
    pub(super) fn add_commits(&mut self, when: &str, commits: &[Vec<&Append>], has_claims: bool) {
        let (mut log, mut rows) = (Vec::new(), Vec::new());
        for appends in commits {
            self.changed
                .extend(appends.iter().map(|append| append.shard));
            let (mut bytes, mut own_rows) = (LOG_ROW_OVERHEAD, Vec::new());
            for entry in appends.iter().flat_map(|append| &append.entries) {
                bytes += RECORD_BYTES;
                match entry {
                    Entry::Accept(chunk) => self.add_chunk(chunk.len()),
                    Entry::Outcomes(outcomes) => bytes += outcomes.len() * OUTCOME_BYTES,
                    Entry::Rows(writes) => own_rows.extend(writes),
                    // Events are rare, so assume that they fill a request.
                    _ => bytes += MAX_SHARED_BYTES,
                }
            }
            bytes += own_rows.iter().copied().map(row_bytes).sum::<usize>();
            let is_deferred = |row: &mut &RowWrite| row.key.table == Table::SentIds;
            let deferred = self.deferred.entry(ShardGroup::of(appends[0].shard));
            let deferred = deferred.or_default();
            deferred.extend(own_rows.extract_if(.., is_deferred).cloned());
            log.push(Request {
                partitions: 1,
                bytes,
            });
            rows.extend(pack(own_rows));
        }
        if has_claims || !rows.is_empty() {
            self.add(&format!("lease, {when}"), Cost::plain(1, 1));
        }
        self.add(&format!("log, {when}"), share(log));
        self.add(&format!("rows, {when}"), share(rows));
    }

    /// Adds a write outside the log.
    pub(super) fn add_write(&mut self, rows: &[RowWrite]) {
        use Table::{ChannelIds, Checkpoints, Conversations, Events, People, RefusedRows};
        let Some(first) = rows.first() else { return };
        let is_plain = |row: &RowWrite| {
            matches!(
                row.key.table,
                ChannelIds | Checkpoints | Conversations | Events | People | RefusedRows
            )
        };
        let plain = share(pack(rows.iter().collect()));
        let cost = if rows.iter().all(is_plain) {
            plain
        } else if plain.partitions > 1.0 {
            // The slot of an intent is read and written three times. A row is locked and unlocked,
            // and read before if it has no condition.
            let locked = || rows.iter().filter(|row| !is_plain(row));
            let reads = locked().filter(|row| row.condition == Condition::None);
            plain + Cost::paxos(4 + 2 * locked().count() + reads.count())
        } else {
            Cost::paxos(1 + usize::from(first.condition == Condition::None))
        };
        self.add(&format!("write {:?}", first.key.table), cost);
    }

    pub(super) fn add_read(&mut self, table: Table, requests: usize, partitions: usize) {
        use Table::{Buckets, DayCaps, Idempotency, Leases, UniqueNames};
        let cost = match table {
            Buckets | DayCaps | Idempotency | Leases | UniqueNames => Cost::paxos(requests),
            _ => Cost::plain(requests, partitions),
        };
        self.add(&format!("read {table:?}"), cost);
    }

    /// Adds a read by keys. A request names partitions and sort keys, and all their combinations
    /// must fit into a page. No such read is serial.
    pub(super) fn add_named_reads(&mut self, keys: &[&RowKey]) {
        let keys = Vec::from_iter(BTreeSet::from_iter(keys));
        let mut rest = &keys[..];
        while let Some(first) = rest.first() {
            let (mut partitions, mut sorts, mut read) = (BTreeSet::new(), BTreeSet::new(), 0);
            let fitting = rest.iter().take_while(|key| {
                partitions.insert(&key.partition);
                sorts.insert(&key.sort);
                let fits = key.table == first.table
                    && partitions.len() <= KEYS_IN_A_READ
                    && sorts.len() <= NAMED_ROWS
                    && partitions.len() * sorts.len() <= PAGE_ROWS;
                read = if fits { partitions.len() } else { read };
                fits
            });
            let count = fitting.count();
            self.add(&format!("read {:?}", first.table), Cost::plain(1, read));
            rest = &rest[count..];
        }
    }

    /// Adds the share of the flushes that falls into the time of this bill. A group writes its redo
    /// log and its head, and a shard needs up to two requests. The deferred rows count as if they
    /// were flushed at the end of that time, although a longer wait would let more share a partition.
    pub(super) fn add_flushes(&mut self, time: Duration) {
        let groups = BTreeSet::from_iter(self.changed.iter().copied().map(ShardGroup::of)).len();
        let writes = groups + 2 * self.changed.len();
        let all = Cost::paxos(groups) + Cost::plain(writes, writes);
        self.add("flush", all * time.div_duration_f64(FLUSH_INTERVAL));
        for rows in std::mem::take(&mut self.deferred).into_values() {
            self.add("deferred rows", share(pack(rows.iter().collect())));
        }
    }

    /// Prints the cost of each cause for a message, and returns their sum.
    pub(super) fn per_message(&self, phase: &str, messages: f64) -> Cost {
        let mut sum = Cost::default();
        for (cause, cost) in &self.by_cause {
            let cost = *cost * messages.recip();
            println!("{phase:7}{cause:24}{cost:.3?}");
            sum = sum + cost;
        }
        sum
    }

    /// In a long queue, the bodies have left the memory when their turn comes.
    fn add_chunk(&mut self, messages: u32) {
        self.add("write and read bodies", Cost::plain(2, 2));
        let requests = f64::from(messages) * INDEX_PARTITIONS / MAX_PARTITIONS as f64;
        self.add("index of people", Cost::plain(1, MAX_PARTITIONS) * requests);
    }
}

impl Cost {
    pub(super) fn plain(requests: usize, partitions: usize) -> Self {
        Self {
            requests: requests as f64,
            partitions: partitions as f64,
            paxos_rounds: 0.0,
        }
    }

    pub(super) fn paxos(rounds: usize) -> Self {
        Self {
            paxos_rounds: rounds as f64,
            ..Self::plain(rounds, rounds)
        }
    }
}

impl Add for Cost {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            requests: self.requests + other.requests,
            partitions: self.partitions + other.partitions,
            paxos_rounds: self.paxos_rounds + other.paxos_rounds,
        }
    }
}

impl Mul<f64> for Cost {
    type Output = Self;

    fn mul(self, factor: f64) -> Self {
        Self {
            requests: self.requests * factor,
            partitions: self.partitions * factor,
            paxos_rounds: self.paxos_rounds * factor,
        }
    }
}

#[derive(Clone, Copy)]
struct Request {
    partitions: usize,
    bytes: usize,
}

impl Request {
    /// Adds another request to this one. Returns `false` if there is no room.
    fn absorb(&mut self, other: Self) -> bool {
        let (partitions, bytes) = (self.partitions + other.partitions, self.bytes + other.bytes);
        let has_room = partitions <= MAX_PARTITIONS && bytes <= MAX_SHARED_BYTES;
        if has_room {
            *self = Self { partitions, bytes };
        }
        has_room
    }
}

/// Divides the rows of one commit into requests.
fn pack(rows: Vec<&RowWrite>) -> Vec<Request> {
    let (mut partitions, mut requests) = (BTreeMap::new(), Vec::<Request>::new());
    for row in rows {
        let partition = partitions.entry((row.key.table, &row.key.partition));
        *partition.or_insert(0) += row_bytes(row) + ROW_OVERHEAD;
    }
    for bytes in partitions.into_values() {
        let new = Request {
            partitions: 1,
            bytes,
        };
        if !requests.last_mut().is_some_and(|last| last.absorb(new)) {
            requests.push(new);
        }
    }
    requests
}

/// Returns the cost if each request joins the first one that has room.
fn share(requests: Vec<Request>) -> Cost {
    let mut shared = Vec::<Request>::new();
    for new in requests {
        if !shared.iter_mut().any(|request| request.absorb(new)) {
            shared.push(new);
        }
    }
    let partitions = shared.iter().map(|request| request.partitions).sum();
    Cost::plain(shared.len(), partitions)
}

/// Includes a byte each for the table and the three lengths.
fn row_bytes(row: &RowWrite) -> usize {
    4 + row.key.partition.len() + row.key.sort.len() + row.value.as_ref().map_or(0, Vec::len)
}
