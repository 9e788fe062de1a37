//! What the device remembers about a person: an earlier chat, and their privacy token.

use serde::{Deserialize, Serialize};
use whatsapp_rust::Jid;
use whatsapp_rust::wacore::store::error::Result;
use whatsapp_rust::wacore::store::traits::TcTokenEntry;
use zajil_model::time::Timestamp;

use super::timers::Timer;
use super::{Blob, Store, Table};
use crate::person::Person;

/// Every message reads this several times, so the rare fields are stored only if they are set.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Contact {
    /// A message went in either direction.
    pub(super) has_chat: bool,
    /// `None` if it is not recorded who has written in the chat.
    pub(super) has_written: Option<bool>,
    /// The end of the cycle in which the quota of new chats has counted them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) counted_until: Option<Timestamp>,
    /// When WhatsApp last took them for a stranger. Older tokens have not helped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) refused_at: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) timer: Option<Timer>,
    /// They wrote before their hidden id was known.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_named_by_number: bool,
    /// The number as WhatsApp spells it, if that differs, as in Brazil and Mexico.
    #[serde(skip_serializing_if = "Option::is_none")]
    registered_as: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct PrivacyToken {
    token: Blob,
    at: i64,
    own_sent_at: Option<i64>,
}

impl Store {
    /// Returns the address as WhatsApp spells it.
    pub(crate) async fn registered(&self, jid: Jid) -> Result<Jid> {
        Ok(self.contact(&jid).await?.registered_as.map_or(jid, Jid::pn))
    }

    pub(crate) async fn note_registered(&self, jid: &Jid, registered: &Jid) -> Result<()> {
        let other = (jid != registered).then(|| registered.user.to_string());
        self.change_contact(jid, |contact| contact.registered_as.clone_from(&other))
            .await
    }

    /// Returns the address in the names of a person's messages. It stays the same when their other
    /// address becomes known.
    pub(crate) async fn author(&self, person: &Person) -> Result<Option<Jid>> {
        let Some(number) = &person.number else {
            return Ok(person.hidden.clone());
        };
        if person.hidden.is_some() && !self.contact(number).await?.is_named_by_number {
            return Ok(person.hidden.clone());
        }
        self.change_contact(number, |contact| contact.is_named_by_number = true)
            .await?;
        Ok(Some(number.clone()))
    }

    pub(super) async fn privacy_token(&self, user: &str) -> Result<Option<TcTokenEntry>> {
        let stored: Option<PrivacyToken> = self.read(Table::PrivacyTokens, user).await?;
        Ok(stored.map(|token| TcTokenEntry {
            token: token.token.0,
            token_timestamp: token.at,
            sender_timestamp: token.own_sent_at,
        }))
    }

    /// A missing token begins empty, with the time `at`.
    pub(super) async fn change_privacy_token(
        &self,
        user: &str,
        at: i64,
        change: impl FnOnce(&mut TcTokenEntry),
    ) -> Result<()> {
        let _changing = self.common.changing.lock().await;
        let mut entry = self.privacy_token(user).await?.unwrap_or(TcTokenEntry {
            token: Vec::new(),
            token_timestamp: at,
            sender_timestamp: None,
        });
        change(&mut entry);
        let token = PrivacyToken {
            token: Blob(entry.token),
            at: entry.token_timestamp,
            own_sent_at: entry.sender_timestamp,
        };
        self.put(Table::PrivacyTokens, user, &token)
    }

    pub(super) async fn contact(&self, jid: &Jid) -> Result<Contact> {
        let contact = self.read(Table::Contacts, jid.to_string()).await?;
        Ok(contact.unwrap_or_default())
    }

    pub(super) async fn change_contact(
        &self,
        jid: &Jid,
        change: impl Fn(&mut Contact),
    ) -> Result<()> {
        let changed = |before: Contact| {
            let mut after = before.clone();
            change(&mut after);
            (after != before).then_some(after)
        };
        // Most calls change nothing, and need not wait for the lock.
        if changed(self.contact(jid).await?).is_none() {
            return Ok(());
        }
        let _changing = self.common.changing.lock().await;
        match changed(self.contact(jid).await?) {
            Some(contact) => self.put(Table::Contacts, jid.to_string(), &contact),
            None => Ok(()),
        }
    }
}
