//! Tolerant JSON types. Meta sends some numbers as strings and some strings as numbers, and adds
//! fields at any time.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use serde::de::{IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

/// Declares objects in Meta's JSON. They borrow from the text with the lifetime `'a`, and any of
/// their fields may be missing.
macro_rules! meta_objects {
    ($($object:item)+) => {$(
        #[derive(Debug, Default, serde::Deserialize)]
        #[serde(default, bound = "'de: 'a")]
        $object
    )+};
}
pub(crate) use meta_objects;

/// A string or number. Any other value counts as an empty string.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Scalar<'a>(Cow<'a, str>);

impl<'a> Scalar<'a> {
    /// Returns the text, or `None` if it is empty.
    pub(crate) fn get(&self) -> Option<&str> {
        (!self.0.is_empty()).then_some(&*self.0)
    }

    pub(crate) fn text(&self) -> &str {
        &self.0
    }

    pub(crate) fn into_text(self) -> Cow<'a, str> {
        self.0
    }

    pub(crate) fn number<N: FromStr>(&self) -> Option<N> {
        self.0.parse().ok()
    }

    /// Returns the result of `get` as an owned string.
    pub(crate) fn boxed(&self) -> Option<Box<str>> {
        self.get().map(Into::into)
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for Scalar<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ScalarVisitor).map(Self)
    }
}

struct ScalarVisitor;

impl<'de> Visitor<'de> for ScalarVisitor {
    type Value = Cow<'de, str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
        Ok(Cow::Borrowed(text))
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        Ok(Cow::Owned(text.to_owned()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Self::Value, E> {
        Ok(Cow::Owned(number.to_string()))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Self::Value, E> {
        Ok(Cow::Owned(number.to_string()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Self::Value, E> {
        Ok(Cow::Owned(number.to_string()))
    }

    fn visit_bool<E>(self, _: bool) -> Result<Self::Value, E> {
        Ok(Cow::default())
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        Ok(Cow::default())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        while items.next_element::<IgnoredAny>()?.is_some() {}
        Ok(Cow::default())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        while items.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {}
        Ok(Cow::default())
    }
}

/// A value that counts as missing if it has the wrong type. The rest of the JSON stays readable.
#[derive(Clone, Debug)]
pub(crate) struct Lenient<T>(pub(crate) Option<T>);

impl<T> Lenient<T> {
    pub(crate) fn and_then<R>(&self, part: impl FnOnce(&T) -> Option<R>) -> Option<R> {
        self.0.as_ref().and_then(part)
    }
}

impl<T> Default for Lenient<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Lenient<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let raw = <&'de RawValue>::deserialize(deserializer)?;
        Ok(Self(serde_json::from_str(raw.get()).ok()))
    }
}

/// A list without the items of a wrong type.
pub(crate) type Items<T> = Lenient<Vec<Lenient<T>>>;

impl<T> Items<T> {
    pub(crate) fn items(&self) -> impl Iterator<Item = &T> + Clone {
        self.0.iter().flatten().filter_map(|item| item.0.as_ref())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_strings_are_interchangeable() {
        for json in ["17", "\"17\"", "\"\\u0031\\u0037\""] {
            let scalar: Scalar<'_> = serde_json::from_str(json).unwrap();
            assert_eq!((scalar.text(), scalar.number()), ("17", Some(17)), "{json}");
        }
    }

    #[test]
    fn values_of_wrong_type_count_as_missing() {
        for json in ["null", "true", "[1, [2]]", "{\"a\": {}}", "\"\""] {
            let scalar: Scalar<'_> = serde_json::from_str(json).unwrap();
            assert_eq!(scalar.get(), None, "{json}");
        }
        let items: Items<u8> = serde_json::from_str("[1, \"x\", {}, 2]").unwrap();
        assert_eq!(items.items().copied().collect::<Vec<_>>(), [1, 2]);
    }
}
