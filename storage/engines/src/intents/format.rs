//! Intents and locks, and their binary formats.

use zajil_storage::{Result, RowKey, RowWrite, StoreError};

use super::StoredRow;
use crate::codec::read_table;
use crate::codec::varint::{self, Reader};

const VERSION: u8 = 1;

/// A random number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct IntentId(pub(crate) u64);

impl IntentId {
    /// Intents are stored in 256 slots, which are used again and again. Deleted rows would slow down
    /// the search for unfinished intents. A write needs its slot for some tens of milliseconds.
    pub(crate) const fn slot(self) -> u8 {
        self.0 as u8
    }
}

/// The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Open = 0,
    Committed = 1,
    Cancelled = 2,
}

impl State {
    pub(crate) fn from_number(number: i8) -> Result<Self> {
        let mut all = [Self::Open, Self::Committed, Self::Cancelled].into_iter();
        let found = all.find(|state| *state as i8 == number);
        found.ok_or_else(|| StoreError::corrupt("intent", format!("state {number}")))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Intent {
    pub(crate) id: IntentId,
    pub(crate) state: State,
    /// The encoded [`Plan`]. It is empty when the intent is finished, which frees the slot.
    pub(crate) plan: Vec<u8>,
}

impl Intent {
    pub(crate) const fn is_finished(&self) -> bool {
        self.plan.is_empty()
    }
}

/// What is needed to finish a write.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Plan {
    /// The rows that get a lock, sorted.
    pub(super) locked: Vec<RowKey>,
    /// The plain rows and their timestamp. Only a committed intent has them.
    pub(super) plain: Vec<RowWrite>,
    pub(super) stamp: i64,
}

impl Plan {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        varint::put(&mut out, self.locked.len() as u64);
        for key in &self.locked {
            put_key(&mut out, key);
        }
        varint::put(&mut out, self.plain.len() as u64);
        for row in &self.plain {
            put_key(&mut out, &row.key);
            varint::put_optional(&mut out, row.value.as_deref(), varint::put_bytes);
        }
        varint::put_signed(&mut out, self.stamp);
        out
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self> {
        let (mut reader, mut plan) = (
            Reader::versioned("intent", VERSION, bytes)?,
            Self::default(),
        );
        for _ in 0..reader.small()? {
            plan.locked.push(read_key(&mut reader)?);
        }
        for _ in 0..reader.small()? {
            let key = read_key(&mut reader)?;
            plan.plain.push(match reader.optional(Reader::bytes)? {
                Some(value) => RowWrite::put(key, value.to_vec()),
                None => RowWrite::delete(key),
            });
        }
        plan.stamp = reader.signed()?;
        Ok(plan)
    }
}

#[derive(Debug)]
pub(super) struct Lock {
    pub(super) intent: IntentId,
    old_value: Option<Vec<u8>>,
    /// Shows whether a writer that knows no locks has replaced the row's value.
    checksum: u64,
    /// The row then keeps its old value until the lock is removed.
    is_deletion: bool,
}

impl Lock {
    /// Returns the columns of a row that an intent changes from `old` to `new`.
    pub(super) fn row(intent: IntentId, old: Option<&[u8]>, new: Option<Vec<u8>>) -> StoredRow {
        let mut lock = vec![VERSION];
        lock.extend(intent.0.to_be_bytes());
        varint::put_optional(&mut lock, old, varint::put_bytes);
        let is_deletion = new.is_none();
        let value = new.or_else(|| old.map(Vec::from));
        varint::put(&mut lock, checksum(value.as_deref()));
        varint::put(&mut lock, u64::from(is_deletion));
        StoredRow {
            value,
            lock: Some(lock),
        }
    }

    pub(super) fn of(row: &StoredRow) -> Result<Option<Self>> {
        let Some(bytes) = &row.lock else {
            return Ok(None);
        };
        let mut reader = Reader::versioned("lock of a row", VERSION, bytes)?;
        Ok(Some(Self {
            intent: IntentId(u64::from_be_bytes(reader.array()?)),
            old_value: reader.optional(Reader::bytes)?.map(Vec::from),
            checksum: reader.number()?,
            is_deletion: reader.number()? != 0,
        }))
    }

    /// Returns the value that the locked row has while its intent is in this state.
    pub(super) fn value(self, row: &StoredRow, state: State) -> Option<Vec<u8>> {
        match state {
            _ if checksum(row.value.as_deref()) != self.checksum => row.value.clone(),
            State::Committed => row.value.clone().filter(|_| !self.is_deletion),
            State::Open | State::Cancelled => self.old_value,
        }
    }
}

fn checksum(value: Option<&[u8]>) -> u64 {
    value.map_or(0, |value| 1 + u64::from(crc32c::crc32c(value)))
}

fn put_key(out: &mut Vec<u8>, key: &RowKey) {
    out.push(key.table as u8);
    varint::put_bytes(out, &key.partition);
    varint::put_bytes(out, &key.sort);
}

fn read_key(reader: &mut Reader<'_>) -> Result<RowKey> {
    let table = read_table(reader)?;
    Ok(RowKey::new(table, reader.bytes()?, reader.bytes()?))
}

#[cfg(test)]
mod tests {
    use zajil_storage::Table;

    use super::*;

    #[test]
    fn stored_formats_stay_the_same() {
        let key = |table| RowKey::new(table, [7], [8]);
        let plan = Plan {
            locked: vec![key(Table::Users)],
            plain: vec![
                RowWrite::put(key(Table::Events), Vec::new()),
                RowWrite::delete(key(Table::Audit)),
            ],
            stamp: 3,
        };
        let stored = [
            &[1, 1, 2, 1, 7, 1, 8][..],
            &[2, 28, 1, 7, 1, 8, 1, 0, 16, 1, 7, 1, 8, 0, 6],
        ];

        let lock = Lock::row(IntentId(5), Some(&[9]), Some(Vec::new())).lock;

        assert_eq!(plan.encode(), stored.concat());
        assert_eq!(Plan::decode(&stored.concat()), Ok(plan));
        assert_eq!(lock.unwrap(), [1, 0, 0, 0, 0, 0, 0, 0, 5, 1, 1, 9, 1, 0]);
    }
}
