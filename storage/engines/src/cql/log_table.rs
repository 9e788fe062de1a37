//! CQL table with the logs of groups and shards. Each has a partition for each hour.
//!
//! Single records are read to load chunks, which are messages that were accepted together.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use zajil_model::id::Epoch;
use zajil_model::message::Chunk;
use zajil_model::time::Timestamp;
use zajil_storage::{Result, StoreError};

use super::context::{GroupContext, ShardContext};
use super::db::CqlDatabase;
use super::either_values::EitherValues;
use super::group_log::LogWrite;
use super::log_clock::{hour, shard_of};
use super::missing;
use super::retry::retry_until_success;
use super::row_table::ROW_OVERHEAD;
use super::shared_requests::PlainRequest;
use crate::codec::{self, Record};
use crate::projection::chunk_cache::ChunkSource;
use crate::projection::key::PERIOD_DAYS;

/// Page size of a replay. Flushes limit how many bytes it can find.
const PAGE_SIZE: usize = 256;

/// Maximum number of positions that one request asks for. ScyllaDB refuses more than 100.
const POSITIONS_PER_READ: usize = 64;

/// Upper limit for what the database adds to a payload. A row of the log has three values.
const LOG_ROW_OVERHEAD: usize = 3 * ROW_OVERHEAD;

/// Columns of a row, its timestamp and its time to live.
pub(super) type LogColumns = (i16, i32, i64, i64, i64, Vec<u8>, i64, i32);

#[derive(Clone, Debug)]
pub(super) struct LogRecord {
    pub(super) lsn: u64,
    pub(super) epoch: Epoch,
    /// Time of the write, by the writer's clock. Also the timestamp of the rows in the record.
    pub(super) at: i64,
    pub(super) payload: Vec<u8>,
}

/// Writes positions and payloads to one partition, and retries until they are durable.
pub(super) async fn write(
    context: &GroupContext,
    number: i16,
    write: LogWrite,
    rows: Vec<(u64, Vec<u8>)>,
) -> Result<()> {
    let (epoch, at, mut bytes) = (write.epoch.0 as i64, write.at, 0);
    let columns = |(lsn, payload): (u64, Vec<u8>)| {
        bytes += payload.len() + LOG_ROW_OVERHEAD;
        let (hour, lsn) = (hour(lsn) as i32, lsn as i64);
        EitherValues::Left((number, hour, lsn, epoch, at, payload, at, write.ttl))
    };
    let request = PlainRequest {
        values: rows.into_iter().map(columns).collect(),
        partitions: 1,
        bytes,
    };
    let (requests, lifetime) = (&context.requests, &context.lifetime);
    let written = requests.write(lifetime, "append to the log", request, write.urgency);
    written.await
}

/// Reads the rows of an hour, starting at a position.
pub(super) async fn records(
    context: &GroupContext,
    number: i16,
    hour: u32,
    from: u64,
) -> Result<Vec<LogRecord>> {
    let GroupContext { db, lifetime, .. } = context;
    let values = (number, hour as i32, from as i64);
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
        db.scan(&db.statements.log.read_from, PAGE_SIZE, values, visit)
            .await?;
        Ok(part)
    })
    .await
}

pub(super) async fn drop_hour(context: &GroupContext, number: i16, hour: u32) -> Result<()> {
    let GroupContext { db, lifetime, .. } = context;
    let values = (db.stamp(), number, hour as i32);
    retry_until_success(lifetime, "delete an hour of the log", move || async move {
        db.write(&db.statements.log.drop, values).await
    })
    .await
}

/// Time to live of log records in seconds, after which the database removes message texts from its
/// disks; 0 means never.
///
/// The log is also deleted hour by hour, but that alone frees no space: the database merges a
/// deletion with the deleted data only if both were written in the same week. No record expires
/// while its message still waits to be sent: the shortest retention, 45 days, is longer than any
/// message waits.
///
/// Cassandra refuses records that expire after January 2038, unless its storage compatibility mode
/// is off.
pub(super) fn time_to_live(retention: Duration, now: Timestamp) -> i32 {
    const DAY: Duration = Duration::from_secs(86_400);
    /// Additional time in which a cluster may be switched off without losing unsettled messages.
    const MARGIN: Duration = DAY.saturating_mul(14);
    const LAST_EXPIRY: Timestamp = Timestamp::from_seconds(i32::MAX as i64);
    /// Maximum expected uptime of a node. The time to live is calculated when a group is opened,
    /// and the node may use it until it stops.
    const UPTIME: Duration = DAY.saturating_mul(365);
    let kept = retention + DAY * PERIOD_DAYS as u32 + MARGIN;
    if now + kept + UPTIME > LAST_EXPIRY {
        return 0;
    }
    i32::try_from(kept.as_secs()).unwrap_or(0)
}

/// Reads chunks from the log.
#[derive(Debug)]
pub(super) struct CqlChunkSource(pub(super) ShardContext);

impl ChunkSource for CqlChunkSource {
    fn chunk(&self, lsn: u64, _len: u32) -> Result<Arc<Chunk>> {
        let ShardContext { db, lifetime, .. } = &self.0;
        let read = retry_until_success(lifetime, "read the log", move || read_one(db, lsn));
        let payload = self.0.wait_for(read)?.ok_or_else(|| missing::chunk(lsn))?;
        match codec::decode(&payload)? {
            (_, Record::Accept(chunk)) => Ok(chunk),
            _ => Err(StoreError::corrupt("log", format!("no chunk at {lsn}"))),
        }
    }
}

impl CqlChunkSource {
    /// Returns those of some positions that have no record. Reads no bodies.
    pub(super) fn missing(&self, mut lsns: Vec<u64>) -> Result<Vec<u64>> {
        let ShardContext {
            shard,
            db,
            handle,
            lifetime,
        } = &self.0;
        lsns.sort_unstable();
        let hours = lsns.chunk_by(|lsn, next| hour(*lsn) == hour(*next));
        let mut missing = Vec::new();
        for part in hours.flat_map(|lsns| lsns.chunks(POSITIONS_PER_READ)) {
            let read = retry_until_success(lifetime, "read the log", move || async move {
                let wanted = Vec::from_iter(part.iter().map(|lsn| *lsn as i64));
                let values = (shard.number() as i16, hour(part[0]) as i32, wanted);
                let mut unseen = part.to_vec();
                let visit = |(seen,): (i64,)| {
                    unseen.retain(|lsn| *lsn != seen as u64);
                    ControlFlow::Continue(())
                };
                db.scan(&db.statements.log.positions, PAGE_SIZE, values, visit)
                    .await?;
                Ok(unseen)
            });
            missing.extend(handle.block_on(read)?);
        }
        Ok(missing)
    }
}

async fn read_one(
    db: &CqlDatabase,
    lsn: u64,
) -> Result<Option<Vec<u8>>, super::request_error::RequestError> {
    let shard = shard_of(lsn).number() as i16;
    let values = (shard, hour(lsn) as i32, lsn as i64);
    let row = db
        .read_first::<(Vec<u8>,)>(&db.statements.log.read_record, values)
        .await?;
    Ok(row.map(|(payload,)| payload))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_expire_three_weeks_after_their_retention() {
        let days = |retention: u64, year: i64| {
            let now = Timestamp::from_seconds((year - 1970) * 31_556_952);
            time_to_live(Duration::from_secs(retention * 86_400), now) / 86_400
        };

        assert_eq!(days(90, 2027), 90 + 7 + 14);
        assert_eq!(days(3_650, 2028), 0, "databases take no expiry after 2038");
    }
}
