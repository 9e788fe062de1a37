//! One campaign, live: its progress, what it waits for, and why rows have failed.

use askama::Template;
use zajil_client::Client;
use zajil_contract::batches::{BatchContent, BatchDetail, BatchWait, GetBatch, GetBatchContent};
use zajil_contract::causes::Cause;
use zajil_contract::messages::{GetMessage, ListMessages};
use zajil_contract::stats::{Counts, InstanceStats};
use zajil_contract::words::{BatchState, WaitReason};

use super::people::{last_tapped, tapped};
use super::{is_scheduled, shown_state};
use crate::failure::{Failure, Outcome};
use crate::pages::numbers::{SIMULATOR, transport_of};
use crate::pages::rules::Rules;
use crate::view::OrEmpty;
use crate::view::counts::{Quantity, Sums};
use crate::view::preview::Preview;
use crate::view::trouble::AsTrouble;
use crate::visit::Visit;

/// A campaign has up to 100 numbers. The waits and figures of this many fit into a page.
const SHOWN_NUMBERS: usize = 10;

/// To count a campaign with its attempts, the API reads all rows. The page of a larger campaign must
/// not wait for that.
const COMBINED_ROWS: u64 = 100_000;

#[derive(Template)]
#[template(path = "campaigns/show.html")]
struct CampaignPage<'a> {
    visit: &'a Visit,
    campaign: BatchDetail,
    preview: Preview,
    is_simulated: bool,
    /// Those of a draft. They read rows, so a poll leaves them as they are.
    warnings: Vec<Cause>,
    /// Its rows with the best outcome among its attempts. A poll leaves these as they are, too.
    combined: Option<Counts>,
}

pub(crate) async fn show(visit: &Visit) -> Outcome {
    let campaign = visit.api().get(GetBatch::call(&visit.id)).await?;
    let mut page = CampaignPage {
        visit,
        campaign,
        preview: Preview::default(),
        is_simulated: false,
        warnings: Vec::new(),
        combined: None,
    };
    if !visit.is_poll() {
        let content = visit.api().call(GetBatchContent::call(&visit.id)).await?;
        page.warnings = content.causes;
        page.preview = page.read_preview(content.data).await?;
        page.is_simulated = transport_of(visit, page.sender()).await? == SIMULATOR;
        if !page.campaign.attempts.is_empty() && page.campaign.taken <= COMBINED_ROWS {
            let call = GetBatch::call(&visit.id).with_attempts(true);
            page.combined = Some(visit.api().get(call).await?.by_status);
        }
    }
    visit.render(&page)
}

impl CampaignPage<'_> {
    fn sender(&self) -> &str {
        let instances = &self.campaign.batch.instances;
        instances.first().map_or("", |instance| &instance.name)
    }

    /// The message of one of its rows, or its text with the placeholders if it has no row.
    async fn read_preview(&self, content: BatchContent) -> Result<Preview, Failure> {
        let (api, id) = (self.visit.api(), self.campaign.batch.id);
        let components = content.components.as_ref();
        let number = self.parts().first().map_or(0, |part| part.instance.id);
        let call = ListMessages::call().instance(number).batch_id(id);
        let rows = api.find(call.per_page(1)).await?;
        let Some(row) = rows.and_then(|mut page| page.data.pop()) else {
            return Ok(
                components.map_or_else(|| Preview::of_text(&content.content), Preview::of_template)
            );
        };
        let message = api.get(GetMessage::call(row.id)).await?;
        let kind = message.message_type.as_str();
        Ok(Preview::of_message(kind, &message.payload, components).with_picture_of(&message))
    }

    /// The page of its people, ready for a query.
    fn people(&self) -> String {
        format!("{}/people?", self.visit.path())
    }

    fn has_ended(&self) -> bool {
        self.campaign.batch.ended_at.is_some()
    }

    /// A campaign that is too slow ends when its rows expire.
    fn expected_end(&self) -> Option<zajil_contract::time::ApiTime> {
        if self.may_expire() {
            self.campaign.expires_at
        } else {
            self.campaign.eta
        }
    }

    fn may_expire(&self) -> bool {
        let times = self.campaign.eta.zip(self.campaign.expires_at);
        times.is_some_and(|(end, expiry)| end > expiry)
    }

    fn per_minute(&self) -> u64 {
        (self.campaign.rate_now * 60.0).round() as u64
    }

    /// Rows that only wait for their turn need no explanation.
    fn waits(&self) -> Vec<&BatchWait> {
        let is_running = self.campaign.batch.state == BatchState::Running;
        let is_unusual = |BatchWait { wait, .. }: &&BatchWait| {
            let is_queued = matches!(wait.reason, WaitReason::Pace | WaitReason::Order);
            is_running && (wait.stalled || !is_queued)
        };
        let waits = self.campaign.waiting.iter().filter(is_unusual);
        waits.take(SHOWN_NUMBERS).collect()
    }

    /// What the rows of a draft would wait for after its start.
    fn holds(&self) -> Vec<&BatchWait> {
        let is_held =
            |part: &&BatchWait| part.wait.hold.is_some() || part.wait.reason == WaitReason::Offline;
        let waits = self.campaign.waiting.iter().filter(is_held);
        waits.take(SHOWN_NUMBERS).collect()
    }

    fn parts(&self) -> &[InstanceStats] {
        let parts = &self.campaign.per_instance;
        &parts[..parts.len().min(SHOWN_NUMBERS)]
    }
}
