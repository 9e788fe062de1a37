//! Events of an account: the field `data` of what a webhook gets, and the change feed.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::access::Role::Viewer;
use zajil_model::id::EndpointId;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::webhooks::{DisabledReason, Gap};

use crate::causes::Cause;
use crate::channel_templates::ChangedTemplate;
use crate::inbound::Inbound;
use crate::instances::{HoldShown, InstanceName, WarningShown};
use crate::messages::MessageStatus;
use crate::route::Access::KeyOrUser;
use crate::route::{Grant, routes};
use crate::stats::Counts;
use crate::time::ApiTime;
use crate::validate::values::Whole;
use crate::words::{self, BatchState};

mod feed;

pub use feed::*;

/// Maximum number of changes in a response.
const MAX_CHANGES: i64 = 1_000;

routes! {
    /// Lists what happened since a cursor.
    ///
    /// The changes of a message are in order. A change may appear more than once, but is never lost.
    ListChanges {
        list_changes: GET "/messages/changes",
        access: KeyOrUser(Grant::READ.for_all_instances(), Viewer),
        query: [
            after: String = "The next_cursor of the previous response",
            limit: Whole<u64, 1, MAX_CHANGES> = "Maximum number of changes: 100 by default, at \
                most 1000",
            types: String = "Comma-separated types of changes: message.status (default), \
                message.received, instance.status, instance.warned, batch.status, \
                recipient.opted_out, recipient.possibly_opted_out, template.changed, \
                recipient.opt_out_lifted",
        ],
        returns: Changes,
        reference: "Messages" [200 = "The changes after the cursor."],
    }
}

/// A new status of a message, as `GET /messages/{id}/status` shows it.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct StatusData {
    #[serde(flatten)]
    pub message: MessageStatus,
    /// Campaign or bulk request of the message.
    pub batch_id: Option<u64>,
    /// Of the statuses of a message, the one with the highest number is the newest.
    pub seq: Option<u8>,
}

/// An inbound message, as `GET /messages/inbound/{id}` shows it.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ReceivedData {
    #[serde(flatten)]
    pub message: Inbound,
    /// `true` if the end of `content` was cut off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub truncated: Option<bool>,
}

/// A new state of a number.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct InstanceData {
    /// The number.
    pub instance: InstanceName,
    /// Why the number is disconnected or restricted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The restriction, with the fields of `holds` in `GET /instances/{instance}`. `HoldShown` has
    /// a field `reason` of its own. So if `hold` is set, the field `reason` above must be `None`:
    /// otherwise the JSON object would contain the key `reason` twice.
    #[serde(flatten)]
    pub hold: Option<HoldShown>,
    #[serde(flatten)]
    pub warning: Option<WarningShown>,
    /// The template that has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channel_template: Option<ChangedTemplate>,
}

/// A new state of a campaign, or its progress, with the field names of `GET /batches/{id}`.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct BatchData {
    /// Id of the campaign.
    pub batch_id: u64,
    /// State of the campaign.
    pub state: BatchState,
    /// Rows that became messages.
    pub taken: u64,
    /// Messages by status. `null` if they were not counted yet.
    #[schema(value_type = Option<std::collections::BTreeMap<String, u64>>)]
    pub by_status: Option<Counts>,
    /// How many of the `failed` messages were left out on purpose. Subtract them to get the real
    /// failures.
    #[serde(default)]
    pub skipped: u64,
    /// The rule by which the campaign has paused by itself, and the cause as a sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(inline)]
    pub pause: Option<PauseData>,
    /// Why the campaign has stayed a draft: it has more people than its start expected, its
    /// template was changed, or its rows are not all copied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_refusal: Option<Cause>,
    /// Id of the campaign that has taken the place of this draft, which was edited and not given
    /// up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<u64>,
}

/// Why a campaign has paused by itself.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PauseData {
    /// The rule.
    pub rule: String,
    /// The cause, as a sentence.
    pub message: String,
}

/// A recipient who opted out.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct OptOutData {
    /// Phone number or user id. Empty if the person was erased since.
    pub recipient: String,
    /// The messages to which the opt-out applies.
    pub scope: words::OptOutScope,
}

impl OptOutData {
    pub fn new(recipient: Option<&Address>, scope: OptOutScope) -> Self {
        Self {
            recipient: recipient.map_or_default(Address::to_string),
            scope: scope.into(),
        }
    }
}

/// An opt-out that has ended.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct LiftedOptOutData {
    #[serde(flatten)]
    pub ended: OptOutData,
    /// The scope of another opt-out of the recipient, which still applies.
    pub remaining_scope: Option<words::OptOutScope>,
}

/// A webhook that Zajil has disabled. The other webhooks of the account get this event.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DisabledData {
    /// Id of the webhook.
    pub id: u64,
    /// Its URL.
    pub url: Box<str>,
    /// Why it was disabled.
    pub reason: words::DisabledReason,
}

impl DisabledData {
    pub fn new(id: EndpointId, url: &str, reason: DisabledReason) -> Self {
        Self {
            id: id.get(),
            url: url.into(),
            reason: reason.into(),
        }
    }
}

/// A period whose events the webhook may not have got, because they were older than 7 days.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = WebhookGap)]
pub struct GapData {
    /// Start of the period.
    pub since: ApiTime,
    /// End of the period.
    pub until: ApiTime,
}

impl From<Gap> for GapData {
    fn from(gap: Gap) -> Self {
        Self {
            since: ApiTime(gap.since),
            until: ApiTime(gap.until),
        }
    }
}

/// Data of the event `endpoint.test`.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct TestData {
    /// Says that this is a test.
    pub message: String,
}

impl Default for TestData {
    fn default() -> Self {
        Self {
            message: "This is a test. Events of other types have other data.".to_owned(),
        }
    }
}
