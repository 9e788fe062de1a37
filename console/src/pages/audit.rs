//! The audit log: who changed what, and when.

use askama::Template;
use zajil_contract::audit::{AuditLine, ListAudit};

use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::view::paging::Page;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "settings/audit.html")]
struct AuditPage<'a> {
    visit: &'a Visit,
    page: Page<AuditLine>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let call = ListAudit::call()
        .actor(visit.form.optional("actor"))
        .action(visit.form.optional("action"))
        .from(visit.form.optional("from"))
        .to(visit.form.optional("to"));
    let page = visit.list(call).await?;
    visit.render(&AuditPage { visit, page })
}
