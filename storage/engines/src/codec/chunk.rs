//! Binary format of chunks (messages that were accepted together).
//!
//! A chunk is stored as a version byte and MessagePack with named fields, compressed if that saves
//! enough.

use std::ops::Range;
use std::sync::Arc;

use zajil_model::message::{Chunk, Message};
use zajil_storage::{Result, StoreError};

use super::varint::Reader;
use super::{Encoded, Record};

/// Uncompressed MessagePack.
const PLAIN: u8 = 1;

/// The uncompressed length, followed by MessagePack that is compressed with lz4.
const LZ4: u8 = 2;

/// Maximum size of a chunk record before compression, except for a single larger message. Limits
/// the cost of reading one message, because the store always reads a whole chunk.
pub(crate) const CHUNK_LIMIT: usize = 64 * 1024;

/// Minimum size for compression. Smaller chunks gain too little.
const COMPRESS_FROM: usize = 1024;

/// Size of the first bytes of a payload: flags, kind and version.
const HEAD_BYTES: usize = 3;

/// Approximate size of a chunk without its messages, in bytes.
const OTHER_BYTES: usize = 128;

/// Returns the first bytes of a payload. The caller sets the flags. The kind of chunks is 0.
const fn head(version: u8) -> [u8; HEAD_BYTES] {
    [0, 0, version]
}

/// Adds a chunk to the records of an append. Splits it into parts that fit [`CHUNK_LIMIT`]. Message
/// ids do not change.
pub(super) fn encode(chunk: Arc<Chunk>, records: &mut Vec<Encoded>) -> Result<()> {
    let size: usize = chunk.messages.iter().map(Message::size_bytes).sum();
    let mut plain = Vec::with_capacity(HEAD_BYTES + OTHER_BYTES + size);
    plain.extend(head(PLAIN));
    rmp_serde::encode::write_named(&mut plain, chunk.as_ref())
        .map_err(|_| StoreError::Invalid("a chunk that cannot be encoded".into()))?;
    let count = chunk.messages.len();
    if plain.len() - HEAD_BYTES > CHUNK_LIMIT && count > 1 {
        let half = count / 2;
        encode(Arc::new(part(&chunk, 0..half)), records)?;
        return encode(Arc::new(part(&chunk, half..count)), records);
    }
    records.push(Encoded {
        record: Record::Accept(chunk),
        payload: pack(plain),
    });
    Ok(())
}

fn part(chunk: &Chunk, range: Range<usize>) -> Chunk {
    Chunk {
        account: chunk.account,
        instance: chunk.instance,
        queue: chunk.queue,
        first: chunk.id(range.start),
        created_at: chunk.created_at,
        bulk: chunk.bulk,
        request: chunk.request,
        messages: chunk.messages[range].to_vec(),
    }
}

/// Compresses a payload if that saves at least a tenth. lz4 quickly skips data that it cannot
/// compress, so a useless attempt costs little.
fn pack(mut plain: Vec<u8>) -> Vec<u8> {
    let body = &plain[HEAD_BYTES..];
    if body.len() > COMPRESS_FROM {
        let compressed = lz4_flex::block::compress_prepend_size(body);
        if compressed.len() * 10 <= body.len() * 9 {
            return [head(LZ4).as_slice(), compressed.as_slice()].concat();
        }
    }
    plain.shrink_to_fit();
    plain
}

pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Arc<Chunk>> {
    let version = reader.byte()?;
    let body = reader.rest();
    let chunk = match version {
        PLAIN => zajil_msgpack::from_slice(body),
        LZ4 => {
            let plain = lz4_flex::block::decompress_size_prepended(body)
                .map_err(|error| reader.fault(error.to_string()))?;
            zajil_msgpack::from_slice(&plain)
        }
        other => return Err(reader.fault(format!("version {other}"))),
    };
    let chunk: Chunk = chunk.map_err(|error| reader.fault(error.to_string()))?;
    if chunk.is_empty() {
        return Err(reader.fault("a chunk without messages"));
    }
    Ok(Arc::new(chunk))
}
