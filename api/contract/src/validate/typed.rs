//! The traits with which the type of a field decides how the field is read and described.
//!
//! [`FromValue`] reads one value, such as a time. [`FromMember`] adds whether the field is
//! required, optional or a list. `request_body!` implements [`FromObject`] from the types of all
//! fields.

use std::cell::RefCell;

use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};
use zajil_model::problem::{self, Problem};

use crate::json::JsonValue;
use crate::validate::{FieldPath, ValidationReport};
use crate::validate::{FieldSchema, ObjectReader};

pub trait FromObject: ToSchema + Sized {
    /// Reports invalid fields and replaces them by defaults.
    fn read(form: &mut ObjectReader<'_, '_>) -> Self;
}

pub trait FromValue: Sized {
    /// Whether an empty text is a value of its own. Otherwise, it leaves an optional field out.
    const KEEPS_EMPTY: bool = false;

    /// Whether the value is a list. A query repeats the parameter for each item.
    const IS_LIST: bool = false;

    /// The example of each field of this type in the API reference.
    const EXAMPLE: Option<&str> = None;

    /// An error ends a sentence that begins with the name of the field.
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem>;

    /// Returns the schema of the value in the OpenAPI documents. Most values are strings.
    fn value_schema() -> RefOr<Schema> {
        String::schema()
    }
}

/// A field of an object. Its type decides whether it is required, optional or a list.
pub trait FromMember: Default {
    /// Reads a field of `form`. If it is invalid, reports an error and returns the default.
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self;

    fn describe() -> FieldSchema;
}

/// A required field.
impl<T: FromValue + Default> FromMember for T {
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let value = form.take_member(name).and_then(JsonValue::present);
        let read = value.ok_or(problem::required()).and_then(T::from_value);
        read.map_err(|error| form.error(name, error))
            .unwrap_or_default()
    }

    fn describe() -> FieldSchema {
        FieldSchema::value::<T>()
    }
}

/// An optional field. Null means absent.
impl<T: FromValue> FromMember for Option<T> {
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        <Option<Self> as FromMember>::take(form, name).flatten()
    }

    fn describe() -> FieldSchema {
        FieldSchema::value::<T>().optional()
    }
}

/// A field of an update. Absent is `None` (no change), null is `Some(None)` (clear).
impl<T: FromValue> FromMember for Option<Option<T>> {
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let value = form.take_member(name)?.present();
        let value = value.filter(|value| T::KEEPS_EMPTY || !value.is_blank());
        let read = value.map(T::from_value).transpose();
        read.map_err(|error| form.error(name, error)).ok()
    }

    fn describe() -> FieldSchema {
        Option::<T>::describe()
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
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        if form.has(name) {
            Self(form.nested(name, read_strictly).map(Some))
        } else {
            Self(form.take_member(name).map(|_| None))
        }
    }

    fn describe() -> FieldSchema {
        FieldSchema::object::<T>().optional()
    }
}

/// An optional list of `MIN` to `MAX` items. Unknown fields in them are refused.
#[derive(Debug)]
pub struct Items<T, const MAX: usize, const MIN: usize = 1>(pub Option<Vec<T>>);

impl<T, const MAX: usize, const MIN: usize> Default for Items<T, MAX, MIN> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: FromObject, const MAX: usize, const MIN: usize> FromMember for Items<T, MAX, MIN> {
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let items = form.items(name, |value, path, report| {
            Some(read_strictly(&mut ObjectReader::new(value, path, report)))
        });
        if items
            .as_ref()
            .is_some_and(|items| !(MIN..=MAX).contains(&items.len()))
        {
            form.error(name, problem::wrong_count(MAX));
        }
        Self(items.map(|items| items.into_iter().flatten().collect()))
    }

    fn describe() -> FieldSchema {
        Vec::<T>::describe().optional()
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
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        if !form.has(name) {
            form.error(name, problem::required());
        }
        ListOrEmpty::take(form, name).0
    }

    fn describe() -> FieldSchema {
        FieldSchema::object::<T>().list()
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

    fn describe() -> FieldSchema {
        Vec::<T>::describe()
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validate::{body, request_body};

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

        let (tour, report) = body(json.as_bytes(), Tour::read).unwrap();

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
    fn unknown_fields_become_warnings() {
        let (tour, report) = body(br#"{"spots":[],"x":1}"#, Tour::read).unwrap();

        assert!(tour.spots.is_empty());
        assert_eq!(report.warnings(), [problem::ignored("x")]);
    }

    #[test]
    fn change_distinguishes_null_from_absent() {
        let change = |json: &str| {
            let read = body(json.as_bytes(), |form| {
                <Option<Option<String>> as FromMember>::take(form, "name")
            });
            read.unwrap().0
        };

        assert_eq!(change("{}"), None);
        assert_eq!(change(r#"{"name":null}"#), Some(None));
        assert_eq!(change(r#"{"name":"a"}"#), Some(Some("a".to_owned())));
    }

    #[test]
    fn schema_follows_from_the_types_of_the_fields() {
        let spot = serde_json::json!(Spot::schema());
        let tour = serde_json::json!(Tour::schema());

        assert_eq!(spot["required"], serde_json::json!(["name", "latitude"]));
        assert_eq!(spot["properties"]["latitude"]["type"], "number");
        assert_eq!(
            spot["properties"]["type"]["type"],
            serde_json::json!(["string", "null"])
        );
        assert_eq!(
            tour["properties"]["spots"]["items"]["$ref"],
            "#/components/schemas/Spot"
        );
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
