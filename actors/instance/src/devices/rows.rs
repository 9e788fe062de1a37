//! Where the rows of a device are stored, and how they are read.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::rows::{
    Age, ExpiringTable, Export, FromBytes, Kept, OnErasure, Personal, RowGroup, TypedRow,
    TypedTable, bucket_of, read_all,
};
use zajil_model::time::Day;
use zajil_storage::{RowStore, StoreError, Table};
use zajil_transport::device::{DeviceError, DeviceWrite, RowKind};

use super::cipher::{DeviceCipher, RowName};
use super::failed;
use super::writer::RowWriter;

/// By the random number of a pairing and a bucket, so that no pairing finds rows of an earlier one.
///
/// Both tables hold the tables of the channel, which declares and erases its own: see `Table` in
/// the crate `zajil-web`. What an erasure leaves of them is declared here.
pub const LASTING: TypedTable<(u64, u16), (u16, RowName), Vec<u8>> = TypedTable::plain(
    Table::DeviceRows,
    "row of a device",
    Kept::Until("the pairing ends, or the channel deletes the row"),
    Personal::Yes(
        Export::Omits("the rows of a linked phone are encrypted"),
        OnErasure::Stays("without them, their next message, such as a STOP, may be unreadable"),
    ),
)
.prefixed("lasting");

/// A read looks at the current period and the one before. So a deletion is stored as an empty
/// value, which hides the older row.
pub const EXPIRING: ExpiringTable<RowName, Vec<u8>> = ExpiringTable::new(
    Table::DeviceRows,
    "expiring",
    KEPT_DAYS,
    Age::Fixed(Duration::from_secs(KEPT_DAYS as u64 * 86_400)),
    Personal::Yes(
        Export::Omits("the rows of a linked phone are encrypted"),
        OnErasure::Stays("they are encrypted, and expire within 14 days"),
    ),
);

/// A recipient may ask for a message again for this long.
const KEPT_DAYS: i32 = 7;

/// Partitions of a device. 100,000 contacts put about 40,000 rows into each.
const BUCKETS: u16 = 16;

/// The largest value is the list of the devices of a full group, with about 100 kB.
const MAX_VALUE: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct DeviceRows {
    pub(super) node: Arc<NodeContext>,
    pub(super) pairing: u64,
    pub(super) cipher: DeviceCipher,
    pub(super) writer: Arc<RowWriter>,
}

pub(super) async fn delete_lasting(store: &dyn RowStore, pairing: u64) -> Result<(), StoreError> {
    let delete = |bucket| LASTING.delete_partition(store, (pairing, bucket));
    read_all((0..BUCKETS).map(delete)).await.map(drop)
}

impl DeviceRows {
    pub(super) async fn get(
        &self,
        kind: RowKind,
        key: &[u8],
    ) -> Result<Option<Vec<u8>>, DeviceError> {
        let (name, today) = (self.name(kind, key), self.node.clock.now().day());
        let of_day = |day| self.read(EXPIRING.row(day, hash(&name), name));
        let stored = match kind {
            RowKind::Lasting(kind) => self.read(self.lasting(kind, name)).await?,
            RowKind::Expiring(_) => match of_day(today).await? {
                None => of_day(Day(today.0 - KEPT_DAYS)).await?,
                found => found,
            },
        };
        let stored = stored.filter(|stored| !stored.is_empty());
        stored
            .map(|stored| Ok(self.open(&name, &stored)?.1))
            .transpose()
    }

    pub(super) async fn all(&self, kind: u8) -> Result<Vec<(Vec<u8>, Vec<u8>)>, DeviceError> {
        // Before the reads, so that no row moves from here to the store unseen.
        let (pending, kind) = (self.writer.all_pending(), u16::from(kind));
        let read = |bucket| {
            let scan = LASTING.scan((self.pairing, bucket));
            scan.of_first(&*self.node.store, kind, None, usize::MAX, |_| true)
        };
        let stored = read_all((0..BUCKETS).map(read)).await.map_err(failed)?;
        let mut rows: BTreeMap<_, _> = stored.into_iter().flatten().collect();
        for (key, value) in pending.into_iter().filter(|(key, _)| LASTING.matches(key)) {
            let sort = <(u16, RowName)>::from_bytes(&key.sort).filter(|sort| sort.0 == kind);
            rows.extend(sort.map(|(_, name)| (name, value.unwrap_or_default())));
        }
        let present = rows.iter().filter(|(_, stored)| !stored.is_empty());
        present
            .map(|(name, stored)| self.open(name, stored))
            .collect()
    }

    pub(super) fn write(&self, writes: Vec<DeviceWrite>) -> Result<(), DeviceError> {
        let (mut group, today) = (RowGroup::default(), self.node.clock.now().day());
        for DeviceWrite { kind, key, value } in writes {
            let name = self.name(kind, &key);
            let seal = |value: Vec<u8>| {
                let sealed = self
                    .cipher
                    .seal(&name, &key, &value)
                    .filter(|_| value.len() <= MAX_VALUE);
                sealed.ok_or_else(|| failed("a row is too large"))
            };
            match (kind, value.map(seal).transpose()?) {
                (RowKind::Lasting(kind), None) => {
                    group.rows.push(self.lasting(kind, name).delete())
                }
                (RowKind::Lasting(kind), Some(sealed)) => {
                    group.rows.push(self.lasting(kind, name).put_bytes(sealed));
                }
                (RowKind::Expiring(_), sealed) => {
                    group.put(
                        &EXPIRING,
                        today,
                        hash(&name),
                        name,
                        &sealed.unwrap_or_default(),
                    );
                }
            }
        }
        self.writer.write(group)
    }

    async fn read(&self, row: TypedRow<Vec<u8>>) -> Result<Option<Vec<u8>>, DeviceError> {
        let stored = match self.writer.pending(&row.key) {
            Some(pending) => pending,
            None => row.get_bytes(&*self.node.store).await.map_err(failed)?,
        };
        // The row may be of the next writer, whose keys this one must not use.
        if self.writer.is_closed() {
            Err(DeviceError::Closed)
        } else {
            Ok(stored)
        }
    }

    fn open(&self, name: &RowName, stored: &[u8]) -> Result<(Vec<u8>, Vec<u8>), DeviceError> {
        self.cipher
            .open(name, stored)
            .ok_or_else(|| failed("a row is damaged"))
    }

    fn name(&self, kind: RowKind, key: &[u8]) -> RowName {
        let (RowKind::Lasting(kind) | RowKind::Expiring(kind)) = kind;
        self.cipher.name(kind, key)
    }

    fn lasting(&self, kind: u8, name: RowName) -> TypedRow<Vec<u8>> {
        LASTING.row(
            (self.pairing, bucket_of(hash(&name), BUCKETS)),
            (kind.into(), name),
        )
    }
}

const fn hash(name: &RowName) -> u64 {
    u128::from_be_bytes(*name) as u64
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key};

    use super::*;

    #[test]
    fn keys_keep_their_stored_form() {
        let key = LASTING.row((1, 2), (3, [4; 16])).key;
        assert_key(
            &key,
            Table::DeviceRows,
            &[b"lasting", ONE, &[0, 2]],
            &[&[0, 3], &[4; 16]],
        );
        let key = EXPIRING.row(Day(8), 0, [4; 16]).key;
        assert_key(
            &key,
            Table::DeviceRows,
            &[b"expiring", &[0, 0, 0, 7, 0, 0]],
            &[&[4; 16]],
        );
    }
}
