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
///         class: NoTimeout,                     (default: Ordinary)
///         repeatable: true,                     (a POST without an Idempotency-Key)
///         audit: KeyRotated,                    (or a reason, such as `no_audit: Message`)
///         path: [id: u64 = "The id of the key"],
///         query: [ids: String = "Ids of messages" (required)(example "1,2")],
///         body: Rotation (example "{}"),        (JSON)
///         upload: [Content::file("text/csv")] = "What the file is",
///         returns: ApiKey,
///         reference: "API keys" [200 = "The key.", 202 as (Content::json::<Done>()) = "Soon."],
///     }
/// }
/// ```
///
/// Only the name, `access` and `returns` are required, and `audit` or `no_audit` unless the method
/// is GET. `reference` has the tag and the statuses in the API reference. Routes of the operations
/// API have none.
macro_rules! routes {
    ($(
        $(#[doc = $line:literal])+
        $route:ident {
            $name:ident: $method:ident $path:literal,
            access: $access:expr,
            $(class: $class:ident,)?
            $(repeatable: $repeatable:literal,)?
            $(audit: $action:ident,)?
            $(no_audit: $reason:ident,)?
            $(path: [$($segment:ident: $segment_type:ty = $about_segment:tt
                $(($($segment_detail:tt)+))*),+ $(,)?],)?
            $(query: [$($filter:ident: $filter_type:ty = $about_filter:tt
                $(($($filter_detail:tt)+))*),+ $(,)?],)?
            $(body: $body:ident $(<$lifetime:lifetime>)? $((example $example:literal))?,)?
            $(upload: [$($upload:expr),+ $(,)?] $(= $about_upload:expr)?,)?
            returns: $data:ident $(<$entry:ident>)?,
            $(reference: $tag:literal [$($successes:tt)+],)?
        }
    )+) => {
        $(
            $(#[doc = $line])+
            #[derive(Debug)]
            pub enum $route {}

            impl $crate::route::Route for $route {
                type Data = $data$(<$entry>)?;

                const INFO: &'static $crate::route::RouteInfo = {
                    // A static is compiled once, here. A constant would be compiled again, with all
                    // its schemas, in each crate that names it.
                    static INFO: $crate::route::RouteInfo = $crate::route::RouteInfo {
                        name: stringify!($name),
                        method: http::Method::$method,
                        path: $path,
                        access: $access,
                        class: $crate::route::routes!(
                            @first $(($crate::route::RouteClass::$class))?
                            ($crate::route::RouteClass::Ordinary)
                        ),
                        audit: $crate::route::routes!(@audit $method [$($action)?] [$($reason)?]),
                        description: $crate::route::routes!(
                            @description [$($tag [$($successes)+])?] ($data $($entry)?)
                            lines: &[$($line),+],
                            path: &[$($($crate::route::routes!(
                                @parameter $segment $segment_type, $about_segment
                                $(($($segment_detail)+))*
                            )),+)?],
                            query: &[$($($crate::route::routes!(
                                @parameter $filter $filter_type, $about_filter
                                $(($($filter_detail)+))*
                            )),+)?],
                            body: &[
                                $($crate::route::Content::json::<$body$(<$lifetime>)?>()
                                    $(.example($example))?)?
                                $($($upload),+)?
                            ],
                            about_body: $crate::route::routes!(
                                @first $($((Some($about_upload)))?)? (None)
                            ),
                            is_repeatable: $crate::route::routes!(@first $(($repeatable))? (false)),
                        ),
                    };
                    &INFO
                };
            }

            $crate::route::routes!(@call $route [$($($segment)+)?] $($body$(<$lifetime>)?)?);

            $(impl $crate::route::Call<$route> {
                $(pub fn $filter(self, value: impl serde::Serialize) -> Self {
                    self.with_parameter(stringify!($filter), value)
                })+
            })?
        )+

        pub const ROUTES: &[&$crate::route::RouteInfo] =
            &[$(<$route as $crate::route::Route>::INFO),+];
    };
    (@first ($value:expr) $($others:tt)*) => {
        $value
    };
    (@audit $method:ident [$action:ident] []) => {
        $crate::route::Audit::Action($crate::words::AuditAction::$action)
    };
    (@audit $method:ident [] [$reason:ident]) => {
        $crate::route::Audit::$reason
    };
    (@audit GET [] []) => {
        $crate::route::Audit::ChangesNothing
    };
    (@audit $($other:tt)+) => {
        compile_error!("this route needs either `audit` or `no_audit`")
    };
    (@call $route:ident [$($segment:ident)*]) => {
        impl $route {
            pub fn call($($segment: impl std::fmt::Display),*) -> $crate::route::Call<Self> {
                $crate::route::Call::new(&[$(&$segment),*], None)
            }
        }
    };
    (@call $route:ident [$($segment:ident)*] $body:ty) => {
        impl $route {
            pub fn call(
                $($segment: impl std::fmt::Display,)*
                body: $crate::route::Fields<$body>,
            ) -> $crate::route::Call<Self> {
                $crate::route::Call::new(&[$(&$segment),*], Some(body.into_json()))
            }
        }
    };
    (@parameter $name:ident $type:ty, $about:tt $(($detail:ident $($value:literal)?))*) => {
        $crate::route::Parameter::of::<$type>(stringify!($name), $about)$(.$detail($($value)?))*
    };
    (@description [] $($unused:tt)+) => {
        None
    };
    (
        @description [$tag:literal [$($status:literal $(as $own:tt)? = $about:tt),+ $(,)?]]
        $data:tt $($fields:tt)+
    ) => {
        Some($crate::route::Description {
            tag: $tag,
            successes: &[$($crate::route::Success {
                status: $status,
                about: $about,
                content: $crate::route::routes!(@content $data $($own)?),
            }),+],
            $($fields)+
        })
    };
    (@content $data:tt ($own:expr)) => {
        $own
    };
    (@content (Nothing)) => {
        $crate::route::Content::json::<$crate::envelope::Done>()
    };
    (@content ($data:ident)) => {
        $crate::route::Content::data::<$data>()
    };
    (@content ($list:ident $entry:ident)) => {
        $crate::route::Content::data_of_many::<$list<$entry>, $entry>()
    };
}

pub(crate) use routes;
