//! Divides the rows of a part into the chunks in which they are stored.

use zajil_model::batch::cohort::Cohort;
use zajil_model::id::{AccountId, BatchId, Epoch, InstanceId, MessageId, RequestId};
use zajil_model::message::{Chunk, Message, Queue};
use zajil_storage::StoreError;

use super::conversion::RowCohorts;
use crate::types::BatchPorts;

/// Maximum size of a chunk: messages that are stored together as one record
/// (`docs/internals/ARCHITECTURE.md#limits`). The size is estimated from the messages.
const CHUNK_BYTES: usize = 64 * 1_024;

/// Estimated size of a message without its texts.
const MESSAGE_BYTES: usize = 32;

/// Messages of one cohort that fit into a chunk.
type Group = (Option<Cohort>, Vec<Message>);

/// Creates a chunk of a part with new ids, and returns it with the epoch of these ids. `from` is
/// the first row of the block.
pub(crate) async fn chunk(
    ports: &BatchPorts,
    (account, batch): (AccountId, BatchId),
    instance: InstanceId,
    from: u64,
    (cohort, messages): Group,
) -> Result<(Chunk, Epoch), StoreError> {
    let shard = instance.shard();
    let (tick, epoch) = ports.clocks.allocate(shard, messages.len() as u64).await?;
    let chunk = Chunk {
        account,
        instance,
        queue: Queue::of_rows(batch, cohort),
        first: MessageId::from_tick(tick, shard),
        created_at: ports.clock.now(),
        bulk: None,
        request: request_id(batch, from),
        messages,
    };
    Ok((chunk, epoch))
}

pub(crate) fn request_id(batch: BatchId, first_row: u64) -> RequestId {
    RequestId(u128::from(batch.get()) << 64 | u128::from(first_row))
}

/// Splits numbered rows into groups. Also returns the numbers, in the order of the groups.
pub(crate) fn groups(
    mut rows: Vec<(u64, Message)>,
    cohorts: &RowCohorts,
) -> (Vec<u64>, Vec<Group>) {
    rows.sort_by_key(|(row, _)| cohorts.get(row));
    let numbers = rows.iter().map(|(row, _)| *row).collect();
    let (mut chunks, mut room) = (Vec::<Group>::new(), 0);
    for (row, message) in rows {
        let cohort = cohorts.get(&row).copied();
        let client_ref = message.client_ref.as_deref().unwrap_or_default();
        let bytes = message.payload.size_bytes() + client_ref.len() + MESSAGE_BYTES;
        match chunks.last_mut() {
            Some((same, chunk)) if bytes <= room && *same == cohort => {
                chunk.push(message);
                room -= bytes;
            }
            _ => {
                room = CHUNK_BYTES.saturating_sub(bytes);
                chunks.push((cohort, vec![message]));
            }
        }
    }
    (numbers, chunks)
}
