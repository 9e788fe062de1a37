//! A request to stop or resume messages.
//!
//! Requests are only ever added. What follows from them does not depend on their order.

use serde::{Deserialize, Serialize};

use super::OptOutScope;
use crate::id::MessageId;
use crate::people::address::Address;
use crate::replies::inbound::Sender;
use crate::time::Timestamp;

/// Source of a request that a person wrote as a message.
pub const REPLY: &str = "reply";

/// Source of a request that a person made in the settings of the channel.
pub const CHANNEL: &str = "channel";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Wish {
    Stop(OptOutScope),
    /// Lifts the opt-outs of the same author, up to this scope.
    Start(OptOutScope),
    /// Hides and stops all messages up to the time of the request. It changes no opt-out.
    Erase,
    /// A reply that probably asks to stop, with its id once it has one.
    PossibleStop(Option<MessageId>),
    /// The account has found that the earlier replies do not ask to stop.
    Dismiss,
    /// Sets the [marked](super::Mark) columns to those in the reason.
    Mark,
    /// The person has left the phone number. Stops what was addressed up to the time of the request.
    Leave,
    /// The person who has left the phone number has it again.
    Return,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct OptOutRequest {
    pub recipient: Address,
    pub wish: Wish,
    /// By the channel's clock if the person made the request.
    pub at: Timestamp,
    /// [`REPLY`] or [`CHANNEL`] if the person made the request. All others are of the account.
    pub source: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Whether the request was made for a linked address. A copy is carried to no user id: a
    /// phone number passes from one person to the next, and must not join their user ids.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_copy: bool,
}

impl OptOutRequest {
    /// Returns `None` if the channel named no address of the person.
    pub fn of_person(person: &Sender, wish: Wish, source: &str, at: Timestamp) -> Option<Self> {
        Some(Self {
            recipient: person.main_address()?,
            wish,
            at,
            source: source.to_owned(),
            reason: None,
            is_copy: false,
        })
    }

    pub fn is_by_person(&self) -> bool {
        [REPLY, CHANNEL].contains(&self.source.as_str())
    }
}
