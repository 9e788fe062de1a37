//! Links between the addresses of one person, and the requests that they carry.
//!
//! Two numbers that a channel names together are one address in effect. A link between a number and
//! a user id leads only one step, because the number can pass to somebody else.
//!
//! So two user ids that were named with the same phone number are not linked to each other, and
//! neither are two phone numbers that were named with the same user id. A shared parent id, which
//! Meta gives a person for several related businesses, does not carry an opt-out from a user id to
//! a phone number. The addresses in a quoted message, and in the statuses of messages that another
//! app sent, are not linked. A link applies only within one account.

use serde::{Deserialize, Serialize};

use crate::opt_outs::suppression::{OptOutRequest, Wish};
use crate::people::address::Address;
use crate::replies::inbound::{InboundMessage, Sender};
use crate::time::Timestamp;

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
    /// Returns the links between addresses of one person. Notations of one number need none.
    pub fn between(addresses: &[Address]) -> Vec<Self> {
        let mut links = Vec::new();
        for from in addresses {
            let others = addresses
                .iter()
                .filter(|to| to.opt_out_key() != from.opt_out_key());
            links.extend(others.map(|to| Self {
                from: from.clone(),
                to: to.clone(),
                moved_at: None,
            }));
        }
        links
    }

    /// Returns the links between the phone number and the user id of a person.
    pub fn of_person(person: &Sender) -> Vec<Self> {
        Self::between(&person.addresses().collect::<Vec<_>>())
    }

    /// Whether the person has both addresses, and both are phone numbers.
    pub const fn joins_numbers(&self) -> bool {
        self.moved_at.is_none() && self.from.phone().is_some() && self.to.phone().is_some()
    }

    /// Returns the links that a message reveals.
    pub fn of_message(message: &InboundMessage) -> Vec<Self> {
        let Some(new) = &message.moved_to else {
            let sender = (*message.kind != *InboundMessage::NOTICE).then_some(&message.sender);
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
        let is_of_source = request.recipient.consent_key() == self.from.consent_key();
        let is_in_time = self.moved_at.is_none_or(|moved_at| request.at <= moved_at);
        // Only the number joins a hidden id to the person's id at the Cloud API. So a stop of a hidden
        // id counts as one of its number, and a hidden id takes the copies that its number has.
        let goes_on = self.from.needs_linked_phone()
            && matches!(request.wish, Wish::Stop(_) | Wish::PossibleStop(_));
        // A STOP belongs to a user id, and its phone number has only a copy. The notice of a move may
        // name only that number, so a move takes the copies along. An erasure is about data, and the
        // copy of one may come from an earlier owner of the number.
        let moves_along = self.moved_at.is_some() && request.wish != Wish::Erase;
        // It is the phone number that was left, and no other address of the person.
        let stays = matches!(request.wish, Wish::Leave | Wish::Return);
        let is_carried = self.joins_numbers()
            || (!stays && (!request.is_copy || moves_along || self.to.needs_linked_phone()));
        let is_copy = if self.joins_numbers() {
            request.is_copy
        } else {
            self.moved_at.is_none() && !goes_on
        };
        (is_of_source && is_in_time && is_carried).then(|| OptOutRequest {
            recipient: self.to.clone(),
            is_copy,
            ..request.clone()
        })
    }
}
