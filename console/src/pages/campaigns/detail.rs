//! One campaign, live: its progress, what it waits for, and why rows have failed.

use askama::Template;
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};

use super::Pause;
use crate::api::Named;
use crate::failure::{Failure, Outcome};
use crate::pages::messages::{Message, MessageRow};
use crate::pages::numbers::NumberChoice;
use crate::pages::rules::Rules;
use crate::view::counts::{Count, Statuses};
use crate::view::paging::Page;
use crate::view::preview::Preview;
use crate::view::trouble::{Trouble, Wait};
use crate::visit::Visit;

/// A campaign has up to 100 numbers. The waits and figures of this many fit into a page.
const SHOWN_NUMBERS: usize = 10;

#[derive(Deserialize)]
pub(crate) struct Campaign {
    pub(crate) id: u64,
    pub(crate) name: String,
    pub(crate) state: String,
    pub(crate) sealed: bool,
    pub(crate) instances: Vec<Named>,
    pub(crate) start_at: Option<Timestamp>,
    pub(crate) started_at: Option<Timestamp>,
    pub(crate) end_at: Option<Timestamp>,
    pub(crate) ended_at: Option<Timestamp>,
    pub(crate) eta: Option<Timestamp>,
    pub(crate) expires_at: Option<Timestamp>,
    pub(crate) rate_now: f64,
    pub(crate) taken: Count,
    pub(crate) duplicate_rows: Count,
    pub(crate) suppressed: Count,
    pub(crate) refused: Count,
    pub(crate) replies: Count,
    pub(crate) opt_outs: Count,
    pub(crate) held_back: Count,
    pub(crate) by_status: Statuses,
    pub(crate) per_instance: Vec<Part>,
    pub(crate) pause: Option<Pause>,
    pub(crate) waiting: Vec<Wait>,
    pub(crate) failures: Vec<Trouble>,
    pub(crate) time_zones: Vec<Zone>,
    pub(crate) button_taps: Vec<Taps>,
    pub(crate) cost: Option<Cost>,
    pub(crate) retry_of: Option<u64>,
    #[serde(flatten)]
    pub(crate) rules: Rules,
}

#[derive(Deserialize)]
pub(crate) struct Part {
    pub(crate) instance: Named,
    pub(crate) by_status: Statuses,
}

#[derive(Deserialize)]
pub(crate) struct Zone {
    pub(crate) time_zone: String,
    pub(crate) rows: Count,
    pub(crate) opens_at: Option<Timestamp>,
}

#[derive(Deserialize)]
pub(crate) struct Taps {
    pub(crate) button: String,
    pub(crate) count: Count,
}

#[derive(Deserialize)]
pub(crate) struct Cost {
    pub(crate) unpriced: Count,
    #[serde(default)]
    pub(crate) estimate: String,
    #[serde(default)]
    pub(crate) currency: String,
}

#[derive(Deserialize)]
struct Content {
    content: String,
    #[serde(default)]
    components: Value,
}

#[derive(Template)]
#[template(path = "campaigns/show.html")]
struct CampaignPage<'a> {
    v: &'a Visit,
    campaign: Campaign,
    preview: Preview,
    is_simulated: bool,
}

pub(crate) async fn show(v: &Visit) -> Outcome {
    let campaign: Campaign = v.get(&format!("/batches/{}", v.id)).await?;
    let mut page = CampaignPage {
        v,
        campaign,
        preview: Preview::default(),
        is_simulated: false,
    };
    if !v.is_poll() {
        page.preview = page.campaign.preview(v).await?;
        page.is_simulated =
            NumberChoice::transport_of(v, page.campaign.sender()).await? == "simulator";
    }
    v.render(&page)
}

impl Campaign {
    pub(crate) fn sender(&self) -> &str {
        self.instances.first().map_or("", |it| &it.name)
    }

    /// The message of one of its rows, or its text with the placeholders if it has no row.
    async fn preview(&self, v: &Visit) -> Result<Preview, Failure> {
        let Content {
            content,
            components,
        } = v.get(&format!("/batches/{}/content", self.id)).await?;
        let number = self.per_instance.first().map_or(0, |part| part.instance.id);
        let rows: Option<Page<MessageRow>> = v
            .find(&format!(
                "/messages?per_page=1&instance={number}&batch_id={}",
                self.id
            ))
            .await?;
        let Some(row) = rows.and_then(|mut page| page.data.pop()) else {
            return Ok(Preview::of_message(
                "text",
                &json!({ "content": content }),
                &components,
            ));
        };
        let message: Message = v.get(&format!("/messages/{}", row.id)).await?;
        Ok(Preview::of_message(
            &message.message_type,
            &message.payload,
            &components,
        ))
    }

    fn shown_state(&self) -> &str {
        super::shown_state(&self.state, self.start_at)
    }

    fn has_ended(&self) -> bool {
        self.ended_at.is_some()
    }

    fn may_expire(&self) -> bool {
        self.eta
            .zip(self.expires_at)
            .is_some_and(|(end, expiry)| end > expiry)
    }

    fn per_minute(&self) -> Count {
        Count((self.rate_now * 60.0).round() as u64)
    }

    /// Rows that only wait for their turn need no explanation.
    fn waits(&self) -> Vec<&Wait> {
        let is_unusual = |wait: &&Wait| {
            self.state == "running" && (wait.stalled || !matches!(&*wait.reason, "pace" | "order"))
        };
        self.waiting
            .iter()
            .filter(is_unusual)
            .take(SHOWN_NUMBERS)
            .collect()
    }

    fn parts(&self) -> impl Iterator<Item = &Part> {
        self.per_instance.iter().take(SHOWN_NUMBERS)
    }
}
