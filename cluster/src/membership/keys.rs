//! Encryption keys of the gossip of a cluster.
//!
//! The first key encrypts; all keys decrypt. So keys can be replaced while nodes run, in three
//! steps: append the new key, move it to the front, remove the old key. Complete each step on all
//! nodes before you start the next.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use chacha20poly1305::{KeyInit, XChaCha20Poly1305};
use sha2::{Digest, Sha256};

/// Maximum number of keys: current, previous, next and one spare.
pub const MAX_KEYS: usize = 4;

const KEY_LENGTH: usize = 32;

/// Identifies a key in a datagram without revealing anything about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyId(pub(super) [u8; 4]);

/// Current keys, at least one.
#[derive(Clone, derive_more::Debug)]
#[debug("{:?}", Vec::from_iter(keys.iter().map(|key| key.id)))]
pub struct KeyRing {
    keys: Vec<Key>,
}

#[derive(Clone)]
pub(super) struct Key {
    pub(super) id: KeyId,
    pub(super) cipher: XChaCha20Poly1305,
}

/// Error messages never contain key material.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyRingError {
    #[error("gossip needs at least one key")]
    None,
    #[error("too many gossip keys: the maximum is {MAX_KEYS}")]
    TooMany,
    #[error("gossip key {0} is not {KEY_LENGTH} bytes in base64")]
    Unreadable(usize),
    #[error("gossip key {0} is a duplicate")]
    Twice(usize),
}

impl KeyRing {
    /// Parses keys in base64. The first one encrypts.
    ///
    /// # Errors
    /// A key is invalid or a duplicate, or the number of keys is wrong.
    pub fn parse<'a>(texts: impl IntoIterator<Item = &'a str>) -> Result<Self, KeyRingError> {
        let mut keys = Vec::<Key>::new();
        for (position, text) in (1..).zip(texts) {
            if keys.len() == MAX_KEYS {
                return Err(KeyRingError::TooMany);
            }
            let key = Key::parse(text).ok_or(KeyRingError::Unreadable(position))?;
            if keys.iter().any(|other| other.id == key.id) {
                return Err(KeyRingError::Twice(position));
            }
            keys.push(key);
        }
        if keys.is_empty() {
            return Err(KeyRingError::None);
        }
        Ok(Self { keys })
    }

    pub(super) fn encryption_key(&self) -> &Key {
        self.keys.first().expect("a ring has at least one key")
    }

    pub(super) fn decryption_key(&self, id: KeyId) -> Option<&Key> {
        self.keys.iter().find(|key| key.id == id)
    }
}

impl Key {
    fn parse(text: &str) -> Option<Self> {
        let bytes: [u8; KEY_LENGTH] = STANDARD.decode(text.trim()).ok()?.try_into().ok()?;
        // The id is derived from the key. So operators need not assign ids, and cannot give two
        // keys the same id by mistake.
        let digest = Sha256::new()
            .chain_update(b"zajil gossip key id")
            .chain_update(bytes)
            .finalize();
        let id = digest.first_chunk().expect("a digest has 32 bytes");
        Some(Self {
            id: KeyId(*id),
            cipher: XChaCha20Poly1305::new(&bytes.into()),
        })
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn key(fill: u8) -> String {
        STANDARD.encode([fill; KEY_LENGTH])
    }

    pub(crate) fn ring(fills: &[u8]) -> KeyRing {
        let keys: Vec<String> = fills.iter().copied().map(key).collect();
        KeyRing::parse(keys.iter().map(String::as_str)).unwrap()
    }

    #[test]
    fn first_key_encrypts_and_all_keys_decrypt() {
        let ring = ring(&[1, 2]);
        let [first, second] = [&ring.keys[0], &ring.keys[1]];

        assert_eq!(ring.encryption_key().id, first.id);
        assert!(ring.decryption_key(second.id).is_some());
        assert!(ring.decryption_key(KeyId([0; 4])).is_none());
    }

    #[test]
    fn invalid_keys_are_rejected() {
        let parse = |keys: &[&str]| KeyRing::parse(keys.iter().copied()).map(|_| ());
        let [one, two, three, four, five] = [1, 2, 3, 4, 5].map(key);
        let short = STANDARD.encode([1; 31]);

        assert_eq!(parse(&[]), Err(KeyRingError::None));
        assert_eq!(
            parse(&[&one, "not base64!"]),
            Err(KeyRingError::Unreadable(2))
        );
        assert_eq!(parse(&[&short]), Err(KeyRingError::Unreadable(1)));
        assert_eq!(parse(&[&one, &two, &one]), Err(KeyRingError::Twice(3)));
        assert_eq!(
            parse(&[&one, &two, &three, &four, &five]),
            Err(KeyRingError::TooMany)
        );
    }

    #[test]
    fn debug_output_does_not_contain_keys() {
        let shown = format!("{:?}", ring(&[65]));

        assert!(
            !shown.contains(&key(65)) && !shown.contains("65, 65"),
            "{shown}"
        );
    }
}
