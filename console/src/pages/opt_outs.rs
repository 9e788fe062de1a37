//! People who must get no messages, or no marketing.

use askama::Template;
use zajil_client::Client;
use zajil_contract::causes::code;
use zajil_contract::opt_outs::{
    CreateSuppression, DeleteSuppression, DoubtfulOptOut, ExportSuppressions, LiftDoubtfulOptOut,
    LiftedOptOut, ListDoubtfulOptOuts, ListOptedOutPeople, NewSuppression, OptedOutPeople,
    OptedOutPerson, Suppression,
};
use zajil_contract::words::{OptOutScope, OptOutSource};

use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::view::notice::Notice;
use crate::view::paging::{Page, ROWS};
use crate::visit::Visit;

const LIST: &str = "/console/opt-outs";

#[derive(Template)]
#[template(path = "contacts/opt_outs.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: OptedOutPeople,
    /// The search is no phone number, so an empty list says nothing about the person.
    is_unreadable: bool,
}

#[derive(Template)]
#[template(path = "contacts/doubtful_opt_outs.html")]
struct DoubtfulPage<'a> {
    visit: &'a Visit,
    page: Page<DoubtfulOptOut>,
}

pub(crate) async fn list(visit: &Visit) -> Outcome {
    let call = ListOptedOutPeople::call()
        .source(visit.form.optional("source"))
        .address(visit.form.optional("search"))
        .country(visit.form.optional("country"))
        .cursor(visit.form.optional("cursor"))
        .per_page(ROWS);
    let page = if visit.form.has("search") {
        visit.api().find(call).await?
    } else {
        Some(visit.get(call).await?)
    };
    visit.render(&ListPage {
        visit,
        is_unreadable: page.is_none(),
        page: page.unwrap_or_default(),
    })
}

/// Whether the account has an entry of its own for the person.
fn is_removable(person: &OptedOutPerson) -> bool {
    let mut sources = person.opt_outs.iter().map(|entry| &entry.source);
    sources.any(|source| !matches!(source, OptOutSource::Reply | OptOutSource::Channel))
}

/// Hides a stored reason that is only the time of an import of contacts.
fn shown_reason(opt_out: &Suppression) -> &str {
    let reason = opt_out.reason.or_empty();
    let is_time_of_import =
        opt_out.source == OptOutSource::ContactImport && reason.parse::<jiff::Timestamp>().is_ok();
    if is_time_of_import { "" } else { reason }
}

pub(crate) async fn export(visit: &Visit) -> Outcome {
    visit
        .api()
        .download(ExportSuppressions::call().format("excel_local"))
        .await
}

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let opt_out = NewSuppression::fields()
        .phone_number(visit.form.optional("phone_number"))
        .scope(visit.form.optional("scope"))
        .reason(visit.form.optional("reason"));
    let reply = visit.api().call(CreateSuppression::call(opt_out)).await?;
    let notice = Notice::new(visit, &reply, "create", LIST);
    notice.unconfirmed(&reply.data.missing).answer()
}

pub(crate) async fn delete(visit: &Visit) -> Outcome {
    let call = DeleteSuppression::call(&visit.id);
    let stays = [code::OWN_OPT_OUT, code::DOUBTFUL_OPT_OUT];
    match visit.submit(call, "delete", LIST).await {
        // The entry is removed, and the dialog has said that the person's own opt-out stays.
        Err(failure) if stays.iter().any(|code| failure.cause(code).is_some()) => {
            Notice::of_warnings(visit, Vec::new(), "delete", LIST).answer()
        }
        outcome => outcome,
    }
}

pub(crate) async fn doubtful(visit: &Visit) -> Outcome {
    let page = visit.list(ListDoubtfulOptOuts::call()).await?;
    visit.render(&DoubtfulPage { visit, page })
}

pub(crate) async fn lift(visit: &Visit) -> Outcome {
    let person = LiftedOptOut::fields().phone_number(visit.form.optional("phone_number"));
    let call = LiftDoubtfulOptOut::call(person);
    visit.submit(call, "opt_out_lifted", visit.page()).await
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn time_of_an_import_is_not_shown_as_a_reason() {
        let time = "2027-01-02T08:11:59.989558Z";
        for (source, reason, shown) in [
            ("contact_import", time, ""),
            ("contact_import", "whatsapp=no", "whatsapp=no"),
            ("api", time, time),
        ] {
            let opt_out = json!({
                "phone_number": "+966501234567", "scope": "marketing", "reason": reason,
                "source": source, "created_at": time, "missing": [],
            });
            let opt_out: Suppression = serde_json::from_value(opt_out).unwrap();
            assert_eq!(shown_reason(&opt_out), shown);
        }
    }
}
