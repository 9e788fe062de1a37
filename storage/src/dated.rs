//! Partitions with the rows of one day. A store can name those that exist, so retention finds them
//! after any stop or jump of the clock, and after their owner is deleted.

use zajil_model::time::Day;

use crate::Table;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DatedPartition {
    pub table: Table,
    pub key: Vec<u8>,
    pub day: Day,
    /// Id of its account, instance or endpoint; 0 if all accounts share it.
    pub owner: u64,
}

/// What tells the keys of dated partitions from the others in their table.
#[derive(Debug)]
pub struct Layout {
    pub prefix: &'static [u8],
    pub len: usize,
    day_at: usize,
}

impl DatedPartition {
    pub fn of(table: Table, key: &[u8]) -> Option<Self> {
        let fits = |layout: &Layout| key.len() == layout.len && key.starts_with(layout.prefix);
        let (owner, day) = key.split_at(Layout::of(table).filter(fits)?.day_at);
        Some(Self {
            table,
            key: key.to_vec(),
            day: Day(i32::from_be_bytes(*day.first_chunk()?)),
            owner: owner.try_into().map_or(0, u64::from_be_bytes),
        })
    }
}

impl Layout {
    pub fn of(table: Table) -> Option<Self> {
        let (prefix, day_at, len): (&[u8], _, _) = match table {
            // An id and a day. Ids have 53 bits, so no name begins like them.
            Table::ChannelIds | Table::Events | Table::Deliveries | Table::MediaParts => {
                (&[0], 8, 12)
            }
            Table::IdempotencyDays => (&[], 0, 5),
            // The lists of version 0.1.
            Table::Idempotency => (b"day", 3, 7),
            _ => return None,
        };
        Some(Self {
            prefix,
            len,
            day_at,
        })
    }
}
