//! The parts of a route's declaration that only the OpenAPI documents need.

use utoipa::__dev::ComposeSchema;
use utoipa::openapi::{Ref, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::{PathId, about};
use crate::envelope::Data;
use crate::validate::typed::FromValue;

/// Named schemas, to which others refer.
pub type Schemas = Vec<(String, RefOr<Schema>)>;

#[derive(Debug)]
pub struct Description {
    /// Lines of the comment. The first paragraph is the summary.
    pub lines: &'static [&'static str],
    pub tag: &'static str,
    pub path: &'static [Parameter],
    /// Whether the query begins with the parameters of [`Parameter::PAGING`].
    pub is_paged: bool,
    pub query: &'static [Parameter],
    /// The forms that the body may have. Empty if the route takes none.
    pub body: &'static [Content],
    pub about_body: Option<&'static str>,
    pub successes: &'static [Success],
    /// Whether a repetition of a POST changes nothing, so that it needs no `Idempotency-Key`.
    pub is_repeatable: bool,
}

/// A parameter of the path or the query.
#[derive(Debug)]
pub struct Parameter {
    pub name: &'static str,
    pub about: &'static str,
    pub schema: fn() -> RefOr<Schema>,
    /// A value that works on a new node.
    pub example: Option<&'static str>,
    /// Whether a query must have it. A path always has its parameters.
    pub is_required: bool,
}

/// A status of a successful response.
#[derive(Debug)]
pub struct Success {
    pub status: u16,
    pub about: &'static str,
    pub content: Content,
}

/// A body of a request or a response.
#[derive(Debug)]
pub struct Content {
    pub media_type: &'static str,
    /// Returns the schema or a reference, and adds the schemas to which it refers.
    pub schema: fn(&mut Schemas) -> RefOr<Schema>,
    /// A body that works on a new node, if the schema has no example.
    pub example: Option<&'static str>,
}

impl Parameter {
    pub const PAGING: &[Self] = &[
        Self::new("page", about::PAGE, u64::schema),
        Self::new("per_page", about::PER_PAGE, u64::schema),
        Self::new("cursor", about::CURSOR, String::schema),
    ];

    pub(crate) const fn in_path<T: PathId>(name: &'static str) -> Self {
        Self::new(name, T::ABOUT, T::path_schema)
    }

    pub(crate) const fn in_query<T: FromValue>(name: &'static str, about: &'static str) -> Self {
        Self::new(name, about, T::value_schema)
    }

    pub(crate) const fn about(mut self, about: &'static str) -> Self {
        self.about = about;
        self
    }

    const fn new(name: &'static str, about: &'static str, schema: fn() -> RefOr<Schema>) -> Self {
        Self {
            name,
            about,
            schema,
            example: None,
            is_required: false,
        }
    }

    pub(crate) const fn example(mut self, example: &'static str) -> Self {
        self.example = Some(example);
        self
    }

    pub(crate) const fn required(mut self) -> Self {
        self.is_required = true;
        self
    }
}

impl Content {
    pub const JSON: &str = "application/json";

    pub const fn json<T: ToSchema>() -> Self {
        Self::new(Self::JSON, refer::<T>)
    }

    /// A successful response whose `data` is a `T`.
    pub(crate) const fn data<T: ToSchema>() -> Self {
        Self::new(Self::JSON, |schemas| {
            refer::<T>(schemas);
            envelope(&T::name(), T::schema(), schemas)
        })
    }

    /// Like [`data`](Self::data), for a list or a page `L` of `T`.
    pub(crate) const fn data_of_many<L: ToSchema + ComposeSchema, T: ToSchema>() -> Self {
        Self::new(Self::JSON, |schemas| {
            refer::<T>(schemas);
            L::schemas(schemas);
            let name = format!("{}_{}", L::name(), T::name());
            envelope(&name, L::compose(vec![T::schema()]), schemas)
        })
    }

    pub(crate) const fn form<T: ToSchema>() -> Self {
        Self::new("multipart/form-data", refer::<T>)
    }

    pub(crate) const fn file(media_type: &'static str) -> Self {
        Self::new(media_type, |_| String::schema())
    }

    pub(crate) const fn example(mut self, example: &'static str) -> Self {
        self.example = Some(example);
        self
    }

    const fn new(media_type: &'static str, schema: fn(&mut Schemas) -> RefOr<Schema>) -> Self {
        Self {
            media_type,
            schema,
            example: None,
        }
    }
}

fn refer<T: ToSchema>(schemas: &mut Schemas) -> RefOr<Schema> {
    schemas.push((T::name().into(), T::schema()));
    T::schemas(schemas);
    Ref::from_schema_name(T::name()).into()
}

/// Adds the schema of a successful response with a copy of `data` in it, under the name that utoipa
/// gives to a generic type. `ComposeSchema` is the trait with which its own macros fill such types.
fn envelope(name: &str, data: RefOr<Schema>, schemas: &mut Schemas) -> RefOr<Schema> {
    let name = format!("Data_{name}");
    schemas.push((name.clone(), Data::<String>::compose(vec![data])));
    Ref::from_schema_name(name).into()
}
