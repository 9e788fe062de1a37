//! The first page: today's figures, what needs attention, and the first steps of a new account.

use std::time::Duration;

use askama::Template;
use jiff::tz::Offset;
use zajil_contract::batches::GetBatch;
use zajil_contract::overview::{CountedBatch, GetOverview, Overview};
use zajil_contract::time::ApiTime;
use zajil_contract::webhooks::{ListWebhooks, ShownEndpoint};
use zajil_contract::words::FailureReason;

use super::campaigns::{has_paused_itself, shown_state};
use super::webhooks::needs_attention;
use crate::failure::{Failure, Outcome};
use crate::view::chart::{Bars, Chart};
use crate::view::counts::{Quantity, Sums};
use crate::view::paging::ROWS;
use crate::view::trouble::AsTrouble;
use crate::visit::Visit;

/// Ended campaigns fill the table up to this many rows.
const CAMPAIGNS: usize = 5;

/// A failed campaign needs attention for this long, so that the next morning shows it.
const FAILURE_SHOWN: Duration = Duration::from_hours(24);

#[derive(Template)]
#[template(path = "overview.html")]
struct OverviewPage<'a> {
    visit: &'a Visit,
    overview: Overview,
    webhooks: Vec<ShownEndpoint>,
    failed: Vec<CountedBatch>,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let mut webhooks = Vec::new();
    if visit.is_admin() {
        let all = visit.api().get(ListWebhooks::call()).await?.data;
        webhooks.extend(all.into_iter().filter(needs_attention).take(ROWS));
    }
    let mut overview = visit.api().get(GetOverview::call()).await?;
    let mut failed = Vec::new();
    for campaign in &overview.ended_batches {
        if has_just_failed(campaign, visit.now()) && !Box::pin(is_mended(visit, campaign)).await? {
            failed.push(campaign.clone());
        }
    }
    overview
        .ended_batches
        .truncate(CAMPAIGNS.saturating_sub(overview.batches.len()));
    overview.batches.append(&mut overview.ended_batches);
    visit.render(&OverviewPage {
        visit,
        overview,
        webhooks,
        failed,
    })
}

fn has_just_failed(campaign: &CountedBatch, now: ApiTime) -> bool {
    let is_recent = |end: ApiTime| now.0 < end.0 + FAILURE_SHOWN;
    campaign.batch.ended_at.is_some_and(is_recent)
        && campaign.by_status.failed() > campaign.by_status.sent()
}

/// Whether other attempts have sent so many of the failed messages that most are sent after all.
async fn is_mended(visit: &Visit, campaign: &CountedBatch) -> Result<bool, Failure> {
    let detail = visit.api().get(GetBatch::call(campaign.batch.id)).await?;
    let failures = detail.failures.iter();
    let skipped = failures.filter(|rows| rows.reason == FailureReason::AlreadySent);
    let mut mended: u64 = skipped.map(|rows| rows.count).sum();
    for id in detail.attempts {
        let attempt = visit.api().find(GetBatch::call(id)).await?;
        mended += attempt.map_or(0, |attempt| attempt.by_status.sent());
    }
    let counts = &campaign.by_status;
    Ok(counts.failed().saturating_sub(mended) <= counts.sent() + mended)
}

/// The list of the messages of some days, ready for a further parameter.
fn messages_of(first: &ApiTime, days: usize) -> String {
    let end = ApiTime(first.0 + Duration::from_hours(24 * days as u64));
    let [from, to] = [*first, end].map(|at| Offset::UTC.to_datetime(at.into()).date());
    format!("/console/messages?from={from}&to={to}&")
}

impl OverviewPage<'_> {
    fn day(&self, start: &ApiTime) -> String {
        let date = Offset::UTC.to_datetime((*start).into());
        let month = date.month().to_string();
        format!("{} {}", date.day(), self.visit.word("month", &month))
    }

    fn is_fine(&self) -> bool {
        let mut campaigns = self.overview.batches.iter();
        self.overview.troubled.is_empty()
            && self.webhooks.is_empty()
            && self.failed.is_empty()
            && !campaigns.any(|campaign| has_paused_itself(&campaign.pause))
    }
}
