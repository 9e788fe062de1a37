//! People who must get no messages, or no marketing.

use askama::Template;
use zajil_client::Client;
use zajil_contract::opt_outs::{
    CreateSuppression, DeleteSuppression, DoubtfulOptOut, ExportSuppressions, LiftDoubtfulOptOut,
    LiftedOptOut, ListDoubtfulOptOuts, ListSuppressions, NewSuppression, Suppression,
};
use zajil_contract::people::GetPerson;
use zajil_contract::words::{OptOutScope, OptOutSource};

use crate::failure::Outcome;
use crate::view::OrEmpty;
use crate::view::notice::Notice;
use crate::view::paging::Page;
use crate::visit::Visit;

const LIST: &str = "/console/opt-outs";

#[derive(Template)]
#[template(path = "contacts/opt_outs.html")]
struct ListPage<'a> {
    visit: &'a Visit,
    page: Page<Suppression>,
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
    // The list has no search, but a person has their opt-outs.
    let (page, is_unreadable) = match visit.form.optional("search") {
        None => {
            let call = ListSuppressions::call().source(visit.form.optional("source"));
            (visit.list(call).await?, false)
        }
        Some(address) => {
            let call = GetPerson::call(address).country(visit.form.optional("country"));
            let person = visit.api().find(call.per_page(1)).await?;
            let is_unreadable = person.is_none();
            let rows = person.map_or_default(|person| person.opt_outs);
            (
                Page {
                    rows,
                    next_cursor: None,
                },
                is_unreadable,
            )
        }
    };
    visit.render(&ListPage {
        visit,
        page,
        is_unreadable,
    })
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
    visit.submit(call, "delete", LIST).await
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
