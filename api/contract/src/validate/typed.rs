//! Typed request bodies: one definition is the handler's type, the parser and the documentation.
//!
//! `serde` reads each body first. If it refuses the body, the fields are read again one by one, to
//! report all invalid and unknown fields at once.

use std::cell::RefCell;

use serde::de::DeserializeOwned;
use zajil_model::problem::{self, Problem};

use crate::json::{self, JsonValue};
use crate::validate::{self, InvalidRequest, ObjectReader};
use crate::validate::{FieldPath, ValidationReport};

/// Reads a body. If `serde` refuses it, reads it again to report the reasons.
pub fn parse<T: FromObject + DeserializeOwned>(
    bytes: &[u8],
) -> Result<(T, ValidationReport), InvalidRequest> {
    match json::read(bytes) {
        Ok(body) => Ok((body, ValidationReport::default())),
        Err(_) => validate::body(bytes, T::read),
    }
}

pub trait FromObject: Sized {
    /// Reports invalid fields and replaces them by defaults.
    fn read(form: &mut ObjectReader<'_, '_>) -> Self;
}

pub trait FromValue: Sized {
    /// Whether an empty text is a value of its own. Otherwise, it leaves an optional field out.
    const KEEPS_EMPTY: bool = false;

    /// An error ends a sentence that begins with the name of the field.
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem>;
}

/// A field of an object. Its type decides whether it is required, optional or a list.
pub trait FromMember: Default {
    /// Reads a field. `value` is `None` if the field is absent.
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem>;

    /// Reads a field of `form`. If it is invalid, reports an error and returns the default.
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        Self::from_member(form.take_member(name)).unwrap_or_else(|error| {
            form.error(name, error);
            Self::default()
        })
    }
}

/// A required field.
impl<T: FromValue + Default> FromMember for T {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        let value = value.and_then(JsonValue::present);
        T::from_value(value.ok_or(problem::required())?)
    }
}

/// An optional field. Null means absent.
impl<T: FromValue> FromMember for Option<T> {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        let value = value.and_then(JsonValue::present);
        let value = value.filter(|value| T::KEEPS_EMPTY || !value.is_blank());
        value.map(T::from_value).transpose()
    }
}

/// A field of an update. Absent is `None` (no change), null is `Some(None)` (clear).
impl<T: FromValue> FromMember for Option<Option<T>> {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        let change = |value| Option::<T>::from_member(Some(value));
        value.map(change).transpose()
    }
}

/// An object in an update, like `Option<Option<T>>` for a value. Unknown fields in it are refused.
#[derive(Debug)]
pub struct Setting<T>(pub Option<Option<T>>);

impl<T> Default for Setting<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T> Setting<T> {
    /// Reads null as absent, as in a request that creates something.
    pub fn without_null(self) -> Self {
        Self(self.0.filter(Option::is_some))
    }
}

impl<T: FromObject> FromMember for Setting<T> {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        from_parts(value)
    }

    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        if form.has(name) {
            Self(form.nested(name, read_strictly).map(Some))
        } else {
            Self(form.take_member(name).map(|_| None))
        }
    }
}

/// An optional list of at most `MAX` items. Unknown fields in them are refused.
#[derive(Debug)]
pub struct Items<T, const MAX: usize>(pub Option<Vec<T>>);

impl<T, const MAX: usize> Default for Items<T, MAX> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: FromObject, const MAX: usize> FromMember for Items<T, MAX> {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        from_parts(value)
    }

    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let items = form.items(name, |value, path, report| {
            Some(read_strictly(&mut ObjectReader::new(value, path, report)))
        });
        if items
            .as_ref()
            .is_some_and(|items| !(1..=MAX).contains(&items.len()))
        {
            form.error(name, problem::wrong_count(MAX));
        }
        Self(items.map(|items| items.into_iter().flatten().collect()))
    }
}

/// Reads an object in which a misspelt field would do harm if it were ignored.
pub fn read_strictly<T: FromObject>(form: &mut ObjectReader<'_, '_>) -> T {
    let object = T::read(form);
    form.refuse_others(&problem::misspelt_field());
    object
}

/// A required list of objects.
impl<T: FromObject> FromMember for Vec<T> {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        from_parts(value)
    }

    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        if !form.has(name) {
            form.error(name, problem::required());
        }
        ListOrEmpty::take(form, name).0
    }
}

/// A list of objects that the `model` crate validates later. An absent list is read as an empty
/// one.
#[derive(Debug)]
pub struct ListOrEmpty<T>(pub Vec<T>);

impl<T> Default for ListOrEmpty<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: FromObject> FromMember for ListOrEmpty<T> {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, Problem> {
        from_parts(value)
    }

    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let read =
            |value: JsonValue<'_>, path: FieldPath<'_>, report: &RefCell<ValidationReport>| {
                let mut form = ObjectReader::new(value, path, report);
                let item = T::read(&mut form);
                form.finish();
                Some(item)
            };
        let items = form.items(name, read).unwrap_or_default();
        Self(items.into_iter().flatten().collect())
    }
}

/// Implements `from_member` for lists and objects with their own `take`, which reports an error for
/// each invalid part. `from_member` can return only one error: it fails if `take` reports any error
/// or ignored field.
pub(crate) fn from_parts<T: FromMember>(value: Option<JsonValue<'_>>) -> Result<T, Problem> {
    let report = RefCell::new(ValidationReport::default());
    let mut form = ObjectReader {
        members: value.into_iter().map(|value| ("".into(), value)).collect(),
        path: FieldPath::Root,
        report: &report,
    };
    let member = T::take(&mut form, "");
    if report.into_inner() == ValidationReport::default() {
        Ok(member)
    } else {
        Err(problem::wrong_parts())
    }
}

/// Reads a list of values. Reports an error for each invalid value, which becomes `None`.
pub(crate) fn read_values<T: FromValue>(
    form: &mut ObjectReader<'_, '_>,
    name: &str,
) -> Option<Vec<Option<T>>> {
    form.items(name, |value, path, report| {
        T::from_value(value)
            .map_err(|error| report.borrow_mut().add_error(path, error))
            .ok()
    })
}

/// Returns the name of a field in JSON. In Rust, a field whose name is a keyword is written like
/// `r#type`.
pub(crate) fn member_name(field: &str) -> &str {
    field.strip_prefix("r#").unwrap_or(field)
}

/// Defines an object of a request body. With `#[derive(ToSchema)]`, the doc comments of its fields
/// become their descriptions in the OpenAPI document.
///
/// A client writes the object with `T::fields()`, which has a method for each field.
///
/// `row_id as "rowId": T` gives a field another name in JSON. An object with a lifetime can have
/// [`Unread`](super::unread::Unread) fields. Only its function `read` reads it, not `serde`.
macro_rules! request_body {
    (
        $(#[$about:meta])*
        $visible:vis struct $name:ident {
            $($(#[$field_about:meta])* $field:ident $(as $json:literal)?: $type:ty,)*
        }
    ) => {
        $(#[$about])*
        #[derive(Debug, Default)]
        $visible struct $name {
            $($(#[$field_about])* $(#[schema(rename = $json)])? $visible $field: $type,)*
        }

        impl $name {
            /// Returns the object for a client to fill.
            $visible fn fields() -> $crate::route::Fields<Self> {
                $crate::route::Fields::new()
            }
        }

        impl $crate::route::Fields<$name> {
            $($visible fn $field(self, value: impl serde::Serialize) -> Self {
                self.with($crate::validate::typed::request_body!(@name $field $($json)?), value)
            })*
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(reader: D) -> Result<Self, D::Error> {
                let names = [$($crate::validate::typed::request_body!(@name $field $($json)?)),*];
                let [$($field),*] = $crate::json::members(reader, names)?;
                Ok(Self {
                    $($field: $crate::validate::typed::FromMember::from_member($field)
                        .map_err(<D::Error as serde::de::Error>::custom)?,)*
                })
            }
        }

        impl $crate::validate::typed::FromObject for $name {
            fn read(form: &mut $crate::validate::ObjectReader<'_, '_>) -> Self {
                Self {
                    $($field: $crate::validate::typed::FromMember::take(
                        form,
                        $crate::validate::typed::request_body!(@name $field $($json)?),
                    ),)*
                }
            }
        }

        impl $crate::validate::typed::FromMember for Option<$name> {
            fn from_member(
                value: Option<$crate::json::JsonValue<'_>>,
            ) -> Result<Self, zajil_model::problem::Problem> {
                $crate::validate::typed::from_parts(value)
            }

            fn take(form: &mut $crate::validate::ObjectReader<'_, '_>, name: &str) -> Self {
                form.nested(name, <$name as $crate::validate::typed::FromObject>::read)
            }
        }
    };
    (
        $(#[$about:meta])*
        $visible:vis struct $name:ident<$body:lifetime> {
            $($(#[$field_about:meta])* $field:ident: $type:ty,)*
        }
    ) => {
        $(#[$about])*
        #[derive(Debug)]
        $visible struct $name<$body> {
            $($(#[$field_about])* $visible $field: $type,)*
        }

        impl $name<'static> {
            /// Returns the object for a client to fill.
            $visible fn fields() -> $crate::route::Fields<Self> {
                $crate::route::Fields::new()
            }
        }

        impl $crate::route::Fields<$name<'static>> {
            $($visible fn $field(self, value: impl serde::Serialize) -> Self {
                self.with($crate::validate::typed::request_body!(@name $field), value)
            })*
        }

        impl<$body> $name<$body> {
            $visible fn read(form: &mut $crate::validate::ObjectReader<'_, $body>) -> Self {
                Self {
                    $($field: $crate::validate::unread::FromBorrowed::take(
                        form,
                        $crate::validate::typed::request_body!(@name $field),
                    ),)*
                }
            }
        }
    };
    (@name $field:ident) => {
        $crate::validate::typed::member_name(stringify!($field))
    };
    (@name $field:ident $json:literal) => {
        $json
    };
}

pub(crate) use request_body;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validate::body;

    request_body! {
        struct Spot {
            name: String,
            latitude: f64,
            alias: Option<String>,
            r#type: Option<String>,
        }
    }

    request_body! {
        struct Tour {
            spots: Vec<Spot>,
        }
    }

    #[test]
    fn fields_of_a_client_are_read_back() {
        let spot = Spot::fields().name("a").latitude("1.5").alias(None::<&str>);
        let json = Tour::fields().spots([spot.r#type("park")]).into_json();

        let (tour, report) = parse::<Tour>(json.as_bytes()).unwrap();

        assert_eq!(report, ValidationReport::default());
        assert_eq!(tour.spots[0].latitude, 1.5);
        assert_eq!(tour.spots[0].r#type.as_deref(), Some("park"));
    }

    #[test]
    fn every_wrong_member_is_reported_by_its_path() {
        let bytes =
            br#"{"spots":[{"name":"a","latitude":1},{"name":5,"alias":true,"x":1,"type":"park"}]}"#;

        let (tour, report) = body(bytes, Tour::read).unwrap();

        assert_eq!(tour.spots.len(), 2);
        assert_eq!((&*tour.spots[0].name, tour.spots[0].latitude), ("a", 1.0));
        assert_eq!(tour.spots[0].alias, None);
        assert_eq!(tour.spots[1].r#type.as_deref(), Some("park"));
        let errors = report.field_errors();
        let paths: Vec<&str> = errors.keys().map(String::as_str).collect();
        assert_eq!(paths, ["spots.1.alias", "spots.1.latitude", "spots.1.name"]);
        assert_eq!(report.warnings(), [problem::ignored("spots.1.x")]);
    }

    #[test]
    fn serde_refuses_whatever_needs_a_report() {
        let reads = |body: &str| json::read::<Tour>(body.as_bytes()).is_ok();

        assert!(reads(
            r#"{"spots":[{"name":"a","latitude":1,"alias":null,"type":"park"}]}"#
        ));
        for body in [
            "[]",
            "{}",
            r#"{"spots":null}"#,
            r#"{"spots":[],"x":null}"#,
            r#"{"spots":[],"spots":[]}"#,
            r#"{"spots":[{"name":5,"latitude":1}]}"#,
            r#"{"spots":[{"name":"a","latitude":1,"x":1}]}"#,
        ] {
            assert!(!reads(body), "{body}");
        }
    }

    #[test]
    fn refused_body_is_read_again_with_its_unknown_fields() {
        let (tour, report) = parse::<Tour>(br#"{"spots":[],"x":1}"#).unwrap();

        assert!(tour.spots.is_empty());
        assert_eq!(report.warnings(), [problem::ignored("x")]);
    }

    #[test]
    fn change_distinguishes_null_from_absent() {
        let change = |value| Option::<Option<String>>::from_member(value).unwrap();

        assert_eq!(change(None), None);
        assert_eq!(change(Some(JsonValue::Null)), Some(None));
        let text = JsonValue::Text("a".into());
        assert_eq!(change(Some(text)), Some(Some("a".to_owned())));
    }

    #[test]
    fn missing_list_is_reported_once() {
        let (_, report) = body(b"{}", Tour::read).unwrap();
        assert_eq!(
            report.field_errors()["spots"],
            [problem::required().in_field("spots").to_string()]
        );
    }
}
