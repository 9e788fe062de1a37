//! Types for the field `data` of webhook events: one for each group of event types.

use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::engine::StatusChange;
use zajil_actors::feed::events::{BatchReport, InstanceEvent};
use zajil_actors::webhooks::EventDetails;
use zajil_model::address::Address;
use zajil_model::id::{BatchId, EndpointId, InstanceId, MessageId};
use zajil_model::lifecycle::Status;
use zajil_model::suppression::OptOutScope;
use zajil_model::webhook::{DisabledReason, Gap};

use crate::api_time::ApiTime;
use crate::integration::batches::troubles;
use crate::integration::inbound::{Inbound, InboundFile};
use crate::integration::instances::{HoldShown, InstanceName, WarningShown};
use crate::integration::message_views::{InstanceNames, MessageStatus};
use crate::integration::stats::{Counts, counts};
use crate::request::RequestUrl;

/// Maximum size of the text of an inbound message, in bytes of JSON. The 4,096 characters that
/// WhatsApp allows take up to 16 KiB, and bodies must stay below the 20 kB that Standard Webhooks
/// recommends.
const MAX_TEXT: usize = 17_000;

/// A new status of a message, as `GET /messages/{id}/status` shows it.
#[derive(Serialize, ToSchema)]
pub(crate) struct StatusData {
    #[serde(flatten)]
    message: MessageStatus,
    /// Batch or bulk request of the message.
    batch_id: Option<u64>,
    /// Of the statuses of a message, the one with the highest number is the newest.
    seq: Option<u8>,
}

impl StatusData {
    /// Returns `None` if the message is no longer stored.
    pub(super) fn new(event: &EventDetails, status: Status) -> Option<Self> {
        let (record, wa_id) = event.message.as_ref().zip(event.wa_id)?;
        Some(Self {
            message: MessageStatus::new(record, wa_id).with_status(status),
            batch_id: record.chunk.batch().map(BatchId::get),
            seq: event.seq,
        })
    }
}

/// A new status of a message that is no longer stored.
#[derive(Serialize)]
pub(super) struct UnstoredMessage {
    message_id: u64,
    status: &'static str,
}

impl From<&StatusChange> for UnstoredMessage {
    fn from(change: &StatusChange) -> Self {
        Self {
            message_id: change.id.get(),
            status: change.status.label(),
        }
    }
}

/// An inbound message, as `GET /messages/inbound/{id}` shows it.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReceivedData {
    #[serde(flatten)]
    message: Inbound,
    /// `true` if the end of `content` was cut off.
    #[serde(skip_serializing_if = "Option::is_none")]
    truncated: Option<bool>,
}

impl ReceivedData {
    /// `api` is the URL of the API. Returns `None` if the message is no longer stored.
    pub(super) fn new(event: &EventDetails, api: &RequestUrl) -> Option<Self> {
        let mut record = event.inbound.clone()?;
        let file = InboundFile::new(&record, event.file.clone(), api);
        let text = record.message.text.as_deref().unwrap_or_default();
        let end = end_within(text, MAX_TEXT);
        let is_cut = end < text.len();
        if is_cut {
            record.message.text = Some(text[..end].into());
        }
        let names = InstanceNames::of(event.instance.as_slice());
        Some(Self {
            message: Inbound::new(record, &names, file),
            truncated: is_cut.then_some(true),
        })
    }
}

/// Returns the length of the longest prefix of a text that takes at most `max` bytes in JSON.
fn end_within(text: &str, max: usize) -> usize {
    let mut size = 0;
    let beyond = text.char_indices().find(|(_, character)| {
        size += size_in_json(*character);
        size > max
    });
    beyond.map_or(text.len(), |(end, _)| end)
}

const fn size_in_json(character: char) -> usize {
    match character {
        '"' | '\\' | '\n' | '\r' | '\t' => 2,
        // JSON writes most control characters in six bytes, such as \u0000. \b and \f take only
        // two: a text that contains them may be cut a little too early.
        '\0'..' ' => 6,
        _ => character.len_utf8(),
    }
}

/// An inbound message that is no longer stored.
#[derive(Serialize)]
pub(super) struct UnstoredInbound {
    id: u64,
}

impl From<MessageId> for UnstoredInbound {
    fn from(id: MessageId) -> Self {
        Self { id: id.get() }
    }
}

/// A new state of an instance.
#[derive(Serialize, ToSchema)]
pub(crate) struct InstanceData {
    /// The instance.
    instance: InstanceName,
    /// Why the instance is disconnected or restricted.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
    /// The restriction, with the fields of `holds` in `GET /instances/{instance}`. `HoldShown` has
    /// a field `reason` of its own. So if `hold` is set, the field `reason` above must be `None`:
    /// otherwise the JSON object would contain the key `reason` twice.
    #[serde(flatten)]
    hold: Option<HoldShown>,
    #[serde(flatten)]
    warning: Option<WarningShown>,
}

impl InstanceData {
    pub(super) fn new(event: &EventDetails, id: InstanceId, change: &InstanceEvent) -> Self {
        let (reason, hold, warning) = match change {
            InstanceEvent::Connected => (None, None, None),
            InstanceEvent::Disconnected(reason) => (Some(reason.label()), None, None),
            InstanceEvent::Restricted(hold) => (None, Some(hold.into()), None),
            InstanceEvent::Warned(warning) => (None, None, Some(warning.into())),
        };
        Self {
            instance: InstanceNames::of(event.instance.as_slice()).name(id),
            reason,
            hold,
            warning,
        }
    }
}

/// A new state of a batch, or its progress, with the field names of `GET /batches/{id}`.
#[derive(Serialize, ToSchema)]
pub(crate) struct BatchData {
    /// Id of the batch.
    batch_id: u64,
    /// State of the batch.
    #[schema(format = "BatchState")]
    state: &'static str,
    /// Rows that became messages.
    taken: u64,
    /// Messages by status. `null` if they were not counted yet.
    #[schema(value_type = Option<std::collections::BTreeMap<String, u64>>)]
    by_status: Option<Counts>,
    /// The rule by which the batch has paused by itself, and the cause as a sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(inline)]
    pause: Option<PauseData>,
}

/// Why a batch has paused by itself.
#[derive(Serialize, ToSchema)]
struct PauseData {
    /// The rule.
    rule: &'static str,
    /// The cause, as a sentence.
    message: String,
}

impl From<&BatchReport> for BatchData {
    fn from(report: &BatchReport) -> Self {
        Self {
            batch_id: report.batch.get(),
            state: report.state.label(),
            taken: report.total,
            by_status: report.counts.as_ref().map(counts),
            pause: report.pause.map(|cause| PauseData {
                rule: cause.rule.label(),
                message: troubles::sentence(cause),
            }),
        }
    }
}

/// A recipient who opted out.
#[derive(Serialize, ToSchema)]
pub(crate) struct OptOutData {
    /// Phone number or user id. Empty if the person was erased since.
    recipient: String,
    /// The messages that the person no longer gets.
    #[schema(format = "OptOutScope")]
    scope: &'static str,
}

impl OptOutData {
    pub(super) fn new(recipient: Option<&Address>, scope: OptOutScope) -> Self {
        Self {
            recipient: recipient.map(Address::to_string).unwrap_or_default(),
            scope: scope.label(),
        }
    }
}

/// A webhook that Zajil has disabled. The other webhooks of the account get this event.
#[derive(Serialize, ToSchema)]
pub(crate) struct DisabledData {
    /// Id of the webhook.
    id: u64,
    /// Its URL.
    url: Box<str>,
    /// Why it was disabled.
    #[schema(format = "DisabledReason")]
    reason: &'static str,
}

impl DisabledData {
    pub(super) fn new(id: EndpointId, url: &str, reason: DisabledReason) -> Self {
        Self {
            id: id.get(),
            url: url.into(),
            reason: reason.label(),
        }
    }
}

/// A period whose events the webhook may not have got, because they were older than 7 days.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WebhookGap)]
pub(crate) struct GapData {
    /// Start of the period.
    #[schema(value_type = String, format = DateTime)]
    since: ApiTime,
    /// End of the period.
    #[schema(value_type = String, format = DateTime)]
    until: ApiTime,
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
#[derive(Serialize, ToSchema)]
pub(crate) struct TestData {
    /// Says that this is a test.
    message: &'static str,
}

impl Default for TestData {
    fn default() -> Self {
        Self {
            message: "This is a test. Events of other types have other data.",
        }
    }
}
