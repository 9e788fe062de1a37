//! Builds the OpenAPI schema of a request body from the types of its fields.

use serde_json::Value;
use utoipa::ToSchema;
use utoipa::openapi::schema::{Array, Object, OneOfBuilder, SchemaType, Type};
use utoipa::openapi::{Ref, RefOr, Schema};

use super::typed::FromValue;
use crate::route::Schemas;

/// What the OpenAPI documents say about one field. The type of the field creates it.
///
/// In `request_body!`, `#[schema(example = "SA", required)]` calls the methods of these names, to
/// add what the type does not know.
#[must_use]
pub struct FieldSchema {
    schema: RefOr<Schema>,
    /// The named schemas to which `schema` refers.
    referred: Schemas,
    is_required: bool,
    is_nullable: bool,
    is_ignored: bool,
}

/// The name of a field in JSON, the lines of its comment, and its schema.
pub(crate) type DescribedField = (&'static str, &'static [&'static str], FieldSchema);

impl FieldSchema {
    /// A required field.
    pub(crate) const fn new(schema: RefOr<Schema>) -> Self {
        Self {
            schema,
            referred: Vec::new(),
            is_required: true,
            is_nullable: false,
            is_ignored: false,
        }
    }

    /// A required value of the type `T`.
    pub(crate) fn value<T: FromValue>() -> Self {
        let field = Self::new(T::value_schema());
        field.change_value(|value| value.example = T::EXAMPLE.map(Value::from))
    }

    /// A required object, whose own fields are described under its name.
    pub(crate) fn object<T: ToSchema>() -> Self {
        let mut field = Self::new(Ref::from_schema_name(T::name()).into());
        field.referred.push((T::name().into(), T::schema()));
        T::schemas(&mut field.referred);
        field
    }

    /// A list of such values.
    pub(crate) fn list(mut self) -> Self {
        self.schema = Array::new(self.schema).into();
        self
    }

    /// The field may be absent or null.
    pub(crate) const fn optional(mut self) -> Self {
        (self.is_required, self.is_nullable) = (false, true);
        self
    }

    /// For a field whose type is an `Option` only because it has no default. The handler or the
    /// reader of the body refuses a request without it.
    pub(crate) const fn required(mut self) -> Self {
        (self.is_required, self.is_nullable) = (true, false);
        self
    }

    /// For an optional field that responses share, and in which it is never null.
    pub(crate) const fn not_null(mut self) -> Self {
        self.is_nullable = false;
        self
    }

    /// Leaves out a field that is only read in order to refuse it.
    pub(crate) const fn ignore(mut self) -> Self {
        self.is_ignored = true;
        self
    }

    /// Replaces the schema of a field whose type does not tell what clients write.
    pub(crate) fn like(self, other: Self) -> Self {
        other
    }

    pub(crate) fn example(mut self, example: impl Into<Value>) -> Self {
        match &mut self.schema {
            RefOr::T(Schema::Object(value)) => value.example = Some(example.into()),
            RefOr::T(Schema::Array(list)) => list.example = Some(example.into()),
            _ => {}
        }
        self
    }

    pub(crate) fn max_length(self, characters: usize) -> Self {
        self.change_value(|text| text.max_length = Some(characters))
    }

    pub(crate) fn minimum(self, number: u32) -> Self {
        self.change_value(|value| value.minimum = Some(number.into()))
    }

    pub(crate) fn maximum(self, number: u32) -> Self {
        self.change_value(|value| value.maximum = Some(number.into()))
    }

    pub(crate) fn min_items(self, count: usize) -> Self {
        self.change_list(|list| list.min_items = Some(count))
    }

    pub(crate) fn max_items(self, count: usize) -> Self {
        self.change_list(|list| list.max_items = Some(count))
    }

    fn change_value(mut self, change: impl FnOnce(&mut Object)) -> Self {
        if let RefOr::T(Schema::Object(value)) = &mut self.schema {
            change(value);
        }
        self
    }

    fn change_list(mut self, change: impl FnOnce(&mut Array)) -> Self {
        if let RefOr::T(Schema::Array(list)) = &mut self.schema {
            change(list);
        }
        self
    }

    /// Returns the complete schema of the field, in the form that utoipa derives for responses.
    fn into_property(mut self, description: Option<String>) -> RefOr<Schema> {
        let (kind, own_description) = match &mut self.schema {
            RefOr::T(Schema::Object(value)) => (&mut value.schema_type, &mut value.description),
            RefOr::T(Schema::Array(list)) => (&mut list.schema_type, &mut list.description),
            RefOr::T(_) => return self.schema,
            RefOr::Ref(reference) => {
                reference.description = description.unwrap_or_default();
                if !self.is_nullable {
                    return self.schema;
                }
                let null = Object::with_type(Type::Null);
                return OneOfBuilder::new().item(self.schema).item(null).into();
            }
        };
        *own_description = description;
        if let (SchemaType::Type(one), true) = (&*kind, self.is_nullable) {
            *kind = SchemaType::Array(vec![one.clone(), Type::Null]);
        }
        self.schema
    }
}

impl std::fmt::Debug for FieldSchema {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("FieldSchema")
    }
}

/// Returns the schema of an object. `comment` has the lines of the comment on its type.
pub(crate) fn object_schema(
    comment: &[&str],
    example: Option<Value>,
    fields: Vec<DescribedField>,
) -> RefOr<Schema> {
    let mut object = Object::new();
    (object.description, object.example) = (description(comment), example);
    for (name, comment, field) in fields {
        if field.is_ignored {
            continue;
        }
        if field.is_required {
            object.required.push(name.to_owned());
        }
        let property = field.into_property(description(comment));
        object.properties.insert(name.to_owned(), property);
    }
    object.into()
}

/// Returns the named schemas to which the fields of an object refer.
pub(crate) fn referred_schemas(fields: Vec<DescribedField>) -> Schemas {
    let fields = fields.into_iter();
    fields.flat_map(|(_, _, field)| field.referred).collect()
}

fn description(comment: &[&str]) -> Option<String> {
    let lines = comment
        .iter()
        .map(|line| line.strip_prefix(' ').unwrap_or(line));
    (!comment.is_empty()).then(|| Vec::from_iter(lines).join("\n"))
}
