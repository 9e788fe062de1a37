//! A request to stop or resume messages, and the links that carry it to other addresses.
//!
//! Requests and links are only ever added. What follows from them does not depend on their order.

use serde::{Deserialize, Serialize};

use super::OptOutScope;
use crate::address::Address;
use crate::inbound::{InboundMessage, Sender};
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
    /// Whether the request was made for a linked address. A copy is not carried any further: a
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

/// The requests of the address `from` also count for the address `to`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AddressLink {
    pub from: Address,
    pub to: Address,
    /// When the person left `from` for `to`. `None` if they have both addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_at: Option<Timestamp>,
}

impl AddressLink {
    /// Returns the links between the phone number and the user id of a person.
    pub fn of_person(person: &Sender) -> Vec<Self> {
        let (Some(phone), Some(user)) = (person.phone, person.user.clone()) else {
            return Vec::new();
        };
        let (phone, user) = (Address::Phone(phone), Address::User(user));
        let link = |from: &Address, to: &Address| Self {
            from: from.clone(),
            to: to.clone(),
            moved_at: None,
        };
        vec![link(&phone, &user), link(&user, &phone)]
    }

    /// Returns the links that a message reveals.
    pub fn of_message(message: &InboundMessage) -> Vec<Self> {
        let Some(new) = &message.moved_to else {
            let sender = Some(&message.sender).filter(|_| message.is_by_person());
            return sender.map(Self::of_person).unwrap_or_default();
        };
        let moves = message.sender.addresses().filter_map(|from| {
            let to = new.main_address().filter(|to| *to != from)?;
            let moved_at = Some(message.at);
            Some(Self { from, to, moved_at })
        });
        moves.chain(Self::of_person(new)).collect()
    }

    /// Returns what a request means for the address `to`, if anything.
    pub fn carry(&self, request: &OptOutRequest) -> Option<OptOutRequest> {
        let is_of_source = request.recipient.opt_out_key() == self.from.opt_out_key();
        let is_in_time = self.moved_at.is_none_or(|moved_at| request.at <= moved_at);
        // Only the number joins a hidden id to the person's id at the Cloud API. So a stop of a hidden
        // id counts as one of its number, and a hidden id takes the copies that its number has.
        let goes_on = self.from.needs_linked_phone() && matches!(request.wish, Wish::Stop(_));
        let is_carried = !request.is_copy || self.to.needs_linked_phone();
        (is_of_source && is_in_time && is_carried).then(|| OptOutRequest {
            recipient: self.to.clone(),
            is_copy: self.moved_at.is_none() && !goes_on,
            ..request.clone()
        })
    }
}
