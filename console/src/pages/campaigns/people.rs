//! The people behind a figure of a campaign, and the next step with them.

use askama::Template;
use zajil_contract::batches::BatchDetail;
use zajil_contract::overview::{GetCampaign, ListSentMessages, SentMessages};
use zajil_contract::words::RowOutcome;
use zajil_contract::words::Status;

use crate::failure::Outcome;
use crate::view::counts::{FIGURES, Quantity, filter_of};
use crate::view::field::Field;
use crate::view::paging::ROWS;
use crate::view::trouble::AsTrouble;
use crate::visit::Visit;

/// The API's label for the buttons that the template of a campaign does not have.
const OTHER_BUTTON: &str = "other";

#[derive(Template)]
#[template(path = "campaigns/people.html")]
struct PeoplePage<'a> {
    visit: &'a Visit,
    campaign: BatchDetail,
    is_simulated: bool,
    page: SentMessages,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let (api, form) = (visit.api(), &visit.form);
    let found = api.get(GetCampaign::call(&visit.id)).await?;
    let (campaign, is_simulated) = (found.batch, found.is_simulated);
    let (status, skipped) = filter_of(form.optional("status"));
    let call = ListSentMessages::call()
        .batch_id(campaign.batch.id)
        .with_retries(true)
        .status(status)
        .skipped(skipped)
        .button(form.optional("button"))
        .reason(form.optional("reason"))
        .code(form.optional("code"))
        .instance(form.optional("instance"))
        .cursor(form.optional("cursor"));
    let page = api.get(call.per_page(ROWS)).await?;
    visit.render(&PeoplePage {
        visit,
        campaign,
        is_simulated,
        page,
    })
}

pub(super) fn button_label<'a>(visit: &Visit, button: &'a str) -> &'a str {
    if button == OTHER_BUTTON {
        visit.translate("Other button")
    } else {
        button
    }
}

fn tapped(visit: &Visit, button: &str) -> String {
    if button == OTHER_BUTTON {
        visit.translate("Tapped another button").to_owned()
    } else {
        visit.translate_with("Tapped “{}”", button)
    }
}

impl PeoplePage<'_> {
    fn figure(&self) -> &str {
        self.visit.form.text("status")
    }

    fn title(&self) -> String {
        let visit = self.visit;
        match (self.figure(), visit.form.optional("button")) {
            ("", _) => visit.translate("Recipients").to_owned(),
            ("tapped", Some(button)) => {
                visit.translate_with("Tapped “{}” first", button_label(visit, button))
            }
            ("last_tapped", Some(button)) => tapped(visit, button),
            (figure, _) => visit.word("figure", figure).to_owned(),
        }
    }

    fn choice(&self) -> Field {
        let visit = self.visit;
        Field::new("status", visit.translate("Status"))
            .option("", visit.translate("All"))
            .words(visit, "figure", &["replied", "last_tapped", "opted_out"])
            .words(visit, "figure", &["clicked", "converted"])
            .words(visit, "figure", FIGURES)
            .kept(visit)
    }

    /// The figures of a campaign outlive its messages.
    fn are_messages_gone(&self) -> bool {
        self.page.total > Some(0)
            && self.page.data.is_empty()
            && self.page.next_cursor.is_none()
            && !self.visit.form.has("cursor")
    }

    fn has_next_step(&self) -> bool {
        self.visit.may_send()
            && self.page.total > Some(0)
            && !self.are_messages_gone()
            && self.campaign.batch.started_at.is_some()
    }

    fn query_of_all_numbers(&self) -> String {
        self.visit.form.encoded_without(&["instance", "cursor"])
    }

    fn can_be_retried(&self) -> bool {
        let reason = self.visit.form.optional("reason");
        let (_, is_skipped) = filter_of(Some(self.figure()));
        let is_possible = self.campaign.failures.iter().any(|rows| {
            (rows.retryable || rows.retryable_on_request)
                && is_skipped == Some(rows.reason.is_skip())
                && reason.is_none_or(|shown| shown == rows.reason.as_str())
        });
        let campaign = &self.campaign;
        let is_used_up = campaign.batch.ended_at.is_some() && campaign.retry_options.is_empty();
        let has_expired = matches!(self.figure(), "expired" | "not_reached")
            && campaign.by_status.of(&Status::Expired) > 0;
        !is_used_up && (has_expired || is_possible)
    }

    /// The audience that is nearest to these people. The page names it, because it may be larger.
    fn follow_up(&self) -> Option<RowOutcome> {
        Some(match self.figure() {
            "" => RowOutcome::All,
            "accepted" | "reached" => RowOutcome::Delivered,
            "read" => RowOutcome::Read,
            "not_read" | "delivered" | "sent" => RowOutcome::NotRead,
            "replied" => RowOutcome::Replied,
            "tapped" if self.visit.form.text("button") != OTHER_BUTTON => RowOutcome::Tapped,
            "last_tapped" if self.visit.form.text("button") != OTHER_BUTTON => {
                RowOutcome::LastTapped
            }
            "clicked" => RowOutcome::Clicked,
            "converted" => RowOutcome::Converted,
            "cancelled" => RowOutcome::Cancelled,
            _ => return None,
        })
    }
}
