//! A JSON object of a request, as a client writes it.

use std::marker::PhantomData;

use serde::{Serialize, Serializer};
use serde_json::{Map, Value};

/// An object that the node reads as a `T`. `T::fields()` creates it, and each field has a method.
///
/// The compiler checks the names of the fields, and the node checks their values. So a client can
/// pass on what a person has typed, and gets all errors at once. `None` becomes `null`.
#[derive(derive_more::Debug)]
// `Debug` shows only the names, because values may be secret.
#[debug("{:?}", Vec::from_iter(_0.keys()))]
#[must_use]
pub struct Fields<T>(Map<String, Value>, PhantomData<fn() -> T>);

impl<T> Fields<T> {
    pub(crate) fn new() -> Self {
        Self(Map::new(), PhantomData)
    }

    /// Takes all fields of a body that is a plain struct.
    pub fn of_body(body: &T) -> Self
    where
        T: Serialize,
    {
        Self(
            serde_json::from_value(to_value(body)).unwrap_or_default(),
            PhantomData,
        )
    }

    pub(crate) fn with(mut self, name: &str, value: impl Serialize) -> Self {
        self.0.insert(name.to_owned(), to_value(value));
        self
    }

    /// Calls `set` if there is a value. For updates, in which `null` would clear the field.
    pub fn given<V>(self, value: Option<V>, set: impl FnOnce(Self, V) -> Self) -> Self {
        match value {
            Some(value) => set(self, value),
            None => self,
        }
    }

    /// Leaves out all fields so far that have no value, so that an update keeps them.
    pub fn without_nulls(mut self) -> Self {
        self.0.retain(|_, value| !value.is_null());
        self
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn into_json(self) -> String {
        Value::Object(self.0).to_string()
    }
}

impl<T> Clone for Fields<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone(), PhantomData)
    }
}

impl<T> Serialize for Fields<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(serializer)
    }
}

pub(super) fn to_value(value: impl Serialize) -> Value {
    serde_json::to_value(value).expect("the keys of maps in requests are texts")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_shows_the_names_without_their_values() {
        let fields = Fields::<()>(Map::new(), PhantomData).with("password", "hush");

        assert_eq!(format!("{fields:?}"), r#"["password"]"#);
    }
}
