//! Declaration of a route: where it is, who may call it, and what it takes and returns.
//!
//! The router, the checks of permissions and roles, the OpenAPI documents and the calls of the
//! typed client all follow from this one declaration. [`routes!`] has its syntax.

use http::{HeaderName, Method};
use serde::de::DeserializeOwned;
use zajil_model::access::{Permission, Role};

use crate::validate::{ReadBody, Timing};
use crate::words::AuditAction;

pub(crate) mod about;
mod call;
mod declare;
mod description;
mod fields;
mod parameters;

pub use call::{Call, encoded};
pub(crate) use declare::routes;
pub use description::{Content, Description, Parameter, Schemas, Success};
pub use fields::Fields;
pub(crate) use parameters::apply_rule;
pub use parameters::{FromPath, FromQuery, PathId};

/// Start of the paths of the Integration API.
pub const INTEGRATION: &str = "/integration/v1";

/// A header with which the command line says that a person has typed a request that has an API key.
/// The request then gets the checks against slips that the console has.
pub const INTERACTIVE: HeaderName = HeaderName::from_static("x-interactive");

/// A header with the id or name of the account in which the operator, or a user who manages all
/// accounts, acts. Other users may name only their own account.
pub const ACCOUNT: HeaderName = HeaderName::from_static("x-account");

/// Start of the paths of the Dashboard API.
pub const DASHBOARD: &str = "/api/v1/dashboard";

/// Start of the paths of the operations API, which has an address of its own.
pub const OPERATIONS: &str = "";

/// Start of the paths in the format of Meta's Graph API.
pub const GRAPH: &str = "/graph";

/// A type that stands for one route.
pub trait Route: Send + Sync + 'static {
    /// The parameter of the path, a pair if it has two, or `()`.
    type Id: FromPath;

    /// A struct with a field for each parameter of the query, or `()`.
    type Query: FromQuery;

    /// The field `data` of a successful response.
    type Data;

    const INFO: &'static RouteInfo;
}

/// A route that takes a JSON body.
pub trait BodyRoute: Route {
    /// The lifetime is that of the bytes, from which a body may borrow.
    type Body<'a>;

    fn read_body(bytes: &[u8]) -> ReadBody<Self::Body<'_>>;
}

/// A route whose response a client reads as JSON.
pub trait JsonRoute: Route<Data: DeserializeOwned + Send> {}

impl<R: Route<Data: DeserializeOwned + Send>> JsonRoute for R {}

/// The `Data` of a route whose response has only a message.
pub type Nothing = ();

/// The `Data` of a route whose response is not in the usual envelope, such as a CSV file.
#[derive(Debug)]
pub enum File {}

#[derive(Debug)]
pub struct RouteInfo {
    /// The `operationId` in the OpenAPI documents.
    pub name: &'static str,
    pub method: Method,
    /// Path below the root of each API that has the route.
    pub path: &'static str,
    pub access: Access,
    pub class: RouteClass,
    /// Set if the route sends or schedules messages, or lets waiting ones leave.
    pub timing: Option<Timing>,
    /// Whether the route writes much, or programs call it for each entry of a list. It is then
    /// refused while the disk is nearly full, before it stores anything. Sends are refused later
    /// instead, so that a repeated request still gets its stored response.
    pub adds_data: bool,
    pub audit: Audit,
    pub body: BodyKind,
    /// The status of a success, unless the handler has a reason for another.
    pub status: u16,
    /// The `message` of a success, unless the handler has a reason for another.
    pub message: Option<&'static str>,
    /// `None` if the route is in no OpenAPI document.
    pub description: Option<Description>,
}

/// How the body of a request is received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BodyKind {
    /// The route has no body, or its handler reads an upload while it arrives.
    Unread,
    /// JSON. The Integration API also takes the same fields as a form.
    Json,
    /// Like `Json`, with the larger size limit of a bulk.
    BulkJson,
    /// Like `Json`, with any `Content-Type`. An empty body and `null` stand for an empty object.
    OptionalJson,
}

/// The action of a route in the audit log, or why it has none.
#[derive(Debug, PartialEq, Eq)]
pub enum Audit {
    Action(AuditAction),
    /// It reads, or renews a copy of what a channel knows.
    ChangesNothing,
    /// It concerns single messages, of which there are thousands a second.
    Message,
    /// Programs store contacts and files as often as messages, and a draft is saved while somebody
    /// types. Each record has its own time.
    Routine,
    /// It concerns a node, and so no account.
    Node,
}

/// Who may call a route. This also decides which APIs have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// An API key in the Integration API.
    Key(Grant),
    /// In the Dashboard API, the operator, or a user with at least this role. A viewer reads, a
    /// sender also writes to people, and an admin manages the account. Reading keys, webhooks and a
    /// pairing code is for admins, because they give or reveal access.
    User(Role),
    /// Both of the above.
    KeyOrUser(Grant, Role),
    /// In the Dashboard API, the operator, or a user who manages all accounts and has at least this
    /// role. The route belongs to no account.
    Manager(Role),
    /// An API key as the access token, in Meta's format.
    Graph(Grant),
    /// Anybody, in the Dashboard API.
    Login,
    /// The operator's token, in the operations API.
    Operator,
    /// Anybody who reaches the operations API, such as a health check.
    Probe,
}

/// Permissions that an API key needs for a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The key needs one of these. An empty list allows every key.
    pub any_of: &'static [Permission],
    /// The key needs this one, too.
    pub also: Option<Permission>,
    /// Whether the route concerns all numbers, and so refuses keys that are limited to some.
    pub all_instances: bool,
}

/// Time limit of the requests of a route, and their treatment under overload.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RouteClass {
    /// A request ends after `api.request_timeout`.
    #[default]
    Ordinary,
    /// Like `Ordinary`, for requests that accept messages for sending. Under overload, the engine
    /// refuses these requests first.
    AcceptsMessages,
    /// Requests have no time limit, because their duration depends on the amount of data. Uploads
    /// still need a minimum rate.
    NoTimeout,
}

impl Access {
    /// Returns the start of the route's path in each API that has it.
    pub const fn roots(self) -> &'static [&'static str] {
        match self {
            Self::Key(_) => &[INTEGRATION],
            Self::Graph(_) => &[GRAPH],
            Self::User(_) | Self::Manager(_) | Self::Login => &[DASHBOARD],
            Self::KeyOrUser(..) => &[INTEGRATION, DASHBOARD],
            Self::Operator | Self::Probe => &[OPERATIONS],
        }
    }

    /// Returns `None` if no API key can call the route.
    pub const fn grant(self) -> Option<Grant> {
        match self {
            Self::Key(grant) | Self::Graph(grant) | Self::KeyOrUser(grant, _) => Some(grant),
            Self::User(_) | Self::Manager(_) | Self::Login | Self::Operator | Self::Probe => None,
        }
    }

    /// Returns the lowest role, or `None` if the route needs no session.
    pub const fn role(self) -> Option<Role> {
        match self {
            Self::User(role) | Self::KeyOrUser(_, role) | Self::Manager(role) => Some(role),
            Self::Key(_) | Self::Graph(_) | Self::Login | Self::Operator | Self::Probe => None,
        }
    }
}

impl Grant {
    pub const ANY_KEY: Self = Self::any_of(&[]);
    pub const SEND: Self = Self::any_of(&[Permission::SendMessage]);
    pub const READ: Self = Self::any_of(&[Permission::ReadMessages]);
    pub const SEND_OR_READ: Self =
        Self::any_of(&[Permission::SendMessage, Permission::ReadMessages]);
    pub const INSTANCES: Self = Self::any_of(&[Permission::ManageInstances]);
    pub const CONTACTS: Self = Self::any_of(&[Permission::ManageContacts]);
    pub const TEMPLATES: Self = Self::any_of(&[Permission::ManageTemplates]);
    /// An event that names only a person is searched among the messages of all numbers.
    pub const CONVERSIONS: Self =
        Self::any_of(&[Permission::ReportConversions, Permission::SendMessage]).for_all_instances();
    /// A webhook can get the events of all numbers.
    pub const WEBHOOKS: Self = Self::any_of(&[Permission::ManageWebhooks]).for_all_instances();

    const fn any_of(any_of: &'static [Permission]) -> Self {
        Self {
            any_of,
            also: None,
            all_instances: false,
        }
    }

    pub(crate) const fn for_all_instances(mut self) -> Self {
        self.all_instances = true;
        self
    }

    pub(crate) const fn and(mut self, also: Permission) -> Self {
        self.also = Some(also);
        self
    }
}
