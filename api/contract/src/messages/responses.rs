//! Responses about messages.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::MessageKey;
use crate::conversions::MessageConversions;
use crate::instances::{InstanceName, Wait};
use crate::time::ApiTime;
use crate::words::{
    FailureReason, MessagePriority, MessageType, OnAmbiguous, PriceCategory, Status, WaitReason,
};

/// Statuses of several messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct MessageStatuses {
    /// Statuses of the messages that exist, in the order of `ids`.
    pub messages: Vec<MessageStatus>,
    /// Ids for which there is no message.
    pub not_found: Vec<u64>,
}

/// A message in a list.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Message)]
pub struct MessageSummary {
    /// Id of the message.
    pub id: u64,
    /// Phone number in E.164 format, or user id.
    pub recipient_number: String,
    /// Text of the message. For other types, the question, title or emoji.
    pub content: String,
    /// Type of the message.
    pub message_type: MessageType,
    /// Status of the message.
    pub status: Status,
    /// The number that sends the message.
    pub instance: InstanceName,
    /// Campaign or bulk request to which the message belongs.
    pub batch_id: Option<u64>,
    /// Your reference for the message.
    pub client_ref: Option<Box<str>>,
    /// Why the message has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<MessageFailure>,
    /// Time at which the message was accepted.
    pub created_at: ApiTime,
    /// Time at which the message was sent, or else at which it failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_at: Option<ApiTime>,
    /// What Meta charges for the message. It is missing until the delivery, and for a free message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<MessageCost>,
}

impl MessageSummary {
    /// The time under which people look for it.
    pub fn at(&self) -> ApiTime {
        self.left_at.unwrap_or(self.created_at)
    }
}

/// Reason why a message failed.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MessageFailure {
    /// Stable code of the reason.
    pub code: FailureReason,
    /// Reason as a sentence for people.
    pub message: String,
    /// Error code of the channel, if it gave one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub channel_code: Option<u32>,
    /// The channel's own explanation. Only `GET /messages/{id}` has this and the following fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<Box<str>>,
    /// The id of the refused request, which the channel's support asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<Box<str>>,
    /// What you can do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
}

/// The status of a message.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MessageStatus {
    /// Id of the message.
    pub message_id: u64,
    /// Status of the message.
    pub status: Status,
    /// Phone number in E.164 format, or user id.
    pub recipient: String,
    /// Time at which WhatsApp confirmed the message.
    pub sent_at: Option<ApiTime>,
    /// Time at which the message reached the phone.
    pub delivered_at: Option<ApiTime>,
    /// Time at which the recipient read the message.
    pub read_at: Option<ApiTime>,
    /// Time at which the message failed.
    pub failed_at: Option<ApiTime>,
    /// Reason for a failure.
    pub error: Option<MessageFailure>,
    /// WhatsApp's key of the message, for replies and reactions.
    pub message_key: MessageKey,
    /// `true` while WhatsApp holds a `sent` message back, to see how earlier recipients react. It
    /// then delivers the message or drops it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub held_back: bool,
    /// Your reference for the message.
    pub client_ref: Option<Box<str>>,
    /// What Meta charges for the message. It is missing until the delivery, and for a free message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<MessageCost>,
    /// Time at which the message was accepted. Events leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<ApiTime>,
    /// Number of attempts to send the message. Events leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempts: Option<u8>,
}

/// What Meta charges for one message.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MessageCost {
    /// Category in which Meta has billed the message.
    pub category: PriceCategory,
    /// Country (ISO 3166) of the recipient, if it is known.
    pub country: Option<String>,
    /// A decimal number: the amount that Meta has reported, or else the price of the account.
    /// `null` if there is neither. Events have only reported amounts.
    pub amount: Option<String>,
    /// Currency of `amount`.
    pub currency: Option<String>,
    /// Whether Meta has reported `amount`.
    pub is_reported: bool,
}

impl MessageCost {
    /// Returns the amount with its currency, as in `0.02 USD`.
    pub fn sum(&self) -> Option<String> {
        Some(format!(
            "{} {}",
            self.amount.as_ref()?,
            self.currency.as_ref()?
        ))
    }
}

/// A message with its content and history.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MessageDetail {
    /// Id of the message.
    pub id: u64,
    /// Id of a stored file with the content of its file, if one is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub media_id: Option<u64>,
    /// Phone number in E.164 format, or user id.
    pub recipient_number: String,
    /// Type of the message.
    pub message_type: MessageType,
    /// Status of the message.
    pub status: Status,
    /// The number that sends the message.
    pub instance: InstanceName,
    /// Campaign or bulk request to which the message belongs.
    pub batch_id: Option<u64>,
    /// Your reference for the message.
    pub client_ref: Option<Box<str>>,
    /// Priority of the message. Messages of campaigns have `bulk`.
    pub priority: MessagePriority,
    /// Content of the message, with the field names of the request. `raw` has what was given in
    /// Meta's format.
    pub payload: Value,
    /// Time to live in seconds.
    pub ttl: u32,
    /// Earliest time at which the message is sent.
    pub send_at: Option<ApiTime>,
    /// What happens when the outcome of a send is unknown.
    pub on_ambiguous: OnAmbiguous,
    /// Number of attempts to send the message.
    /// It can be higher than the number of requests that WhatsApp received, because an attempt
    /// still counts if sending stops just before the request. Such an attempt uses up no retry.
    pub attempts: u8,
    /// Statuses that the message has had, with their times.
    pub history: Vec<StatusStep>,
    /// Reason for a failure.
    pub error: Option<MessageFailure>,
    /// WhatsApp's key of the message, for replies and reactions.
    pub message_key: MessageKey,
    /// The channel's own id of the message, such as Meta's `wamid.…`. It is kept for eight days.
    pub channel_message_id: Option<Box<str>>,
    /// `true` while WhatsApp holds a `sent` message back, to see how earlier recipients react. It
    /// then delivers the message or drops it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub held_back: bool,
    /// Time at which the message was accepted.
    pub created_at: ApiTime,
    /// What the message waits for: `pace`, `order`, `offline`, `cap`, `schedule`, `paused` or
    /// `restricted`. `null` if the message is being sent, if its status is final, or if its node
    /// does not respond.
    pub waiting_for: Option<WaitReason>,
    /// The same wait with its exact cause and its subject.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting: Option<Wait>,
    /// A sentence that says more about the wait, if there is more to say.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting_detail: Option<String>,
    /// What you can do, if the wait does not end by itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waiting_remedy: Option<String>,
    /// Earliest time of the next attempt, if it is known.
    pub next_attempt_at: Option<ApiTime>,
    /// What Meta charges for the message. It is missing until the delivery, and for a free message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<MessageCost>,
    /// The token in its link, if its campaign uses `{{zajil_token}}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// The clicks and purchases that your site has reported, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conversions: Option<MessageConversions>,
    /// Why the message was last refused. Unlike `error`, this stays when a later attempt succeeds
    /// or the message expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_refusal: Option<MessageFailure>,
    /// Time of the last refusal, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_refused_at: Option<ApiTime>,
    /// The holds, pauses and limits that have kept the message back, the oldest first. A number
    /// remembers its last 32, and a campaign its last 16 pauses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub delays: Vec<MessageDelay>,
}

/// Something that lasted while a message waited, and that affected it.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MessageDelay {
    /// When it began, which may be before the message was accepted.
    pub from: ApiTime,
    /// When it ended. `null` if it still lasts.
    pub until: Option<ApiTime>,
    /// True for a pause of the message's campaign. Every other delay concerns its number.
    pub is_of_campaign: bool,
    /// The cause, as the message showed it at the time.
    pub wait: Wait,
}

/// A status that a message has had.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct StatusStep {
    /// The status.
    pub status: Status,
    /// Time since which the message had it.
    pub at: ApiTime,
}
