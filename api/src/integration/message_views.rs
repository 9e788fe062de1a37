//! Response types for messages, and lookups of messages and instances that several routes share.

use std::sync::Arc;

use rustc_hash::FxHashMap;
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;
use zajil_actors::engine::MessageRecord;
use zajil_actors::instance::Particulars;
use zajil_model::address::Address;
use zajil_model::advice::Advice;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::lifecycle::{MessageState, Status};
use zajil_model::refusal::Failure;
use zajil_model::time::Timestamp;
use zajil_model::wa_id::WaId;
use zajil_model::wait::WaitStatus;

use crate::api_time::{ApiTime, optional_time};
use crate::auth::Caller;
use crate::error::ApiError;
use crate::integration::instances::{InstanceName, find_in_field};
use crate::integration::message_key::MessageKey;
use crate::integration::waits;
use crate::state::ApiState;
use payload::payload_json;

mod payload;

/// Number of instances in one read.
const INSTANCE_BATCH_SIZE: usize = 1_000;

/// Returns all instances that the caller may use.
pub(crate) async fn instances_of(
    api: &ApiState,
    caller: &Caller,
) -> Result<Vec<Arc<Instance>>, ApiError> {
    let mut all = Vec::new();
    let mut after = None;
    loop {
        let page = api
            .engine
            .directory()
            .instances(caller.account, after, INSTANCE_BATCH_SIZE)
            .await?;
        after = page.last().map(|instance| instance.id);
        let is_full = page.len() == INSTANCE_BATCH_SIZE;
        all.extend(
            page.into_iter()
                .filter(|instance| caller.may_use(instance.id)),
        );
        if !is_full {
            return Ok(all);
        }
    }
}

/// Returns the instance that the field `instance` names. Reads all only if it names none.
pub(crate) async fn selected_instances(
    api: &ApiState,
    caller: &Caller,
    named: Option<&str>,
) -> Result<Vec<Arc<Instance>>, ApiError> {
    match named {
        Some(named) => Ok(vec![find_in_field(api, caller, named).await?]),
        None => instances_of(api, caller).await,
    }
}

#[derive(Debug, Default)]
pub(crate) struct InstanceNames(FxHashMap<InstanceId, String>);

impl InstanceNames {
    pub(crate) fn of(instances: &[Arc<Instance>]) -> Self {
        Self(
            instances
                .iter()
                .map(|one| (one.id, one.name.clone()))
                .collect(),
        )
    }

    pub(crate) fn from_pairs(named: impl Iterator<Item = (InstanceId, String)>) -> Self {
        Self(named.collect())
    }

    /// A deleted instance has an empty name.
    pub(crate) fn name(&self, id: InstanceId) -> InstanceName {
        InstanceName {
            id: id.get(),
            name: self.0.get(&id).cloned().unwrap_or_default(),
        }
    }
}

/// A message in a list.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ListedMessage)]
pub(crate) struct MessageSummary {
    /// Id of the message.
    id: u64,
    /// Phone number in E.164 format, or user id.
    recipient_number: String,
    /// Text of the message. For other types, the question, title or emoji.
    content: String,
    /// Type of the message.
    #[schema(format = "MessageType")]
    message_type: &'static str,
    /// Status of the message.
    #[schema(format = "Status")]
    status: &'static str,
    /// Instance that sends the message.
    instance: InstanceName,
    /// Batch or bulk request to which the message belongs.
    batch_id: Option<u64>,
    /// Your reference for the message.
    client_ref: Option<Box<str>>,
    /// Why the message has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<MessageFailure>,
    /// Time at which the message was accepted.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
}

impl MessageSummary {
    pub(crate) fn new(record: &MessageRecord, names: &InstanceNames) -> Self {
        let message = record.message();
        Self {
            id: record.id().get(),
            recipient_number: message.recipient.to_string(),
            content: message.payload.headline().to_owned(),
            error: message_failure(&record.state).filter(|_| record.state.status == Status::Failed),
            message_type: message.payload.kind(),
            status: record.state.status.label(),
            instance: names.name(record.chunk.instance),
            batch_id: record.chunk.batch().map(|batch| batch.get()),
            client_ref: message.client_ref.clone(),
            created_at: ApiTime(record.chunk.created_at),
        }
    }
}

/// Reason why a message failed.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Trouble)]
pub(crate) struct MessageFailure {
    /// Stable code of the reason.
    #[schema(format = "FailureReason")]
    code: &'static str,
    /// Reason as a sentence for people.
    message: &'static str,
    /// Error code of the channel, if it gave one.
    #[serde(skip_serializing_if = "Option::is_none")]
    channel_code: Option<u32>,
    /// The channel's own explanation. Only `GET /messages/{id}` has this and the following fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<Box<str>>,
    /// The id of the refused request, which the channel's support asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<Box<str>>,
    /// What you can do.
    #[serde(skip_serializing_if = "Option::is_none")]
    remedy: Option<&'static str>,
}

fn message_failure(state: &MessageState) -> Option<MessageFailure> {
    state.failure.map(|failure| MessageFailure {
        code: failure.reason.label(),
        message: failure.reason.message(),
        channel_code: (failure.code != 0).then_some(failure.code),
        detail: None,
        trace_id: None,
        remedy: None,
    })
}

/// The status of a message.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MessageStatus {
    /// Id of the message.
    message_id: u64,
    /// Status of the message.
    #[schema(format = "Status")]
    status: &'static str,
    /// Phone number in E.164 format, or user id.
    recipient: String,
    /// Time at which WhatsApp confirmed the message.
    #[schema(value_type = Option<String>, format = DateTime)]
    sent_at: Option<ApiTime>,
    /// Time at which the message reached the phone.
    #[schema(value_type = Option<String>, format = DateTime)]
    delivered_at: Option<ApiTime>,
    /// Time at which the recipient read the message.
    #[schema(value_type = Option<String>, format = DateTime)]
    read_at: Option<ApiTime>,
    /// Time at which the message failed.
    #[schema(value_type = Option<String>, format = DateTime)]
    failed_at: Option<ApiTime>,
    /// Reason for a failure.
    error: Option<MessageFailure>,
    /// WhatsApp's key of the message, for replies and reactions.
    message_key: MessageKey,
    /// `true` while WhatsApp holds a `sent` message back, to see how earlier recipients react. It
    /// then delivers the message or drops it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    held_back: bool,
    /// Your reference for the message.
    client_ref: Option<Box<str>>,
}

impl MessageStatus {
    pub(crate) fn new(record: &MessageRecord, wa_id: WaId) -> Self {
        let (message, state) = (record.message(), &record.state);
        Self {
            message_id: record.id().get(),
            status: state.status.label(),
            recipient: message.recipient.to_string(),
            sent_at: optional_time(state.sent_at),
            delivered_at: optional_time(state.delivered_at),
            read_at: optional_time(state.read_at),
            failed_at: optional_time(state.ended_at.filter(|_| state.status == Status::Failed)),
            error: message_failure(state),
            message_key: message_key(record, wa_id),
            held_back: state.held_back,
            client_ref: message.client_ref.clone(),
        }
    }

    /// Replaces the current status by `status`, for an event about an earlier status.
    pub(crate) fn with_status(self, status: Status) -> Self {
        Self {
            status: status.label(),
            held_back: self.held_back && status == Status::Sent,
            ..self
        }
    }
}

fn message_key(record: &MessageRecord, wa_id: WaId) -> MessageKey {
    MessageKey::new(jid(&record.message().recipient), true, wa_id.to_string())
}

/// Returns WhatsApp's id of the chat with a person (JID), as in `remoteJid` of a `message_key`.
pub(crate) fn jid(person: &Address) -> String {
    match person {
        Address::Phone(phone) => format!("{}@s.whatsapp.net", phone.digits()),
        Address::User(id) => id.to_string(),
    }
}

/// A message with its content and history.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = WholeMessage)]
pub(crate) struct MessageDetail {
    /// Id of the message.
    id: u64,
    /// Phone number in E.164 format, or user id.
    recipient_number: String,
    /// Type of the message.
    #[schema(format = "MessageType")]
    message_type: &'static str,
    /// Status of the message.
    #[schema(format = "Status")]
    status: &'static str,
    /// Instance that sends the message.
    instance: InstanceName,
    /// Batch or bulk request to which the message belongs.
    batch_id: Option<u64>,
    /// Your reference for the message.
    client_ref: Option<Box<str>>,
    /// Priority of the message. Messages of batches have `bulk`.
    #[schema(format = "MessagePriority")]
    priority: &'static str,
    /// Content of the message, with the field names of the request.
    payload: Value,
    /// Time to live in seconds.
    ttl: u32,
    /// Earliest time at which the message is sent.
    #[schema(value_type = Option<String>, format = DateTime)]
    send_at: Option<ApiTime>,
    /// What happens when the outcome of a send is unknown.
    #[schema(format = "OnAmbiguous")]
    on_ambiguous: &'static str,
    /// Number of attempts to send the message.
    attempts: u8,
    /// Statuses that the message has had, with their times.
    history: Vec<StatusStep>,
    /// Reason for a failure.
    error: Option<MessageFailure>,
    /// WhatsApp's key of the message, for replies and reactions.
    message_key: MessageKey,
    /// The channel's own id of the message, such as Meta's `wamid.…`. It is kept for eight days.
    channel_message_id: Option<Box<str>>,
    /// `true` while WhatsApp holds a `sent` message back, to see how earlier recipients react. It
    /// then delivers the message or drops it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    held_back: bool,
    /// Time at which the message was accepted.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
    /// What the message waits for: `pace`, `order`, `offline`, `cap`, `schedule`, `paused` or
    /// `restricted`. `null` if the message is being sent, if its status is final, or if its node
    /// does not respond.
    #[schema(format = "WaitReason")]
    waiting_for: Option<&'static str>,
    /// A sentence that says more about the wait, if there is more to say.
    #[serde(skip_serializing_if = "Option::is_none")]
    waiting_detail: Option<&'static str>,
    /// What you can do, if the wait does not end by itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    waiting_remedy: Option<&'static str>,
    /// Earliest time of the next attempt, if it is known.
    #[schema(value_type = Option<String>, format = DateTime)]
    next_attempt_at: Option<ApiTime>,
}

/// A status that a message has had.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Step)]
pub(crate) struct StatusStep {
    /// The status.
    #[schema(format = "Status")]
    status: &'static str,
    /// Time since which the message had it.
    #[schema(value_type = String, format = DateTime)]
    at: ApiTime,
}

impl MessageDetail {
    pub(crate) fn new(
        api: &ApiState,
        record: &MessageRecord,
        instance: Option<&Arc<Instance>>,
        waiting: Option<&WaitStatus>,
        particulars: Particulars,
    ) -> Self {
        let (message, state) = (record.message(), &record.state);
        let next = waiting
            .and_then(|waiting| waiting.next_attempt_at)
            .or(state.next_at);
        let names = InstanceNames::of(instance.map(std::slice::from_ref).unwrap_or_default());
        let advice = |failure: Failure| match instance {
            Some(instance) => api.engine.channels().advice(instance.transport, failure),
            None => Advice::of(failure.reason),
        };
        let (detail, trace_id) = particulars.error.map(|it| (it.text, it.trace_id)).unzip();
        let error = message_failure(state).map(|error| MessageFailure {
            detail,
            trace_id: trace_id.flatten(),
            remedy: state.final_failure().map(|failure| advice(failure).remedy),
            ..error
        });
        Self {
            id: record.id().get(),
            recipient_number: message.recipient.to_string(),
            message_type: message.payload.kind(),
            status: state.status.label(),
            instance: names.name(record.chunk.instance),
            batch_id: record.chunk.batch().map(|batch| batch.get()),
            client_ref: message.client_ref.clone(),
            priority: record.chunk.queue.lane().label(),
            payload: payload_json(&message.payload),
            ttl: message.ttl_seconds,
            send_at: optional_time(message.send_at),
            on_ambiguous: super::send_common::on_ambiguous_word(message.on_ambiguous),
            attempts: state.attempts,
            history: history(record.chunk.created_at, message.send_at, state),
            error,
            message_key: message_key(record, api.engine.wa_id(record.id())),
            channel_message_id: particulars.channel_id,
            held_back: state.held_back,
            created_at: ApiTime(record.chunk.created_at),
            waiting_for: waiting.map(|waiting| waiting.reason.label()),
            waiting_detail: waiting
                .filter(|it| it.detail.is_some())
                .map(waits::sentence),
            waiting_remedy: waiting.and_then(|waiting| waits::remedy(waiting, advice)),
            next_attempt_at: optional_time(next.filter(|_| !state.status.is_settled())),
        }
    }
}

/// Returns the known statuses of a message, in the order of its life cycle.
///
/// Some channels round times down to whole seconds, so a status may seem to be earlier than the
/// previous status. It then gets the time of the previous status.
fn history(
    created: Timestamp,
    send_at: Option<Timestamp>,
    state: &MessageState,
) -> Vec<StatusStep> {
    let initial_status = super::send_common::first_status(send_at, created);
    let step = |status: Status, at: Option<Timestamp>| at.map(|at| (status.label(), at));
    let steps = [
        Some((initial_status, created)),
        step(Status::Processing, state.first_attempt_at),
        step(Status::Sent, state.sent_at),
        step(Status::Delivered, state.delivered_at),
        step(Status::Read, state.read_at),
        step(state.status, state.ended_at),
    ];
    let mut latest = created;
    let in_order = steps.into_iter().flatten().map(|(status, at)| {
        latest = latest.max(at);
        StatusStep {
            status,
            at: ApiTime(latest),
        }
    });
    in_order.collect()
}

/// Finds a message. Also returns `NotFound` if it belongs to another account, or to an instance
/// that the caller may not use.
pub(crate) async fn find(
    api: &ApiState,
    caller: &Caller,
    id: &str,
) -> Result<MessageRecord, ApiError> {
    let id = id.parse().map_err(|_| ApiError::NotFound)?;
    let record = find_by_id(api, caller, id).await?;
    record.ok_or(ApiError::NotFound)
}

pub(crate) async fn find_by_id(
    api: &ApiState,
    caller: &Caller,
    id: MessageId,
) -> Result<Option<MessageRecord>, ApiError> {
    let is_visible = |record: &MessageRecord| {
        record.chunk.account == caller.account && caller.may_use(record.chunk.instance)
    };
    Ok(api.engine.queries().message(id).await?.filter(is_visible))
}

#[cfg(test)]
mod tests {
    use zajil_model::lifecycle::MessageEvent;

    use super::*;

    #[test]
    fn history_has_the_order_of_the_life_cycle() {
        let created = Timestamp::from_micros(1_800_000_000_700_000);
        let whole_second = Timestamp::from_seconds(1_800_000_000);
        let mut state = MessageState::default();
        state.apply(MessageEvent::Attempt(1), created);
        for event in [
            MessageEvent::Acked,
            MessageEvent::Delivered,
            MessageEvent::Read,
        ] {
            state.apply(event, whole_second);
        }

        let steps = history(created, None, &state);

        let statuses: Vec<_> = steps.iter().map(|step| step.status).collect();
        let expected = ["pending", "processing", "sent", "delivered", "read"];
        assert_eq!(statuses, expected);
        assert!(steps.iter().all(|step| step.at == ApiTime(created)));
    }
}
