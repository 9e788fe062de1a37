//! The first page: today's figures, what needs attention, and the first steps of a new account.

use askama::Template;
use serde::Deserialize;

use super::campaigns::CampaignRow;
use super::webhooks::Webhook;
use crate::api::Named;
use crate::failure::Outcome;
use crate::view::chart::Chart;
use crate::view::counts::{Count, Statuses};
use crate::view::paging::Page;
use crate::view::paging::ROWS;
use crate::visit::Visit;

#[derive(Deserialize)]
struct Overview {
    today: Statuses,
    total: Count,
    waiting: Count,
    minutes: Chart,
    is_partial: bool,
    troubled: Vec<Troubled>,
    troubled_count: Count,
    batches: Vec<CampaignRow>,
    has_started_batch: bool,
    has_real_instance: bool,
    simulator: Option<Named>,
}

#[derive(Deserialize)]
struct Troubled {
    instance: Named,
    problem: String,
}

#[derive(Template)]
#[template(path = "overview.html")]
struct OverviewPage<'a> {
    v: &'a Visit,
    it: Overview,
    webhooks: Vec<Webhook>,
}

pub(crate) async fn show(v: &Visit) -> Outcome {
    let mut webhooks = Vec::new();
    if v.is_admin() {
        let all: Page<Webhook> = v.get("/webhooks").await?;
        webhooks.extend(
            all.data
                .into_iter()
                .filter(Webhook::needs_attention)
                .take(ROWS),
        );
    }
    let it = v.get("/overview").await?;
    v.render(&OverviewPage { v, it, webhooks })
}

impl OverviewPage<'_> {
    fn is_fine(&self) -> bool {
        self.it.troubled.is_empty()
            && self.webhooks.is_empty()
            && !self.it.batches.iter().any(CampaignRow::has_paused_itself)
    }
}
