//! What the engine offers a transport that is a linked device of a phone: a store for its keys, the
//! permission to connect, and the way in for what it receives.

use std::fmt;

use tokio::sync::OwnedSemaphorePermit;
use zajil_model::instance::pairing::PairingFailure;
use zajil_model::message::{MediaFile, Purpose};
use zajil_model::people::phone::Phone;
use zajil_model::replies::inbound::{InboundMessage, Sender};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use crate::{MediaBytes, MediaIdError, TransportEvent};

mod calls;

pub use calls::{
    CallError, DeviceAnswer, DeviceCall, Group, LOOKUPS_A_DAY, MAX_CHECKED_NUMBERS, NumberCheck,
    Participant, Typing,
};

/// A set of rows of a device. The transport chooses the numbers, which are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RowKind {
    /// Kept until the row is deleted or the device is unlinked.
    Lasting(u8),
    /// Kept for 7 to 14 days after the last write. A missing row costs two reads.
    Expiring(u8),
}

#[derive(Clone, derive_more::Debug, PartialEq, Eq)]
#[debug("DeviceWrite({kind:?})")]
pub struct DeviceWrite {
    pub kind: RowKind,
    pub key: Vec<u8>,
    /// At most 1 MiB. `None` deletes the row.
    pub value: Option<Vec<u8>>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeviceError {
    /// Final: the instance has another transport or another owner now.
    #[error("the device is closed")]
    Closed,
    /// A later call may succeed.
    #[error("the store of the device failed: {0}")]
    Store(String),
}

/// One of the few connects that a node makes at a time. Drop it when the login has ended.
#[derive(Debug, Default)]
pub struct ConnectPermit(pub Vec<OwnedSemaphorePermit>);

/// The device of one instance. Only one transport has it at a time, on all nodes together. Keys and
/// values are stored encrypted.
#[warn(missing_docs)]
#[boxed]
pub trait Device: Send + Sync + fmt::Debug {
    /// The number of the phone. `None` if the store is new, and the transport has to pair.
    fn phone(&self) -> Option<Phone>;

    /// Reads a row. Unless a write of it is pending, this is a request to the database.
    async fn get(&self, kind: RowKind, key: &[u8]) -> Result<Option<Vec<u8>>, DeviceError>;

    /// Reads the keys and values of all rows of a lasting kind, in no order. This takes at least 16
    /// requests.
    async fn all(&self, lasting_kind: u8) -> Result<Vec<(Vec<u8>, Vec<u8>)>, DeviceError>;

    /// Changes rows. Reads see them at once. Their append begins within 50 ms, and they are never
    /// durable before those of an earlier call.
    fn write(&self, writes: Vec<DeviceWrite>) -> Result<(), DeviceError>;

    /// Returns when every later owner finds all earlier writes. Concurrent calls share one append.
    async fn flush(&self) -> Result<(), DeviceError>;

    /// Returns a secret that stays the same for a label until the device is unlinked.
    fn derive(&self, label: &[u8]) -> [u8; 32];

    /// Waits until the lease is valid and it is this device's turn. Call it before every connect.
    async fn connect_permit(&self) -> Result<ConnectPermit, DeviceError>;

    /// Whether the lease is valid now. Ask before each write of a login: a process may have been
    /// frozen since it got its permit, and must not displace the next owner.
    fn has_lease(&self) -> bool;

    /// Makes a pairing final, with all earlier writes. After an error, the transport has to unlink
    /// the device at the phone, and then report the failure.
    async fn on_paired(&self, phone: Phone) -> Result<(), PairingFailure>;

    /// With `true` before [`Self::on_paired`], an instance that may have been linked before sends
    /// nothing after the pairing, until this is called with `false` or a user resumes it.
    async fn set_awaits_history(&self, awaits: bool) -> Result<(), DeviceError>;

    /// Stores `Inbound` and `Linked` events, and returns when they are durable. A repeated one is
    /// stored once. The id of an inbound file is stored encrypted, so it may contain keys.
    async fn store_events(&self, events: Vec<TransportEvent>) -> Result<(), DeviceError>;

    /// The time from which stop words in the phone's history count.
    async fn history_since(&self) -> Result<Timestamp, DeviceError>;

    /// Like [`Self::store_events`], but keeps only messages that change the consent of their sender.
    async fn store_history(&self, messages: Vec<InboundMessage>) -> Result<(), DeviceError>;

    /// Whether a person has opted out of such messages, under any of their addresses.
    /// A mark such as `Blocked` counts too, if `obeys_marks`.
    async fn has_opted_out(
        &self,
        person: &Sender,
        purpose: Purpose,
        obeys_marks: bool,
    ) -> Result<bool, DeviceError>;

    /// Reads a file of the account, for an upload.
    async fn read_file(&self, file: &MediaFile) -> Result<MediaBytes, MediaIdError>;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_hides_the_key_and_value_of_a_write() {
        let write = DeviceWrite {
            kind: RowKind::Lasting(1),
            key: b"966501234567".to_vec(),
            value: Some(b"hush".to_vec()),
        };

        assert_eq!(format!("{write:?}"), "DeviceWrite(Lasting(1))");
    }
}
