//! Route tables of the Integration and Dashboard APIs. The class of a route decides its time limit,
//! and whether its requests are refused first under overload.

use std::collections::BTreeMap;

use utoipa_axum::router::{OpenApiRouter, UtoipaMethodRouter};

use crate::auth::AuthScheme;
use crate::dashboard::instances::{channel as instance_channel, pairing};
use crate::dashboard::{
    account, api_keys, audit, batch_content, cluster, instances as own_instances, login, overview,
    pacing, users,
};
use crate::integration::batches::{create, preview, retry};
use crate::integration::contacts::import as contact_import;
use crate::integration::instances::commands as instance_commands;
use crate::integration::linked_phones::{groups, numbers, typing};
use crate::integration::media::{self, content, upload as media_upload};
use crate::integration::people;
use crate::integration::sends::{media as send_media, rich, template};
use crate::integration::suppressions::import as suppression_import;
use crate::integration::upload::{self, downloads, refusals};
use crate::integration::webhooks::{
    create as new_webhook, deliveries, resend, secret, test_event, update as webhook_update,
};
use crate::integration::{
    batches, bulk, changes, channel_templates, contacts, inbound, instances, me, message_statuses,
    messages, sends, stats, suppressions, templates, votes, webhooks,
};
use crate::middleware::RouteClass::{self, AcceptsMessages, NoTimeout};
use crate::openapi::{self, ApiSide};
use crate::state::ApiState;

pub(crate) const INTEGRATION: &str = "/integration/v1";
pub(crate) const DASHBOARD: &str = "/api/v1/dashboard";

/// Classes of requests by path. A path that is not in the map has the default class.
pub(crate) type RouteClasses = BTreeMap<String, RouteClass>;

/// Handlers of one path, and the class of their requests.
struct Route {
    handlers: UtoipaMethodRouter<ApiState>,
    class: RouteClass,
}

/// Creates a route of the default class.
macro_rules! route {
    ($($handlers:tt)+) => {
        Route {
            handlers: utoipa_axum::routes!($($handlers)+),
            class: RouteClass::default(),
        }
    };
}

impl Route {
    fn class(self, class: RouteClass) -> Self {
        Self { class, ..self }
    }

    /// Adds a prefix to the path. A nested router would do the same, but clone all its layers for
    /// each request.
    fn below(mut self, prefix: &str) -> Self {
        let paths = &mut self.handlers.1.paths;
        *paths = std::mem::take(paths)
            .into_iter()
            .map(|(path, item)| (format!("{prefix}{path}"), item))
            .collect();
        self
    }
}

/// Returns all routes with their OpenAPI document, and their classes.
pub(crate) fn api_routes() -> (OpenApiRouter<ApiState>, RouteClasses) {
    let mut classes = RouteClasses::new();
    let router = OpenApiRouter::with_openapi(openapi::empty())
        .merge(integration_routes(&mut classes))
        .merge(dashboard_routes(&mut classes));
    (router, classes)
}

pub(crate) fn auth_scheme(path: &str) -> AuthScheme {
    if path.starts_with(INTEGRATION) {
        AuthScheme::ApiKey
    } else if path.starts_with(DASHBOARD) && !path.ends_with("/auth/login") {
        AuthScheme::Session
    } else {
        AuthScheme::Public
    }
}

fn integration_routes(classes: &mut RouteClasses) -> OpenApiRouter<ApiState> {
    let own = vec![route!(me::ping), route!(me::me)];
    let own = own.into_iter().chain(shared_routes());
    let mut routes = collected(INTEGRATION, own, classes);
    openapi::finish(routes.get_openapi_mut(), ApiSide::Integration, false);
    routes
}

fn dashboard_routes(classes: &mut RouteClasses) -> OpenApiRouter<ApiState> {
    let mut shared = collected(DASHBOARD, shared_routes(), classes);
    openapi::finish(shared.get_openapi_mut(), ApiSide::Dashboard, true);
    let own = vec![
        route!(login::login),
        route!(login::logout),
        route!(login::signed_in),
        route!(login::change_password),
        route!(users::list_users, users::create_user),
        route!(users::update_user, users::delete_user),
        route!(api_keys::list_api_keys, api_keys::create_api_key),
        route!(api_keys::revoke_api_key),
        route!(api_keys::rotate_api_key),
        route!(own_instances::create_instance),
        route!(
            own_instances::update_instance,
            own_instances::delete_instance
        ),
        route!(own_instances::connect_instance),
        route!(own_instances::disconnect_instance),
        route!(own_instances::logout_instance),
        route!(instance_channel::check_instance),
        route!(instance_channel::register_instance),
        route!(
            pairing::start_pairing,
            pairing::get_pairing,
            pairing::cancel_pairing
        ),
        route!(pacing::get_pacing, pacing::set_pacing),
        route!(audit::list_audit),
        route!(overview::get_overview),
        route!(overview::batches::list_batch_progress),
        route!(overview::instances::list_instance_states),
        route!(batch_content::get_batch_content),
        route!(cluster::get_cluster),
        route!(account::get_account, account::update_account),
    ];
    let mut routes = collected(DASHBOARD, own, classes).merge(shared);
    openapi::finish(routes.get_openapi_mut(), ApiSide::Dashboard, false);
    routes
}

fn shared_routes() -> Vec<Route> {
    let messages = vec![
        route!(sends::text::send_message).class(AcceptsMessages),
        route!(bulk::send_bulk).class(AcceptsMessages),
        route!(sends::poll::send_poll).class(AcceptsMessages),
        route!(sends::list::send_list).class(AcceptsMessages),
        route!(sends::reaction::send_reaction).class(AcceptsMessages),
        route!(template::send_template).class(AcceptsMessages),
        route!(send_media::send_media).class(AcceptsMessages),
        route!(rich::send_buttons).class(AcceptsMessages),
        route!(rich::send_location).class(AcceptsMessages),
        route!(rich::send_contact).class(AcceptsMessages),
        route!(inbound::list_inbound),
        route!(inbound::get_inbound),
        route!(inbound::read_inbound),
        route!(messages::list_messages),
        route!(changes::list_changes),
        route!(messages::get_message),
        route!(messages::get_message_status),
        route!(message_statuses::get_message_statuses),
        route!(messages::cancel_message),
        route!(sends::corrections::edit_message).class(AcceptsMessages),
        route!(sends::corrections::delete_message).class(AcceptsMessages),
        route!(votes::get_message_votes),
    ];
    let instances = vec![
        route!(instances::list_instances),
        route!(instances::get_instance),
        route!(instances::get_instance_status),
        route!(instance_commands::pause_instance),
        route!(instance_commands::resume_instance),
        route!(instance_commands::purge_instance),
        route!(groups::list_groups),
        route!(groups::get_group),
        route!(numbers::check_numbers),
        route!(typing::send_typing),
    ];
    let contacts = vec![
        route!(contacts::list_contacts, contacts::create_contact),
        route!(contact_import::import_contacts).class(NoTimeout),
        route!(contacts::get_contact, contacts::replace_contact),
        route!(contacts::update_contact, contacts::delete_contact),
    ];
    let suppressions = vec![
        route!(
            suppressions::list_suppressions,
            suppressions::create_suppression
        ),
        route!(suppression_import::import_suppressions).class(NoTimeout),
        route!(suppressions::delete_suppression),
    ];
    let templates = vec![
        route!(templates::list_templates, templates::create_template),
        route!(templates::get_template),
    ];
    let media = vec![
        route!(media_upload::upload_media).class(NoTimeout),
        route!(media::get_media, media::delete_media),
        route!(content::get_media_content),
    ];
    let groups = [
        ("/messages", messages),
        ("/media", media),
        ("/instances", instances),
        ("/contacts", contacts),
        (
            "/contact-groups",
            vec![
                route!(
                    contacts::groups::list_contact_groups,
                    contacts::groups::create_contact_group
                ),
                route!(
                    contacts::groups::name_contact_group,
                    contacts::groups::delete_contact_group
                ),
            ],
        ),
        ("/suppressions", suppressions),
        (
            "/people",
            vec![
                route!(people::get_person, people::erase::erase_person),
                route!(people::export::export_person).class(NoTimeout),
            ],
        ),
        ("/templates", templates),
        (
            "/channel-templates",
            vec![
                route!(
                    channel_templates::list_channel_templates,
                    channel_templates::submit::create_channel_template
                ),
                route!(channel_templates::submit::edit_channel_template),
                route!(channel_templates::change::unpause_channel_template),
                route!(channel_templates::change::delete_channel_template),
                route!(channel_templates::sync_channel_templates),
            ],
        ),
        ("/batches", batch_routes()),
        ("/webhooks", endpoint_routes()),
        ("", vec![route!(stats::get_stats)]),
    ];
    let groups = groups.into_iter();
    groups
        .flat_map(|(prefix, routes)| routes.into_iter().map(move |route| route.below(prefix)))
        .collect()
}

fn batch_routes() -> Vec<Route> {
    vec![
        route!(batches::list_batches, create::create_batch),
        route!(batches::get_batch, batches::update::update_batch),
        route!(batches::test_send::test_batch).class(AcceptsMessages),
        route!(batches::audience::add_batch_audience).class(NoTimeout),
        route!(preview::preview_batch).class(NoTimeout),
        route!(upload::upload_recipients).class(NoTimeout),
        route!(batches::start_batch),
        route!(batches::seal_batch),
        route!(batches::pause_batch),
        route!(batches::resume_batch),
        route!(batches::cancel_batch),
        route!(retry::retry_batch).class(NoTimeout),
        route!(retry::preview_batch_retry).class(NoTimeout),
        route!(downloads::list_batch_messages),
        route!(downloads::get_batch_report),
        route!(refusals::get_batch_refusals),
    ]
}

fn endpoint_routes() -> Vec<Route> {
    vec![
        route!(webhooks::list_webhooks, new_webhook::create_webhook),
        route!(
            webhooks::get_webhook,
            webhook_update::update_webhook,
            webhooks::delete_webhook
        ),
        route!(secret::rotate_webhook_secret),
        route!(test_event::test_webhook),
        route!(resend::resend_webhook_events),
        route!(deliveries::list_webhook_deliveries),
    ]
}

/// Creates the router of routes below `prefix`, and adds their classes to `classes`.
fn collected(
    prefix: &str,
    routes: impl IntoIterator<Item = Route>,
    classes: &mut RouteClasses,
) -> OpenApiRouter<ApiState> {
    let mut router = OpenApiRouter::new();
    for route in routes {
        let Route { handlers, class } = route.below(prefix);
        // Leave out the default class: it would replace the class that another route has declared
        // for other methods of the same path.
        if class != RouteClass::default() {
            classes.extend(handlers.1.paths.keys().map(|path| (path.clone(), class)));
        }
        router = router.routes(handlers);
    }
    router
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operations;

    /// Paths of both APIs that accept messages.
    const ACCEPTING: [&str; 13] = [
        "/batches/{id}/test",
        "/messages/{id}/delete",
        "/messages/{id}/edit",
        "/messages/send",
        "/messages/send-bulk",
        "/messages/send-buttons",
        "/messages/send-contact",
        "/messages/send-list",
        "/messages/send-location",
        "/messages/send-media",
        "/messages/send-poll",
        "/messages/send-reaction",
        "/messages/send-template",
    ];

    /// Paths of both APIs without a time limit.
    const UNLIMITED: [&str; 9] = [
        "/people/{address}/export",
        "/batches/{id}/audience",
        "/contacts/import",
        "/batches/preview",
        "/batches/{id}/recipients",
        "/batches/{id}/retry",
        "/batches/{id}/retry/preview",
        "/media",
        "/suppressions/import",
    ];

    /// Operator commands without a time limit.
    const UNLIMITED_COMMANDS: [&str; 6] = [
        "/accounts/suspension",
        "/backup",
        "/drain",
        "/restore/carry-over",
        "/restore/preview",
        "/restore/release",
    ];

    /// Returns the class that a route must have.
    fn expected(path: &str) -> RouteClass {
        let of_api = [INTEGRATION, DASHBOARD]
            .iter()
            .find_map(|api| path.strip_prefix(api));
        match of_api {
            Some(path) if ACCEPTING.contains(&path) => AcceptsMessages,
            Some(path) if UNLIMITED.contains(&path) => NoTimeout,
            None if UNLIMITED_COMMANDS.contains(&path) => NoTimeout,
            _ => RouteClass::Ordinary,
        }
    }

    #[test]
    fn every_route_has_its_class() {
        let (router, classes) = api_routes();
        let documented = router.into_openapi().paths.paths;
        let class = |path: String| {
            let class = classes.get(&path).copied().unwrap_or_default();
            (path, class)
        };
        let commands = operations::routes().map(|(path, class, _)| (path.to_owned(), class));

        let declared: Vec<_> = documented.into_keys().map(class).chain(commands).collect();

        for (path, class) in &declared {
            assert_eq!(*class, expected(path), "{path}");
        }
        let special = declared
            .iter()
            .filter(|(_, class)| *class != RouteClass::Ordinary);
        let released = 2 * (ACCEPTING.len() + UNLIMITED.len()) + UNLIMITED_COMMANDS.len();
        assert_eq!(special.count(), released);
    }
}
