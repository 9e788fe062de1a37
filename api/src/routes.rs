//! Puts together the service of the Integration and Dashboard APIs from the routes of all features.

use std::sync::LazyLock;

use axum::routing::get;
use zajil_contract::openapi;
use zajil_contract::route::RouteInfo;

use crate::access::{audit, keys, users};
use crate::call::router::{Router, method_not_allowed};
use crate::linked_phones;
use crate::managed_accounts;
use crate::messages::saved_texts;
use crate::openapi::{ApiExamples, reference_page, respond};
use crate::replies::inbound;
use crate::reports::{conversions, overview};
use crate::sends;
use crate::server::middleware::{Middleware, RouteTable};
use crate::state::ApiState;
use crate::stats;
use crate::webhooks::events;
use crate::{
    accounts, batches, callbacks, channel_templates, cluster, contacts, graph, instances, media,
    messages, operations, opt_outs, people, replies, reports, webhooks,
};

/// Callbacks have the format of their channel, so they are not part of the contract.
const CALLBACKS: &str = "/webhooks/{channel}/{app}";

const FEATURES: [fn(&mut Router<ApiState>); 25] = [
    accounts::serve,
    audit::serve,
    batches::serve,
    channel_templates::serve,
    cluster::serve,
    contacts::serve,
    conversions::serve,
    events::serve,
    inbound::serve,
    instances::serve,
    keys::serve,
    linked_phones::serve,
    managed_accounts::serve,
    media::serve,
    messages::serve,
    opt_outs::serve,
    overview::serve,
    people::serve,
    replies::serve,
    reports::serve,
    sends::serve,
    stats::serve,
    saved_texts::serve,
    users::serve,
    webhooks::serve,
];

/// Returns the service for the Integration and Dashboard APIs, their documentation, Meta's format,
/// and callbacks from channels.
pub fn integration_router(state: ApiState) -> Middleware {
    let mut router = features();
    graph::serve(&mut router);
    let open = openapi::PATHS.into_iter();
    let table = RouteTable::new(
        &router.routes(),
        open.chain(reference_page::PATHS).chain([CALLBACKS]),
    );
    let callbacks = get(callbacks::verify_callback).post(callbacks::receive_callback);
    let mut router = router
        .into_axum()
        .merge(reference_page::router())
        .route(CALLBACKS, callbacks);
    for (index, path) in openapi::PATHS.into_iter().enumerate() {
        let serve = move |url| async move { respond(&url, &DOCUMENTS[index]) };
        router = router.route(path, get(serve));
    }
    let router = router.method_not_allowed_fallback(method_not_allowed);
    Middleware::new(state.clone(), table, router.with_state(state))
}

/// Generating these takes longer than the rest of a start, and most nodes are never asked for them.
static DOCUMENTS: LazyLock<[String; 2]> =
    LazyLock::new(|| openapi::documents(&features().routes(), &ApiExamples));

fn features() -> Router<ApiState> {
    let mut router = Router::new();
    for serve in FEATURES {
        serve(&mut router);
    }
    router
}

/// Returns the routes of the contract that have a handler, on the API's port or on the port for
/// operations. A route with two handlers appears twice.
pub fn served_routes() -> Vec<&'static RouteInfo> {
    [features().routes(), operations::commands().routes()].concat()
}
