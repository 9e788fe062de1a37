//! Responses about sends.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::instances::InstanceName;
use crate::time::ApiTime;
use crate::words::{MessageType, Status};

/// A message that was accepted.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SentMessage)]
pub struct SentShort {
    /// Id of the message.
    pub message_id: u64,
    /// `pending` or `scheduled`.
    pub status: Status,
    /// Phone number in E.164 format, or user id.
    pub recipient: String,
    /// The number that sends the message.
    #[schema(required = false)]
    pub instance: InstanceName,
}

/// A poll that was accepted.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct SentPoll {
    /// Id of the message.
    pub message_id: u64,
    /// `pending` or `scheduled`.
    pub status: Status,
    /// Phone number in E.164 format, or user id.
    pub recipient: String,
    /// The number that sends the poll.
    #[schema(required = false)]
    pub instance: InstanceName,
    /// Content of the poll.
    pub poll: PollShown,
}

/// The accepted poll.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Poll)]
pub struct PollShown {
    /// Question of the poll.
    pub question: String,
    /// Options to choose from.
    pub options: Vec<String>,
    /// Maximum number of options that a person may choose. 0 means any number.
    pub selectable_count: u8,
}

/// A reaction that was accepted.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct SentReaction {
    /// Id of the reaction.
    pub message_id: u64,
    /// `pending`.
    pub status: Status,
    /// The emoji. Empty if the reaction is removed.
    pub reaction: String,
}

/// A text message that was accepted.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = SentText)]
pub struct Sent {
    /// Id of the message.
    pub message_id: u64,
    /// `pending` or `scheduled`.
    pub status: Status,
    /// Phone number in E.164 format, or user id.
    pub recipient: String,
    /// `text`.
    pub message_type: MessageType,
    /// The number that sends the message.
    pub instance: InstanceName,
    /// Time at which the message was accepted.
    pub queued_at: ApiTime,
}

impl From<Sent> for SentShort {
    fn from(sent: Sent) -> Self {
        Self {
            message_id: sent.message_id,
            status: sent.status,
            recipient: sent.recipient,
            instance: sent.instance,
        }
    }
}
