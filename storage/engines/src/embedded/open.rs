//! Opens an embedded store: locks its directory, loads the projection and replays the log.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use zajil_model::format::FORMAT;
use zajil_model::id::{Epoch, Tick};
use zajil_storage::transfer::{CEILING, EPOCH, STORE, held_row_key, meta};
use zajil_storage::{Result, RowKey, StoreError, metrics};

use super::EmbeddedConfig;
use super::disk_space::{MonitoredDisk, SpaceMonitor};
use super::fjall_kv::FjallKv;
use super::log::{
    AppendClass, FileLog, LogConfig, LogError, Lsn, NewRecord, SEGMENT_BYTES, usual_segment_bytes,
};
use super::shared::{LogChunkSource, StoreInner};
use super::staged_store::is_unfinished;
use crate::codec::{self, Record, encode_single};
use crate::projection::{Positioned, Projection};

pub(super) const LOCK: &str = "lock";

pub(super) const LOG: &str = "log";

pub(super) const PROJECTION: &str = "projection";

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("the data directory {} is already used by another process", .0.display())]
    InUse(PathBuf),
    #[error(
        "a restore or an import into {} has not finished: if it was interrupted, run it again",
        .0.display()
    )]
    Unfinished(PathBuf),
    #[error(
        "the data folder has format {0}, but this version reads only formats up to {FORMAT}: run \
         the version that has upgraded it, or a newer one"
    )]
    NewerFormat(u8),
    #[error("cannot {operation} {}: {source}", path.display())]
    Io {
        operation: &'static str,
        path: PathBuf,
        source: std::io::Error,
    },
    /// The log cannot be opened or contains invalid data.
    #[error("cannot open the log: {0}")]
    Log(#[from] LogError),
    /// The projection cannot be opened or contains invalid data.
    #[error("cannot open the store: {0}")]
    Store(#[from] StoreError),
}

pub(super) fn io(operation: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> OpenError {
    let path = path.to_owned();
    move |source| OpenError::Io {
        operation,
        path,
        source,
    }
}

/// Whether a directory contains a store.
pub fn exists(dir: &Path) -> bool {
    dir.join(LOG).is_dir()
}

pub(super) struct OpenedStore {
    pub(super) lock: File,
    pub(super) shared: Arc<StoreInner>,
    pub(super) log: Arc<FileLog>,
    pub(super) epoch: Epoch,
    pub(super) ceiling: Tick,
}

/// Locks a data directory. Creates it if it is missing.
fn lock(dir: &Path) -> Result<File, OpenError> {
    fs::create_dir_all(dir).map_err(io("create", dir))?;
    let path = dir.join(LOCK);
    let file = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path)
        .map_err(io("open", &path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(OpenError::InUse(dir.to_owned())),
        Err(TryLockError::Error(source)) => Err(io("lock", &path)(source)),
    }
}

pub(super) fn open(config: &EmbeddedConfig) -> Result<OpenedStore, OpenError> {
    if is_unfinished(&config.dir) {
        return Err(OpenError::Unfinished(config.dir.clone()));
    }
    let lock = lock(&config.dir)?;
    let (space, dir) = (Arc::clone(&config.space), config.dir.clone());
    let space_monitor = SpaceMonitor::new(space, dir, config.min_free)
        .map_err(io("read the free space of", &config.dir))?;
    let space_monitor = Arc::new(space_monitor);
    let kv = FjallKv::open(
        &config.dir.join(PROJECTION),
        config.flush_step_writes,
        config.failpoints.clone(),
        Some(Arc::clone(&space_monitor)),
    )?;
    let format = super::format::stored(&kv)?;
    let projection = Projection::open(kv, LogChunkSource::default(), config.budgets)?;
    projection.keep_format(format);
    let log = Arc::new(replay(config, &space_monitor, &projection)?);
    space_monitor.check(projection.least_demand());
    projection.source().open(Arc::clone(&log));
    projection.advance(log.end().0);
    // A carry-over inserts messages between those of the backup and those that are accepted now.
    if projection.row(&held_row_key())?.is_some() {
        projection.close_blocks();
    }

    let shared = StoreInner::new(projection, space_monitor, config);
    let epoch = Epoch(number(&shared, EPOCH)?.unwrap_or(0)).next();
    let ceiling = Tick(number(&shared, CEILING)?.unwrap_or(0));
    let mut rows = vec![counter_row(EPOCH, epoch.0)];
    if number(&shared, STORE)?.is_none() {
        rows.push(counter_row(STORE, random()));
    }
    write(&shared, &log, Record::Rows(rows))?;
    tracing::info!(epoch = epoch.0, "the store is open");
    Ok(OpenedStore {
        lock,
        shared: Arc::new(shared),
        log,
        epoch,
        ceiling,
    })
}

/// Opens the log and applies records that are newer than the last flush.
fn replay(
    config: &EmbeddedConfig,
    space_monitor: &Arc<SpaceMonitor>,
    projection: &Projection<FjallKv, LogChunkSource>,
) -> Result<FileLog, OpenError> {
    let (applied, position) = projection.position();
    let on_fatal = Arc::clone(&config.on_fatal);
    let group_metrics = metrics::GroupMetrics::register();
    let segment_bytes = match config.segment_bytes {
        SEGMENT_BYTES => usual_segment_bytes(&config.dir.join(LOG), space_monitor.size)?,
        chosen => chosen,
    };
    let log = LogConfig {
        segment_bytes,
        direct: config.direct,
        min_lsn: Lsn(config.min_lsn),
        io: Arc::new(MonitoredDisk {
            monitor: Arc::clone(space_monitor),
            segment_bytes,
            zero_fill: config.zero_fill,
        }),
        failpoints: config.failpoints.clone(),
        on_fatal: Arc::new(move |error| on_fatal(&error.to_string())),
        on_group: Arc::new(move |group| group_metrics.written(group.bytes, group.took)),
        ..LogConfig::new(config.dir.join(LOG), Arc::clone(&config.clock))
    };
    let mut append: Vec<Positioned> = Vec::new();
    let (log, recovery) = FileLog::open(log, Lsn(position), |lsn, _kind, payload| {
        if lsn.0 <= applied {
            return Ok(());
        }
        let (flags, record) = codec::decode(payload)?;
        // If an earlier append has no last record, a crash has interrupted it. It was never
        // acknowledged, so drop its records.
        if flags.first {
            append.clear();
        }
        append.push(Positioned {
            lsn: lsn.0,
            len: payload.len() as u32,
            record,
        });
        if flags.last {
            projection.apply(std::mem::take(&mut append))?;
            if projection.unflushed_bytes() > config.budgets.flush_bytes {
                let flushed =
                    space_monitor.with_room(|| projection.demand(), || projection.flush());
                flushed.transpose()?;
            }
        }
        Ok(())
    })?;
    if recovery.records > 0 || recovery.torn_bytes > 0 {
        let (records, torn) = (recovery.records, recovery.torn_bytes);
        tracing::info!(records, torn_bytes = torn, "the log was replayed");
    }
    Ok(log)
}

/// Writes and applies a record directly, because the committer does not exist yet.
fn write(shared: &StoreInner, log: &FileLog, record: Record) -> Result<(), OpenError> {
    let encoded = encode_single(record);
    let payload = encoded.payload.as_slice();
    let written = NewRecord {
        kind: payload[1],
        payload,
        class: AppendClass::Other,
    };
    let lsn = log.write_group(&[written])?[0];
    let len = payload.len() as u32;
    shared.projection.apply(vec![Positioned {
        lsn: lsn.0,
        len,
        record: encoded.record,
    }])?;
    shared.projection.advance(log.end().0);
    shared.applied.store(lsn.0, Ordering::Release);
    Ok(())
}

fn counter_row(name: &str, number: u64) -> (RowKey, Option<Vec<u8>>) {
    (meta(name), Some(number.to_be_bytes().to_vec()))
}

pub(super) fn ceiling_row(ceiling: Tick) -> zajil_storage::RowWrite {
    zajil_storage::RowWrite::put(meta(CEILING), ceiling.0.to_be_bytes().to_vec())
}

fn number(shared: &StoreInner, name: &'static str) -> Result<Option<u64>> {
    let Some(row) = shared.projection.row(&meta(name))? else {
        return Ok(None);
    };
    let bytes = row.value.try_into().map_err(|_| {
        StoreError::corrupt(
            "row of the store",
            format!("{name} is not eight bytes long"),
        )
    })?;
    Ok(Some(u64::from_be_bytes(bytes)))
}

/// Returns a number that most likely no other store has.
fn random() -> u64 {
    use std::hash::{BuildHasher, Hasher, RandomState};
    RandomState::new().build_hasher().finish()
}
