//! Database rows of files: their records and tables.
//!
//! Files with the same content share a [`ContentRecord`] and its parts. The parts are written while
//! a file arrives, when its hash is not known yet. So their keys contain the id of the file with
//! which they arrived.
//!
//! Each file is also in the list of a day. After that day, the file is deleted, or moved to a later
//! list if its content is still needed. The lists are in the same table as the parts. Their
//! partition keys are shorter, so the two cannot be confused.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{
    Age, Export, Kept, OnErasure, Personal, Sweeper, TypedRow, TypedTable,
};
use zajil_model::id::{AccountId, InstanceId, MediaId};
use zajil_model::message::MediaFile;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::Table;

use super::StoredMedia;

/// The row of an inbound file has its name and the addresses of its sender. An erasure marks it as
/// deleted, and it stays until the day of its list.
pub const FILES: TypedTable<AccountId, MediaId, FileRecord> = TypedTable::new(
    Table::Media,
    "file",
    Kept::With(&DAY_LISTS.declaration),
    Personal::Yes(Export::Includes, OnErasure::Hidden),
);

/// Shares its partition with the files. Its empty sort key is before theirs.
pub const SPACE: TypedTable<AccountId, (), UsedSpace> = TypedTable::new(
    Table::Media,
    "space of the files of an account",
    Kept::Forever("each account has one small row"),
    Personal::No,
);

/// Contents by account and SHA-256.
pub const CONTENTS: TypedTable<(AccountId, [u8; 32]), (), ContentRecord> = TypedTable::new(
    Table::MediaContents,
    "content of a file",
    Kept::With(&DAY_LISTS.declaration),
    Personal::Yes(Export::Includes, OnErasure::Deleted),
);

/// Parts by their number, in partitions of [`PARTS_PER_PARTITION`].
pub const PARTS: TypedTable<(AccountId, MediaId, u32), u32, Vec<u8>> = TypedTable::plain(
    Table::MediaParts,
    "part of a file",
    Kept::With(&DAY_LISTS.declaration),
    Personal::Yes(
        Export::Omits("the export links each file"),
        OnErasure::Deleted,
    ),
);

/// Files to check after a day.
pub const DAY_LISTS: TypedTable<(AccountId, Day), MediaId, ()> = TypedTable::plain(
    Table::MediaParts,
    "file in the list of a day",
    Kept::For(
        Age::Fixed(Duration::ZERO),
        Sweeper::EachDay(super::expiry::sweep_day),
    ),
    Personal::No,
);

/// Size of a part: few rows for a large file, and little memory for each of many uploads.
pub(super) const PART_BYTES: usize = 256 << 10;

/// Parts in one partition, together 16 MiB.
const PARTS_PER_PARTITION: u32 = 64;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FileRecord {
    pub(super) file: MediaFile,
    /// Id of the file with which the parts arrived: this file, or an earlier one with the same
    /// content.
    pub(super) parts: MediaId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) name: Option<Box<str>>,
    /// Instance to which a person sent the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) instance: Option<InstanceId>,
    pub(super) created_at: Timestamp,
    /// The account deleted the file. The row stays until the content is deleted, because expired
    /// contents are found through their files.
    #[serde(default)]
    pub(super) deleted: bool,
    /// The list of a draft. It is neither shown nor sent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_list: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ContentRecord {
    pub(super) parts: MediaId,
    /// In bytes.
    pub(super) size: u64,
    /// Number of files that the account has not deleted.
    pub(super) files: u64,
    /// Time until which the files keep the content.
    pub(super) kept_until: Timestamp,
    /// Time until which messages need the content. Only an erasure lowers it.
    pub(super) needed_until: Timestamp,
}

/// Space that the contents of an account use.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct UsedSpace {
    pub(super) bytes: u64,
}

impl ContentRecord {
    pub(super) fn expires_at(&self) -> Timestamp {
        if self.files == 0 {
            self.needed_until
        } else {
            self.needed_until.max(self.kept_until)
        }
    }
}

impl FileRecord {
    pub(super) fn view(self, id: MediaId, content: &ContentRecord) -> StoredMedia {
        StoredMedia {
            id,
            name: self.name,
            file: self.file,
            instance: self.instance,
            created_at: self.created_at,
            expires_at: content.expires_at(),
        }
    }
}

pub(super) fn part_row(account: AccountId, parts: MediaId, part: u32) -> TypedRow<Vec<u8>> {
    PARTS.row((account, parts, part / PARTS_PER_PARTITION), part)
}

/// Returns the number of parts of a content.
pub(super) fn part_count(size: u64) -> u32 {
    let count = size.div_ceil(PART_BYTES as u64);
    u32::try_from(count).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(&FILES.row(id(1), id(2)).key, Table::Media, &[ONE], &[TWO]);
        assert_key(&SPACE.row(id(1), ()).key, Table::Media, &[ONE], &[]);
        let content = CONTENTS.row((id(1), [7; 32]), ()).key;
        assert_key(&content, Table::MediaContents, &[ONE, &[7; 32]], &[]);
        let (part, group) = (part_row(id(1), id(2), 130).key, [0, 0, 0, 2]);
        assert_key(
            &part,
            Table::MediaParts,
            &[ONE, TWO, &group],
            &[&[0, 0, 0, 130]],
        );
        let listed = DAY_LISTS.row((id(1), Day(2)), id(3)).key;
        assert_key(&listed, Table::MediaParts, &[ONE, &[0, 0, 0, 2]], &[THREE]);
    }
}
