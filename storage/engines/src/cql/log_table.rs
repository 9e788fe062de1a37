//! CQL table with the log of a shard: writes groups of records, and reads them for a replay.
//!
//! Single records are read to load chunks, which are messages that were accepted together.

use std::ops::ControlFlow;
use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use zajil_model::id::{Epoch, SHARD_BITS, SHARDS};
use zajil_model::message::Chunk;
use zajil_storage::StoreError;

use super::db::CqlDatabase;
use super::kv_table::ShardContext;
use super::log_clock::hour;
use super::retry::retry_until_success;
use super::shard_head::ShardHead;
use super::statements::RequestKind;
use crate::codec::{self, Record};
use crate::projection::chunk_cache::ChunkSource;

/// Initial page size of a replay. Most replays are short.
const INITIAL_PAGE_SIZE: usize = 64;

/// Maximum number of hours that are read at the same time. Most replays need one or two.
const MAX_CONCURRENT_HOURS: usize = 16;

#[derive(Debug)]
pub(super) struct LogRow<'a> {
    pub(super) lsn: u64,
    pub(super) payload: &'a [u8],
}

/// Columns of a record, its timestamp and its time to live.
type LogColumns<'a> = (i16, i32, i64, i64, i64, &'a [u8], i64, i32);

#[derive(Clone, Debug)]
pub(super) struct LogRecord {
    pub(super) lsn: u64,
    pub(super) epoch: Epoch,
    /// Time of the write, by the writer's clock. Also the timestamp of the rows in the record.
    pub(super) at: i64,
    pub(super) payload: Vec<u8>,
}

/// Writes records of one hour in one mutation, and retries until they are durable.
///
/// # Errors
/// The reason why this node no longer serves the shard. In that case, the outcome of the write is
/// unknown.
pub(super) async fn write<'a>(
    context: &ShardContext,
    epoch: Epoch,
    at: i64,
    ttl: i32,
    rows: &[LogRow<'a>],
) -> Result<(), StoreError> {
    let ShardContext {
        shard,
        db,
        lifetime,
        ..
    } = context;
    let (number, epoch) = (shard.number() as i16, epoch.0 as i64);
    let values = |row: &LogRow<'a>| -> LogColumns<'a> {
        let (lsn, hour) = (row.lsn as i64, hour(row.lsn) as i32);
        (number, hour, lsn, epoch, at, row.payload, at, ttl)
    };
    let values: Vec<LogColumns<'a>> = rows.iter().map(values).collect();
    let values = &values[..];
    retry_until_success(lifetime, "append to the log", move || async move {
        let put = &db.statements.log.put;
        match values {
            [] => Ok(()),
            [row] => db.write(put, *row).await,
            many => {
                let writes = many.iter().map(|row| (put, *row));
                db.batch(RequestKind::Append, writes.collect())
                    .await
                    .map(drop)
            }
        }
    })
    .await
}

/// Reads all records after the last flush, in order.
pub(super) async fn tail(
    context: &ShardContext,
    head: &ShardHead,
) -> Result<Vec<LogRecord>, StoreError> {
    let first = hour(head.flushed_to).max(head.floor);
    let hours = first..=hour(head.log_ceiling.id(context.shard));
    let reads = hours.map(|hour| records(context, hour, head.flushed_to));
    let parts: Vec<_> = stream::iter(reads)
        .buffered(MAX_CONCURRENT_HOURS)
        .try_collect()
        .await?;
    Ok(parts.into_iter().flatten().collect())
}

/// Reads the records of an hour, starting at a position.
async fn records(
    context: &ShardContext,
    hour: u32,
    from: u64,
) -> Result<Vec<LogRecord>, StoreError> {
    let ShardContext {
        shard,
        db,
        lifetime,
        ..
    } = context;
    let values = (shard.number() as i16, hour as i32, from as i64);
    retry_until_success(lifetime, "read the log", move || async move {
        let mut part = Vec::new();
        let visit = |(lsn, epoch, at, payload): (i64, i64, i64, Vec<u8>)| {
            part.push(LogRecord {
                lsn: lsn as u64,
                epoch: Epoch(epoch as u64),
                at,
                payload,
            });
            ControlFlow::Continue(())
        };
        db.scan(
            &db.statements.log.read_from,
            INITIAL_PAGE_SIZE,
            values,
            visit,
        )
        .await?;
        Ok(part)
    })
    .await
}

pub(super) async fn drop_hour(
    context: &ShardContext,
    at: i64,
    hour: u32,
) -> Result<(), StoreError> {
    let ShardContext {
        shard,
        db,
        lifetime,
        ..
    } = context;
    let values = (at, shard.number() as i16, hour as i32);
    retry_until_success(lifetime, "delete an hour of the log", move || async move {
        db.write(&db.statements.log.drop, values).await
    })
    .await
}

/// Reads chunks from the log.
#[derive(Debug)]
pub(super) struct CqlChunkSource(pub(super) ShardContext);

impl ChunkSource for CqlChunkSource {
    fn chunk(&self, lsn: u64, _len: u32) -> Result<Arc<Chunk>, StoreError> {
        let ShardContext {
            db,
            handle,
            lifetime,
            ..
        } = &self.0;
        let read = retry_until_success(lifetime, "read the log", move || read_one(db, lsn));
        let payload = handle.block_on(read)?;
        let missing = |detail: String| StoreError::corrupt("log", detail);
        let payload = payload.ok_or_else(|| missing(format!("no record {lsn}")))?;
        match codec::decode(&payload)? {
            (_, Record::Accept(chunk)) => Ok(chunk),
            _ => Err(missing(format!("no chunk at {lsn}"))),
        }
    }
}

async fn read_one(
    db: &CqlDatabase,
    lsn: u64,
) -> Result<Option<Vec<u8>>, super::request_error::RequestError> {
    let shard = (lsn % u64::from(SHARDS)) as i16;
    const { assert!(SHARDS == 1 << SHARD_BITS) };
    let values = (shard, hour(lsn) as i32, lsn as i64);
    let row = db
        .read_first::<(Vec<u8>,)>(&db.statements.log.read_record, values)
        .await?;
    Ok(row.map(|(payload,)| payload))
}
