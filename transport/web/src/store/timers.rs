//! The timer of a chat for disappearing messages, as its latest message or the history shows it.
//!
//! So after somebody has changed the timer of a group, the old one applies until a member writes.

use serde::{Deserialize, Serialize};
use whatsapp_rust::Jid;
use whatsapp_rust::prelude::{MessageExt, wa};
use whatsapp_rust::wacore::store::error::Result;
use whatsapp_rust::wacore::types::events::InboundMessage as Decrypted;
use whatsapp_rust::wacore_binary::JidExt;
use whatsapp_rust::waproto::whatsapp::message::protocol_message::Type;

use super::Store;
use crate::person::Person;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Timer {
    /// 0 if messages stay.
    pub(crate) seconds: u32,
    /// Unix time of the change. An older message may come later, after a retry.
    since: i64,
}

impl Store {
    pub(crate) async fn timer(&self, chat: &Jid) -> Result<Timer> {
        let mut timers = Vec::new();
        for jid in self.addresses_of_chat(chat).await? {
            timers.extend(self.contact(&jid).await?.timer);
        }
        Ok(timers
            .into_iter()
            .max_by_key(|timer| timer.since)
            .unwrap_or_default())
    }

    pub(crate) async fn note_timer(&self, decrypted: &Decrypted) -> Result<()> {
        let Some(seconds) = stated_seconds(decrypted.message.get_base_message()) else {
            return Ok(());
        };
        let (chat, since) = (
            &decrypted.info.source.chat,
            decrypted.info.timestamp.timestamp(),
        );
        self.set_timer(chat, seconds, since).await
    }

    /// The history may come late, so it counts as older than every message.
    pub(crate) async fn note_past_timer(&self, chat: &wa::Conversation) -> Result<()> {
        let (Some(seconds @ 1..), Ok(jid)) = (chat.ephemeral_expiration, chat.id.parse::<Jid>())
        else {
            return Ok(());
        };
        self.set_timer(&jid, seconds, 0).await
    }

    async fn set_timer(&self, chat: &Jid, seconds: u32, since: i64) -> Result<()> {
        let known = self.timer(chat).await?;
        if seconds != known.seconds && since >= known.since {
            let timer = Some(Timer { seconds, since });
            for jid in self.addresses_of_chat(chat).await? {
                self.change_contact(&jid, |contact| contact.timer = timer)
                    .await?;
            }
        }
        Ok(())
    }

    async fn addresses_of_chat(&self, chat: &Jid) -> Result<Vec<Jid>> {
        if chat.is_group() {
            return Ok(vec![chat.clone()]);
        }
        let person = self.complete(Person::of(&[Some(chat)])).await?;
        Ok(person.jids().cloned().collect())
    }
}

/// Only a text shows that there is no timer: reactions and votes never have one.
fn stated_seconds(message: &wa::Message) -> Option<u32> {
    let change = &message.protocol_message;
    if change.r#type == Some(Type::EPHEMERAL_SETTING) {
        return Some(change.ephemeral_expiration.unwrap_or(0));
    }
    message
        .get_ephemeral_expiration()
        .or(message.text_content().map(|_| 0))
}
