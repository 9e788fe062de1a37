//! The HTTP contract of a node: its routes, with their requests and responses.
//!
//! The node, the console and the command line all compile against these types, so none of them can
//! name a field that the others do not know. Each feature has one module. [`route`] says how a route
//! is declared, and [`validate`] how a request is read.

pub mod accounts;
pub mod audit;
pub mod batches;
pub mod causes;
pub mod channel_templates;
pub mod cluster;
pub mod contacts;
pub mod conversions;
pub mod envelope;
pub mod events;
pub mod graph;
pub mod inbound;
pub mod instances;
pub mod json;
pub mod keys;
pub mod linked_phones;
pub mod lists;
pub mod managed_accounts;
pub mod media;
pub mod messages;
pub mod money;
pub mod openapi;
pub mod operations;
pub mod opt_outs;
pub mod overview;
pub mod page;
pub mod people;
pub mod proof;
pub mod replies;
pub mod reports;
pub mod route;
mod schema;
pub mod sends;
mod skipped;
pub mod sso;
pub mod stats;
pub mod templates;
pub mod time;
pub mod users;
pub mod validate;
pub mod webhooks;
pub mod words;

/// The routes of all APIs, by feature.
pub const ROUTES: &[&[&route::RouteInfo]] = &[
    accounts::ROUTES,
    audit::ROUTES,
    batches::ROUTES,
    batches::drafts::ROUTES,
    channel_templates::ROUTES,
    cluster::ROUTES,
    contacts::ROUTES,
    contacts::column_deletion::ROUTES,
    contacts::matching::ROUTES,
    conversions::ROUTES,
    events::ROUTES,
    inbound::ROUTES,
    instances::ROUTES,
    keys::ROUTES,
    linked_phones::ROUTES,
    managed_accounts::ROUTES,
    media::ROUTES,
    messages::ROUTES,
    operations::ROUTES,
    opt_outs::ROUTES,
    opt_outs::by_person::ROUTES,
    opt_outs::doubtful::ROUTES,
    opt_outs::possible::ROUTES,
    overview::ROUTES,
    people::ROUTES,
    proof::ROUTES,
    replies::ROUTES,
    reports::ROUTES,
    sends::ROUTES,
    stats::ROUTES,
    templates::ROUTES,
    users::ROUTES,
    users::creations::ROUTES,
    sso::ROUTES,
    webhooks::ROUTES,
];
