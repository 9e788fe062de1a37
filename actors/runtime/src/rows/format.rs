//! Formats of the values of rows: MessagePack, or plain bytes.

use serde::Serialize;
use serde::de::DeserializeOwned;
use zajil_storage::StoreError;

use super::{FromBytes, ToBytes};

/// Encodes a value as MessagePack with field names.
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    rmp_serde::to_vec_named(value).expect("records can be encoded as MessagePack")
}

/// Decodes MessagePack. `what` names the value in the error.
pub fn decode<T: DeserializeOwned>(what: &'static str, bytes: &[u8]) -> Result<T, StoreError> {
    zajil_msgpack::from_slice(bytes).map_err(|error| StoreError::corrupt(what, error))
}

pub(super) struct Format<V> {
    /// Name of a row in errors.
    pub(super) what: &'static str,
    encode: fn(&V) -> Vec<u8>,
    decode: fn(&'static str, &[u8]) -> Result<V, StoreError>,
}

impl<V> Format<V> {
    pub(super) const fn message_pack(what: &'static str) -> Self
    where
        V: Serialize + DeserializeOwned,
    {
        Self {
            what,
            encode,
            decode,
        }
    }

    pub(super) const fn plain(what: &'static str) -> Self
    where
        V: ToBytes + FromBytes,
    {
        Self {
            what,
            encode: V::to_bytes,
            decode: decode_plain,
        }
    }

    pub(super) fn encode(self, value: &V) -> Vec<u8> {
        (self.encode)(value)
    }

    pub(super) fn decode(self, bytes: &[u8]) -> Result<V, StoreError> {
        (self.decode)(self.what, bytes)
    }
}

// Deriving these would demand that `V` is `Copy`.
impl<V> Clone for Format<V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<V> Copy for Format<V> {}

fn decode_plain<V: FromBytes>(what: &'static str, bytes: &[u8]) -> Result<V, StoreError> {
    V::from_bytes(bytes).ok_or_else(|| {
        StoreError::corrupt(what, format!("{} bytes in an unknown format", bytes.len()))
    })
}
