//! One request of a browser: who asks, in which language and zone, and with which fields.

use std::sync::Arc;

use askama::Template;
use axum::body::Body;
use axum::response::{Html, IntoResponse, Response};
use http::StatusCode;
use http::request::Parts;
use jiff::tz::TimeZone;
use parking_lot::Mutex;
use zajil_contract::replies::ReplyCounts;
use zajil_contract::time::ApiTime;
use zajil_contract::users::{SignedIn, UserSummary};
use zajil_contract::words::Role;

use crate::api::Api;
use crate::failure::{Failure, Outcome};
use crate::form::Form;
use crate::site::Site;
use crate::texts::Language;
use crate::{scope, security};

/// Every handler and template gets it. `texts`, `scope`, `security` and `view` add methods to it.
pub(crate) struct Visit {
    pub(crate) site: Arc<Site>,
    pub(crate) head: Parts,
    /// The account that the address names.
    pub(crate) account: Option<u64>,
    /// The path without that account.
    path: String,
    /// The variable segment of the path: an id, or the address of a person.
    pub(crate) id: String,
    /// The query of a GET, or the body of a POST.
    pub(crate) form: Form,
    pub(crate) language: Language,
    pub(crate) zone: TimeZone,
    pub(crate) session: Option<SignedIn>,
    /// For the menu.
    pub(crate) replies: Mutex<ReplyCounts>,
}

impl Visit {
    pub(crate) fn new(site: Arc<Site>, head: Parts) -> Self {
        let form = Form::parse(head.uri.query().unwrap_or_default().as_bytes());
        let (account, path) = scope::split(head.uri.path());
        let mut visit = Self {
            site,
            head,
            account,
            path,
            id: String::new(),
            form,
            language: Language::English,
            zone: TimeZone::UTC,
            session: None,
            replies: Mutex::default(),
        };
        visit.language = Language::preferred(
            visit
                .cookie("zajil_language")
                .unwrap_or(visit.header("accept-language")),
        );
        if let Some(Ok(zone)) = visit.cookie("zajil_zone").map(TimeZone::get) {
            visit.zone = zone;
        }
        visit
    }

    /// The same request with other fields, such as stored ones.
    pub(crate) fn with_form(&self, form: Form) -> Self {
        Self {
            id: self.id.clone(),
            form,
            session: self.session.clone(),
            replies: Mutex::new(self.waiting_replies()),
            ..Self::new(Arc::clone(&self.site), self.head.clone())
        }
    }

    pub(crate) fn api(&self) -> Api<'_> {
        Api {
            service: &self.site.api,
            head: &self.head,
            token: self.token(),
            account: self.account,
            idempotency_key: self.form.optional("key"),
        }
    }

    pub(crate) fn user(&self) -> Option<&UserSummary> {
        self.session.as_ref()?.user.as_ref()
    }

    /// Whether the user has at least this role. A role of a newer node counts as the lowest.
    pub(crate) fn has(&self, role: &Role) -> bool {
        self.session
            .as_ref()
            .is_some_and(|session| match session.role {
                Role::Admin => true,
                Role::Sender => *role != Role::Admin,
                Role::Viewer | Role::Newer(_) => *role == Role::Viewer,
            })
    }

    pub(crate) fn may_send(&self) -> bool {
        self.has(&Role::Sender)
    }

    pub(crate) fn is_admin(&self) -> bool {
        self.has(&Role::Admin)
    }

    pub(crate) fn is_operator(&self) -> bool {
        self.session
            .as_ref()
            .is_some_and(|session| session.operator)
    }

    pub(crate) fn manages_accounts(&self) -> bool {
        self.session
            .as_ref()
            .is_some_and(|session| session.manages_accounts)
    }

    pub(crate) fn own_account(&self) -> Option<u64> {
        self.session.as_ref()?.own_account_id
    }

    /// The time of the API, which is the one that has stamped all that a page shows.
    pub(crate) fn now(&self) -> ApiTime {
        self.session.as_ref().map_or_default(|session| session.now)
    }

    pub(crate) fn theme(&self) -> &str {
        self.cookie("zajil_theme").unwrap_or("system")
    }

    pub(crate) fn header(&self, name: &str) -> &str {
        self.head
            .headers
            .get(name)
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default()
    }

    pub(crate) fn path(&self) -> &str {
        &self.path
    }

    /// The entry of the menu to which the page belongs.
    pub(crate) fn section(&self) -> &str {
        match self.path().split('/').nth(2).unwrap_or_default() {
            "people" => "replies",
            "opt-outs" => "contacts",
            "drafts" => "campaigns",
            "webhooks" => "settings",
            section => section,
        }
    }

    /// The page to which a login or a change of the language returns.
    pub(crate) fn page(&self) -> &str {
        if self.head.method == http::Method::POST {
            return self
                .header("referer")
                .strip_prefix(&self.origin())
                .unwrap_or("/console/");
        }
        self.head
            .uri
            .path_and_query()
            .map_or("", |target| target.as_str())
    }

    /// Whether a script asks, which puts the response into the page that is open.
    pub(crate) fn is_scripted(&self) -> bool {
        !self.header("x-console").is_empty()
    }

    /// Whether only the parts with `data-live` will be used.
    pub(crate) fn is_poll(&self) -> bool {
        self.header("x-console") == "poll"
    }

    pub(crate) fn render(&self, template: &impl Template) -> Outcome {
        let html = template.render().map_err(Failure::defect)?;
        let html = scope::html(self.account, &html);
        Ok(([("content-language", self.language.code())], Html(html)).into_response())
    }

    /// Scripts cannot see a 303, so they get the target with a 204.
    pub(crate) fn redirect(&self, target: &str) -> Outcome {
        let status = if self.is_scripted() {
            StatusCode::NO_CONTENT
        } else {
            StatusCode::SEE_OTHER
        };
        let response = Response::builder().status(status).header(
            "location",
            scope::address(self.account, security::own_page(target)),
        );
        response.body(Body::empty()).map_err(Failure::defect)
    }
}
