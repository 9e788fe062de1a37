//! Parses opt-outs from marketing messages in Meta's callbacks.

use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_transport::TransportEvent;

use super::inbound::person;
use super::post::time;
use crate::contact::{Contact, addresses};
use crate::json::{Items, Scalar, meta_objects};
use crate::metrics::UnreadNames;

meta_objects! {
    pub(super) struct PreferenceItem<'a> {
        wa_id: Scalar<'a>,
        user_id: Scalar<'a>,
        parent_user_id: Scalar<'a>,
        category: Scalar<'a>,
        value: Scalar<'a>,
        timestamp: Scalar<'a>,
    }
}

impl PreferenceItem<'_> {
    /// Returns all addresses of the person, if the callback has some that the event lacks.
    pub(super) fn further_addresses(&self, contacts: &Items<Contact<'_>>) -> Option<Vec<Address>> {
        let mut all: Vec<_> =
            addresses(&self.wa_id, [&self.user_id, &self.parent_user_id]).collect();
        let contact = contacts
            .items()
            .find(|contact| contact.addresses().any(|address| all.contains(&address)));
        if let Some(contact) = contact {
            all.extend(contact.addresses());
        }
        all.sort();
        all.dedup();
        let in_event = person(&self.wa_id, &self.user_id, None).addresses().count();
        (all.len() > in_event.max(1)).then_some(all)
    }

    pub(super) fn event(&self, now: Timestamp, unread: &UnreadNames) -> Option<TransportEvent> {
        let stop_marketing = match (self.category.text(), self.value.text()) {
            ("marketing_messages", "stop") => true,
            ("marketing_messages", "resume") => false,
            (category, value) => {
                unread.count("user_preferences", &format!("{category}.{value}"));
                return None;
            }
        };
        let sender = person(&self.wa_id, &self.user_id, None);
        Some(TransportEvent::Preference {
            sender,
            stop_marketing,
            at: time(&self.timestamp, now),
        })
    }
}
