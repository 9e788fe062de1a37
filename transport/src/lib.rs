//! Traits for connections to a messaging service ([`Transport`], [`TransportFactory`]).
//!
//! The messaging service is called channel. An instance is one WhatsApp number, and its transport
//! is its connection to the channel. The node that owns an instance opens the transport. `submit`
//! never waits: outcomes and session changes arrive through an [`EventSink`]. A message counts as
//! sent only after [`TransportEvent::Acked`].

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use zajil_model::channel_templates::{ChannelTemplate, TemplateVersion};
use zajil_model::id::{AccountId, Epoch, InstanceId};
use zajil_model::instance::fault::CallbackNeed;
use zajil_model::instance::first_contacts::Budget;
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::pairing::FirstSync;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::advice::Advice;
use zajil_model::message::refusal::Failure;
use zajil_model::message::wa_id::WaId;
use zajil_model::message::{Message, MessageRef, Purpose};
use zajil_model::opt_outs::suppression::Cleared;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::problem::Problem;
use zajil_tasks::boxed;

use device::{CallError, Device, DeviceAnswer, DeviceCall};

pub mod callback;
pub mod device;
pub mod event_queue;
mod events;
pub mod fields;
pub mod management;
pub mod media;
pub mod metrics;
pub mod polling;
pub mod proof;
pub mod secrets;
pub mod sink;
pub mod templates;
pub mod wamid;

pub use callback::{
    Callback, CallbackRoute, Notice, PlainPost, PlainReport, PlainStatus, StatusKind, Verifier,
};
pub use events::{Change, ChangeSubject, Quality, SentTo, SessionEvent, TransportEvent};
pub use fields::{Field, FieldFault, Unfit};
pub use management::{Check, Discovery, FoundNumber, Management, ManagementError};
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
    /// Whether the message tests a restriction. Its refusal is expected, and holds no other instance.
    pub is_trial: bool,
    /// The message, after the check for opt-outs.
    pub message: Cleared<MessageRef>,
    /// The purpose for which the opt-outs were checked.
    pub purpose: Purpose,
    /// In a row of a batch: the versions of its template that the sender has reviewed.
    pub reviewed: Option<Arc<[TemplateVersion]>>,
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
    /// Whether the instance is a linked device of a phone: it has to be paired, gets a [`Device`],
    /// and stays connected while it is idle.
    pub is_device: bool,
    /// Whether delivery and read receipts arrive over the connection of the instance, so that the
    /// channel keeps them back while the instance is not connected.
    pub receipts_need_session: bool,
    /// If set, each message to a person whom [`Transport::knows`] not is a first contact.
    pub first_contacts: Option<Budget>,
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
            is_device: false,
            receipts_need_session: false,
            first_contacts: None,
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
    /// Without it, quotes and reactions are sent with the id that they have.
    pub message_ids: Option<Arc<dyn MessageIds>>,
    /// Without it, the transport knows templates only from the channel's refusals.
    pub templates: Option<Arc<dyn templates::Templates>>,
    /// Set if [`Capabilities::is_device`].
    pub device: Option<Arc<dyn Device>>,
}

/// Source of the ids that a channel has reported with [`TransportEvent::Named`].
#[boxed]
pub trait MessageIds: Send + Sync + fmt::Debug {
    /// Returns `None` if the channel has reported no id, or if it is no longer stored.
    async fn channel_id(
        &self,
        instance: InstanceId,
        wa_id: WaId,
    ) -> std::io::Result<Option<Box<str>>>;
}

/// Whether to wait for answers when a transport stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopMode {
    /// Accept no more messages. Answers to messages in flight may still arrive.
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
    #[error("cannot decrypt the secrets of the number: {0}")]
    Secrets(#[from] SecretsError),
    #[error("no phone is linked")]
    Unpaired,
    #[error(transparent)]
    Device(#[from] device::DeviceError),
}

/// Open connection of one instance to its channel.
#[warn(missing_docs)]
#[boxed]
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

    /// Whether a person has written to the phone, or has given it a valid token. In doubt, not.
    async fn knows(&self, _person: &Address) -> bool {
        false
    }

    /// How much a linked device has got from its phone, once that is known.
    fn first_sync(&self) -> Option<FirstSync> {
        None
    }

    /// Deletes what a linked device has stored about a person, durably. Needs no connection.
    async fn erase(&self, _person: &[Address]) -> Result<(), device::DeviceError> {
        Ok(())
    }

    /// Asks the channel over the session of a linked device. The caller sets the time limit.
    async fn call(&self, _call: DeviceCall) -> Result<DeviceAnswer, CallError> {
        Err(CallError::Unsupported)
    }

    /// Stops the transport. Returns after the receipts that the channel will not repeat are in the
    /// sink, and after the last write of a linked device. Dropping the transport also closes its
    /// connection, but loses the events that are on their way.
    async fn stop(&self, mode: StopMode);
}

/// Opens the transports of one channel and describes the channel.
#[warn(missing_docs)]
#[boxed]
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

    /// Fills in the settings that follow from those that a user has given in place of `_earlier`.
    fn complete(&self, _settings: &mut TransportSettings, _earlier: Option<&TransportSettings>) {}

    /// Returns a warning about settings that are valid, but probably not what the user means.
    fn settings_warning(&self, _settings: &TransportSettings) -> Option<Problem> {
        None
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

    /// Returns a sentence for the sender if the channel sends a message in another form.
    fn warning(&self, _message: &Message) -> Option<Problem> {
        None
    }

    /// Downloads a file that a linked device has received. `id` is the one of its inbound message.
    async fn download_for_device(&self, _id: &str) -> Result<MediaBytes, ManagementError> {
        Err(management::no_media())
    }

    /// Like [`Transport::erase`], for a device that has no transport.
    async fn erase(
        &self,
        _device: Arc<dyn Device>,
        _person: &[Address],
    ) -> Result<(), device::DeviceError> {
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

    /// Id of the business whose daily limit an instance shares with other numbers.
    fn business(&self, settings: &TransportSettings) -> Option<Box<str>> {
        self.callback_route(settings).map(|route| route.account)
    }

    /// Functions other than sending, if the channel has any.
    fn management(&self) -> Option<&dyn Management> {
        None
    }

    /// Returns what `zajil number prove` needs, if the channel has it.
    fn prover(&self) -> Option<&dyn proof::Prover> {
        None
    }

    /// Set if the channel is simulated and keeps no templates. Zajil then keeps them itself,
    /// beginning with these, and approves every change.
    fn sample_templates(&self) -> Option<&[ChannelTemplate]> {
        None
    }

    /// What follows if the channel accepts messages and posts no callbacks.
    fn callback_need(&self) -> CallbackNeed {
        CallbackNeed::Unused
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
