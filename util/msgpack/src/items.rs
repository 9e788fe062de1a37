//! Hands the content of an array, a map or a variant to the type that is decoded.

use serde::de::{
    Deserialize, DeserializeSeed, Deserializer as _, EnumAccess, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};

use crate::DecodeError;
use crate::reader::Reader;

/// An open array, map or variant. It counts toward the depth until it is dropped.
pub(crate) struct Items<'a, 'de> {
    reader: &'a mut Reader<'de>,
    /// The items that were not read yet. A variant has one if it has a value.
    left: usize,
}

impl<'a, 'de> Items<'a, 'de> {
    pub(crate) fn new(reader: &'a mut Reader<'de>, length: usize) -> Result<Self, DecodeError> {
        reader.enter()?;
        Ok(Self {
            reader,
            left: length,
        })
    }

    pub(crate) fn of_array(reader: &'a mut Reader<'de>) -> Result<Self, DecodeError> {
        let length = reader.array_length()?;
        Self::new(reader, length)
    }

    pub(crate) fn of_map(reader: &'a mut Reader<'de>) -> Result<Self, DecodeError> {
        let length = reader.map_length()?;
        Self::new(reader, length)
    }

    pub(crate) fn of_variant(reader: &'a mut Reader<'de>) -> Result<Self, DecodeError> {
        let has_value = reader.begin_variant()?;
        Self::new(reader, has_value.into())
    }

    /// Counts an item as read. Returns `false` if none is left.
    const fn advance(&mut self) -> bool {
        let has_item = self.left > 0;
        self.left -= has_item as usize;
        has_item
    }

    /// Each item takes at least a byte, so a damaged length cannot make a type reserve much memory.
    fn expected_length(&self) -> Option<usize> {
        Some(self.left.min(self.reader.bytes_left()))
    }
}

impl Drop for Items<'_, '_> {
    fn drop(&mut self) {
        self.reader.leave(self.left > 0);
    }
}

impl<'de> SeqAccess<'de> for Items<'_, 'de> {
    type Error = DecodeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, DecodeError> {
        if !self.advance() {
            return Ok(None);
        }
        match seed.deserialize(&mut *self.reader) {
            Ok(item) => Ok(Some(item)),
            Err(error) => Err(error),
        }
    }

    fn size_hint(&self) -> Option<usize> {
        self.expected_length()
    }
}

impl<'de> MapAccess<'de> for Items<'_, 'de> {
    type Error = DecodeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, DecodeError> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(
        &mut self,
        seed: V,
    ) -> Result<V::Value, DecodeError> {
        seed.deserialize(&mut *self.reader)
    }

    // The default would add two functions for each type of key.
    fn next_key<K: Deserialize<'de>>(&mut self) -> Result<Option<K>, DecodeError> {
        if !self.advance() {
            return Ok(None);
        }
        match K::deserialize(&mut *self.reader) {
            Ok(key) => Ok(Some(key)),
            Err(error) => Err(error),
        }
    }

    // The default would add two functions for each type of value.
    fn next_value<V: Deserialize<'de>>(&mut self) -> Result<V, DecodeError> {
        V::deserialize(&mut *self.reader)
    }

    fn size_hint(&self) -> Option<usize> {
        self.expected_length()
    }
}

impl<'de> EnumAccess<'de> for Items<'_, 'de> {
    type Error = DecodeError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(
        self,
        seed: V,
    ) -> Result<(V::Value, Self), DecodeError> {
        match seed.deserialize(&mut *self.reader) {
            Ok(name) => Ok((name, self)),
            Err(error) => Err(error),
        }
    }
}

impl<'de> VariantAccess<'de> for Items<'_, 'de> {
    type Error = DecodeError;

    fn unit_variant(mut self) -> Result<(), DecodeError> {
        if self.advance() && !self.reader.take_nil() {
            return Err(DecodeError::new(
                &"a variant has a value that it does not take",
            ));
        }
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(
        mut self,
        seed: T,
    ) -> Result<T::Value, DecodeError> {
        if !self.advance() {
            return Err(lacks_value());
        }
        seed.deserialize(&mut *self.reader)
    }

    fn tuple_variant<V: Visitor<'de>>(
        mut self,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        if !self.advance() {
            return Err(lacks_value());
        }
        self.reader.deserialize_seq(visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        mut self,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        if !self.advance() {
            return Err(lacks_value());
        }
        self.reader.deserialize_map(visitor)
    }
}

fn lacks_value() -> DecodeError {
    DecodeError::new(&"a variant lacks its value")
}
