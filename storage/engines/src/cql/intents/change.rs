//! Binary format of write intents: the old and the new value of each row.

use zajil_storage::{Condition, RowKey, RowWrite, StoreError};

use crate::codec::read_table;
use crate::codec::varint::{self, Reader};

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
    /// Applies the change if the row still has its old value.
    pub(super) fn forward(&self) -> RowWrite {
        swapped(&self.key, self.before.clone(), self.after.clone())
    }

    /// Reverts the change if the row still has its new value.
    pub(super) fn back(&self) -> RowWrite {
        swapped(&self.key, self.after.clone(), self.before.clone())
    }
}

fn swapped(key: &RowKey, from: Option<Vec<u8>>, to: Option<Vec<u8>>) -> RowWrite {
    RowWrite {
        key: key.clone(),
        value: to,
        condition: from.map_or(Condition::Absent, Condition::Is),
    }
}

pub(super) fn encode(changes: &[RowIntent]) -> Vec<u8> {
    let mut out = vec![VERSION];
    varint::put(&mut out, changes.len() as u64);
    for change in changes {
        out.extend([change.key.table as u8, u8::from(change.decides)]);
        varint::put_bytes(&mut out, &change.key.partition);
        varint::put_bytes(&mut out, &change.key.sort);
        varint::put_optional(&mut out, change.before.as_deref(), varint::put_bytes);
        varint::put_optional(&mut out, change.after.as_deref(), varint::put_bytes);
    }
    out
}

pub(super) fn decode(bytes: &[u8]) -> Result<Vec<RowIntent>, StoreError> {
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

#[cfg(test)]
mod tests {
    use zajil_storage::Table;

    use super::*;

    #[test]
    fn intent_survives_a_round_trip() {
        let change = |before: Option<&[u8]>, after: Option<&[u8]>, decides| RowIntent {
            key: RowKey::new(Table::Contacts, "account", "name"),
            before: before.map(<[u8]>::to_vec),
            after: after.map(<[u8]>::to_vec),
            decides,
        };
        let changes = vec![
            change(None, Some(b"new"), true),
            change(Some(b""), None, false),
        ];

        assert_eq!(decode(&encode(&changes)), Ok(changes));
    }
}
