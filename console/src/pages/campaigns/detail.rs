//! One campaign from its draft to its result, live. Its figures include its retries.

use askama::Template;
use zajil_contract::batches::{BatchDetail, BatchWait, FailedRows, GetBatch};
use zajil_contract::overview::{CountedBatch, GetCampaign};
use zajil_contract::route::encoded;
use zajil_contract::stats::InstanceStats;
use zajil_contract::time::ApiTime;
use zajil_contract::words::{BatchState, DateOrder, Status, WaitReason};

use super::about::About;
use super::people::button_label;
use super::retry::retries_to_repeat;
use super::{
    earliest_start, has_deleted_group, is_copying, is_paused_copy, is_scheduled, people_to_start,
    shown_cost, shown_state, shown_time, starts_after_copy,
};
use crate::failure::Outcome;
use crate::pages::numbers::NumberChoice;
use crate::pages::rules::Rules;
use crate::view::OrEmpty;
use crate::view::counts::{Quantity, Sums};
use crate::view::trouble::AsTrouble;
use crate::visit::Visit;

/// A campaign has up to 100 numbers. The waits and figures of this many fit into a page.
const SHOWN_NUMBERS: usize = 10;

#[derive(Template)]
#[template(path = "campaigns/show.html")]
struct CampaignPage<'a> {
    visit: &'a Visit,
    campaign: BatchDetail,
    /// The batch that the commands act on: an open retry, or else the campaign itself.
    current: BatchDetail,
    retries: Vec<CountedBatch>,
    follow_ups: Vec<CountedBatch>,
    /// The draft in which somebody is editing the campaign.
    edited_in: Option<u64>,
    /// Whether the campaign or one of its retries has messages that can be sent again.
    offers_retry: bool,
    /// Whether the figures of `campaign` include its retries.
    is_merged: bool,
    first_id: u64,
    is_simulated: bool,
    /// Whether it is a started sample, in an account that has no real number yet.
    offers_next_step: bool,
    /// `None` in a poll of a page that has the current version, which then stays as it is.
    about: Option<About>,
}

/// A count that opens its people.
struct Figure<'a> {
    /// A code of the list `figure`.
    code: &'a str,
    count: u64,
    /// Its share of the messages that were sent or have failed. Empty for those that were not.
    share: String,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let found = visit.get(GetCampaign::call(&visit.id)).await?;
    let batch = &found.batch.batch;
    let is_discarded = batch.ended_at.is_some() && batch.started_at.is_none();
    if found.first_id.to_string() != visit.id && (found.is_merged || is_discarded) {
        let (retry, done) = (&visit.id, encoded(visit.form.text("done")));
        return visit.redirect(&format!(
            "/console/campaigns/{}?retry={retry}&done={done}",
            found.first_id
        ));
    }
    if let Some(id) = batch.replaced_by {
        return visit.redirect(&format!("/console/campaigns/{id}"));
    }
    let follows_edit = is_discarded && visit.may_send() && !visit.is_poll();
    if let Some(id) = found.edited_in.filter(|_| follows_edit) {
        return visit.redirect(&format!("/console/drafts/{id}"));
    }
    let is_chosen = |retry: &&CountedBatch| {
        retry.batch.ended_at.is_none() && visit.form.number("retry") == retry.batch.id
    };
    let chosen = found
        .retries
        .iter()
        .find(is_chosen)
        .map(|retry| retry.batch.id);
    let current = match chosen.or(found.open_retry_id).filter(|_| found.is_merged) {
        Some(id) => visit.get(GetBatch::call(id)).await?,
        None => found.batch.clone(),
    };
    let mut about = None;
    if !visit.is_poll() || visit.form.text("about") != About::version(&current) {
        about = Some(Box::pin(About::read(visit, &found.batch, &current)).await?);
    }
    let offers_retry = super::retry::is_possible(&found.batch)
        || !Box::pin(retries_to_repeat(visit, &found)).await?.is_empty();
    let offers_next_step = about.as_ref().is_some_and(|about| about.is_sample)
        && batch.started_at.is_some()
        && !Box::pin(NumberChoice::read(visit)).await?.has_real();
    visit.render(&CampaignPage {
        visit,
        offers_next_step,
        offers_retry,
        campaign: found.batch,
        current,
        retries: found.retries,
        follow_ups: found.follow_ups,
        edited_in: found.edited_in.filter(|_| !is_discarded),
        is_merged: found.is_merged,
        first_id: found.first_id,
        is_simulated: found.is_simulated,
        about,
    })
}

impl CampaignPage<'_> {
    fn sender(&self) -> &str {
        let instances = &self.campaign.batch.instances;
        instances.first().map_or("", |instance| &instance.name)
    }

    /// The page of its people, ready for a query.
    fn people(&self) -> String {
        format!("{}/people?", self.visit.path())
    }

    /// The path below which the commands are.
    fn target(&self) -> String {
        format!("/console/campaigns/{}", self.current.batch.id)
    }

    const fn is_retrying(&self) -> bool {
        self.current.batch.retry_of.is_some()
    }

    fn is_draft(&self) -> bool {
        self.current.batch.state == BatchState::Draft
    }

    fn cancel_label(&self) -> &'static str {
        if self.is_retrying() {
            self.visit.translate("Cancel retry")
        } else {
            self.visit.translate("Cancel campaign")
        }
    }

    /// Whether an automatic retry is planned or running.
    fn has_auto_retry(&self) -> bool {
        let (batch, planned) = (
            &self.campaign.batch,
            self.campaign.batch.planned_retry.as_ref(),
        );
        batch.running_retry_id.is_some() || planned.is_some_and(|retry| retry.at.is_some())
    }

    fn has_groups(&self) -> bool {
        let audience = self.current.batch.audience.as_ref();
        !self.is_retrying() && audience.is_some_and(|audience| !audience.group_ids.is_empty())
    }

    fn has_all_contacts(&self) -> bool {
        let audience = self.current.batch.audience.as_ref();
        !self.is_retrying() && audience.is_some_and(|audience| audience.all_contacts)
    }

    const fn has_ended(&self) -> bool {
        self.current.batch.ended_at.is_some()
    }

    /// The end of its last retry, or else its own.
    fn ended_at(&self) -> Option<ApiTime> {
        let retries = self.retries.iter().filter(|_| self.is_merged);
        let ends = retries.map(|retry| retry.batch.ended_at);
        ends.fold(self.campaign.batch.ended_at, Option::max)
    }

    fn taps(&self) -> u64 {
        let buttons = self.campaign.button_taps.iter();
        buttons.map(|taps| taps.count).sum()
    }

    /// The results that every campaign has, and then the other endings that this one has.
    fn figures(&self) -> Vec<Figure<'_>> {
        let (campaign, counts) = (&self.campaign, self.campaign.shown_counts());
        let results = [
            ("reached", counts.delivered()),
            ("read", counts.read()),
            ("not_read", counts.not_read()),
            ("replied", campaign.replies),
            ("opted_out", campaign.opt_outs),
            ("not_reached", counts.not_reached()),
        ];
        // If nothing else has kept people from being reached, this would repeat that figure.
        let failed = Some(counts.failed()).filter(|failed| *failed < counts.not_reached());
        let others = [
            ("waiting", counts.waiting()),
            ("failed", failed.unwrap_or_default()),
            ("unknown", counts.of(&Status::Unknown)),
            ("expired", counts.of(&Status::Expired)),
            ("skipped", counts.skipped()),
            ("suppressed", counts.of(&Status::Suppressed)),
            ("cancelled", counts.of(&Status::Cancelled)),
        ];
        // A sender whose site reports nothing would read two zeros as a failure.
        let of_site = [
            ("clicked", campaign.conversions.clicked),
            ("converted", campaign.conversions.converted),
        ];
        let of_site = of_site.into_iter().filter(|(_, count)| *count > 0);
        let results = results.into_iter().chain(of_site);
        let results = results.map(|(code, count)| Figure {
            code,
            count,
            share: count.share_of(counts.recipients()),
        });
        let others = others.into_iter().filter(|(_, count)| *count > 0);
        let others = others.map(|(code, count)| Figure {
            code,
            count,
            share: String::new(),
        });
        results.chain(others).collect()
    }

    /// The reasons behind the figure `failed` or `skipped`.
    fn reasons(&self, figure: &str) -> Vec<&FailedRows> {
        let all = self.campaign.failures.iter();
        all.filter(|rows| rows.reason.is_skip() == (figure == "skipped"))
            .collect()
    }

    /// The estimated finish, unless rows are expected to expire before it.
    fn finishes_in_time(&self) -> Option<ApiTime> {
        self.current.eta.filter(|_| self.current.expiring == 0)
    }

    fn per_minute(&self) -> u64 {
        (self.current.rate_now * 60.0).round() as u64
    }

    /// Rows that only wait for their turn need no explanation.
    fn waits(&self) -> Vec<&BatchWait> {
        let is_running = self.current.batch.state == BatchState::Running;
        let is_unusual = |BatchWait { wait, .. }: &&BatchWait| {
            let is_queued = matches!(wait.reason, WaitReason::Pace | WaitReason::Order);
            is_running && (wait.stalled || !is_queued)
        };
        let waits = self.current.waiting.iter().filter(is_unusual);
        waits.take(SHOWN_NUMBERS).collect()
    }

    /// What the rows of a draft would wait for after its start.
    fn holds(&self) -> Vec<&BatchWait> {
        let is_held =
            |part: &&BatchWait| part.wait.hold.is_some() || part.wait.reason == WaitReason::Offline;
        let waits = self.current.waiting.iter().filter(is_held);
        waits.take(SHOWN_NUMBERS).collect()
    }

    /// Whether the rows in a language wait because WhatsApp has paused their translation.
    fn is_held(&self, language: &str) -> bool {
        let mut waits = self.current.waiting.iter();
        waits.any(|part| part.language.as_deref() == Some(language))
    }

    /// A code of the list `date_order`, or an empty text.
    fn date_order(&self) -> &str {
        let order = self.campaign.batch.date_order.as_ref();
        order.map_or("", DateOrder::as_str)
    }

    fn parts(&self) -> &[InstanceStats] {
        let parts = &self.campaign.per_instance;
        &parts[..parts.len().min(SHOWN_NUMBERS)]
    }
}
