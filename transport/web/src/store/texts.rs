//! Sent messages and the beginnings of inbound texts, each sealed with the key of its person.
//!
//! Expiring rows cannot be listed. So an erasure deletes the key, and nobody can read them again.

use rand::TryRng;
use rand::rngs::SysRng;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use whatsapp_rust::Jid;
use whatsapp_rust::wacore::store::error::{Result, StoreError};
use zajil_model::message::Purpose;

use super::people::user_of;
use super::rows::key;
use super::{Store, Table};
use crate::person::Person;

struct TextRow {
    /// Its key in `Texts`. It begins with the person.
    key: String,
    /// Where the text is if it was stored unsealed.
    plain_table: Table,
    plain_key: String,
}

impl Store {
    pub(crate) async fn sent_message(&self, chat: &str, id: &str) -> Result<Option<Vec<u8>>> {
        self.text(&TextRow::sent(chat, id)).await
    }

    /// Returns a message that a phone could not decrypt, unless its recipient has opted out since.
    pub(super) async fn message_to_resend(&self, chat: &str, id: &str) -> Result<Option<Vec<u8>>> {
        // Without a stored purpose, assume marketing, which every opt-out covers.
        let purpose = self.read(Table::Purposes, id).await?;
        let purpose = purpose.unwrap_or(Purpose::Marketing);
        let person = Person::of(&[chat.parse::<Jid>().ok().as_ref()]);
        let person = self.complete(person).await?.sender();
        match self.device.has_opted_out(&person, purpose, true).await {
            Ok(false) => self.sent_message(chat, id).await,
            Ok(true) => Ok(None),
            Err(error) => Err(self.fail(error)),
        }
    }

    pub(super) async fn keep_sent_message(
        &self,
        chat: &str,
        id: &str,
        message: &[u8],
    ) -> Result<()> {
        self.put_text(&TextRow::sent(chat, id), message.to_vec())
            .await
    }

    pub(crate) fn forget_sent_message(&self, chat: &str, id: &str) -> Result<()> {
        self.delete_text(&TextRow::sent(chat, id))
    }

    /// `name` is the channel id of an inbound message.
    pub(crate) async fn excerpt(&self, name: &str) -> Result<Option<String>> {
        let text = self.text(&TextRow::excerpt(name)).await?;
        Ok(text.and_then(|text| zajil_msgpack::from_slice(&text).ok()))
    }

    pub(crate) async fn set_excerpt(&self, name: &str, text: Option<&str>) -> Result<()> {
        let row = TextRow::excerpt(name);
        match text.and_then(|text| rmp_serde::to_vec(text).ok()) {
            Some(text) => self.put_text(&row, text).await,
            None => self.delete_text(&row),
        }
    }

    async fn text(&self, row: &TextRow) -> Result<Option<Vec<u8>>> {
        let user = user_of(&row.key).as_bytes();
        if let Some(sealed) = self.get(Table::Texts, row.key.as_bytes()).await? {
            let secret = self.get(Table::TextKeys, user).await?;
            return Ok(secret.and_then(|secret| open(&secret, sealed)));
        }
        match self.get(row.plain_table, row.plain_key.as_bytes()).await? {
            Some(_) if self.get(Table::Erased, user).await?.is_some() => Ok(None),
            plain => Ok(plain),
        }
    }

    async fn put_text(&self, row: &TextRow, text: Vec<u8>) -> Result<()> {
        let secret = self.text_key(user_of(&row.key).as_bytes()).await?;
        let sealed = seal(&secret, random()?, text).ok_or_else(|| self.damaged(Table::TextKeys))?;
        self.write(vec![Table::Texts.row(&row.key, sealed)])
    }

    fn delete_text(&self, row: &TextRow) -> Result<()> {
        self.write(vec![
            Table::Texts.deletion(&row.key),
            row.plain_table.deletion(&row.plain_key),
        ])
    }

    async fn text_key(&self, user: &[u8]) -> Result<Vec<u8>> {
        if let Some(secret) = self.get(Table::TextKeys, user).await? {
            return Ok(secret);
        }
        // The cache answers the second read.
        let _changing = self.common.changing.lock().await;
        if let Some(secret) = self.get(Table::TextKeys, user).await? {
            return Ok(secret);
        }
        let secret = random::<32>()?;
        self.write(vec![Table::TextKeys.row(user, secret.to_vec())])?;
        Ok(secret.to_vec())
    }
}

impl TextRow {
    fn sent(chat: &str, id: &str) -> Self {
        let key = key(&[chat, id]);
        Self {
            plain_table: Table::SentMessages,
            plain_key: key.clone(),
            key,
        }
    }

    fn excerpt(name: &str) -> Self {
        let author = name.split(':').nth(1).unwrap_or_default();
        Self {
            key: key(&[user_of(author), name]),
            plain_table: Table::Excerpts,
            plain_key: name.to_owned(),
        }
    }
}

fn seal(secret: &[u8], nonce: [u8; NONCE_LEN], mut text: Vec<u8>) -> Option<Vec<u8>> {
    let unique = Nonce::assume_unique_for_key(nonce);
    cipher(secret)?
        .seal_in_place_append_tag(unique, Aad::empty(), &mut text)
        .ok()?;
    text.extend(nonce);
    Some(text)
}

/// `None` if the person has got a new key since.
fn open(secret: &[u8], mut sealed: Vec<u8>) -> Option<Vec<u8>> {
    let (text, nonce) = sealed.split_last_chunk_mut::<NONCE_LEN>()?;
    let nonce = Nonce::assume_unique_for_key(*nonce);
    Some(
        cipher(secret)?
            .open_in_place(nonce, Aad::empty(), text)
            .ok()?
            .to_vec(),
    )
}

fn cipher(secret: &[u8]) -> Option<LessSafeKey> {
    UnboundKey::new(&CHACHA20_POLY1305, secret)
        .ok()
        .map(LessSafeKey::new)
}

fn random<const N: usize>() -> Result<[u8; N]> {
    let mut bytes = [0; N];
    let filled = SysRng.try_fill_bytes(&mut bytes);
    filled
        .map(|()| bytes)
        .map_err(|error| StoreError::Validation(error.to_string()))
}
