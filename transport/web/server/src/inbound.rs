//! Messages and notifications from people to a linked number.

use anyhow::{Context, Result};
use serde_json::json;
use wacore_binary::{Jid, Node, builder::NodeBuilder};

use crate::{
    Addressing, Body, Incoming,
    address::{DeviceId, hidden_jid},
    baileys::Baileys,
    keys::Bundle,
    outbound::Ciphertext,
    stanza::{node, notification, now, parent, random_id},
    state::Shared,
};

/// Lets Baileys encrypt a person's message, and queues it for the number's devices.
pub(crate) struct Writer<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) baileys: &'a Baileys,
}

impl Writer<'_> {
    pub(crate) async fn write(&self, mut message: Incoming) -> Result<String> {
        let id = message.id.get_or_insert_with(random_id).clone();
        let indexes: Vec<u16> = {
            let mut state = self.shared.state.lock();
            state.written.insert(id.clone(), message.clone());
            let devices = state.account(&message.to).devices.iter();
            devices
                .filter(|(_, device)| device.keys.is_some())
                .map(|(index, _)| *index)
                .collect()
        };
        for index in indexes {
            let device = DeviceId {
                number: message.to.clone(),
                index,
            };
            let pair = json!({ "person": message.from, "device": device.jid().to_string() });
            let known: bool = self.baileys.call("hasSession", pair).await?;
            self.write_to(&message, &device, !known).await?;
        }
        Ok(id)
    }

    pub(crate) async fn write_to(
        &self,
        message: &Incoming,
        device: &DeviceId,
        new_session: bool,
    ) -> Result<()> {
        let envelope = envelope(message)?;
        let phone = self.shared.state.lock().phone_secrets(&message.from);
        let bundle = new_session.then(|| self.bundle(device)).flatten();
        let request = json!({
            "phone": phone,
            "device": device.jid().to_string(),
            "bundle": bundle,
            "draft": {
                "port": self.shared.address.port(),
                "id": message.id,
                "author": address(&message.from, message.addressing).to_string(),
                "reader": address(&message.to, message.addressing).to_string(),
                "group": message.group,
                "body": message.body,
                "quoted": message.quoted,
            },
        });
        let parts: Vec<Ciphertext> = self.baileys.call("write", request).await?;
        let parts = parts.into_iter().map(|part| {
            node("enc")
                .attr("v", "2")
                .attr("type", part.kind)
                .bytes(part.data)
                .build()
        });
        let mut state = self.shared.state.lock();
        state
            .device(device)
            .context("the device has been unlinked")?
            .deliver(envelope.children(parts).build());
        Ok(())
    }

    fn bundle(&self, device: &DeviceId) -> Option<Bundle> {
        Some(
            self.shared
                .state
                .lock()
                .device(device)?
                .keys
                .as_mut()?
                .take_bundle(),
        )
    }
}

/// The phone packs `historySync` into the protocol message that carries it.
pub(crate) fn history(number: &str, people: &[String]) -> Incoming {
    let (chats, links): (Vec<_>, Vec<_>) = people
        .iter()
        .map(|person| {
            let plain = Jid::pn(person.as_str()).to_string();
            let hidden = hidden_jid(person).to_string();
            let chat = json!({
                "id": hidden,
                "pnJid": plain,
                "tcToken": random_id(),
                "tcTokenTimestamp": now(),
            });
            (chat, json!({ "pnJid": plain, "lidJid": hidden }))
        })
        .unzip();
    let history = json!({ "conversations": chats, "phoneNumberToLidMappings": links });
    Incoming::new(
        number,
        number,
        Body::Raw {
            message: json!({ "historySync": history }),
        },
    )
}

pub(crate) fn privacy_token(person: &str) -> Node {
    let token = node("token")
        .attr("type", "trusted_contact")
        .attr("t", now())
        .bytes(random_id());
    notification("privacy_token", parent("tokens", [token.build()]))
        .attr("from", Jid::pn(person))
        .attr("sender_lid", hidden_jid(person))
        .build()
}

/// A notification about a person's devices, which names both addresses.
pub(crate) fn number_link(person: &str) -> Node {
    notification("devices", node("update").attr("hash", "AAAA").build())
        .attr("from", Jid::pn(person))
        .attr("lid", hidden_jid(person))
        .build()
}

fn address(number: &str, addressing: Addressing) -> Jid {
    if addressing == Addressing::Number {
        Jid::pn(number)
    } else {
        hidden_jid(number)
    }
}

fn envelope(message: &Incoming) -> Result<NodeBuilder> {
    let (kind, edit) = match message.body {
        Body::File { .. } | Body::Location { .. } | Body::Contact { .. } => ("media", None),
        Body::Poll { .. } | Body::Vote { .. } => ("poll", None),
        Body::Reaction { .. } => ("reaction", None),
        Body::Edit { .. } => ("text", Some("1")),
        Body::Delete { .. } => ("text", Some("7")),
        Body::Text { .. } | Body::Raw { .. } => ("text", None),
    };
    Ok(addressed(message)?
        .attrs(message.id.as_ref().map(|id| ("id", id)))
        .attr("type", kind)
        .attrs(edit.map(|edit| ("edit", edit)))
        .attrs((message.from == message.to).then_some(("category", "peer")))
        .attr("notify", "Test person")
        .attr("t", now()))
}

fn addressed(message: &Incoming) -> Result<NodeBuilder> {
    let person = message.from.as_str();
    let author = address(person, message.addressing);
    let stanza = node("message").attr(
        "addressing_mode",
        if author.is_lid() { "lid" } else { "pn" },
    );
    let (stanza, hidden, plain) = match &message.group {
        Some(group) => {
            let stanza = stanza
                .attr("from", group.parse::<Jid>()?)
                .attr("participant", author);
            (stanza, "participant_lid", "participant_pn")
        }
        None => (stanza.attr("from", author), "sender_lid", "sender_pn"),
    };
    Ok(match message.addressing {
        Addressing::Number => stanza.attr(hidden, hidden_jid(person)),
        Addressing::HiddenWithNumber => stanza.attr(plain, Jid::pn(person)),
        Addressing::Hidden => stanza,
    })
}
