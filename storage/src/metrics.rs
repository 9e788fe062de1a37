//! Metrics of the stores: names, help texts and functions that record values.

use std::time::Duration;

use metrics::{Counter, Histogram, counter, gauge, histogram};
use zajil_model::time::Timestamp;

use crate::StoreError;

zajil_model::metric_names! {
    histogram APPEND = "zajil_store_append_duration_seconds",
        "Time until a write to the store's log is durably saved and applied.";
    counter GROUPS = "zajil_store_groups_total",
        "Group commits to the store's log. A group commit saves several changes in one write to \
         disk.";
    histogram GROUP_BYTES = "zajil_store_group_bytes",
        "Size on disk of each group commit (changes that are written to the store's log together), \
         including padding.";
    histogram SYNC = "zajil_store_sync_duration_seconds",
        "Time to write and sync one group commit (changes that are written to the store's log \
         together) to disk.";
    counter ERRORS = "zajil_store_errors_total",
        "Failed operations of the store, by operation (`op`) and `reason`.";
    gauge LOG_BYTES = "zajil_store_log_bytes",
        "Size of the store's log, from its oldest record to its newest.";
    gauge LAG = "zajil_store_projection_lag_bytes",
        "Size of the part of the store's log that the node would have to replay if it restarted \
         now.";
    gauge FREE = "zajil_store_free_bytes",
        "Free space on the file system that holds the data directory.";
    histogram FLUSH = "zajil_store_flush_duration_seconds",
        "Time to flush the current state of messages, queues and other records from memory to \
         disk. A restart replays only the log written since the last flush.";
    gauge BACKUP = "zajil_store_last_backup_time_seconds",
        "Unix time of the last `zajil backup`, or 0 if there has been none. Snapshots of the disk \
         or the database are not reflected.";
    counter CQL_SENT = "zajil_cql_requests_total",
        "Requests to the cluster's database, by `kind` and `outcome`.";
    counter CQL_PARTITIONS = "zajil_cql_partitions_total",
        "Partitions that requests to the cluster's database have read or written. One request can \
         cover several partitions, and the database has work for each of them.";
    histogram CQL_SECONDS = "zajil_cql_request_duration_seconds",
        "Duration of requests to the cluster's database, by `kind`.";
    counter CQL_UNKNOWN = "zajil_cql_unknown_outcomes_total",
        "Conditional database writes whose response was lost, so that Zajil had to read the data \
         back to learn whether they were applied.";
    counter CQL_RETRIED = "zajil_cql_repeated_total",
        "Failed database requests that Zajil retried.";
    gauge CQL_SHARDS = "zajil_cql_open_shards",
        "Shards (groups of WhatsApp numbers) that this node has opened in the database and is \
         serving.";
    counter CQL_REPLAYED = "zajil_cql_replayed_appends_total",
        "Log entries that this node replayed from the database when it opened a shard (a group of \
         WhatsApp numbers).";
    gauge CQL_STALLED = "zajil_cql_stalled_shards",
        "Shards (groups of WhatsApp numbers) whose database requests have been failing for more \
         than 10 seconds.";
    counter CQL_MISSING = "zajil_cql_missing_data_total",
        "Reads that found stored messages or changes missing in the cluster's database. Zajil \
         repeats the reads that it needs for sending. Failed requests and timeouts do not count.";
    gauge CQL_INTERRUPTED = "zajil_cql_interrupted_writes_stalled",
        "The value is 1 while this node cannot finish database writes that a stopped node left \
         incomplete, and 0 otherwise.";
    gauge CQL_PERSON_BACKLOG = "zajil_cql_person_index_backlog_seconds",
        "How far the index that finds a person's messages lags behind the logs, summed over this \
         node's shards. The index is up to date when the value is 0 on all nodes.";
    gauge CQL_CERTIFICATE = "zajil_cql_certificate_end_time_seconds",
        "Unix time at which a certificate for TLS to the database expires. The label `certificate` \
         is `client`, or the address of a database server. The metric is absent without TLS.";
    gauge CQL_IN_FLIGHT = "zajil_cql_requests_in_flight",
        "Database requests that are still waiting for a response, by `kind`.";
}

/// Operation labels of calls that can fail because the disk is full.
const OPERATIONS: [&str; 3] = ["append", "write", "own"];

/// Operation label of failed reads. Errors of [`row`](crate::RowStore::row) are not counted.
pub const READ: &str = "read";

/// Describes and registers the metrics of the store, so that they exist before the first event.
/// `node` calls this once, after it has installed the recorder.
pub fn describe() {
    for name in [APPEND, GROUP_BYTES, SYNC, FLUSH] {
        drop(histogram!(name));
    }
    counter!(GROUPS).increment(0);
    // An alert notices the first error only if the counter existed before it.
    counter!(ERRORS, "op" => READ, "reason" => "corrupt").increment(0);
    for operation in OPERATIONS {
        counter!(ERRORS, "op" => operation, "reason" => "full").increment(0);
    }
    gauge!(LOG_BYTES).set(0.0);
    gauge!(LAG).set(0.0);
    gauge!(BACKUP).set(0.0);
    describe_metrics();
}

pub fn cql_sent(kind: &'static str, partitions: usize) {
    counter!(CQL_PARTITIONS).increment(partitions as u64);
    gauge!(CQL_IN_FLIGHT, "kind" => kind).increment(1);
}

/// Records a request that ended with a response, an error or a timeout.
pub fn cql_answered(kind: &'static str, outcome: &'static str, took: Duration) {
    gauge!(CQL_IN_FLIGHT, "kind" => kind).decrement(1);
    counter!(CQL_SENT, "kind" => kind, "outcome" => outcome).increment(1);
    histogram!(CQL_SECONDS, "kind" => kind).record(took);
}

/// Counts a conditional write whose response was lost. Its outcome is read back.
pub fn cql_unknown(what: &'static str) {
    counter!(CQL_UNKNOWN, "what" => what).increment(1);
}

pub fn cql_certificate_ends(certificate: String, at: Timestamp) {
    gauge!(CQL_CERTIFICATE, "certificate" => certificate).set(at.as_seconds() as f64);
}

pub fn cql_shards(count: usize) {
    gauge!(CQL_SHARDS).set(count as f64);
}

pub fn cql_replayed(appends: usize) {
    counter!(CQL_REPLAYED).increment(appends as u64);
}

pub fn cql_shards_stalled(count: usize) {
    gauge!(CQL_STALLED).set(count as f64);
}

pub fn cql_interrupted_writes(are_stalled: bool) {
    gauge!(CQL_INTERRUPTED).set(f64::from(u8::from(are_stalled)));
}

pub fn cql_person_backlog(span: Duration) {
    gauge!(CQL_PERSON_BACKLOG).set(span);
}

pub fn cql_flushed(took: Duration) {
    histogram!(FLUSH).record(took);
}

pub fn cql_missing() {
    counter!(CQL_MISSING).increment(1);
}

pub fn cql_retried() {
    counter!(CQL_RETRIED).increment(1);
}

pub fn describe_cql() {
    counter!(CQL_RETRIED).increment(0);
    counter!(CQL_MISSING).increment(0);
    counter!(CQL_REPLAYED).increment(0);
    for what in ["rows", "shard"] {
        counter!(CQL_UNKNOWN, "what" => what).increment(0);
    }
    gauge!(CQL_SHARDS).set(0.0);
    gauge!(CQL_STALLED).set(0.0);
    cql_person_backlog(Duration::ZERO);
    gauge!(CQL_INTERRUPTED).set(0.0);
    describe_metrics();
}

/// Duration of appends. Keeps the histogram, because looking it up costs more than recording a
/// value.
#[derive(Clone, Debug)]
pub struct AppendTimer(Histogram);

impl AppendTimer {
    pub fn register() -> Self {
        Self(histogram!(APPEND))
    }

    pub fn answered(&self, took: Duration) {
        self.0.record(took);
    }
}

/// Number, size and write duration of groups, which are appends that are written to the log
/// together. Keeps the handles of the metrics, like [`AppendTimer`].
#[derive(Debug)]
pub struct GroupMetrics {
    groups: Counter,
    bytes: Histogram,
    sync: Histogram,
}

impl GroupMetrics {
    pub fn register() -> Self {
        Self {
            groups: counter!(GROUPS),
            bytes: histogram!(GROUP_BYTES),
            sync: histogram!(SYNC),
        }
    }

    pub fn written(&self, bytes: u64, took: Duration) {
        self.groups.increment(1);
        self.bytes.record(bytes as f64);
        self.sync.record(took);
    }
}

pub fn failed(operation: &'static str, error: &StoreError) {
    counter!(ERRORS, "op" => operation, "reason" => reason(error)).increment(1);
}

pub fn flushed(took: Duration, log_bytes: u64, lag: u64) {
    histogram!(FLUSH).record(took);
    gauge!(LOG_BYTES).set(log_bytes as f64);
    gauge!(LAG).set(lag as f64);
}

pub fn backed_up(at: Timestamp) {
    gauge!(BACKUP).set(at.as_seconds() as f64);
}

pub fn free_space(bytes: u64) {
    gauge!(FREE).set(bytes as f64);
}

const fn reason(error: &StoreError) -> &'static str {
    match error {
        StoreError::Full => "full",
        StoreError::Overloaded => "overloaded",
        StoreError::Fenced { .. } => "fenced",
        StoreError::Closed => "closed",
        StoreError::Io { .. } => "io",
        StoreError::Corrupt { .. } => "corrupt",
        StoreError::Invalid(_) => "invalid",
        StoreError::NotOpen(_) => "not_open",
    }
}
