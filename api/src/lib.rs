//! HTTP interface of a node: the Integration, Dashboard and operations APIs, and callbacks.
//!
//! `zajil-contract` declares the routes and their types. Each feature has its handlers in one
//! folder here, and `routes` puts them together. `call` has what a handler receives.
//! `docs/internals/ARCHITECTURE.md#the-path-of-a-message` follows a request through the files.

mod access;
mod accounts;
mod auth;
mod batches;
mod call;
mod callbacks;
mod channel_templates;
mod cluster;
mod config;
mod contacts;
mod cost;
mod edge;
mod graph;
mod instances;
mod linked_phones;
mod lists;
mod managed_accounts;
mod media;
mod messages;
mod openapi;
mod operations;
mod opt_outs;
mod outgoing;
mod people;
mod person_name;
mod replies;
mod reports;
mod routes;
mod sends;
mod server;
mod starting;
mod state;
mod stats;
mod webhooks;

pub use config::sso::{IdentityProvider, ProvenClaims, SingleSignOn};
pub use config::{ACCESS_LOG, ApiConfig, LeftOutChannel, OperatorToken, ServerLimits};
pub use operations::{LogFilter, OpsState, operations_router};
pub use routes::{integration_router, served_routes};
pub use server::middleware::Middleware;
pub use server::{CallbackPath, ServerReport, serve};
pub use starting::{StartReason, starting_api_router, starting_operations_router};
pub use state::{ApiState, Peer};
pub use webhooks::events::ApiEventFormat;
