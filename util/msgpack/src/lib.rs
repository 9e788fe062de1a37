//! Decodes the MessagePack that `rmp-serde` writes with field names.
//!
//! The decoder of `rmp-serde` lets every type visit every kind of value, so the compiler makes a
//! copy of all these cases for each of Zajil's types. This decoder asks a type only for the kind of
//! value that the type expects, and reads the bytes in functions that are compiled once. For five
//! of the larger stored types, that makes 0.4 MB of unoptimised code instead of 2.3 MB. The library
//! `erased-serde` does not help: with it, they take 2.4 MB.
//!
//! That makes it stricter in three ways. A struct must be a map, the name of a field or a variant
//! must be a string, and extension types are refused. Zajil has never written anything else.

use serde::Deserialize;

use reader::Reader;

mod deserializer;
mod error;
mod items;
mod reader;

pub use error::DecodeError;
pub use reader::MAX_DEPTH;

/// Decodes the first value of `bytes`, and ignores what follows it.
pub fn from_slice<'de, T: Deserialize<'de>>(mut bytes: &'de [u8]) -> Result<T, DecodeError> {
    read(&mut bytes)
}

/// Decodes the first value of `bytes`, and advances `bytes` to what follows it.
pub fn read<'de, T: Deserialize<'de>>(bytes: &mut &'de [u8]) -> Result<T, DecodeError> {
    let mut reader = Reader::new(bytes);
    let value = T::deserialize(&mut reader);
    match reader.finish(bytes) {
        // A type that fails leaves items unread too, and its own error says more.
        Err(error) if value.is_ok() => Err(error),
        _ => value,
    }
}
