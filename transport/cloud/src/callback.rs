//! Callbacks from Meta: verification of the URL and of signatures, and parsing of the events.

use ring::hmac::{self, HMAC_SHA256, Key};
use zajil_transport::{Callback, Notice, Secrets};

use crate::factory::CloudFactory;
use crate::fields::{APP_SECRET, VERIFY_TOKEN};

mod account;
mod content;
mod inbound;
mod post;
mod preference;
mod status;

/// Header of the signature, and prefix of its value.
const SIGNATURE: &str = "x-hub-signature-256";
const ALGORITHM: &str = "sha256=";

impl Callback for CloudFactory {
    fn answer_challenge(&self, query: &[(String, String)], secrets: &Secrets) -> Option<String> {
        let value = |name| {
            let mut pairs = query.iter();
            pairs.find_map(|(key, value)| (key == name).then_some(value.as_str()))
        };
        let expected = secrets
            .get(VERIFY_TOKEN)
            .filter(|token| !token.is_empty())?;
        let is_known = is_equal(expected, value("hub.verify_token")?);
        let is_request = value("hub.mode") == Some("subscribe");
        let challenge = value("hub.challenge")?;
        (is_known && is_request).then(|| challenge.to_owned())
    }

    fn signing_secret<'s>(&self, secrets: &'s Secrets) -> Option<&'s str> {
        secrets.get(APP_SECRET)
    }

    fn signature_header(&self) -> &'static str {
        SIGNATURE
    }

    fn is_signed(&self, signature: &str, body: &[u8], secrets: &Secrets) -> bool {
        let secret = secrets.get(APP_SECRET).filter(|secret| !secret.is_empty());
        let tag = signature.strip_prefix(ALGORITHM).and_then(hex);
        let (Some(secret), Some(tag)) = (secret, tag) else {
            return false;
        };
        hmac::verify(&Key::new(HMAC_SHA256, secret.as_bytes()), body, &tag).is_ok()
    }

    fn read(&self, body: &[u8]) -> Result<Vec<Notice>, String> {
        let read = post::read(body, self.shared.clock.now())?;
        for account in &read.changed {
            self.shared.numbers.changed(account);
        }
        for account in &read.released {
            self.shared.holds.lift(account);
        }
        Ok(read.notices)
    }
}

/// Compares texts in constant time.
fn is_equal(expected: &str, given: &str) -> bool {
    let key = Key::new(HMAC_SHA256, expected.as_bytes());
    let tag = hmac::sign(&key, expected.as_bytes());
    hmac::verify(&key, given.as_bytes(), tag.as_ref()).is_ok()
}

/// Parses 32 bytes in hexadecimal.
fn hex(text: &str) -> Option<[u8; 32]> {
    let mut bytes = [0; 32];
    if text.len() != 2 * bytes.len() || !text.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }
    for (byte, digits) in bytes.iter_mut().zip(text.as_bytes().chunks_exact(2)) {
        let digits = std::str::from_utf8(digits).ok()?;
        *byte = u8::from_str_radix(digits, 16).ok()?;
    }
    Some(bytes)
}
