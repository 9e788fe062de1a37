//! The routes of the console. GET changes nothing.
//!
//! The API decides what a user may do. A role here spares them a form that they cannot send.

use futures_util::future::BoxFuture;
use http::Method;
use percent_encoding::percent_decode_str;
use zajil_contract::words::Role;

use crate::failure::Outcome;
use crate::pages::{
    account, accounts, audit, campaigns, cluster, composer, contacts, drafts, imports, keys,
    messages, numbers, opt_outs, overview, people, replies, reports, rules, search, session, sso,
    templates, users, webhooks,
};
use crate::visit::Visit;

#[derive(Debug)]
pub(crate) struct Route {
    method: &'static str,
    path: &'static str,
    /// `None` needs no session.
    pub(crate) role: Option<Role>,
    pub(crate) handler: fn(&Visit) -> BoxFuture<'_, Outcome>,
}

#[derive(Debug)]
pub(crate) struct Router(matchit::Router<&'static Route>);

const ANYONE: Option<Role> = None;
const VIEWER: Option<Role> = Some(Role::Viewer);
const SENDER: Option<Role> = Some(Role::Sender);
const ADMIN: Option<Role> = Some(Role::Admin);

macro_rules! routes {
    ($($role:ident $method:ident $path:literal $handler:path;)*) => {
        &[$(Route {
            method: stringify!($method),
            path: concat!("/console", $path),
            role: $role,
            handler: |visit| Box::pin($handler(visit)),
        }),*]
    };
}

const ROUTES: &[Route] = routes! {
    ANYONE GET  "/login" session::login_page;
    ANYONE POST "/login" session::login;
    ANYONE GET  "/login/sso" sso::start;
    ANYONE GET  "/login/callback" sso::finish;
    ANYONE POST "/preferences" session::set_preference;
    ANYONE POST "/logout" session::logout;
    VIEWER GET  "/" overview::show;
    VIEWER GET  "/search" search::lead;
    SENDER POST "/compose" composer::refresh;
    VIEWER GET  "/media/{id}" people::file;

    VIEWER GET  "/campaigns" campaigns::list;
    SENDER GET  "/campaigns/new" drafts::blank;
    SENDER POST "/campaigns/new" drafts::create;
    SENDER GET  "/drafts/{id}" drafts::show;
    SENDER POST "/drafts/{id}" drafts::save;
    SENDER POST "/drafts/{id}/copy" drafts::copy;
    SENDER POST "/drafts/{id}/delete" drafts::delete;
    SENDER POST "/drafts/{id}/test" drafts::start::test;
    SENDER POST "/drafts/{id}/start" drafts::start::start;
    SENDER POST "/campaigns/sample" campaigns::sample::create;
    VIEWER GET  "/campaigns/{id}" campaigns::detail::show;
    VIEWER GET  "/campaigns/{id}/people" campaigns::people::show;
    VIEWER GET  "/campaigns/{id}/left-out" campaigns::left_out::show;
    VIEWER GET  "/campaigns/{id}/report.csv" campaigns::report;
    VIEWER GET  "/campaigns/{id}/refused.csv" campaigns::refused_rows;
    SENDER POST "/campaigns/{id}/edit" drafts::edit::reopen;
    SENDER POST "/campaigns/{id}/change" campaigns::change;
    SENDER POST "/campaigns/{id}/test" campaigns::test;
    SENDER POST "/campaigns/{id}/start" campaigns::start;
    SENDER POST "/campaigns/{id}/unschedule" campaigns::unschedule;
    SENDER POST "/campaigns/{id}/pause" campaigns::pause;
    SENDER POST "/campaigns/{id}/resume" campaigns::resume;
    SENDER POST "/campaigns/{id}/accept-template" campaigns::accept_template;
    SENDER POST "/campaigns/{id}/cancel" campaigns::cancel;
    SENDER GET  "/campaigns/{id}/retry" campaigns::retry::form;
    SENDER POST "/campaigns/{id}/retry" campaigns::retry::create;

    VIEWER GET  "/reports" reports::show;
    VIEWER GET  "/reports/report.csv" reports::download;

    VIEWER GET  "/replies" replies::list;
    SENDER POST "/replies/dismiss" replies::dismiss;
    VIEWER GET  "/replies/opt-outs" replies::possible_opt_outs;
    SENDER POST "/replies/opt-outs" replies::decide;

    VIEWER GET  "/messages" messages::sent;
    VIEWER GET  "/messages/received" messages::received;
    SENDER GET  "/messages/new" messages::form;
    SENDER POST "/messages/new" messages::send;
    VIEWER GET  "/messages/{id}" messages::show;
    SENDER POST "/messages/{id}/cancel" messages::cancel;
    VIEWER GET  "/people/{address}" people::show;
    SENDER POST "/people/{address}/answer" people::answer;
    ADMIN  POST "/people/{address}/unmark" people::unmark;
    ADMIN  POST "/people/{address}/export" people::export;
    ADMIN  POST "/people/{address}/erase" people::erase;

    VIEWER GET  "/numbers" numbers::list;
    ADMIN  GET  "/numbers/new" numbers::setup::form;
    ADMIN  POST "/numbers/new" numbers::setup::create;
    VIEWER GET  "/numbers/{id}" numbers::detail::show;
    ADMIN  POST "/numbers/{id}/check" numbers::setup::check;
    ADMIN  POST "/numbers/{id}/secrets" numbers::setup::replace_secrets;
    ADMIN  POST "/numbers/{id}/ids" numbers::setup::replace_ids;
    ADMIN  POST "/numbers/{id}/change" numbers::setup::change;
    ADMIN  POST "/numbers/{id}/pairing" numbers::setup::pair;
    ADMIN  POST "/numbers/{id}/register" numbers::register;
    ADMIN  POST "/numbers/{id}/pause" numbers::pause;
    ADMIN  POST "/numbers/{id}/resume" numbers::resume;
    ADMIN  POST "/numbers/{id}/skip-wait" numbers::skip_wait;
    ADMIN  POST "/numbers/{id}/connect" numbers::connect;
    ADMIN  POST "/numbers/{id}/reconnect" numbers::reconnect;
    ADMIN  POST "/numbers/{id}/logout" numbers::logout;
    ADMIN  POST "/numbers/{id}/purge" numbers::purge;
    ADMIN  POST "/numbers/{id}/delete" numbers::delete;

    VIEWER GET  "/templates" templates::list;
    SENDER GET  "/templates/editor" templates::editor::form;
    SENDER POST "/templates/editor" templates::editor::submit;
    SENDER POST "/templates/preview" templates::editor::refresh;
    SENDER GET  "/templates/stop-buttons" templates::stop_buttons::form;
    SENDER POST "/templates/stop-buttons" templates::stop_buttons::change;
    SENDER POST "/templates/sync" templates::sync;
    SENDER POST "/templates/unpause" templates::unpause;
    ADMIN  POST "/templates/delete" templates::delete;

    VIEWER GET  "/contacts" contacts::list;
    SENDER POST "/contacts" contacts::create;
    VIEWER GET  "/contacts/values" contacts::columns::values;
    SENDER POST "/contacts/selected" contacts::selection::change;
    SENDER GET  "/contacts/export.csv" contacts::export;
    VIEWER GET  "/contacts/groups" contacts::groups::list;
    SENDER POST "/contacts/groups" contacts::groups::create;
    SENDER POST "/contacts/groups/rename" contacts::groups::rename;
    SENDER POST "/contacts/groups/delete" contacts::groups::delete;
    VIEWER GET  "/contacts/columns" contacts::column_list::list;
    SENDER POST "/contacts/columns/delete" contacts::column_list::delete;
    SENDER GET  "/contacts/import" imports::form;
    SENDER POST "/contacts/import" imports::contacts;
    SENDER POST "/contacts/import/preview" imports::preview_contacts;
    SENDER GET  "/contacts/{id}" contacts::form;
    SENDER POST "/contacts/{id}" contacts::change;
    SENDER POST "/contacts/{id}/delete" contacts::delete;
    VIEWER GET  "/opt-outs" opt_outs::list;
    SENDER POST "/opt-outs" opt_outs::create;
    SENDER GET  "/opt-outs/export.csv" opt_outs::export;
    VIEWER GET  "/opt-outs/doubtful" opt_outs::doubtful;
    ADMIN  POST "/opt-outs/doubtful" opt_outs::lift;
    SENDER GET  "/opt-outs/import" imports::form;
    SENDER POST "/opt-outs/import" imports::opt_outs;
    SENDER POST "/opt-outs/import/preview" imports::preview_opt_outs;
    ADMIN  POST "/opt-outs/{address}/delete" opt_outs::delete;

    ADMIN  GET  "/webhooks" webhooks::list;
    ADMIN  POST "/webhooks" webhooks::create;
    ADMIN  GET  "/webhooks/{id}" webhooks::show;
    ADMIN  POST "/webhooks/{id}/change" webhooks::change;
    ADMIN  POST "/webhooks/{id}/test" webhooks::test;
    ADMIN  POST "/webhooks/{id}/resend" webhooks::resend;
    ADMIN  POST "/webhooks/{id}/rotate" webhooks::rotate;
    ADMIN  POST "/webhooks/{id}/delete" webhooks::delete;

    VIEWER GET  "/settings" session::profile;
    VIEWER POST "/settings/password" session::change_password;
    VIEWER GET  "/settings/account" account::show;
    ADMIN  POST "/settings/account" account::change;
    VIEWER GET  "/settings/consent" account::show_consent;
    ADMIN  POST "/settings/consent" account::change_consent;
    VIEWER GET  "/settings/prices" account::prices::list;
    ADMIN  POST "/settings/prices" account::prices::change;
    VIEWER GET  "/settings/rules" rules::show;
    ADMIN  POST "/settings/rules" rules::change;
    ADMIN  GET  "/settings/keys" keys::list;
    ADMIN  POST "/settings/keys" keys::create;
    ADMIN  GET  "/settings/keys/{id}" keys::form;
    ADMIN  POST "/settings/keys/{id}" keys::change;
    ADMIN  POST "/settings/keys/{id}/revoke" keys::revoke;
    ADMIN  GET  "/settings/users" users::list;
    ADMIN  POST "/settings/users" users::create;
    ADMIN  GET  "/settings/users/creations" users::creations;
    ADMIN  GET  "/settings/users/{id}" users::form;
    ADMIN  POST "/settings/users/{id}" users::change;
    ADMIN  POST "/settings/users/{id}/delete" users::delete;
    ADMIN  GET  "/settings/audit" audit::list;
    VIEWER GET  "/cluster" cluster::show;

    VIEWER GET  "/accounts" accounts::list;
    ADMIN  POST "/accounts" accounts::create;
    VIEWER GET  "/accounts/usage.csv" accounts::download;
    VIEWER GET  "/accounts/{id}" accounts::detail::show;
    ADMIN  POST "/accounts/{id}" accounts::detail::change;
    ADMIN  POST "/accounts/{id}/suspend" accounts::detail::suspend;
    ADMIN  POST "/accounts/{id}/resume" accounts::detail::resume;
    ADMIN  POST "/accounts/{id}/delete" accounts::detail::delete;
};

/// Returns the method and the path of every route.
pub fn routes() -> impl Iterator<Item = (&'static str, &'static str)> {
    ROUTES.iter().map(|route| (route.method, route.path))
}

impl Router {
    pub(crate) fn new() -> Self {
        let mut router = matchit::Router::new();
        for route in ROUTES {
            router
                .insert(format!("/{}{}", route.method, route.path), route)
                .expect("no two routes have the same method and path");
        }
        Self(router)
    }

    /// Returns a route and its variable segment, decoded. An id is a number, so it cannot name
    /// another route of the API.
    pub(crate) fn find(&self, method: &Method, path: &str) -> Option<(&'static Route, String)> {
        let key = format!(
            "/{}{path}",
            if method == Method::HEAD {
                "GET"
            } else {
                method.as_str()
            }
        );
        let found = self.0.at(&key).ok()?;
        let (name, value) = found.params.iter().next().unwrap_or_default();
        let decoded = percent_decode_str(value).decode_utf8().ok()?;
        (name != "id" || value.parse::<u64>().is_ok()).then(|| (*found.value, decoded.into_owned()))
    }
}
