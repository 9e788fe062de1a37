//! Traits for connections to a messaging service ([`Transport`], [`TransportFactory`]).
//!
//! The messaging service is called channel. An instance is one WhatsApp number, and its transport
//! is its connection to the channel. The node that owns an instance opens the transport. `submit`
//! never waits: outcomes and session changes arrive through an [`EventSink`]. A message counts as
//! sent only after [`TransportEvent::Acked`].

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use zajil_model::advice::Advice;
use zajil_model::hold::{Hold, HoldScope};
use zajil_model::id::{AccountId, Epoch, InstanceId};
use zajil_model::inbound::{InboundMessage, Sender};
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::{Message, MessageRef};
use zajil_model::pace::PaceSpec;
use zajil_model::phone::Phone;
use zajil_model::refusal::{ChannelError, Failure, Refusal};
use zajil_model::suppression::Cleared;
use zajil_model::time::Timestamp;
use zajil_model::wa_id::WaId;

pub mod callback;
pub mod event_queue;
pub mod fields;
pub mod management;
pub mod media;
pub mod metrics;
pub mod secrets;
pub mod sink;

pub use callback::{Callback, CallbackRoute, Notice, Verifier};
pub use fields::{Field, FieldFault, Unfit};
pub use management::{Check, Management, ManagementError};
pub use media::{MediaBytes, MediaIdError, MediaIds, NoMedia, UploadedMedia};
pub use secrets::{Secrets, SecretsError};

pub use sink::{EventBatch, EventSink, SinkClosed, TryPushError};

/// Messages per second of a channel that states no pace: fast enough for real use, slow enough to
/// watch.
pub const DEFAULT_RATE: f64 = 10.0;

/// Time after which an answer counts as lost, on a channel that states none: longer than any usual
/// latency, and short enough for tests.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// One attempt to send a message.
#[derive(Clone, Debug)]
pub struct Outbound {
    /// WhatsApp id of the message. All attempts have the same id.
    pub wa_id: WaId,
    /// Number of the attempt, from 1.
    pub attempt: u8,
    /// The message, after the check for opt-outs.
    pub message: Cleared<MessageRef>,
}

/// Properties of a channel that change how messages are sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capabilities {
    /// Whether the recipient sees a message only once if the same WhatsApp id is sent repeatedly.
    /// `None` if this is not known yet, because the channel reports it when an instance connects.
    pub idempotent_by_id: Option<bool>,
    /// Time after which an attempt without an answer has an unknown outcome.
    pub answer_timeout: Duration,
    /// Time after a lost answer in which the channel may still report the outcome. If no outcome is
    /// reported in this time, the message gets the final status `unknown` or is sent again.
    pub report_timeout: Duration,
    /// Time after a person's last message in which an instance may send them free-form messages.
    /// Later it may send only templates. `None`: no limit.
    pub reply_window: Option<Duration>,
    /// Whether the channel assigns its own message ids. If so, replies and reactions refer to these
    /// ids.
    pub names_messages: bool,
}

impl Capabilities {
    /// Properties of a channel that answers within ten seconds and reports nothing after a lost
    /// answer.
    pub const fn new(idempotent_by_id: Option<bool>) -> Self {
        Self {
            idempotent_by_id,
            answer_timeout: ANSWER_TIMEOUT,
            report_timeout: Duration::ZERO,
            reply_window: None,
            names_messages: false,
        }
    }
}

/// Parameters for opening the transport of an instance.
#[derive(Clone, Debug)]
pub struct TransportSpec {
    pub instance: InstanceId,
    /// Owner of the instance. Any account can enter any id of the channel, so state that instances
    /// share must have the account in its key.
    pub account: AccountId,
    /// Epoch of the shard of the instance: a number that rises with every change of owner.
    pub epoch: Epoch,
    pub kind: TransportKind,
    /// Settings of the instance. They were checked when the instance was created or updated.
    pub settings: TransportSettings,
    /// Decrypted secrets of the instance.
    pub secrets: Secrets,
    /// Phone number of the instance, if known.
    pub phone: Option<Phone>,
    /// Source of the ids that files have at the channel. A message with a file must contain such an
    /// id.
    pub media: Arc<dyn MediaIds>,
}

/// Whether to wait for answers when a transport stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopMode {
    /// Accept no more messages. Answers to messages in flight arrive until the transport is
    /// dropped.
    Drain,
    /// Stop immediately. Messages in flight are reported as [`TransportEvent::Ambiguous`].
    Abort,
}

/// Reason why a transport could not be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// This node has no transport of this kind.
    #[error("transport {0:?} is not available")]
    Unsupported(TransportKind),
    /// A setting has an invalid value.
    #[error("invalid transport settings: {0}")]
    Settings(String),
    /// The secrets could not be decrypted.
    #[error("cannot decrypt the secrets of the instance: {0}")]
    Secrets(#[from] SecretsError),
}

/// Event that a transport reports to the owner of its instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TransportEvent {
    /// The channel's server confirmed the message. Only this event means `sent`.
    Acked {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// Time of the ack, by the clock of this node.
        at: Timestamp,
    },
    /// Instead of `Acked`: the channel accepted the message, but decides later whether to send it.
    /// Then it reports `Acked` or `Refused`.
    HeldBack {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// Time of the answer.
        at: Timestamp,
    },
    /// The channel's own words about the refusal that follows.
    Explained {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// Code, text and trace id.
        error: Box<ChannelError>,
    },
    /// The server or the transport refused the message. It was certainly not delivered.
    ///
    /// After an ack, a permanent refusal fails the message. Any other leaves it as it is, and has
    /// only its effect on other messages.
    Refused {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// How to continue with the message and its instance.
        refusal: Refusal,
        /// The channel's error code; 0 if it has none.
        code: u32,
        /// Time of the refusal.
        at: Timestamp,
    },
    /// The outcome is unknown: the message may have reached the server, and no answer will arrive.
    Ambiguous {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// When the outcome became unknown.
        at: Timestamp,
    },
    /// Receipt: the message was delivered to the phone.
    Received {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// Time of the delivery.
        at: Timestamp,
    },
    /// Receipt: the recipient opened the message.
    Read {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// Time of the opening.
        at: Timestamp,
    },
    /// Receipt: the recipient played the voice note or video. Implies `Read`.
    Played {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// Time of the playing.
        at: Timestamp,
    },
    /// The channel assigned its own id to a message. Replies from people refer to this id.
    Named {
        /// WhatsApp id of the message.
        wa_id: WaId,
        /// Id that the channel assigned.
        channel_id: Box<str>,
        /// Time at which the message was sent.
        at: Timestamp,
    },
    /// A template may have changed, and has to be read again. The event does not say how, so its
    /// order among others does not matter.
    Template {
        /// Name of the template, if the channel announced the change. `None` if a refusal suggests
        /// one.
        name: Option<Box<str>>,
    },
    /// A person wrote to the instance.
    Inbound(Box<InboundMessage>),
    /// A person opted out of marketing messages, or in again.
    Preference {
        /// The person.
        sender: Sender,
        /// `true` to opt out, `false` to opt in again.
        stop_marketing: bool,
        /// Time of the choice.
        at: Timestamp,
    },
    /// The channel rated the number or changed its limits.
    Quality(Quality),
    /// The status of the session changed.
    Session(SessionEvent),
}

/// Change of an instance's session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SessionEvent {
    /// The instance can send.
    Online {
        /// Phone number of the instance, if the channel reports it.
        phone: Option<Phone>,
    },
    /// The instance cannot send. The transport reconnects automatically.
    Offline {
        /// Reason, as text for people.
        reason: String,
    },
    /// Another client took over the session. Do not reconnect: the two clients would displace each
    /// other forever.
    Replaced,
    /// The phone ended the session. The number has to be paired again.
    LoggedOut,
    /// WhatsApp banned the number.
    Banned,
    /// The channel restricts what the instance may send, until a given time.
    Restricted(Hold),
    /// The channel lifted a restriction early.
    Lifted {
        /// Messages that may be sent again.
        scope: HoldScope,
        /// Name and language of the template, if the scope is a template.
        template: Option<(Box<str>, Box<str>)>,
    },
}

/// Rating and limits of a phone number. Unknown values are `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quality {
    /// `high`, `medium` or `low`.
    #[serde(default)]
    pub rating: Option<Box<str>>,
    /// Maximum number of people per day to whom the number may send the first message of a
    /// conversation. The text is the channel's own, such as `TIER_2K`.
    #[serde(default)]
    pub messaging_limit: Option<Box<str>>,
    /// Maximum number of messages per second.
    #[serde(default)]
    pub per_second: Option<u32>,
    /// The limit in `messaging_limit` as a number. It applies to all numbers of the business
    /// together, within 24 hours. [`u32::MAX`]: no limit.
    #[serde(default)]
    pub people_a_day: Option<u32>,
}

/// Open connection of one instance to its channel.
#[warn(missing_docs)]
#[async_trait]
pub trait Transport: Send + Sync + fmt::Debug {
    /// Submits messages in order, without waiting. If the queue of the transport is full or the
    /// instance is offline, returns the messages that were not accepted. These messages were
    /// certainly not sent.
    ///
    /// Every accepted message gets exactly one of `Acked`, `Refused` and `Ambiguous`, unless the
    /// process ends or the transport is dropped first.
    fn submit(&self, frames: Vec<Outbound>) -> Vec<Outbound>;

    /// Whether the channel answers a request that sends no message. Returns within seconds.
    async fn probe(&self) -> bool {
        true
    }

    /// Stops the transport.
    async fn stop(&self, mode: StopMode);
}

/// Opens the transports of one channel and describes the channel.
#[warn(missing_docs)]
#[async_trait]
pub trait TransportFactory: Send + Sync + fmt::Debug {
    /// The kind of transport that this factory opens.
    fn kind(&self) -> TransportKind;

    /// Properties of the channel for an instance with these settings.
    fn capabilities(&self, settings: &TransportSettings) -> Capabilities;

    /// Pace of instances without pace settings of their own.
    fn default_pace(&self) -> PaceSpec {
        PaceSpec::per_second(DEFAULT_RATE)
    }

    /// What a failure with this channel's error code means to the sender.
    fn advice(&self, failure: Failure) -> Advice {
        Advice::of(failure.reason)
    }

    /// Settings and secrets that an instance of this channel can have.
    fn fields(&self) -> &'static [Field] {
        &[]
    }

    /// Checks the settings and secrets of an instance without using the network. Returns all
    /// invalid fields.
    fn check(&self, _settings: &TransportSettings, _secrets: &Secrets) -> Vec<FieldFault> {
        Vec::new()
    }

    /// Checks whether the channel can send a message.
    ///
    /// # Errors
    /// [`Unfit`] lists the kinds that the channel can send, or the fields that exceed its limits.
    fn accepts(&self, _message: &Message) -> Result<(), Unfit> {
        Ok(())
    }

    /// The channel's id of the instance's number. An account cannot connect the same number twice.
    fn number(&self, _settings: &TransportSettings) -> Option<Box<str>> {
        None
    }

    /// Where callbacks for an instance arrive. `None` if the channel has no callbacks.
    fn callback_route(&self, _settings: &TransportSettings) -> Option<CallbackRoute> {
        None
    }

    /// Functions other than sending, if the channel has any.
    fn management(&self) -> Option<&dyn Management> {
        None
    }

    /// The parser for callbacks, if the channel has them.
    fn callback(&self) -> Option<&dyn Callback> {
        None
    }

    /// Opens the transport of an instance. Its first events may arrive before this function
    /// returns.
    async fn open(
        &self,
        spec: TransportSpec,
        events: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError>;
}
