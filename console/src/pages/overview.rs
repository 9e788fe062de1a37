//! The first page: the figures of today and of this month, what needs attention, and the first steps
//! of a new account.

mod preparations;

use std::time::Duration;

use askama::Template;
use jiff::civil::Date;
use zajil_contract::batches::{BatchSummary, BatchWait, GetBatch};
use zajil_contract::overview::{
    CountedBatch, GetOverview, GetRecentFigures, Overview, RecentFigures,
};
use zajil_contract::reports::ReportDay;
use zajil_contract::time::{ApiDay, ApiTime};
use zajil_contract::webhooks::{ListWebhooks, ShownEndpoint};
use zajil_contract::words::BatchState;

use super::campaigns::{current_batch, has_paused_itself, has_refused_start, has_too_many_people};
use super::reports::cells::Cell;
use super::webhooks::needs_attention;
use crate::failure::{Failure, Outcome};
use crate::view::chart::{Bar, Bars};
use crate::view::counts::{Quantity, Sums};
use crate::view::paging::ROWS;
use crate::view::trouble::AsTrouble;
use crate::visit::Visit;
use preparations::Preparations;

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
    /// The campaigns that wait for their contacts.
    waiting: Vec<(BatchSummary, BatchWait)>,
    recent: RecentFigures,
    /// `false` while the account has only simulated numbers, which cost nothing, unless a deleted
    /// number has real messages in this month.
    is_real: bool,
    /// For the first steps, from the first real number until the first real campaign.
    preparations: Option<Preparations>,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let mut webhooks = Vec::new();
    if visit.is_admin() {
        let all = visit.get(ListWebhooks::call()).await?.data;
        webhooks.extend(all.into_iter().filter(needs_attention).take(ROWS));
    }
    let mut overview = visit.real_overview().await?;
    let mut recent = visit.get(GetRecentFigures::call().real_only(true)).await?;
    let is_real = overview.has_real_instance || recent.month.total > 0;
    if !is_real {
        recent = visit.get(GetRecentFigures::call()).await?;
        overview = visit.get(GetOverview::call().as_campaigns(true)).await?;
    }
    let mut preparations = None;
    if Preparations::are_shown(visit, &overview) {
        // The figures matter more. If a step cannot be read, the page comes without the steps.
        preparations = Box::pin(Preparations::read(visit)).await.ok();
    }
    let mut waiting = Vec::new();
    for campaign in &overview.batches {
        waiting.extend(Box::pin(wait_for_contacts(visit, current_batch(campaign))).await);
    }
    let mut failed = overview.ended_batches.clone();
    failed.retain(|campaign| has_just_failed(campaign, visit.now()));
    overview
        .ended_batches
        .truncate(CAMPAIGNS.saturating_sub(overview.batches.len()));
    overview.batches.append(&mut overview.ended_batches);
    visit.render(&OverviewPage {
        visit,
        overview,
        webhooks,
        failed,
        waiting,
        recent,
        is_real,
        preparations,
    })
}

impl Visit {
    /// The figures of the account without those of its simulated numbers.
    pub(super) async fn real_overview(&self) -> Result<Overview, Failure> {
        let call = GetOverview::call().real_only(true).as_campaigns(true);
        self.get(call).await
    }
}

/// Only the owner of a campaign knows its waits. If it does not respond, the page comes without them.
async fn wait_for_contacts(
    visit: &Visit,
    batch: &BatchSummary,
) -> Option<(BatchSummary, BatchWait)> {
    let asks = batch.audience.is_some() || batch.exclude.is_some() || batch.retry_of.is_some();
    if batch.state != BatchState::Running || !asks {
        return None;
    }
    let detail = visit.get(GetBatch::call(batch.id)).await.ok()?;
    let wait = detail
        .waiting
        .into_iter()
        .find(BatchWait::is_for_contacts)?;
    Some((detail.batch, wait))
}

/// The month has UTC days, as a report does.
fn first_of_month(visit: &Visit) -> Date {
    Date::from(ApiDay(visit.now().0.day())).first_of_month()
}

fn has_just_failed(campaign: &CountedBatch, now: ApiTime) -> bool {
    let is_recent = |end: ApiTime| now.0 < end.0 + FAILURE_SHOWN;
    campaign.batch.ended_at.is_some_and(is_recent)
        && !campaign.is_simulated
        && campaign.shown_counts().failed() > campaign.by_status.sent()
}

/// The list of the messages of some days, ready for a further parameter.
fn messages_of(first: &ReportDay, days: usize) -> String {
    let (from, to) = (first.day, first.day.plus(days as i32));
    format!("/console/messages?from={from}&to={to}&")
}

impl OverviewPage<'_> {
    /// The days count only the messages that have left, so those of a draft are not among them.
    fn has_sent(&self) -> bool {
        let mut days = self.overview.days.iter();
        days.any(|day| day.by_status.sent() > 0)
    }

    fn bars(&self) -> Bars {
        let bar = |day: &ReportDay| Bar {
            label: self.visit.day(day.day),
            counts: day.figures.outcomes(),
        };
        Bars::new(self.recent.days.iter().map(bar).collect())
    }

    /// Returns `None` if no billed message has a price.
    fn cost_of_month(&self) -> Option<String> {
        let month = &self.recent.month;
        let cost = Cell::of(self.visit, month, "cost");
        (month.cost.billable == 0 || !month.cost.amounts.is_empty()).then(|| cost.lines.join(" + "))
    }

    fn month_name(&self) -> String {
        let month = first_of_month(self.visit).month().to_string();
        self.visit.word("month_name", &month).to_owned()
    }

    fn is_fine(&self) -> bool {
        let mut campaigns = self.overview.batches.iter();
        self.overview.troubled.is_empty()
            && self.webhooks.is_empty()
            && self.failed.is_empty()
            && self.waiting.is_empty()
            && !campaigns
                .any(|campaign| has_paused_itself(&campaign.pause) || has_refused_start(campaign))
    }
}
