//! Binary format of write intents: the old and the new value of each row.

use crate::codec::varint::{self, Reader};
use crate::{Condition, RowKey, RowWrite, StoreError, Table};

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
    let put_value = |out: &mut Vec<u8>, value: &Option<Vec<u8>>| match value {
        None => out.push(0),
        Some(value) => {
            out.push(1);
            varint::put_bytes(out, value);
        }
    };
    for change in changes {
        out.extend([change.key.table as u8, u8::from(change.decides)]);
        varint::put_bytes(&mut out, &change.key.partition);
        varint::put_bytes(&mut out, &change.key.sort);
        put_value(&mut out, &change.before);
        put_value(&mut out, &change.after);
    }
    out
}

pub(super) fn decode(bytes: &[u8]) -> Result<Vec<RowIntent>, StoreError> {
    let mut reader = Reader::versioned("intent", VERSION, bytes)?;
    let count = reader.small()?;
    let mut changes = Vec::new();
    for _ in 0..count {
        let number = reader.byte()?;
        let table =
            Table::from_number(number).ok_or_else(|| reader.fault(format!("table {number}")))?;
        let decides = reader.byte()? != 0;
        let key = RowKey::new(table, reader.bytes()?, reader.bytes()?);
        let (before, after) = (value(&mut reader)?, value(&mut reader)?);
        changes.push(RowIntent {
            key,
            before,
            after,
            decides,
        });
    }
    Ok(changes)
}

fn value(reader: &mut Reader<'_>) -> Result<Option<Vec<u8>>, StoreError> {
    Ok(match reader.byte()? {
        0 => None,
        _ => Some(reader.bytes()?.to_vec()),
    })
}

#[cfg(test)]
mod tests {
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
