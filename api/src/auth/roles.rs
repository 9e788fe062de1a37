//! The lowest role that may call each route of the Dashboard API. The operator may call all.
//!
//! A viewer reads, a sender also writes to people, and an admin manages the account. Reading keys,
//! webhooks and a pairing code is for admins, because they give or reveal access.

use http::Method;
use zajil_actors::directory::Role::{self, Admin, Sender, Viewer};

use crate::routes::DASHBOARD;

const ROLES: &[(&str, &str, Role)] = &[
    ("GET", "/account", Viewer),
    ("PATCH", "/account", Admin),
    ("GET", "/api-keys", Admin),
    ("POST", "/api-keys", Admin),
    ("DELETE", "/api-keys/{id}", Admin),
    ("POST", "/api-keys/{id}/rotate", Admin),
    ("GET", "/audit", Admin),
    ("POST", "/auth/logout", Viewer),
    ("GET", "/auth/me", Viewer),
    ("POST", "/auth/password", Viewer),
    ("GET", "/batches", Viewer),
    ("POST", "/batches", Sender),
    ("POST", "/batches/preview", Sender),
    ("GET", "/batches/{id}", Viewer),
    ("PATCH", "/batches/{id}", Sender),
    ("POST", "/batches/{id}/audience", Sender),
    ("POST", "/batches/{id}/cancel", Sender),
    ("GET", "/batches/{id}/content", Viewer),
    ("GET", "/batches/{id}/messages", Viewer),
    ("POST", "/batches/{id}/pause", Sender),
    ("POST", "/batches/{id}/recipients", Sender),
    ("GET", "/batches/{id}/refused.csv", Viewer),
    ("GET", "/batches/{id}/report.csv", Viewer),
    ("POST", "/batches/{id}/resume", Sender),
    ("POST", "/batches/{id}/retry", Sender),
    ("POST", "/batches/{id}/retry/preview", Sender),
    ("POST", "/batches/{id}/seal", Sender),
    ("POST", "/batches/{id}/start", Sender),
    ("POST", "/batches/{id}/test", Sender),
    ("GET", "/channel-templates", Viewer),
    ("POST", "/channel-templates", Sender),
    ("POST", "/channel-templates/delete", Admin),
    ("POST", "/channel-templates/edit", Sender),
    ("POST", "/channel-templates/sync", Sender),
    ("POST", "/channel-templates/unpause", Sender),
    ("GET", "/cluster", Viewer),
    ("GET", "/contact-groups", Viewer),
    ("POST", "/contact-groups", Sender),
    ("DELETE", "/contact-groups/{id}", Sender),
    ("PUT", "/contact-groups/{id}", Sender),
    ("GET", "/contacts", Viewer),
    ("POST", "/contacts", Sender),
    ("POST", "/contacts/import", Sender),
    ("DELETE", "/contacts/{id}", Sender),
    ("GET", "/contacts/{id}", Viewer),
    ("PATCH", "/contacts/{id}", Sender),
    ("PUT", "/contacts/{id}", Sender),
    ("GET", "/instances", Viewer),
    ("POST", "/instances", Admin),
    ("DELETE", "/instances/{instance}", Admin),
    ("GET", "/instances/{instance}", Viewer),
    ("PATCH", "/instances/{instance}", Admin),
    ("POST", "/instances/{instance}/check", Admin),
    ("POST", "/instances/{instance}/check-numbers", Sender),
    ("POST", "/instances/{instance}/connect", Admin),
    ("POST", "/instances/{instance}/disconnect", Admin),
    ("GET", "/instances/{instance}/groups", Viewer),
    ("GET", "/instances/{instance}/groups/{group}", Viewer),
    ("POST", "/instances/{instance}/logout", Admin),
    ("GET", "/instances/{instance}/pacing", Viewer),
    ("PUT", "/instances/{instance}/pacing", Admin),
    ("DELETE", "/instances/{instance}/pairing", Admin),
    ("GET", "/instances/{instance}/pairing", Admin),
    ("POST", "/instances/{instance}/pairing", Admin),
    ("POST", "/instances/{instance}/pause", Admin),
    ("POST", "/instances/{instance}/purge", Admin),
    ("POST", "/instances/{instance}/register", Admin),
    ("POST", "/instances/{instance}/resume", Admin),
    ("GET", "/instances/{instance}/status", Viewer),
    ("POST", "/instances/{instance}/typing", Sender),
    ("POST", "/media", Sender),
    ("DELETE", "/media/{id}", Sender),
    ("GET", "/media/{id}", Viewer),
    ("GET", "/media/{id}/content", Viewer),
    ("GET", "/messages", Viewer),
    ("GET", "/messages/changes", Viewer),
    ("GET", "/messages/inbound", Viewer),
    ("GET", "/messages/inbound/{id}", Viewer),
    ("POST", "/messages/inbound/{id}/read", Sender),
    ("POST", "/messages/send", Sender),
    ("POST", "/messages/send-bulk", Sender),
    ("POST", "/messages/send-buttons", Sender),
    ("POST", "/messages/send-contact", Sender),
    ("POST", "/messages/send-list", Sender),
    ("POST", "/messages/send-location", Sender),
    ("POST", "/messages/send-media", Sender),
    ("POST", "/messages/send-poll", Sender),
    ("POST", "/messages/send-reaction", Sender),
    ("POST", "/messages/send-template", Sender),
    ("GET", "/messages/status", Viewer),
    ("GET", "/messages/{id}", Viewer),
    ("POST", "/messages/{id}/cancel", Sender),
    ("POST", "/messages/{id}/delete", Sender),
    ("POST", "/messages/{id}/edit", Sender),
    ("GET", "/messages/{id}/status", Viewer),
    ("GET", "/messages/{id}/votes", Viewer),
    ("GET", "/overview", Viewer),
    ("GET", "/overview/batches", Viewer),
    ("GET", "/overview/instances", Viewer),
    ("GET", "/people/{address}", Viewer),
    ("DELETE", "/people/{address}", Admin),
    ("GET", "/people/{address}/export", Admin),
    ("GET", "/stats", Viewer),
    ("GET", "/suppressions", Viewer),
    ("POST", "/suppressions", Sender),
    ("POST", "/suppressions/import", Sender),
    ("DELETE", "/suppressions/{phone}", Admin),
    ("GET", "/templates", Viewer),
    ("POST", "/templates", Sender),
    ("GET", "/templates/{id}", Viewer),
    ("GET", "/users", Admin),
    ("POST", "/users", Admin),
    ("PATCH", "/users/{id}", Admin),
    ("DELETE", "/users/{id}", Admin),
    ("GET", "/webhooks", Admin),
    ("POST", "/webhooks", Admin),
    ("DELETE", "/webhooks/{id}", Admin),
    ("GET", "/webhooks/{id}", Admin),
    ("PATCH", "/webhooks/{id}", Admin),
    ("GET", "/webhooks/{id}/deliveries", Admin),
    ("POST", "/webhooks/{id}/resend", Admin),
    ("POST", "/webhooks/{id}/rotate-secret", Admin),
    ("POST", "/webhooks/{id}/test", Admin),
];

/// The entries of one path.
#[derive(Debug)]
pub(crate) struct PathRoles(Vec<(&'static str, Role)>);

impl PathRoles {
    pub(crate) fn of(path: &str) -> Self {
        let own = ROLES
            .iter()
            .filter(|entry| Some(entry.1) == path.strip_prefix(DASHBOARD));
        Self(own.map(|(method, _, role)| (*method, *role)).collect())
    }

    /// A method without an entry is for admins.
    pub(crate) fn lowest(&self, method: &Method) -> Role {
        let method = if method == Method::HEAD {
            "GET"
        } else {
            method.as_str()
        };
        self.0
            .iter()
            .find(|entry| entry.0 == method)
            .map_or(Admin, |entry| entry.1)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::auth::AuthScheme;
    use crate::routes::{api_routes, auth_scheme};

    #[test]
    fn every_route_has_one_entry() {
        let paths = serde_json::to_value(api_routes().0.into_openapi().paths).unwrap();
        let mut routes = BTreeSet::new();
        for (path, item) in paths.as_object().unwrap() {
            let methods = item.as_object().unwrap().keys();
            let methods = methods.filter(|_| auth_scheme(path) == AuthScheme::Session);
            routes.extend(methods.map(|method| format!("{} {path}", method.to_uppercase())));
        }

        for (method, path, _) in ROLES {
            assert!(
                routes.remove(&format!("{method} {DASHBOARD}{path}")),
                "spare: {method} {path}"
            );
        }
        assert_eq!(routes, BTreeSet::new(), "add these routes to ROLES");
    }
}
