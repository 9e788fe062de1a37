//! Schemas for the types whose derived schema would be wrong.

use utoipa::openapi::schema::{ObjectBuilder, SchemaFormat, SchemaType, Type};
use utoipa::openapi::{RefOr, Schema};

/// Gives a type the schema of a string with a `format`: that of a time, or the name of an enum.
macro_rules! text_schema {
    ($type:ty, $format:expr) => {
        impl utoipa::PartialSchema for $type {
            fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
                $crate::schema::text($format)
            }
        }

        impl utoipa::ToSchema for $type {}
    };
}

/// Gives a response the schema of the request that has the same fields. The request is the one that
/// is described, because it has limits and optional fields.
macro_rules! same_schema {
    ($response:ty, $request:ty) => {
        impl utoipa::PartialSchema for $response {
            fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
                <$request as utoipa::PartialSchema>::schema()
            }
        }

        impl utoipa::ToSchema for $response {
            fn schemas(schemas: &mut $crate::route::Schemas) {
                <$request>::schemas(schemas);
            }
        }
    };
}

pub(crate) use {same_schema, text_schema};

pub(crate) fn text(format: &str) -> RefOr<Schema> {
    let format = SchemaFormat::Custom(format.to_owned());
    let schema = ObjectBuilder::new().schema_type(Type::String);
    schema.format(Some(format)).into()
}

/// Returns the schema that allows any JSON value.
pub(crate) fn any_value() -> RefOr<Schema> {
    ObjectBuilder::new()
        .schema_type(SchemaType::AnyValue)
        .into()
}
