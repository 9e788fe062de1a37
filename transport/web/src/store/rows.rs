//! The tables of a device, and the form of their rows.
//!
//! A row is either a protobuf message of the protocol, or a record in MessagePack whose fields this
//! crate names. So an update of the library cannot change the stored format unnoticed.

use serde::Serialize;
use whatsapp_rust::wacore::store::error::{Result, StoreError};
use zajil_transport::device::{DeviceWrite, RowKind};

zajil_model::listed_enum! {
    /// The numbers are stored. Each table also has a [declaration](Table::declaration).
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum Table {
        /// Records of which a device has one, by name.
        Singles = 0,
        Sessions = 1,
        Identities = 2,
        Prekeys = 3,
        SenderKeys = 4,
        /// Numbers under which a session or an identity was stored.
        NumbersWithKeys = 5,
        /// For each group, the devices that have this device's sender key.
        KeyHolders = 6,
        SyncKeys = 7,
        SyncVersions = 8,
        MutationMacs = 9,
        DeviceLists = 10,
        LinksByHiddenId = 11,
        LinksByNumber = 12,
        UnreportedLinks = 13,
        PrivacyTokens = 14,
        Contacts = 15,
        /// For each person, the key of their `Texts`.
        TextKeys = 16,
        /// For each person, the first sweep after their last message.
        LastActive = 17,
        /// One row, which every message reads.
        DeviceChanges = 18,
        /// The notices of the parts that are still to be read.
        HistoryParts = 19,
        /// Unsealed texts, like `Excerpts`. Both are only read, until their rows have expired.
        SentMessages = 64,
        PendingInbound = 65,
        MessageSecrets = 66,
        BaseKeys = 67,
        Excerpts = 68,
        Uploads = 69,
        NumberChecks = 70,
        /// Sent messages, and the beginnings of inbound texts for quotes.
        Texts = 71,
        /// People whose `SentMessages` and `Excerpts` must not be used.
        Erased = 72,
        /// The purposes of sent messages, by their ids.
        Purposes = 73,
    }
}

/// How long the rows of a table live at most.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kept {
    /// Until the pairing ends, unless the protocol deletes a row earlier.
    WithPairing,
    /// Until the [sweep](super::people) finds that their person is no longer active.
    WhileActive,
    /// Until the sweep deletes the row of `Identities` with the same key. The rows are too large
    /// to be listed.
    WithIdentity,
    /// Between 7 and 14 days. The engine deletes them.
    Briefly,
}

/// Whether the rows of a table concern a person, and what an erasure does with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Personal {
    No,
    /// An erasure deletes the rows whose key is an address of the person, or its digits.
    Deleted,
    /// The keys have another form, so the erasure has code for this table.
    DeletedByOwnCode,
    /// An erasure leaves the rows. `docs/reference/stored-data.md` lists them.
    Stays,
}

impl Table {
    /// Sweeps and erasures follow this. Whether a table is kept `Briefly` decides where its rows
    /// are stored, so that never changes.
    pub(super) const fn declaration(self) -> (Kept, Personal) {
        match self {
            Self::Singles
            | Self::Prekeys
            | Self::SyncKeys
            | Self::SyncVersions
            | Self::MutationMacs
            | Self::DeviceChanges => (Kept::WithPairing, Personal::No),
            Self::Contacts
            | Self::PrivacyTokens
            | Self::DeviceLists
            | Self::TextKeys
            | Self::LinksByNumber
            | Self::LinksByHiddenId
            | Self::LastActive => (Kept::WhileActive, Personal::Deleted),
            Self::UnreportedLinks => (Kept::WithPairing, Personal::DeletedByOwnCode),
            // Without these keys, the person's next message, such as a STOP, cannot be decrypted.
            Self::Identities | Self::SenderKeys | Self::NumbersWithKeys => {
                (Kept::WhileActive, Personal::Stays)
            }
            Self::Sessions => (Kept::WithIdentity, Personal::Stays),
            // A row is about a whole group, or about many chats.
            Self::KeyHolders | Self::HistoryParts => (Kept::WithPairing, Personal::Stays),
            Self::Uploads | Self::Purposes => (Kept::Briefly, Personal::No),
            Self::NumberChecks => (Kept::Briefly, Personal::DeletedByOwnCode),
            // These cannot be found by person. `Texts` become unreadable without their `TextKeys`.
            Self::SentMessages
            | Self::PendingInbound
            | Self::MessageSecrets
            | Self::BaseKeys
            | Self::Excerpts
            | Self::Texts
            | Self::Erased => (Kept::Briefly, Personal::Stays),
        }
    }

    pub(super) const fn kind(self) -> RowKind {
        match self.declaration().0 {
            Kept::Briefly => RowKind::Expiring(self as u8),
            _ => RowKind::Lasting(self as u8),
        }
    }

    pub(super) fn row(self, key: impl AsRef<[u8]>, value: Vec<u8>) -> DeviceWrite {
        DeviceWrite {
            value: Some(value),
            ..self.deletion(key)
        }
    }

    pub(super) fn record(
        self,
        key: impl AsRef<[u8]>,
        record: &impl Serialize,
    ) -> Result<DeviceWrite> {
        let value = rmp_serde::to_vec_named(record);
        let value = value.map_err(|error| StoreError::Serialization(error.into()))?;
        Ok(self.row(key, value))
    }

    pub(super) fn deletion(self, key: impl AsRef<[u8]>) -> DeviceWrite {
        DeviceWrite {
            kind: self.kind(),
            key: key.as_ref().to_vec(),
            value: None,
        }
    }
}

/// Joins the parts of a key. Only the last may contain a space.
pub(super) fn key(parts: &[&str]) -> String {
    parts.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_kinds_of_tables_stay_the_same() {
        let lasting = (0..=19).map(RowKind::Lasting);
        let expected = Vec::from_iter(lasting.chain((64..=73).map(RowKind::Expiring)));

        assert_eq!(Table::ALL.map(Table::kind).to_vec(), expected);
    }
}
