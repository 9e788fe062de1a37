//! Messages, the queues in which they wait, and the chunks in which they are stored.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::batch::audience::SourceKind;
use crate::batch::cohort::{Cohort, LanguageIndex};
use crate::batch::turn::ChangedText;
use crate::id::{AccountId, BatchId, InstanceId, MessageId, RequestId};
use crate::people::address::Address;
use crate::people::zone::Zone;
use crate::time::Timestamp;

pub mod admission;
pub mod advice;
pub mod file_name;
pub mod id_reservation;
pub mod lifecycle;
pub mod limits;
pub mod link;
pub mod login_codes;
mod media;
mod payload;
mod raw;
pub mod refusal;
pub mod template;
mod text;
pub mod wa_id;

pub use media::{FileOrigin, MAX_FILE_BYTES, MediaFile, MediaKind, MediaMessage, UnusualEncoding};
pub use payload::{
    Button, Buttons, ContactCard, Edit, LinkButton, List, ListRow, Location, MessageKey, Payload,
    Poll, Reaction, Section, TemplateMessage,
};
pub use raw::{ExtraFields, RawContent, RawFile, RawMessage};
pub use text::{MessageText, share_texts};

crate::listed_enum! {
    /// Priority class of a message, among the messages of the same instance (WhatsApp number).
    /// Ordered by priority.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Lane {
        /// One-time codes and other urgent messages.
        High => "high",
        /// Other single messages.
        Normal => "normal",
        Bulk => "bulk",
    }
}

/// A sequence of messages of one instance, in the order of acceptance: a lane of single messages,
/// or a batch part (the rows of a batch that the instance sends). The parts take turns in the bulk
/// lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Queue {
    High,
    Normal,
    /// Rows of this batch that the instance sends, unless they are in a cohort.
    Part(BatchId),
    /// Rows of a part that share a zone and a translation.
    #[serde(rename = "zone")]
    Cohort(BatchId, Cohort),
}

impl Queue {
    pub const fn lane(self) -> Lane {
        match self {
            Self::High => Lane::High,
            Self::Normal => Lane::Normal,
            Self::Part(_) | Self::Cohort(..) => Lane::Bulk,
        }
    }

    pub fn of_rows(batch: BatchId, cohort: Option<Cohort>) -> Self {
        cohort.map_or(Self::Part(batch), |cohort| Self::Cohort(batch, cohort))
    }

    pub const fn batch(self) -> Option<BatchId> {
        match self {
            Self::Part(batch) | Self::Cohort(batch, _) => Some(batch),
            Self::High | Self::Normal => None,
        }
    }

    pub const fn cohort(self) -> Option<Cohort> {
        match self {
            Self::Cohort(_, cohort) => Some(cohort),
            Self::High | Self::Normal | Self::Part(_) => None,
        }
    }

    pub fn zone(self) -> Option<Zone> {
        self.cohort()?.zone()
    }

    pub fn language(self) -> Option<LanguageIndex> {
        self.cohort()?.language()
    }

    /// Whether a cancel of this queue covers another: a part includes its cohorts.
    pub fn includes(self, other: Self) -> bool {
        self == other || other.batch().map(Self::Part) == Some(self)
    }
}

crate::listed_enum! {
    /// Policy for an attempt whose outcome is unknown, if the channel (the messaging service)
    /// cannot detect repeated message ids.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum OnAmbiguous {
        /// Settle as `unknown` and never send again.
        #[default]
        Unknown => "unknown",
        /// Send again. The recipient may get the message twice.
        Resend => "resend",
    }
}

impl OnAmbiguous {
    /// The default is not stored.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// Purpose of a message. A recipient can opt out of all messages, or only of marketing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    /// Offers and news. Default for batches.
    Marketing,
    /// Codes, receipts, replies. Default for other messages.
    Service,
    /// A person's own opt-out does not stop it. No client can choose this purpose or the next.
    OptOutConfirmation,
    /// Takes a sent message back, so no opt-out stops it.
    Deletion,
}

impl Purpose {
    /// Value in the API.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Marketing => "marketing",
            Self::Service | Self::OptOutConfirmation | Self::Deletion => "service",
        }
    }

    pub const fn default_for(queue: Queue) -> Self {
        match queue {
            Queue::High | Queue::Normal => Self::Service,
            Queue::Part(_) | Queue::Cohort(..) => Self::Marketing,
        }
    }
}

/// Default time to live: a day.
pub const DEFAULT_TTL_SECONDS: u32 = 86_400;

/// A message as accepted and stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    #[serde(rename = "to")]
    pub recipient: Address,
    #[serde(rename = "p")]
    pub payload: Payload,
    /// Earliest send time; `None` means immediately.
    #[serde(rename = "at", default, skip_serializing_if = "Option::is_none")]
    pub send_at: Option<Timestamp>,
    /// Time to live in seconds, counted from the due time. For a row of a batch, counted from the
    /// start of the batch, without pauses.
    #[serde(
        rename = "ttl",
        default = "default_ttl",
        skip_serializing_if = "is_default_ttl"
    )]
    pub ttl_seconds: u32,
    /// Reference of the client, returned in every response about the message.
    #[serde(rename = "ref", default, skip_serializing_if = "Option::is_none")]
    pub client_ref: Option<Box<str>>,
    /// In a row of an audience: the kind of its source. `None` in a row of an uploaded list, and if
    /// the source is not recorded.
    #[serde(rename = "src", default, skip_serializing_if = "Option::is_none")]
    pub copied_from: Option<SourceKind>,
    #[serde(
        rename = "amb",
        default,
        skip_serializing_if = "OnAmbiguous::is_default"
    )]
    pub on_ambiguous: OnAmbiguous,
    /// `None` means the default of the queue.
    #[serde(rename = "for", default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<Purpose>,
    /// Channel id of the message that this one quotes.
    #[serde(rename = "re", default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<Box<str>>,
    /// `None` outside of batches, and if the position is not recorded.
    #[serde(rename = "row", default, skip_serializing_if = "Option::is_none")]
    pub list_position: Option<ListPosition>,
    /// In a copy of a row or a contact: when the original was stored. To an address that was erased
    /// or left: just after that, which may be dated ahead of the clock.
    #[serde(rename = "o", default, skip_serializing_if = "Option::is_none")]
    pub origin_at: Option<Timestamp>,
    /// In a row of an [attempt](crate::batch::attempts): the original of which it is a copy. `None`
    /// if the original is not recorded.
    #[serde(rename = "of", default, skip_serializing_if = "Option::is_none")]
    pub copy_of: Option<MessageId>,
    #[serde(rename = "x", default, skip_serializing_if = "Option::is_none")]
    pub extra_fields: Option<Box<ExtraFields>>,
    /// Never set in the rows of a batch.
    #[serde(rename = "otp", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_login_code: bool,
    /// In an answer: the newest inbound message that its author had seen. Later ones still wait for
    /// an answer.
    #[serde(rename = "seen", default, skip_serializing_if = "Option::is_none")]
    pub last_seen: Option<MessageId>,
    /// Whether the payload has the stand-in for a [token](crate::reports::link_token).
    #[serde(rename = "tok", default, skip_serializing_if = "std::ops::Not::not")]
    pub has_token: bool,
}

/// Where a message is in the list of its batch: the number of its row from 0, and its line from 1.
/// A pair, because names would be stored with every message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListPosition(pub u32, pub Option<u32>);

impl ListPosition {
    pub fn new(row: u64, line: Option<u64>) -> Option<Self> {
        Some(Self(
            row.try_into().ok()?,
            line.and_then(|line| line.try_into().ok()),
        ))
    }
}

impl Message {
    /// Returns the line of a batch's list from which the message was made.
    pub fn line(&self) -> Option<u64> {
        self.list_position?.1.map(u64::from)
    }

    /// Returns the approximate size in bytes, in memory and encoded.
    pub fn size_bytes(&self) -> usize {
        /// Fields beside the payload, and bookkeeping.
        const OVERHEAD: usize = 128;
        let quote = self.reply_to.as_ref().map_or(0, |id| id.len());
        let extra = self
            .extra_fields
            .as_ref()
            .map_or(0, |extra| extra.json.len());
        OVERHEAD + self.payload.size_bytes() + quote + extra
    }

    #[must_use]
    pub fn with_text(&self, text: &ChangedText) -> Self {
        Self {
            payload: text.payload.clone(),
            has_token: text.has_token,
            ..self.clone()
        }
    }

    /// Returns the time by which an erasure or a move judges a message that was accepted at
    /// `created_at`. A copy is as old as its original, so they also cover one that is made later.
    pub fn stored_since(&self, created_at: Timestamp) -> Timestamp {
        self.origin_at.unwrap_or(created_at)
    }

    /// Returns the earliest send time of a message that was accepted at `created_at`.
    pub fn due_at(&self, created_at: Timestamp) -> Timestamp {
        self.send_at.unwrap_or(created_at).max(created_at)
    }

    /// Returns the expiry time of a message that was accepted at `created_at`. Does not apply to
    /// rows of batches, whose time to live starts with the batch.
    pub fn expires_at(&self, created_at: Timestamp) -> Timestamp {
        self.due_at(created_at) + Duration::from_secs(u64::from(self.ttl_seconds))
    }
}

const fn default_ttl() -> u32 {
    DEFAULT_TTL_SECONDS
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference"
)]
const fn is_default_ttl(ttl: &u32) -> bool {
    *ttl == DEFAULT_TTL_SECONDS
}

/// Messages of one instance and queue that were accepted together: a record of the acceptance log.
/// The `i`-th message has the id `first.plus(i)`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chunk {
    pub account: AccountId,
    pub instance: InstanceId,
    pub queue: Queue,
    pub first: MessageId,
    /// Time of acceptance, by the wall clock.
    pub created_at: Timestamp,
    /// The `batch_id` in the response to a bulk request. Clients can use it to filter lists of
    /// messages, but there is no stored batch with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bulk: Option<BatchId>,
    /// The request in which the messages arrived.
    pub request: RequestId,
    /// Never empty.
    pub messages: Vec<Message>,
}

impl Chunk {
    pub const fn id(&self, index: usize) -> MessageId {
        self.first.plus(index as u64)
    }

    pub fn len(&self) -> u32 {
        u32::try_from(self.messages.len()).unwrap_or(u32::MAX)
    }

    /// Stored chunks are never empty.
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub fn last(&self) -> MessageId {
        self.first.plus(u64::from(self.len().saturating_sub(1)))
    }

    /// Returns the earliest time at which a message of this chunk expires. See
    /// [`Message::expires_at`].
    pub fn earliest_expiry(&self) -> Option<Timestamp> {
        let all = self.messages.iter();
        all.map(|message| message.expires_at(self.created_at)).min()
    }

    pub fn index_of(&self, id: MessageId) -> Option<usize> {
        let index = id.index_from(self.first)? as usize;
        (index < self.messages.len()).then_some(index)
    }

    /// Returns the id by which clients can filter: of the batch, or of the bulk request.
    pub const fn batch(&self) -> Option<BatchId> {
        match self.queue {
            Queue::Part(batch) | Queue::Cohort(batch, _) => Some(batch),
            Queue::High | Queue::Normal => self.bulk,
        }
    }
}

/// A message within its shared chunk.
#[derive(Clone, Debug)]
pub struct MessageRef {
    chunk: Arc<Chunk>,
    index: u32,
}

impl MessageRef {
    /// Returns `None` if `index` is beyond the end of the chunk.
    pub fn new(chunk: Arc<Chunk>, index: u32) -> Option<Self> {
        (index < chunk.len()).then_some(Self { chunk, index })
    }

    pub fn id(&self) -> MessageId {
        self.chunk.first.plus(u64::from(self.index))
    }

    pub fn message(&self) -> &Message {
        &self.chunk.messages[self.index as usize]
    }

    pub fn chunk(&self) -> &Arc<Chunk> {
        &self.chunk
    }

    pub const fn index(&self) -> u32 {
        self.index
    }

    /// Returns another content under the same id, in a chunk of its own.
    #[must_use]
    pub fn with_message(&self, message: Message) -> Self {
        let chunk = Arc::new(Chunk {
            first: self.id(),
            messages: vec![message],
            ..*self.chunk
        });
        Self { chunk, index: 0 }
    }

    /// Returns whether the message is scheduled when it is accepted.
    pub fn starts_scheduled(&self) -> bool {
        limits::is_scheduled(self.message().send_at, self.chunk.created_at)
    }

    /// Returns the approximate size in bytes.
    pub fn size_bytes(&self) -> u32 {
        u32::try_from(self.message().size_bytes()).unwrap_or(u32::MAX)
    }

    /// Returns the earliest send time.
    pub fn due_at(&self) -> Timestamp {
        self.message().due_at(self.chunk.created_at)
    }

    /// Returns the purpose, or the default of the queue.
    pub fn purpose(&self) -> Purpose {
        let default = || Purpose::default_for(self.chunk.queue);
        self.message().purpose.unwrap_or_else(default)
    }
}
