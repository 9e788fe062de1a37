//! Reads the markers of MessagePack. Nothing here depends on the type that is decoded.

use rmp::Marker;

use crate::DecodeError;

/// Maximum nesting of arrays, maps and variants, so that damaged input cannot overflow the stack.
/// It is twice the limit for JSON, because a stored value may contain a parsed document.
pub const MAX_DEPTH: usize = 256;

/// A simple value, or the beginning of an array or a map.
#[derive(Clone, Copy)]
pub(crate) enum Token<'de> {
    Nil,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    F32(f32),
    F64(f64),
    Text(&'de str),
    Bytes(&'de [u8]),
    /// This number of values follows.
    Array(usize),
    /// This number of keys follows, each with its value.
    Map(usize),
}

pub(crate) struct Reader<'de> {
    rest: &'de [u8],
    depth: usize,
    /// How many of the next bytes have no marker, because a byte string is read as an array.
    plain_bytes: usize,
    /// Whether a type has left items of its array or map unread.
    has_skipped_items: bool,
}

impl<'de> Reader<'de> {
    pub(crate) const fn new(bytes: &'de [u8]) -> Self {
        Self {
            rest: bytes,
            depth: 0,
            plain_bytes: 0,
            has_skipped_items: false,
        }
    }

    /// Sets `rest` to the bytes that were not read.
    pub(crate) fn finish(self, rest: &mut &'de [u8]) -> Result<(), DecodeError> {
        if self.has_skipped_items {
            return Err(DecodeError::new(&"an array or a map has too many items"));
        }
        *rest = self.rest;
        Ok(())
    }

    pub(crate) const fn bytes_left(&self) -> usize {
        self.rest.len()
    }

    pub(crate) fn token(&mut self) -> Result<Token<'de>, DecodeError> {
        let [first] = self.array()?;
        if self.plain_bytes > 0 {
            self.plain_bytes -= 1;
            return Ok(Token::Unsigned(first.into()));
        }
        Ok(match Marker::from_u8(first) {
            Marker::Null => Token::Nil,
            Marker::True => Token::Bool(true),
            Marker::False => Token::Bool(false),
            Marker::FixPos(number) => Token::Unsigned(number.into()),
            Marker::U8 => Token::Unsigned(u8::from_be_bytes(self.array()?).into()),
            Marker::U16 => Token::Unsigned(u16::from_be_bytes(self.array()?).into()),
            Marker::U32 => Token::Unsigned(u32::from_be_bytes(self.array()?).into()),
            Marker::U64 => Token::Unsigned(u64::from_be_bytes(self.array()?)),
            Marker::FixNeg(number) => Token::Signed(number.into()),
            Marker::I8 => Token::Signed(i8::from_be_bytes(self.array()?).into()),
            Marker::I16 => Token::Signed(i16::from_be_bytes(self.array()?).into()),
            Marker::I32 => Token::Signed(i32::from_be_bytes(self.array()?).into()),
            Marker::I64 => Token::Signed(i64::from_be_bytes(self.array()?)),
            Marker::F32 => Token::F32(f32::from_be_bytes(self.array()?)),
            Marker::F64 => Token::F64(f64::from_be_bytes(self.array()?)),
            Marker::FixStr(length) => text(self.slice(length.into())?)?,
            Marker::Str8 => text(self.slice_after_length(1)?)?,
            Marker::Str16 => text(self.slice_after_length(2)?)?,
            Marker::Str32 => text(self.slice_after_length(4)?)?,
            Marker::Bin8 => Token::Bytes(self.slice_after_length(1)?),
            Marker::Bin16 => Token::Bytes(self.slice_after_length(2)?),
            Marker::Bin32 => Token::Bytes(self.slice_after_length(4)?),
            Marker::FixArray(length) => Token::Array(length.into()),
            Marker::Array16 => Token::Array(self.length(2)?),
            Marker::Array32 => Token::Array(self.length(4)?),
            Marker::FixMap(length) => Token::Map(length.into()),
            Marker::Map16 => Token::Map(self.length(2)?),
            Marker::Map32 => Token::Map(self.length(4)?),
            _ => return Err(DecodeError::new(&format_args!("unknown marker {first:#x}"))),
        })
    }

    /// Reads the name of a field or a variant.
    pub(crate) fn name(&mut self) -> Result<&'de str, DecodeError> {
        match self.token()? {
            Token::Text(name) => Ok(name),
            other => Err(other.instead_of("a name")),
        }
    }

    /// Reads the next value only if it is nil, and returns whether it was.
    pub(crate) fn take_nil(&mut self) -> bool {
        match self.rest {
            [first, rest @ ..] if *first == Marker::Null.to_u8() && self.plain_bytes == 0 => {
                self.rest = rest;
                true
            }
            _ => false,
        }
    }

    /// Reads a value without fields. `rmp-serde` writes a unit struct as an empty array.
    pub(crate) fn unit_struct(&mut self) -> Result<(), DecodeError> {
        match self.token()? {
            Token::Nil | Token::Array(0) => Ok(()),
            other => Err(other.instead_of("a value without fields")),
        }
    }

    /// Reads an integer of 128 bits, which `rmp-serde` writes as 16 bytes.
    pub(crate) fn wide_integer(&mut self) -> Result<i128, DecodeError> {
        match self.token()? {
            Token::Unsigned(number) => Ok(number.into()),
            Token::Signed(number) => Ok(number.into()),
            Token::Bytes(bytes) if let Ok(bytes) = bytes.try_into() => {
                Ok(i128::from_be_bytes(bytes))
            }
            other => Err(other.instead_of("an integer")),
        }
    }

    /// Returns the length of an array. A byte string counts as an array of its bytes.
    pub(crate) fn array_length(&mut self) -> Result<usize, DecodeError> {
        let before = self.rest;
        match self.token()? {
            Token::Array(length) => Ok(length),
            Token::Bytes(bytes) => {
                self.rest = &before[before.len() - self.rest.len() - bytes.len()..];
                self.plain_bytes = bytes.len();
                Ok(bytes.len())
            }
            other => Err(other.instead_of("an array")),
        }
    }

    pub(crate) fn map_length(&mut self) -> Result<usize, DecodeError> {
        match self.token()? {
            Token::Map(length) => Ok(length),
            other => Err(other.instead_of("a map")),
        }
    }

    /// Returns whether a variant has a value. Such a variant is a map with its name as the only
    /// key, and any other variant is just its name.
    pub(crate) fn begin_variant(&mut self) -> Result<bool, DecodeError> {
        let before = self.rest;
        match self.token()? {
            Token::Map(1) => Ok(true),
            Token::Text(_) => {
                self.rest = before;
                Ok(false)
            }
            other => Err(other.instead_of("a variant")),
        }
    }

    /// Skips a value with everything in it, without recursion.
    pub(crate) fn skip(&mut self) -> Result<(), DecodeError> {
        let mut left = 1_usize;
        while left > 0 {
            let inside = match self.token()? {
                Token::Array(length) => length,
                Token::Map(length) => length.saturating_mul(2),
                _ => 0,
            };
            left = (left - 1).saturating_add(inside);
        }
        Ok(())
    }

    pub(crate) fn enter(&mut self) -> Result<(), DecodeError> {
        if self.depth == MAX_DEPTH {
            return Err(DecodeError::new(&"the values are nested too deeply"));
        }
        self.depth += 1;
        Ok(())
    }

    pub(crate) const fn leave(&mut self, has_skipped_items: bool) {
        self.depth -= 1;
        self.has_skipped_items |= has_skipped_items;
    }

    fn slice_after_length(&mut self, width: usize) -> Result<&'de [u8], DecodeError> {
        let length = self.length(width)?;
        self.slice(length)
    }

    /// Reads a length that has `width` bytes.
    fn length(&mut self, width: usize) -> Result<usize, DecodeError> {
        let bytes = self.slice(width)?.iter();
        Ok(bytes.fold(0, |length, byte| length << 8 | usize::from(*byte)))
    }

    fn slice(&mut self, length: usize) -> Result<&'de [u8], DecodeError> {
        self.rest.split_off(..length).ok_or_else(ends_early)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let (first, rest) = self.rest.split_first_chunk().ok_or_else(ends_early)?;
        self.rest = rest;
        Ok(*first)
    }
}

impl Token<'_> {
    fn instead_of(self, expected: &str) -> DecodeError {
        let found = match self {
            Self::Nil => "nil",
            Self::Bool(_) => "a boolean",
            Self::Unsigned(_) | Self::Signed(_) | Self::F32(_) | Self::F64(_) => "a number",
            Self::Text(_) => "a string",
            Self::Bytes(_) => "a byte string",
            Self::Array(_) => "an array",
            Self::Map(_) => "a map",
        };
        DecodeError::new(&format_args!("expected {expected}, but found {found}"))
    }
}

fn text(bytes: &[u8]) -> Result<Token<'_>, DecodeError> {
    match str::from_utf8(bytes) {
        Ok(text) => Ok(Token::Text(text)),
        Err(error) => Err(DecodeError::new(&error)),
    }
}

fn ends_early() -> DecodeError {
    DecodeError::new(&"the input ends in the middle of a value")
}
