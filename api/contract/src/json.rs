//! JSON values that borrow from the body of a request.
//!
//! A typed parser stops at the first error, but clients get all errors at once. [`parse`] therefore
//! returns a tree of values, which [`crate::validate`] checks field by field.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;

use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};

/// Maximum number of values in a document, so that a small body cannot use much memory. A bulk of
/// 100 messages with all fields has about 2,000. Each value takes about 56 bytes, so the tree of a
/// document takes at most 11 MiB.
const MAX_VALUES: u32 = 200_000;

/// In objects with up to this number of members, duplicate names are found by comparing all pairs.
/// In larger objects, the names are sorted first.
const SMALL_OBJECT: usize = 16;

#[derive(Debug, Clone, PartialEq)]
pub enum JsonValue<'a> {
    /// Means the same as an absent field, except in updates, where it clears the field.
    Null,
    Bool(bool),
    Whole(i64),
    Float(f64),
    Text(Cow<'a, str>),
    List(Vec<JsonValue<'a>>),
    /// Fields in the order of the document. No name occurs twice.
    Object(Vec<Member<'a>>),
}

pub type Member<'a> = (Cow<'a, str>, JsonValue<'a>);

impl Serialize for JsonValue<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Bool(flag) => serializer.serialize_bool(*flag),
            Self::Whole(number) => serializer.serialize_i64(*number),
            Self::Float(number) => serializer.serialize_f64(*number),
            Self::Text(text) => serializer.serialize_str(text),
            Self::List(items) => serializer.collect_seq(items),
            Self::Object(members) => serializer.collect_map(members.iter().map(|(k, v)| (k, v))),
        }
    }
}

impl JsonValue<'_> {
    /// Returns `None` for null.
    pub fn present(self) -> Option<Self> {
        (!matches!(self, Self::Null)).then_some(self)
    }

    /// Whether the value is null or an empty text, which is how forms and PHP leave a field out.
    pub fn is_blank(&self) -> bool {
        matches!(self, Self::Null) || matches!(self, Self::Text(text) if text.is_empty())
    }

    /// Turns `[]`, which is how PHP writes an empty map, into an object.
    pub fn or_empty_object(self) -> Self {
        match self {
            Self::List(items) if items.is_empty() => Self::Object(Vec::new()),
            other => other,
        }
    }

    /// Replaces a text that contains a JSON object or array by that value.
    pub(crate) fn decode(&mut self) {
        if let Self::Text(text) = self
            && let Ok(value @ (Self::Object(_) | Self::List(_))) = read_owned(text)
        {
            *self = value;
        }
    }

    pub fn to_json(&self) -> String {
        // Serialization fails only for maps whose keys are not strings. A `JsonValue` contains no
        // such map.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Name of the type for error messages.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Bool(_) => "a boolean",
            Self::Whole(_) => "an integer",
            Self::Float(_) => "a number",
            Self::Text(_) => "a string",
            Self::List(_) => "an array",
            Self::Object(_) => "an object",
        }
    }
}

/// [Decodes](JsonValue::decode) the members that have one of these names.
pub(crate) fn decode_members(members: &mut [Member<'_>], names: &[&str]) {
    for (name, value) in members {
        if names.contains(&&**name) {
            value.decode();
        }
    }
}

/// Parses a body. The error completes the sentence "The body is not valid JSON: …".
pub(crate) fn parse(body: &[u8]) -> Result<JsonValue<'_>, String> {
    read(body).map_err(|error| error.to_string())
}

fn read<'b, T: Deserialize<'b>>(body: &'b [u8]) -> serde_json::Result<T> {
    // Some Windows programs write a byte order mark before the text.
    let body = body.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(body);
    // One check of the whole body is faster than a check of each name and text.
    match std::str::from_utf8(body) {
        Ok(text) => serde_json::from_str(text),
        // This error names the line and the column.
        Err(_) => serde_json::from_slice(body),
    }
}

/// Parses a text as a stream, so that the value borrows nothing from it.
fn read_owned<'a>(text: &str) -> serde_json::Result<JsonValue<'a>> {
    let mut reader = serde_json::Deserializer::from_reader(text.as_bytes());
    let value = JsonValue::deserialize(&mut reader)?;
    reader.end().map(|()| value)
}

impl<'de> Deserialize<'de> for JsonValue<'de> {
    fn deserialize<D: Deserializer<'de>>(reader: D) -> Result<Self, D::Error> {
        let budget = Cell::new(MAX_VALUES);
        ValueSeed(&budget).deserialize(reader)
    }
}

#[derive(Clone, Copy)]
struct ValueSeed<'b>(&'b Cell<u32>);

impl<'de> DeserializeSeed<'de> for ValueSeed<'_> {
    type Value = JsonValue<'de>;

    fn deserialize<D: Deserializer<'de>>(self, reader: D) -> Result<JsonValue<'de>, D::Error> {
        let remaining = self.0.get().checked_sub(1);
        self.0.set(
            remaining
                .ok_or_else(|| de::Error::custom(format_args!("more than {MAX_VALUES} values")))?,
        );
        reader.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for ValueSeed<'_> {
    type Value = JsonValue<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<JsonValue<'de>, E> {
        Ok(JsonValue::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<JsonValue<'de>, E> {
        Ok(JsonValue::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<JsonValue<'de>, E> {
        Ok(JsonValue::Whole(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<JsonValue<'de>, E> {
        Ok(i64::try_from(value).map_or(JsonValue::Float(value as f64), JsonValue::Whole))
    }

    fn visit_f64<E>(self, value: f64) -> Result<JsonValue<'de>, E> {
        Ok(JsonValue::Float(value))
    }

    fn visit_str<E>(self, value: &str) -> Result<JsonValue<'de>, E> {
        Ok(JsonValue::Text(Cow::Owned(value.to_owned())))
    }

    fn visit_borrowed_str<E>(self, value: &'de str) -> Result<JsonValue<'de>, E> {
        Ok(JsonValue::Text(Cow::Borrowed(value)))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<JsonValue<'de>, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element_seed(self)? {
            list.push(item);
        }
        Ok(JsonValue::List(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<JsonValue<'de>, A::Error> {
        let mut object = Vec::new();
        while let Some(name) = members.next_key_seed(MemberName)? {
            object.push((name, members.next_value_seed(self)?));
        }
        match repeated(&object) {
            Some(name) => Err(de::Error::custom(format_args!("duplicate member `{name}`"))),
            None => Ok(JsonValue::Object(object)),
        }
    }
}

/// Finds a name that occurs twice. Parsers disagree on which value counts, so such objects are
/// refused.
fn repeated<'m>(object: &'m [Member<'_>]) -> Option<&'m str> {
    if object.len() <= SMALL_OBJECT {
        return object
            .iter()
            .enumerate()
            .find(|(at, (name, _))| object[..*at].iter().any(|(before, _)| before == name))
            .map(|(_, (name, _))| name.as_ref());
    }
    let mut names: Vec<&str> = object.iter().map(|(name, _)| name.as_ref()).collect();
    names.sort_unstable();
    names
        .windows(2)
        .find(|pair| pair[0] == pair[1])
        .map(|pair| pair[0])
}

struct MemberName;

impl<'de> DeserializeSeed<'de> for MemberName {
    type Value = Cow<'de, str>;

    fn deserialize<D: Deserializer<'de>>(self, reader: D) -> Result<Cow<'de, str>, D::Error> {
        reader.deserialize_str(self)
    }
}

impl<'de> Visitor<'de> for MemberName {
    type Value = Cow<'de, str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E>(self, name: &str) -> Result<Cow<'de, str>, E> {
        Ok(Cow::Owned(name.to_owned()))
    }

    fn visit_borrowed_str<E>(self, name: &'de str) -> Result<Cow<'de, str>, E> {
        Ok(Cow::Borrowed(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_texts_are_borrowed_and_escaped_ones_are_decoded() {
        let body = br#"{"a":"plain","b":"tab\t","n":-3,"f":1.5}"#;

        let JsonValue::Object(members) = parse(body).unwrap() else {
            panic!("an object")
        };

        assert!(matches!(
            members[0].1,
            JsonValue::Text(Cow::Borrowed("plain"))
        ));
        assert_eq!(
            members[1].1,
            JsonValue::Text(Cow::Owned("tab\t".to_owned()))
        );
        assert_eq!(
            (&members[2].1, &members[3].1),
            (&JsonValue::Whole(-3), &JsonValue::Float(1.5))
        );
    }

    #[test]
    fn repeated_names_are_refused() {
        let many: Vec<String> = (0..40).map(|n| format!("\"k{n}\":1")).collect();
        let large = format!("{{{},\"k7\":2}}", many.join(","));

        for body in [r#"{"a":1,"a":2}"#, &large] {
            let error = parse(body.as_bytes()).unwrap_err();
            assert!(error.contains("duplicate member"), "{error}");
        }
    }

    #[test]
    fn too_many_or_too_deep_values_are_refused() {
        let many = format!("[{}0]", "0,".repeat(MAX_VALUES as usize));
        let deep = format!("{}{}", "[".repeat(200), "]".repeat(200));

        assert!(parse(many.as_bytes()).unwrap_err().contains("more than"));
        assert!(parse(deep.as_bytes()).unwrap_err().contains("recursion"));
    }

    #[test]
    fn only_one_unambiguous_object_or_array_is_decoded() {
        let decoded = |text: &'static str| {
            let mut value = JsonValue::Text(text.into());
            value.decode();
            value
        };

        assert_eq!(decoded(r#" {"a": ["é"]}"#).to_json(), r#"{"a":["é"]}"#);
        assert_eq!(decoded("[]"), JsonValue::List(vec![]));
        for text in ["7", "\"a\"", "{} {}", "{", r#"{"a":1,"\u0061":2}"#] {
            assert_eq!(decoded(text), JsonValue::Text(text.into()));
        }
    }

    #[test]
    fn byte_order_mark_is_ignored() {
        assert_eq!(parse("\u{feff}[]".as_bytes()), Ok(JsonValue::List(vec![])));
    }

    #[test]
    fn text_after_the_document_is_refused() {
        assert!(parse(b"{} {}").is_err());
        assert!(parse(b"").is_err());
        assert!(parse(b"\xff").is_err());
    }
}
