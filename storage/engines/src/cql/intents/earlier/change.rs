//! Binary format of the intents of version 0.7: the old and the new value of each row.

use zajil_storage::{Result, RowKey};

use crate::codec::read_table;
use crate::codec::varint::Reader;

const VERSION: u8 = 1;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RowIntent {
    pub(super) key: RowKey,
    pub(super) before: Option<Vec<u8>>,
    pub(super) after: Option<Vec<u8>>,
    /// Whether a row of the same partition has a condition. Such partitions are written first,
    /// because they decide whether the whole write is committed.
    pub(super) decides: bool,
}

impl RowIntent {
    pub(super) fn reversed(self) -> Self {
        Self {
            before: self.after,
            after: self.before,
            ..self
        }
    }
}

pub(super) fn decode(bytes: &[u8]) -> Result<Vec<RowIntent>> {
    let mut reader = Reader::versioned("intent", VERSION, bytes)?;
    let count = reader.small()?;
    let mut changes = Vec::new();
    for _ in 0..count {
        let table = read_table(&mut reader)?;
        let decides = reader.byte()? != 0;
        let key = RowKey::new(table, reader.bytes()?, reader.bytes()?);
        let before = reader.optional(Reader::bytes)?.map(Vec::from);
        let after = reader.optional(Reader::bytes)?.map(Vec::from);
        changes.push(RowIntent {
            key,
            before,
            after,
            decides,
        });
    }
    Ok(changes)
}
