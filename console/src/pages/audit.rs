//! The audit log: who changed what, and when.

use askama::Template;
use jiff::Timestamp;
use serde::Deserialize;

use crate::failure::Outcome;
use crate::visit::Visit;

#[derive(Deserialize)]
struct Lines {
    lines: Vec<Line>,
    #[serde(default)]
    next_cursor: String,
}

#[derive(Deserialize)]
struct Line {
    at: Timestamp,
    actor: String,
    actor_name: Option<String>,
    action: String,
    subject: String,
    #[serde(default)]
    address: String,
    #[serde(default)]
    detail: String,
}

#[derive(Template)]
#[template(path = "settings/audit.html")]
struct AuditPage<'a> {
    v: &'a Visit,
    page: Lines,
}

pub(crate) async fn list(v: &Visit) -> Outcome {
    let page = v.list("/audit", &["actor", "action", "from", "to"]).await?;
    v.render(&AuditPage { v, page })
}
