//! Parses the items of a conversation in Meta's callbacks: inbound messages, echoes and calls.

use serde_json::value::RawValue;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::replies::inbound::{InboundMessage, Origin, Selected, Sender};
use zajil_model::time::Timestamp;
use zajil_transport::TransportEvent;

use super::content::{Card, Interactive, Location, Media, NewAddress, QuickReply, Reaction, Text};
use super::post::time;
use crate::contact::{Contacts, addresses};
use crate::json::{Items, Lenient, Scalar, meta_objects};
use crate::metrics::Skipped;

meta_objects! {
    /// A message. The field with its content is named after its type.
    pub(super) struct InboundItem<'a> {
        id: Scalar<'a>,
        from: Scalar<'a>,
        from_user_id: Scalar<'a>,
        group_id: Scalar<'a>,
        timestamp: Scalar<'a>,
        #[serde(rename = "type")]
        kind: Scalar<'a>,
        context: Lenient<Context<'a>>,
        text: Lenient<Text<'a>>,
        #[serde(
            borrow,
            rename = "image",
            alias = "video",
            alias = "audio",
            alias = "document",
            alias = "sticker"
        )]
        media: Lenient<Media<'a>>,
        button: Lenient<QuickReply<'a>>,
        interactive: Lenient<Interactive<'a>>,
        reaction: Lenient<Reaction<'a>>,
        #[serde(alias = "revoke")]
        edit: Lenient<Edit<'a>>,
        location: Lenient<Location<'a>>,
        contacts: Items<Card<'a>>,
        order: Lenient<Text<'a>>,
        system: Lenient<NewAddress<'a>>,
        /// The recipient of an echo.
        to: Scalar<'a>,
        #[serde(alias = "recipient")]
        to_user_id: Scalar<'a>,
        /// In an echo under `standby`: the request with which the other app has sent the message.
        message: Option<&'a RawValue>,
        /// Who began a call.
        direction: Scalar<'a>,
    }

    struct Context<'a> {
        id: Scalar<'a>,
    }

    struct Edit<'a> {
        original_message_id: Scalar<'a>,
        /// The new content. It stays unparsed here, so that no post can nest messages without a
        /// limit.
        message: Option<&'a RawValue>,
    }
}

/// Returns the event of a call, which opens the window like a message. All callbacks about a call
/// have the same id, so it is stored once.
pub(super) fn call(id: &Scalar<'_>, sender: Sender, at: Timestamp) -> Option<TransportEvent> {
    sender.main_address()?;
    Some(TransportEvent::Inbound(Box::new(InboundMessage {
        channel_id: id.boxed()?,
        sender,
        at,
        kind: "call".into(),
        origin: Origin::Call,
        ..InboundMessage::default()
    })))
}

/// Returns all addresses of a sender, if their contact has some that the message lacks.
/// `is_only`: the callback has one message and one contact, so these belong together.
fn further_addresses(
    message: &InboundMessage,
    contacts: &Contacts<'_>,
    is_only: bool,
) -> Option<Vec<Address>> {
    let mut addresses: Vec<_> = message.sender.addresses().collect();
    let of_address = |address: &Address| contacts.with(address.to_string().trim_start_matches('+'));
    let only = contacts.first().filter(|_| is_only);
    let contact = only.or_else(|| addresses.iter().find_map(of_address))?;
    let further: Vec<_> = contact
        .addresses()
        .filter(|address| !addresses.contains(address))
        .collect();
    (!further.is_empty() && message.is_by_person()).then(|| {
        addresses.extend(further);
        addresses
    })
}

/// Adds the events of a message. `is_only` is as in [`further_addresses`].
pub(super) fn read(
    json: &RawValue,
    origin: Origin,
    contacts: &Contacts<'_>,
    is_only: bool,
    now: Timestamp,
    events: &mut Vec<TransportEvent>,
) {
    let mut item = InboundItem::parse(json);
    if origin == Origin::Echo {
        item = item.into_echo();
    }
    let Some(mut message) = item.read(json.get(), contacts, now) else {
        return;
    };
    message.origin = origin;
    let further = item.with_new_parent();
    let further = further.or_else(|| further_addresses(&message, contacts, is_only));
    events.push(TransportEvent::Inbound(Box::new(message)));
    events.extend(further.map(TransportEvent::SamePerson));
}

impl<'a> InboundItem<'a> {
    /// Reads an item of `calls`. A call of the business counts only when the person accepts it,
    /// which Meta reports as a status.
    pub(super) fn call_by_person(
        &self,
        contacts: &Contacts<'_>,
        now: Timestamp,
    ) -> Option<TransportEvent> {
        let event = call(&self.id, self.sender(contacts), time(&self.timestamp, now));
        event.filter(|_| self.direction.text() == "USER_INITIATED")
    }

    fn parse(json: &'a RawValue) -> Self {
        serde_json::from_str(json.get()).unwrap_or_default()
    }

    /// Puts the recipient in the place of the sender, because the echo belongs to their
    /// conversation.
    fn into_echo(mut self) -> Self {
        if let Some(request) = self.message {
            self = Self {
                id: self.id,
                timestamp: self.timestamp,
                ..Self::parse(request)
            };
        }
        self.from = self.to.clone();
        self.from_user_id = self.to_user_id.clone();
        self
    }

    /// Returns the new addresses in a notice, if a parent id is among them. The notice moves the
    /// person's opt-outs to their new user id, and this link carries them on to the parent id.
    fn with_new_parent(&self) -> Option<Vec<Address>> {
        let notice = self.system.0.as_ref()?;
        notice.parent_user_id.get()?;
        Some(addresses(&notice.wa_id, [&notice.user_id, &notice.parent_user_id]).collect())
    }

    /// Converts a message, unless it has no id or sender, or was sent to a group.
    fn read(&self, json: &str, contacts: &Contacts<'_>, now: Timestamp) -> Option<InboundMessage> {
        let sender = self.sender(contacts);
        let is_personal = self.group_id.get().is_none() && sender.addresses().next().is_some();
        let Some(channel_id) = self.id.boxed().filter(|_| is_personal) else {
            Skipped::Unknown.count();
            return None;
        };
        let reacts_to = self
            .reaction
            .and_then(|reaction| reaction.message_id.boxed());
        let changes = || self.edit.and_then(|edit| edit.original_message_id.boxed());
        let edited = self.edit.0.as_ref().and_then(|edit| edit.message);
        let edited = edited.map(Self::parse);
        let quotes = || self.context.and_then(|context| context.id.boxed());
        Some(InboundMessage {
            channel_id,
            sender,
            at: time(&self.timestamp, now),
            kind: self
                .kind
                .get()
                .unwrap_or(InboundMessage::UNSUPPORTED)
                .into(),
            text: edited.as_ref().unwrap_or(self).shown_text(),
            selected: self.selected(),
            media: self.media.and_then(Media::file),
            reply_to: reacts_to.or_else(changes).or_else(quotes),
            moved_to: self.moved_to(),
            channel_object: (json.len() <= InboundMessage::MAX_OBJECT).then(|| json.into()),
            ..InboundMessage::default()
        })
    }

    fn sender(&self, contacts: &Contacts<'_>) -> Sender {
        let by_user_id = contacts.with(self.from_user_id.text());
        let contact = by_user_id.or_else(|| contacts.with(self.from.text()));
        // A notice about a new user id also has the old one.
        let previous = self.system.0.as_ref();
        let previous = previous.map(|notice| &notice.previous_user_id);
        let known = contact.map(|contact| &contact.user_id);
        let users = [previous, Some(&self.from_user_id), known];
        let user = users.into_iter().flatten().find(|id| id.get().is_some());
        let profile = contact.and_then(|contact| contact.profile.0.as_ref());
        let mut sender = person(
            &self.from,
            user.unwrap_or(&self.from_user_id),
            profile.and_then(|profile| profile.name.boxed()),
        );
        let shared = || self.contacts.items().find_map(Card::own_number);
        sender.phone = sender.phone.or_else(shared);
        sender
    }

    fn moved_to(&self) -> Option<Box<Sender>> {
        let notice = self.system.0.as_ref()?;
        let new = person(&notice.wa_id, &notice.user_id, None);
        let is_known = new.addresses().next().is_some();
        is_known.then(|| Box::new(new))
    }

    fn selected(&self) -> Option<Selected> {
        let interactive = self.interactive.and_then(Interactive::selected);
        interactive.or_else(|| self.button.and_then(QuickReply::selected))
    }

    fn shown_text(&self) -> Option<Box<str>> {
        let selected = self.selected().map(|selected| selected.title);
        selected
            .or_else(|| self.text.and_then(|text| text.body.boxed()))
            .or_else(|| self.order.and_then(|text| text.body.boxed()))
            .or_else(|| self.system.and_then(|notice| notice.body.boxed()))
            .or_else(|| self.media.and_then(|media| media.caption.boxed()))
            .or_else(|| self.reaction.and_then(|reaction| reaction.emoji.boxed()))
            .or_else(|| self.interactive.and_then(Interactive::text))
            .or_else(|| self.location.and_then(|location| Some(location.lines())))
            .or_else(|| joined(self.contacts.items().flat_map(Card::lines)))
    }
}

fn joined<'a>(lines: impl Iterator<Item = &'a str>) -> Option<Box<str>> {
    let lines: Vec<_> = lines.collect();
    (!lines.is_empty()).then(|| lines.join("\n").into())
}

/// Creates the sender from the fields of a callback. People may hide their number.
pub(super) fn person(phone: &Scalar<'_>, user: &Scalar<'_>, name: Option<Box<str>>) -> Sender {
    Sender {
        phone: Phone::from_digits(phone.text().trim_start_matches('+')).ok(),
        user: user.text().parse().ok(),
        name,
    }
}
