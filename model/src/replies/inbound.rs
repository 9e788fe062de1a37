//! Inbound messages: what people send to a WhatsApp number (instance), in one format for all
//! messaging services (channels).

use serde::{Deserialize, Serialize};

use crate::id::MediaId;
use crate::people::address::{Address, UserId};
use crate::people::phone::Phone;
use crate::time::Timestamp;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboundMessage {
    /// Id of this message at the channel.
    pub channel_id: Box<str>,
    pub sender: Sender,
    /// Time at which the message was sent, by the channel's clock.
    pub at: Timestamp,
    /// For example `text`, `image` or `button`.
    pub kind: Box<str>,
    /// Text, caption or label.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<Box<str>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selected: Option<Selected>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub media: Option<InboundMedia>,
    /// Channel id of the message that this one answers, reacts to, votes in, edits or deletes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<Box<str>>,
    /// New addresses of the sender, if this is a notice that their number or user id changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_to: Option<Box<Sender>>,
    /// The message as the channel reported it, in JSON, if it has at most [`Self::MAX_OBJECT`] bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel_object: Option<Box<str>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<UserId>,
    /// The choices of a vote. A transport reports the SHA-256 of each, in lower-case hexadecimal.
    /// The stored message has their names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<Box<str>>,
    #[serde(default, skip_serializing_if = "Origin::is_direct")]
    pub origin: Origin,
}

/// How a message came into the conversation. Only the Cloud API has other ways than `Direct`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// The person wrote to the instance.
    #[default]
    Direct,
    /// The person wrote while another app or Meta's agent answers in the conversation.
    Standby,
    /// The business wrote without Zajil, for example in the WhatsApp Business app. The `sender` of
    /// such a message is the person to whom it was sent.
    Echo,
    /// The person called, or accepted a call.
    Call,
}

impl Origin {
    /// Whether the message is in the lists of inbound messages and has the event
    /// `message.received`. Programs answer those, so echoes and calls are only in the conversation.
    pub const fn is_listed(self) -> bool {
        matches!(self, Self::Direct | Self::Standby)
    }

    const fn is_direct(&self) -> bool {
        matches!(self, Self::Direct)
    }
}

/// How much of its content a message has. A channel may report a message several times, and a
/// report is news only if it has more than the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Completeness {
    Missing,
    Unsupported,
    Complete,
}

/// The person who wrote. The channel may hide the phone number, and older messages have no user id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sender {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phone: Option<Phone>,
    /// Business-scoped user id, or hidden id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
    /// Display name that the person chose.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<Box<str>>,
}

impl InboundMessage {
    /// Room for the longest Arabic text with every letter escaped, or for an order of 200 items.
    pub const MAX_OBJECT: usize = 32 << 10;

    /// Kind of a message that was sent by pressing a button of a template.
    pub const TEMPLATE_BUTTON: &str = "button";

    /// Kind of a notice from the channel itself, for example about a changed phone number.
    pub const NOTICE: &str = "system";

    pub const REACTION: &str = "reaction";

    pub const POLL_VOTE: &str = "poll_vote";

    /// Kind of a message that has the new text of an earlier one.
    pub const EDIT: &str = "edit";

    /// Kind of a message that takes an earlier one back.
    pub const DELETE: &str = "delete";

    /// The Cloud API's name for [`Self::DELETE`].
    pub const REVOKE: &str = "revoke";

    pub const POLL: &str = "poll";

    pub const TEMPLATE: &str = "template";

    /// Kind of a message whose content the channel withholds from a linked device.
    pub const UNAVAILABLE: &str = "unavailable";

    /// Kind of a message that could not be decrypted, and may have been a STOP.
    pub const UNDECRYPTABLE: &str = "undecryptable";

    /// Kind of a message whose content the channel cannot pass on. Meta also posts it as a
    /// placeholder, with the error 131060, and posts the content a moment later.
    pub const UNSUPPORTED: &str = "unsupported";

    /// The Cloud API's earlier name for [`Self::UNSUPPORTED`].
    const UNKNOWN: &str = "unknown";

    pub fn completeness(&self) -> Completeness {
        match &*self.kind {
            Self::UNAVAILABLE | Self::UNDECRYPTABLE => Completeness::Missing,
            Self::UNSUPPORTED | Self::UNKNOWN => Completeness::Unsupported,
            _ => Completeness::Complete,
        }
    }

    /// Whether a linked device could not read the message. The content may still come.
    pub fn lacks_content(&self) -> bool {
        self.completeness() == Completeness::Missing
    }

    /// Whether this message has the content that an earlier one lacks.
    pub fn completes(&self, earlier: &Self) -> bool {
        self.completeness() > earlier.completeness() && self.channel_id == earlier.channel_id
    }

    /// Returns whether a person wrote the message. Only then does the channel allow free-form
    /// replies.
    pub fn is_by_person(&self) -> bool {
        *self.kind != *Self::NOTICE && !self.is_echo()
    }

    /// Whether the person chose a button or a row of a list, instead of writing.
    pub const fn is_tap(&self) -> bool {
        self.selected.is_some()
    }

    /// Whether the person composed the message, instead of tapping, reacting or voting.
    pub fn is_written(&self) -> bool {
        !self.is_tap() && !matches!(&*self.kind, Self::REACTION | Self::POLL_VOTE)
    }

    pub fn is_echo(&self) -> bool {
        self.origin == Origin::Echo
    }

    /// Returns the label of the template button that the person pressed. Returns `None` for buttons
    /// and list rows of other messages.
    pub fn template_button(&self) -> Option<&str> {
        let selected = self.selected.as_ref()?;
        (*self.kind == *Self::TEMPLATE_BUTTON).then_some(&*selected.title)
    }
}

impl Sender {
    /// Returns the address that identifies the person best: a phone number may pass to someone else.
    pub fn main_address(&self) -> Option<Address> {
        self.addresses().last()
    }

    /// Returns every address of the person, the phone number first.
    pub fn addresses(&self) -> impl Iterator<Item = Address> + '_ {
        let phone = self.phone.map(Address::Phone);
        phone
            .into_iter()
            .chain(self.user.clone().map(Address::User))
    }

    /// Whether these may be the addresses of the same person: one of them is the same, or the
    /// channel has named only the phone number once and only the user id the other time.
    pub fn may_have(&self, addresses: &[Address]) -> bool {
        let is_comparable = |address: &Address| match address {
            Address::Phone(_) => self.phone.is_some(),
            Address::User(_) => self.user.is_some(),
        };
        self.addresses().any(|own| addresses.contains(&own)) || !addresses.iter().any(is_comparable)
    }
}

/// The button or row that a person chose in an earlier message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selected {
    /// Id that the sender of the earlier message gave the button or row.
    pub id: Box<str>,
    pub title: Box<str>,
}

/// A file that a person sent. The channel stores it for some days.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboundMedia {
    /// Id of the file at the channel.
    pub id: Box<str>,
    pub mime_type: Box<str>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_name: Option<Box<str>>,
    /// SHA-256 of the content, if the channel states it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sha256: Option<[u8; 32]>,
    /// Id of Zajil's own copy. `None` until the file is downloaded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored: Option<MediaId>,
}
