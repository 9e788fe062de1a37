//! Parses the body of a callback from Meta. It may contain up to a thousand changes, of several
//! accounts and phone numbers.

use std::time::Duration;

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::replies::inbound::Origin;
use zajil_model::time::Timestamp;
use zajil_transport::{Notice, SessionEvent, TransportEvent};

use super::account::AccountChange;
use super::inbound::{self, InboundItem};
use super::preference::PreferenceItem;
use super::single_status;
use super::status::Status;
use super::warning;
use crate::contact::{Contact, Contacts};
use crate::json::{Items, Lenient, Scalar, meta_objects};
use crate::metrics::{Skipped, UnreadNames};

#[derive(Deserialize)]
struct Post<'a> {
    #[serde(borrow)]
    entry: Vec<Entry<'a>>,
}

#[derive(Deserialize)]
struct Entry<'a> {
    #[serde(borrow, default)]
    id: Scalar<'a>,
    #[serde(borrow, default)]
    time: Scalar<'a>,
    #[serde(borrow, default)]
    changes: Vec<Change<'a>>,
}

/// A change in a callback. The fields of `value` determine what has changed. Meta also sends a name
/// of the change in `field`, but that name is wrong even in Meta's examples. It only names
/// what is unknown.
#[derive(Deserialize)]
struct Change<'a> {
    #[serde(borrow, default)]
    field: Scalar<'a>,
    #[serde(borrow, default)]
    value: Option<&'a RawValue>,
}

meta_objects! {
    /// A change about one number.
    struct NumberChange<'a> {
        metadata: Lenient<Metadata<'a>>,
        /// Takes the place of `metadata` in the handover of a conversation.
        recipient: Lenient<Metadata<'a>>,
        contacts: Items<Contact<'a>>,
        messages: Lenient<Vec<&'a RawValue>>,
        statuses: Items<Status<'a>>,
        user_preferences: Items<PreferenceItem<'a>>,
        calls: Items<InboundItem<'a>>,
        /// Has the same content while another app or Meta's agent answers in the conversation.
        standby: Option<&'a RawValue>,
        /// What that app has sent, or what staff wrote in the WhatsApp Business app.
        message_echoes: Lenient<Vec<&'a RawValue>>,
    }

    pub(super) struct Metadata<'a> {
        pub(super) phone_number_id: Scalar<'a>,
    }
}

/// Result of parsing a callback.
#[derive(Debug)]
pub(super) struct Read {
    pub(super) notices: Vec<Notice>,
    pub(super) now: Timestamp,
    /// Restrictions that follow from failed messages: at most one per scope, even if many messages
    /// failed.
    holds: Vec<(Box<str>, Option<Box<str>>, Hold)>,
}

/// Parses the body of a callback.
///
/// # Errors
/// The body is not JSON or has no entries.
pub(super) fn read(
    body: &[u8],
    unread: &UnreadNames,
    now: Timestamp,
) -> Result<Vec<Notice>, String> {
    let text = std::str::from_utf8(body).map_err(|error| error.to_string())?;
    let mut read = Read {
        notices: Vec::new(),
        now,
        holds: Vec::new(),
    };
    if let Some((account, change)) = single_status::parse(text)
        && let Some(number) = change.metadata.phone_number_id.get()
    {
        let events = read.statuses(
            account.text(),
            number,
            change.statuses.iter(),
            &change.contacts.iter().flatten(),
            unread,
        );
        read.add(account.text(), Some(number), events);
    } else {
        let post: Post<'_> = serde_json::from_str(text).map_err(|error| error.to_string())?;
        for entry in &post.entry {
            for change in &entry.changes {
                match change.value {
                    Some(value) => read.change(entry, change.field.text(), value, unread),
                    None => Skipped::Malformed.count(),
                }
            }
        }
    }
    for (account, number, hold) in std::mem::take(&mut read.holds) {
        let restricted = TransportEvent::Session(SessionEvent::Restricted(hold));
        read.add(&account, number.as_deref(), vec![restricted]);
    }
    Ok(read.notices)
}

impl NumberChange<'_> {
    fn is_empty(&self) -> bool {
        self.statuses.0.is_none()
            && self.messages.0.is_none()
            && self.user_preferences.0.is_none()
            && self.calls.items().next().is_none()
            && self.standby.is_none()
            && self.message_echoes.0.is_none()
    }
}

impl Read {
    fn change(&mut self, entry: &Entry<'_>, field: &str, value: &RawValue, unread: &UnreadNames) {
        let account = entry.id.text();
        let Ok(change) = serde_json::from_str::<NumberChange<'_>>(value.get()) else {
            return Skipped::Malformed.count();
        };
        let parsed = || serde_json::from_str::<Value>(value.get()).unwrap_or_default();
        let metadata = change.metadata.0.as_ref().or(change.recipient.0.as_ref());
        match metadata.and_then(|metadata| metadata.phone_number_id.get()) {
            // Handovers and the like are about people, and may be many. So they are only counted.
            Some(number) if change.is_empty() => {
                self.add(account, Some(number), Vec::new());
                let code = parsed()["errors"][0]["code"].as_u64();
                unread.count(field, &code.map_or_default(|code| code.to_string()));
            }
            Some(number) => {
                self.number_change(account, number, &change, Origin::Direct, unread);
                match change
                    .standby
                    .map(|standby| serde_json::from_str(standby.get()))
                {
                    Some(Ok(standby)) => {
                        self.number_change(account, number, &standby, Origin::Standby, unread)
                    }
                    Some(Err(_)) => Skipped::Malformed.count(),
                    None => {}
                }
            }
            None => match serde_json::from_str::<AccountChange<'_>>(value.get()) {
                Ok(change) => {
                    let (value, at) = (parsed(), time(&entry.time, self.now));
                    let warning = warning::read(field, &value, at, self.now, unread);
                    // The entry of an event about a partner has the partner's id.
                    let account = value["waba_info"]["waba_id"].as_str().unwrap_or(account);
                    change.read(account, &entry.time, warning, self);
                }
                Err(_) => Skipped::Malformed.count(),
            },
        }
    }

    fn number_change(
        &mut self,
        account: &str,
        number: &str,
        change: &NumberChange<'_>,
        origin: Origin,
        unread: &UnreadNames,
    ) {
        let mut events = self.statuses(
            account,
            number,
            change.statuses.items(),
            &change.contacts.items(),
            unread,
        );
        let messages = change.messages.0.as_deref().unwrap_or_default();
        let has_one_contact = change.contacts.items().count() == 1;
        let is_only = messages.len() == 1 && has_one_contact && change.statuses.0.is_none();
        let contacts = &Contacts::new(&change.contacts);
        for message in messages {
            inbound::read(message, origin, contacts, is_only, self.now, &mut events);
        }
        for echo in change.message_echoes.0.iter().flatten() {
            inbound::read(echo, Origin::Echo, contacts, false, self.now, &mut events);
        }
        for call in change.calls.items() {
            events.extend(call.call_by_person(contacts, self.now));
        }
        for preference in change.user_preferences.items() {
            events.extend(preference.event(self.now, unread));
            events.extend(
                preference
                    .further_addresses(&change.contacts)
                    .map(TransportEvent::SamePerson),
            );
        }
        self.add(account, Some(number), events);
    }

    fn statuses<'s, 'a: 's>(
        &mut self,
        account: &str,
        number: &str,
        statuses: impl Iterator<Item = &'s Status<'a>>,
        contacts: &(impl Iterator<Item = &'s Contact<'a>> + Clone),
        unread: &UnreadNames,
    ) -> Vec<TransportEvent> {
        let mut events = Vec::new();
        for status in statuses {
            events.extend(status.identified(contacts.clone()));
            status.read(self.now, unread, &mut events);
            if let Some((scope, hold)) = status.hold(self.now) {
                let number = (scope != HoldScope::Account).then_some(number);
                self.hold(account, number, hold);
            }
        }
        events
    }

    /// Keeps the restriction with the latest end for each scope.
    fn hold(&mut self, account: &str, number: Option<&str>, hold: Hold) {
        let current = self
            .holds
            .iter_mut()
            .find(|(held_account, held_number, other)| {
                **held_account == *account
                    && held_number.as_deref() == number
                    && other.scope == hold.scope
            });
        match current {
            Some((_, _, current)) if current.until >= hold.until => {}
            Some((_, _, current)) => *current = hold,
            None => self
                .holds
                .push((account.into(), number.map(Into::into), hold)),
        }
    }

    /// Adds events. Consecutive events of the same number share a [`Notice`].
    fn add(&mut self, account: &str, number: Option<&str>, events: Vec<TransportEvent>) {
        if let Some(last) = self.notices.last_mut()
            && *last.account == *account
            && last.number.as_deref() == number
            && last.stated_at.is_none()
        {
            return last.events.extend(events);
        }
        self.notices.push(Notice {
            account: account.into(),
            number: number.map(Into::into),
            events,
            stated_at: None,
        });
    }

    /// Returns a hold for a restriction that Meta announced.
    pub(super) fn announced(&self, scope: HoldScope, seconds: u32) -> Hold {
        Hold {
            scope,
            template: None,
            failure: Failure {
                reason: Reason::Restricted,
                code: 0,
            },
            until: self.now + Duration::from_secs(seconds.into()),
        }
    }
}

/// Parses the time of an event, in seconds. Returns `now` if it is missing.
pub(super) fn time(seconds: &Scalar<'_>, now: Timestamp) -> Timestamp {
    seconds.number().map_or(now, Timestamp::from_seconds)
}
