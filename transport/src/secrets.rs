//! Encryption of secrets, such as the access tokens of instances. The store holds them in encrypted
//! form only.
//!
//! The keys are in a file outside the store, one per line. New secrets are encrypted with the first
//! key. Secrets that were encrypted with any of the keys can be decrypted. To replace a key, append
//! the new one on every node, then move it to the first line, and remove the old one after all
//! secrets have been set again.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use chacha20poly1305::aead::{Aead, Payload};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use sha2::{Digest, Sha256};
use zajil_model::instance::SealedSecrets;
use zajil_model::problem::{self, Problem};

pub const KEY_BYTES: usize = 32;

/// Maximum number of keys in a file. Replacing a key needs two. Four allow overlapping
/// replacements.
pub const MAX_KEYS: usize = 4;

/// Format version: the first byte of the encrypted form. Key id, nonce and ciphertext follow.
const FORMAT: u8 = 1;

const ID_BYTES: usize = 4;
const NONCE_BYTES: usize = 24;

/// Must be random and used only once with a key.
pub type Nonce = [u8; NONCE_BYTES];

/// Secrets by name. `Debug` shows the names only.
#[derive(Clone, derive_more::Debug, Default, PartialEq, Eq)]
#[debug("{:?}", BTreeSet::from_iter(_0.keys()))]
pub struct Secrets(BTreeMap<Box<str>, Box<str>>);

impl Secrets {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(AsRef::as_ref)
    }

    pub fn set(&mut self, name: &str, value: impl Into<Box<str>>) {
        self.0.insert(name.into(), value.into());
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns all secrets with their names, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (&**name, &**value))
    }

    /// Adds the secrets of `newer`, which replace those of the same name.
    #[must_use]
    pub fn replaced_by(mut self, newer: Self) -> Self {
        self.0.extend(newer.0);
        self
    }
}

/// Identifies a key without revealing it, so that nodes can compare their keys.
#[derive(Clone, Copy, derive_more::Debug, PartialEq, Eq)]
#[debug("{self}")]
pub struct KeyId([u8; ID_BYTES]);

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SecretsError {
    #[error("this node has no key for secrets; set `secrets.keys`")]
    NoKey,
    #[error(
        "the secrets are encrypted with key {0}, which this node does not have; add the key to the key file, or set the secrets again"
    )]
    OtherKey(KeyId),
    #[error("the operating system provides no random numbers")]
    NoRandomness,
    /// The encrypted form was changed, or copied from another owner.
    #[error("the stored secrets are damaged; set them again")]
    Damaged,
}

impl From<SecretsError> for Problem {
    fn from(error: SecretsError) -> Self {
        problem::secrets_unusable(error)
    }
}

/// Error in a key file. Contains a line number and never a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyFileError {
    #[error("the file contains no key")]
    Empty,
    #[error("the file contains more than {MAX_KEYS} keys")]
    TooMany,
    #[error("line {0} is not a key of {KEY_BYTES} bytes in base64")]
    Unreadable(usize),
}

/// The keys of a node. Empty if the node has no key file.
#[derive(Clone, derive_more::Debug, Default)]
#[debug("{:?}", Vec::from_iter(_0.iter().map(|(id, _)| id)))]
pub struct SecretKeys(Vec<(KeyId, XChaCha20Poly1305)>);

impl SecretKeys {
    /// Parses a key file. Empty lines and lines that begin with `#` are ignored.
    ///
    /// # Errors
    /// The text has no key, too many keys or an invalid line.
    pub fn parse(text: &str) -> Result<Self, KeyFileError> {
        let mut keys = Vec::new();
        for (number, line) in (1..).zip(text.lines()) {
            let line = line.trim();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let key = STANDARD.decode(line).ok();
            let key: Option<[u8; KEY_BYTES]> = key.and_then(|bytes| bytes.try_into().ok());
            let key = key.ok_or(KeyFileError::Unreadable(number))?;
            keys.push((key_id(&key), XChaCha20Poly1305::new(&key.into())));
        }
        match keys.len() {
            0 => Err(KeyFileError::Empty),
            1..=MAX_KEYS => Ok(Self(keys)),
            _ => Err(KeyFileError::TooMany),
        }
    }

    /// Returns the text of a key file. `key` must be random.
    pub fn file_text(key: [u8; KEY_BYTES]) -> String {
        format!(
            "# Encrypts the tokens of WhatsApp accounts in the store. Backups do not contain this \
             file: keep a copy.\n{}\n",
            STANDARD.encode(key)
        )
    }

    /// The id of the key that encrypts; `None` if there is no key.
    pub fn current(&self) -> Option<KeyId> {
        self.0.first().map(|(id, _)| *id)
    }

    /// Encrypts the secrets of an instance or a webhook endpoint. `owner` is the id of this
    /// instance or endpoint. The secrets can be decrypted only with the same id. Instances and
    /// endpoints get their ids from one generator, so no two owners have the same id.
    ///
    /// # Errors
    /// [`SecretsError::NoKey`] if there is no key.
    pub fn seal(
        &self,
        owner: u64,
        secrets: &Secrets,
        nonce: Nonce,
    ) -> Result<SealedSecrets, SecretsError> {
        if secrets.is_empty() {
            return Ok(SealedSecrets::default());
        }
        let (id, cipher) = self.0.first().ok_or(SecretsError::NoKey)?;
        let plain = rmp_serde::to_vec(&secrets.0).map_err(|_| SecretsError::Damaged)?;
        let payload = Payload {
            msg: &plain,
            aad: &owner.to_be_bytes(),
        };
        let sealed = cipher.encrypt(&XNonce::from(nonce), payload);
        let sealed = sealed.map_err(|_| SecretsError::Damaged)?;
        let header = [&[FORMAT], id.0.as_slice(), nonce.as_slice()].concat();
        Ok(SealedSecrets::new([header, sealed].concat()))
    }

    /// Decrypts the secrets of an owner.
    ///
    /// # Errors
    /// The key is missing, or the encrypted form is damaged or belongs to another owner.
    pub fn open(&self, owner: u64, sealed: &SealedSecrets) -> Result<Secrets, SecretsError> {
        if sealed.is_empty() {
            return Ok(Secrets::default());
        }
        let rest = sealed.as_bytes().strip_prefix(&[FORMAT]);
        let (id, rest) = rest
            .and_then(<[u8]>::split_first_chunk::<ID_BYTES>)
            .ok_or(SecretsError::Damaged)?;
        let (nonce, sealed) = rest
            .split_first_chunk::<NONCE_BYTES>()
            .ok_or(SecretsError::Damaged)?;
        let id = KeyId(*id);
        let key = self.0.iter().find(|(key_id, _)| *key_id == id);
        let (_, cipher) = key.ok_or(SecretsError::OtherKey(id))?;
        let payload = Payload {
            msg: sealed,
            aad: &owner.to_be_bytes(),
        };
        let plain = cipher.decrypt(&XNonce::from(*nonce), payload);
        let plain = plain.map_err(|_| SecretsError::Damaged)?;
        let secrets = zajil_msgpack::from_slice(&plain).map_err(|_| SecretsError::Damaged)?;
        Ok(Secrets(secrets))
    }
}

fn key_id(key: &[u8; KEY_BYTES]) -> KeyId {
    let digest = Sha256::new()
        .chain_update(b"zajil secrets key id")
        .chain_update(key)
        .finalize();
    KeyId(*digest.first_chunk().expect("a digest has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(fills: &[u8]) -> SecretKeys {
        let lines = fills.iter().map(|fill| STANDARD.encode([*fill; KEY_BYTES]));
        SecretKeys::parse(&lines.collect::<Vec<_>>().join("\n")).unwrap()
    }

    fn token() -> Secrets {
        let mut secrets = Secrets::default();
        secrets.set("access_token", "EAAG…");
        secrets
    }

    #[test]
    fn secrets_decrypt_only_for_their_owner() {
        let keys = keys(&[1]);
        let sealed = keys.seal(7, &token(), [3; 24]).unwrap();

        assert_eq!(keys.open(7, &sealed), Ok(token()));
        assert_eq!(keys.open(8, &sealed), Err(SecretsError::Damaged));
    }

    #[test]
    fn old_key_still_decrypts_after_rotation() {
        let sealed = keys(&[1]).seal(7, &token(), [3; 24]).unwrap();

        assert_eq!(keys(&[2, 1]).open(7, &sealed), Ok(token()));
        let error = keys(&[2]).open(7, &sealed).unwrap_err();
        let id = keys(&[1]).current().unwrap();
        assert_eq!(error, SecretsError::OtherKey(id));
    }

    #[test]
    fn node_without_key_rejects_secrets_but_accepts_none() {
        let none = SecretKeys::default();
        let seal = |secrets: &Secrets| none.seal(7, secrets, [3; 24]);
        assert_eq!(seal(&token()), Err(SecretsError::NoKey));
        assert_eq!(seal(&Secrets::default()), Ok(SealedSecrets::default()));
    }

    #[test]
    fn damaged_secrets_return_an_error() {
        let keys = keys(&[1]);
        let sealed = keys.seal(7, &token(), [3; 24]).unwrap();
        for length in 1..sealed.as_bytes().len() {
            let cut = SealedSecrets::new(sealed.as_bytes()[..length].to_vec());
            assert_eq!(keys.open(7, &cut), Err(SecretsError::Damaged));
        }
    }

    #[test]
    fn key_file_error_names_the_line() {
        let text = SecretKeys::file_text([5; KEY_BYTES]);
        assert!(SecretKeys::parse(&text).is_ok());
        let wrong = SecretKeys::parse(&format!("{text}not a key\n"));
        assert_eq!(wrong.unwrap_err(), KeyFileError::Unreadable(3));
        assert_eq!(
            SecretKeys::parse("# none").unwrap_err(),
            KeyFileError::Empty
        );
    }

    #[test]
    fn debug_output_contains_no_secret_values() {
        assert_eq!(format!("{:?}", token()), "{\"access_token\"}");
        assert!(!format!("{:?}", keys(&[65])).contains("QUFB"));
    }
}
