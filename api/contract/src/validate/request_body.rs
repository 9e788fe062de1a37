//! The macro that defines the objects of request bodies.

/// Defines an object of a request body: its type, its function `read`, its schema in the OpenAPI
/// documents, and `T::fields()`, with which a client writes it.
///
/// ```text
/// request_body! {
///     /// The description of the object.
///     #[schema(example = json!({ "name": "Shop" }))]
///     #[schema(as = NameInTheDocuments)]
///     pub struct NewLabel {
///         /// The description of the field.
///         name: Text<1, 255>,
///         #[schema(example = "SA")]
///         country: Option<Country>,
///         row_id as "rowId": Option<String>,
///     }
/// }
/// ```
///
/// The type of a field decides how the field is checked, whether it is required, and its schema.
/// `#[schema(…)]` on a field calls methods of [`FieldSchema`](super::FieldSchema). `as "rowId"`
/// gives a field another name in JSON. An object with a lifetime can have
/// [`Unread`](super::unread::Unread) fields, but cannot be nested in another object.
macro_rules! request_body {
    (
        $(#[doc = $line:literal])*
        $(#[schema(example = json!($example:tt))])?
        $(#[schema(as = $schema_name:ident)])?
        $visible:vis struct $name:ident $(<$body:lifetime>)? {$(
            $(#[doc = $field_line:literal])*
            $(#[schema($($detail:ident $(= $value:expr)?),+)])?
            $field:ident $(as $json:literal)?: $type:ty,
        )*}
    ) => {
        $(#[doc = $line])*
        #[derive(Debug, Default)]
        $visible struct $name<$($body)?> {
            $($(#[doc = $field_line])* $visible $field: $type,)*
        }

        // The block keeps these imports away from the module of the caller.
        const _: () = {
            use $crate::route::{Fields, Schemas};
            use $crate::validate::{ObjectReader, field_schema, request_body, unread};

            impl<$($body)?> $name<$($body)?> {
                /// Returns the object for a client to fill.
                $visible fn fields() -> Fields<Self> {
                    Fields::new()
                }

                /// Reports invalid fields and replaces them by defaults.
                $visible fn read(form: &mut request_body!(@reader $($body)?)) -> Self {
                    Self {
                        $($field: unread::FromBorrowed::take(
                            form,
                            request_body!(@name $field $($json)?),
                        ),)*
                    }
                }

                fn described_fields() -> Vec<field_schema::DescribedField> {
                    vec![$((
                        request_body!(@name $field $($json)?),
                        &[$($field_line),*],
                        <$type as unread::FromBorrowed<'_>>::describe()
                            $($(.$detail($($value)?))+)?,
                    )),*]
                }
            }

            impl<$($body)?> Fields<$name<$($body)?>> {
                $($visible fn $field(self, value: impl serde::Serialize) -> Self {
                    self.with(request_body!(@name $field $($json)?), value)
                })*
            }

            impl<$($body)?> utoipa::PartialSchema for $name<$($body)?> {
                fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
                    let example = request_body!(@example $($example)?);
                    field_schema::object_schema(&[$($line),*], example, Self::described_fields())
                }
            }

            impl<$($body)?> utoipa::ToSchema for $name<$($body)?> {
                $(fn name() -> std::borrow::Cow<'static, str> {
                    stringify!($schema_name).into()
                })?

                fn schemas(schemas: &mut Schemas) {
                    schemas.extend(field_schema::referred_schemas(Self::described_fields()));
                }
            }

            request_body!(@nestable $name $($body)?);
        };
    };

    (@nestable $name:ident $body:lifetime) => {};
    (@nestable $name:ident) => {
        impl $crate::validate::typed::FromObject for $name {
            fn read(form: &mut ObjectReader<'_, '_>) -> Self {
                // This is the type's own function, not that of the trait.
                Self::read(form)
            }
        }

        impl $crate::validate::typed::FromMember for Option<$name> {
            fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
                form.nested(name, $name::read)
            }

            fn describe() -> field_schema::FieldSchema {
                field_schema::FieldSchema::object::<$name>().optional()
            }
        }
    };

    (@reader) => { ObjectReader<'_, '_> };
    (@reader $body:lifetime) => { ObjectReader<'_, $body> };

    (@example) => { None };
    (@example $example:tt) => { Some(serde_json::json!($example)) };

    // In Rust, a field whose name is a keyword is written like `r#type`.
    (@name r#type) => { "type" };
    (@name $field:ident) => { stringify!($field) };
    (@name $field:ident $json:literal) => { $json };
}

pub(crate) use request_body;
