//! The rows that a campaign has skipped before sending, each with its line and its reason.

use askama::Template;
use zajil_contract::batches::{BatchDetail, GetBatch, LeftOutRows, ListLeftOutRows};
use zajil_contract::route::encoded;
use zajil_contract::words::{FailureReason, LeftOutReason};

use crate::failure::Outcome;
use crate::form::latin_digits;
use crate::view::field::Field;
use crate::view::paging::ROWS;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "campaigns/left_out.html")]
struct LeftOutPage<'a> {
    visit: &'a Visit,
    campaign: BatchDetail,
    page: LeftOutRows,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let (campaign, form) = (visit.get(GetBatch::call(&visit.id)).await?, &visit.form);
    if let Some(phone) = form.optional("phone") {
        let (person, id) = (latin_digits(phone.trim()), campaign.batch.id);
        let person = encoded(&person);
        return visit.redirect(&format!("/console/people/{person}?batch_id={id}"));
    }
    let call = ListLeftOutRows::call(&visit.id)
        .reason(form.optional("reason"))
        .cursor(form.optional("cursor"));
    let page = visit.get(call.per_page(ROWS)).await?;
    visit.render(&LeftOutPage {
        visit,
        campaign,
        page,
    })
}

impl LeftOutPage<'_> {
    fn choice(&self) -> Field {
        let visit = self.visit;
        Field::new("reason", visit.translate("Reason"))
            .option("", visit.translate("All"))
            .words(visit, "left_out", LeftOutReason::WORDS)
            .kept(visit)
    }

    /// Whether the count behind this page includes contacts, of which nothing is stored.
    fn has_unlisted_contacts(&self) -> bool {
        let audience = self.campaign.batch.audience.as_ref();
        self.shows("not_in_filter")
            && self.campaign.not_in_filter > 0
            && audience.is_some_and(|own| own.all_contacts || !own.group_ids.is_empty())
    }

    /// A row may have become a message before a later row of its person said no.
    fn has_withdrawn_messages(&self) -> bool {
        let mut failures = self.campaign.failures.iter();
        self.shows("no_consent") && failures.any(|rows| rows.reason == FailureReason::NoConsent)
    }

    fn shows(&self, reason: &str) -> bool {
        let chosen = self.visit.form.optional("reason");
        chosen.is_none_or(|chosen| chosen == reason)
    }
}
