//! The macro that declares routes.

/// Declares routes. Each becomes a type that implements [`Route`](super::Route), with a function
/// `call` for clients. `ROUTES` lists them.
///
/// ```text
/// routes! {
///     /// The summary in the API reference.
///     ///
///     /// Its description.
///     RotateApiKey {
///         rotate_api_key: POST "/api-keys/{id}/rotate",
///         access: User(Admin),
///         audit: KeyRotated,
///         path: [id: KeyId],
///         body: Rotation,
///         returns: ApiKey,
///         message: "API key rotated",
///         reference: "API keys" [200 = "The key.", 202 as (Content::json::<Done>()) = "Soon."],
///     }
/// }
/// ```
///
/// The keys must have the order of this table. Only the first line, `access` and `returns` are
/// required, and `audit` or `no_audit` unless the method is GET.
///
/// | key | meaning |
/// |---|---|
/// | `access: User(Admin)` | Who may call the route: an [`Access`](super::Access). |
/// | `class: NoTimeout` | A [`RouteClass`](super::RouteClass). The default is `Ordinary`. |
/// | `timing: OfMessage` | The route sends or schedules, and has this [`Timing`](crate::validate::Timing). |
/// | `adds_data: true` | A disk that is nearly full refuses the route. See [`RouteInfo`](super::RouteInfo). |
/// | `repeatable: true` | Repeating this POST changes nothing, so it has no `Idempotency-Key`. |
/// | `audit: KeyRotated` | The action in the audit log. |
/// | `no_audit: Message` | Why there is none: an [`Audit`](super::Audit). |
/// | `path: [id: KeyId]` | Each type is a [`PathId`](super::PathId). `= "…"` replaces its description. |
/// | `paged_by: Position` | Adds `page`, `per_page` and `cursor`: a [`PageKey`](crate::page::PageKey). |
/// | `query: [from: Day = "…"]` | Each type is a `FromValue`. The handler gets an `Option` of it. |
/// | `query_rule: \|query, form\| …` | Checks parameters against each other, after all are read. |
/// | `body: Rotation` | A type of `request_body!`, sent as JSON. |
/// | `body_kind: OptionalJson` | A [`BodyKind`](super::BodyKind). The default for a `body` is `Json`. |
/// | `read_with: read_strictly` | Replaces the body's own `read`. `serde` uses its `Deserialize`. |
/// | `upload: [Content::file("text/csv")] = "…"` | The forms of a body that the handler streams. |
/// | `returns: ApiKey` | The `data` of the response. |
/// | `status: 201` | The status of a success. The default is the first in `reference`, or 200. |
/// | `message: "…"` | The `message` of a success. |
/// | `reference: "Tag" [200 = "…"]` | Tag and statuses in the API reference, if it has the route. |
///
/// `(example "…")` may follow a parameter or a body. `(required)` marks a parameter of the query as
/// required in the API reference; the handler refuses a request without it. A description that is
/// not a literal needs parentheses, as in `= (about::CURSOR)`.
macro_rules! routes {
    ($(
        $(#[doc = $line:literal])+
        $route:ident {
            $name:ident: $method:ident $path:literal,
            access: $access:expr,
            $(class: $class:ident,)?
            $(timing: $timing:ident,)?
            $(adds_data: $adds_data:literal,)?
            $(repeatable: $repeatable:literal,)?
            $(audit: $action:ident,)?
            $(no_audit: $reason:ident,)?
            $(path: [$(
                $segment:ident: $segment_type:ident $(= $about_segment:tt)?
                $((example $segment_example:literal))?
            ),+ $(,)?],)?
            $(paged_by: $page_key:ty,)?
            $(query: [$(
                $filter:ident: $filter_type:ty = $about_filter:tt $(($($filter_detail:tt)+))*
            ),+ $(,)?],)?
            $(query_rule: $query_rule:expr,)?
            $(
                body: $body:ident $(<$lifetime:lifetime>)? $((example $example:literal))?,
                $(body_kind: $body_kind:ident,)?
                $(read_with: $reader:ident,)?
            )?
            $(upload: [$($upload:expr),+ $(,)?] $(= $about_upload:expr)?,)?
            returns: $data:ident $(<$entry:ident>)?,
            $(status: $status:literal,)?
            $(message: $message:literal,)?
            $(reference: $tag:literal [$first_status:literal $($successes:tt)+],)?
        }
    )+) => {
        $(
            $(#[doc = $line])+
            #[derive(Debug)]
            pub enum $route {}

            // The block gives each route its own `Query` and `INFO`.
            const _: () = {
                use $crate::route::{self, routes};

                routes!(
                    @query $route [$($page_key)?] [$($query_rule)?] $($($filter: $filter_type,)+)?
                );

                impl route::Route for $route {
                    type Id = routes!(@id $($($segment_type)+)?);
                    type Query = Query;
                    type Data = $data$(<$entry>)?;

                    const INFO: &'static route::RouteInfo = &INFO;
                }

                $(impl route::BodyRoute for $route {
                    type Body<'a> = $body$(<$lifetime>)?;

                    fn read_body(bytes: &[u8]) -> $crate::validate::ReadBody<Self::Body<'_>> {
                        routes!(@read bytes $body $($reader)?)
                    }
                })?

                routes!(@call $route [$($($segment)+)?] $($body)?);

                // A static is compiled once, here. A constant would be compiled again, with all its
                // schemas, in each crate that names it.
                static INFO: route::RouteInfo = route::RouteInfo {
                    name: stringify!($name),
                    method: http::Method::$method,
                    path: $path,
                    access: $access,
                    class: routes!(
                        @first $((route::RouteClass::$class))? (route::RouteClass::Ordinary)
                    ),
                    timing: routes!(@first $((Some($crate::validate::Timing::$timing)))? (None)),
                    adds_data: routes!(@first $(($adds_data))? (false)),
                    audit: routes!(@audit $method [$($action)?] [$($reason)?]),
                    body: routes!(@body_kind $($body $($body_kind)?)?),
                    status: routes!(@first $(($status))? $(($first_status))? (200)),
                    message: routes!(@first $((Some($message)))? (None)),
                    description: routes!(
                        @description [$($tag [$first_status $($successes)+])?] ($data $($entry)?)
                        lines: &[$($line),+],
                        path: &[$($(
                            routes!(@segment $segment $segment_type $(, $about_segment)?)
                                $(.example($segment_example))?
                        ),+)?],
                        is_paged: routes!(@is_given $($page_key)?),
                        query: &[$($(routes!(
                            @parameter $filter $filter_type, $about_filter $(($($filter_detail)+))*
                        )),+)?],
                        body: &[
                            $(route::Content::json::<routes!(@body $route $body)>()
                                $(.example($example))?)?
                            $($($upload),+)?
                        ],
                        about_body: routes!(@first $($((Some($about_upload)))?)? (None)),
                        is_repeatable: routes!(@first $(($repeatable))? (false)),
                    ),
                };
            };
        )+

        pub const ROUTES: &[&$crate::route::RouteInfo] =
            &[$(<$route as $crate::route::Route>::INFO),+];
    };

    (@first ($value:expr) $($others:tt)*) => { $value };

    (@is_given) => { false };
    (@is_given $value:ty) => { true };

    (@id $one:ident) => { $one };
    (@id $($several:ident)*) => { ($($several,)*) };

    (@audit $method:ident [$action:ident] []) => {
        route::Audit::Action($crate::words::AuditAction::$action)
    };
    (@audit $method:ident [] [$reason:ident]) => { route::Audit::$reason };
    (@audit GET [] []) => { route::Audit::ChangesNothing };
    (@audit $($other:tt)+) => { compile_error!("this route needs either `audit` or `no_audit`") };

    (@query $route:ident [] []) => { type Query = (); };
    (@query $route:ident [$($page_key:ty)?] [$($rule:expr)?] $($filter:ident: $type:ty,)*) => {
        #[derive(Debug)]
        pub struct Query {
            $(pub page: $crate::page::PageQuery<$page_key>,)?
            $(pub $filter: Option<$type>,)*
        }

        impl route::FromQuery for Query {
            fn read(form: &mut $crate::validate::ObjectReader<'_, '_>) -> Self {
                let query = Self {
                    $(page: $crate::page::PageQuery::<$page_key>::read(form),)?
                    $($filter: form.parameter(stringify!($filter)),)*
                };
                $(route::apply_rule(&query, form, $rule);)?
                query
            }
        }

        impl route::Call<$route> {
            $(routes!(@setters $page_key: page per_page cursor);)?
            $(routes!(@setters $type: $filter);)*
        }
    };

    (@setters $type:ty: $($name:ident)+) => {
        $(pub fn $name(self, value: impl serde::Serialize) -> Self {
            self.with_parameter(stringify!($name), value)
        })+
    };

    (@body $route:ident $body:ident) => { <$route as route::BodyRoute>::Body<'static> };

    (@body_kind) => { route::BodyKind::Unread };
    (@body_kind $body:ident) => { route::BodyKind::Json };
    (@body_kind $body:ident $kind:ident) => { route::BodyKind::$kind };

    (@read $bytes:ident $body:ident) => {
        $crate::validate::timed_body($bytes, INFO.timing, $body::read)
    };
    (@read $bytes:ident $body:ident serde) => { $crate::validate::deserialize_body($bytes) };
    (@read $bytes:ident $body:ident $reader:ident) => {
        $crate::validate::timed_body($bytes, INFO.timing, $reader)
    };

    (@call $route:ident [$($segment:ident)*] $($body:ident)?) => {
        impl $route {
            pub fn call(
                $($segment: impl std::fmt::Display,)*
                $(body: route::Fields<routes!(@body $route $body)>,)?
            ) -> route::Call<Self> {
                let json = routes!(@first $((Some(routes!(@json body $body))))? (None));
                route::Call::new(&[$(&$segment),*], json)
            }
        }
    };
    (@json $fields:ident $body:ident) => { $fields.into_json() };

    (@segment $name:ident $type:ty $(, $about:expr)?) => {
        route::Parameter::in_path::<$type>(stringify!($name))$(.about($about))?
    };

    (@parameter $name:ident $type:ty, $about:tt $(($detail:ident $($value:literal)?))*) => {
        route::Parameter::in_query::<$type>(stringify!($name), $about)$(.$detail($($value)?))*
    };

    (@description [] $($unused:tt)+) => { None };
    (
        @description [$tag:literal [$($status:literal $(as $own:tt)? = $about:tt),+ $(,)?]]
        $data:tt $($fields:tt)+
    ) => {
        Some(route::Description {
            tag: $tag,
            successes: &[$(route::Success {
                status: $status,
                about: $about,
                content: routes!(@content $data $($own)?),
            }),+],
            $($fields)+
        })
    };

    (@content $data:tt ($own:expr)) => { $own };
    (@content (Nothing)) => { route::Content::json::<$crate::envelope::Done>() };
    (@content ($data:ident)) => { route::Content::data::<$data>() };
    (@content ($list:ident $entry:ident)) => {
        route::Content::data_of_many::<$list<$entry>, $entry>()
    };
}

pub(crate) use routes;
