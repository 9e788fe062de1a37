//! The first page: today's figures, what needs attention, and the first steps of a new account.

use askama::Template;
use zajil_contract::overview::{GetOverview, Overview};
use zajil_contract::webhooks::{ListWebhooks, ShownEndpoint};

use super::campaigns::{has_paused_itself, shown_state};
use super::webhooks::needs_attention;
use crate::failure::Outcome;
use crate::view::chart::Chart;
use crate::view::counts::{Quantity, Sums};
use crate::view::paging::ROWS;
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "overview.html")]
struct OverviewPage<'a> {
    visit: &'a Visit,
    overview: Overview,
    webhooks: Vec<ShownEndpoint>,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let mut webhooks = Vec::new();
    if visit.is_admin() {
        let all = visit.api().get(ListWebhooks::call()).await?.data;
        webhooks.extend(all.into_iter().filter(needs_attention).take(ROWS));
    }
    let overview = visit.api().get(GetOverview::call()).await?;
    visit.render(&OverviewPage {
        visit,
        overview,
        webhooks,
    })
}

impl OverviewPage<'_> {
    fn is_fine(&self) -> bool {
        let mut campaigns = self.overview.batches.iter();
        self.overview.troubled.is_empty()
            && self.webhooks.is_empty()
            && !campaigns.any(|campaign| has_paused_itself(&campaign.pause))
    }
}
