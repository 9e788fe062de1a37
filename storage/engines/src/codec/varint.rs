//! Variable-length integers (LEB128), which most binary formats of this crate use.

use zajil_storage::{Result, StoreError};

/// Appends a number as LEB128: seven bits per byte, lowest first.
pub(crate) fn put(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Appends a signed number in zigzag encoding, so that small negative numbers stay short.
pub(crate) fn put_signed(out: &mut Vec<u8>, number: i64) {
    put(out, ((number << 1) ^ (number >> 63)) as u64);
}

/// Appends the length and then the bytes.
pub(crate) fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// Appends the byte 0 for `None`. Otherwise, appends the byte 1, and then the value with `put`.
pub(crate) fn put_optional<T>(
    out: &mut Vec<u8>,
    value: Option<T>,
    put: impl FnOnce(&mut Vec<u8>, T),
) {
    out.push(u8::from(value.is_some()));
    if let Some(value) = value {
        put(out, value);
    }
}

/// Reads encoded values from the front of a byte slice.
#[derive(Debug)]
pub(crate) struct Reader<'a> {
    rest: &'a [u8],
    what: &'static str,
}

impl<'a> Reader<'a> {
    /// Errors name `what` as the damaged data.
    pub(crate) const fn new(what: &'static str, bytes: &'a [u8]) -> Self {
        Self { rest: bytes, what }
    }

    /// Like [`Self::new`], for data whose first byte must be `version`.
    pub(crate) fn versioned(what: &'static str, version: u8, bytes: &'a [u8]) -> Result<Self> {
        let mut reader = Self::new(what, bytes);
        if reader.byte()? != version {
            return Err(reader.fault("unknown version"));
        }
        Ok(reader)
    }

    pub(crate) fn fault(&self, detail: impl Into<String>) -> StoreError {
        StoreError::Corrupt {
            what: self.what.into(),
            detail: detail.into(),
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    pub(crate) fn byte(&mut self) -> Result<u8> {
        let (&first, rest) = self
            .rest
            .split_first()
            .ok_or_else(|| self.fault("ends early"))?;
        self.rest = rest;
        Ok(first)
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let (first, rest) = self
            .rest
            .split_first_chunk()
            .ok_or_else(|| self.fault("ends early"))?;
        self.rest = rest;
        Ok(*first)
    }

    /// Skips the next byte if it is `mark`, and returns whether it was.
    pub(crate) fn skip(&mut self, mark: u8) -> bool {
        self.rest
            .strip_prefix(&[mark])
            .inspect(|rest| self.rest = rest)
            .is_some()
    }

    /// Reads a number written by [`put`].
    pub(crate) fn number(&mut self) -> Result<u64> {
        let mut number = 0_u64;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        Err(self.fault("a number of more than ten bytes"))
    }

    /// Reads a number written by [`put_signed`].
    pub(crate) fn signed(&mut self) -> Result<i64> {
        let number = self.number()?;
        Ok((number >> 1) as i64 ^ -((number & 1) as i64))
    }

    /// Reads a number that must fit in 32 bits.
    pub(crate) fn small(&mut self) -> Result<u32> {
        let number = self.number()?;
        u32::try_from(number).map_err(|_| self.fault("a count above 2^32"))
    }

    /// Reads bytes written by [`put_bytes`].
    pub(crate) fn bytes(&mut self) -> Result<&'a [u8]> {
        let count = self.number()? as usize;
        let (bytes, rest) = self
            .rest
            .split_at_checked(count)
            .ok_or_else(|| self.fault("ends early"))?;
        self.rest = rest;
        Ok(bytes)
    }

    /// Reads a value written by [`put_optional`].
    pub(crate) fn optional<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<Option<T>> {
        match self.byte()? {
            0 => Ok(None),
            _ => read(self).map(Some),
        }
    }

    pub(crate) fn rest(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.rest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_survive_a_round_trip() {
        let mut out = Vec::new();
        let signed = [0, 1, -1, 63, -64, 64, i64::MAX, i64::MIN];
        put(&mut out, u64::MAX);
        for number in signed {
            put_signed(&mut out, number);
        }

        let mut reader = Reader::new("test", &out);

        assert_eq!(reader.number().unwrap(), u64::MAX);
        for number in signed {
            assert_eq!(reader.signed().unwrap(), number);
        }
        assert!(reader.is_empty());
    }

    #[test]
    fn optional_value_begins_with_zero_or_one() {
        let mut out = Vec::new();
        put_optional(&mut out, None, put);
        put_optional(&mut out, Some(7), put);
        assert_eq!(out, [0, 1, 7]);

        let mut reader = Reader::new("test", &out);

        assert_eq!(reader.optional(Reader::number).unwrap(), None);
        assert_eq!(reader.optional(Reader::number).unwrap(), Some(7));
    }

    #[test]
    fn truncated_bytes_are_reported_as_corrupt() {
        let mut reader = Reader::new("test", &[5, 1, 2]);

        assert!(matches!(reader.bytes(), Err(StoreError::Corrupt { .. })));
    }
}
