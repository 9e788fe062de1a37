//! The token that names a message in a link, so that the sender's site can report what followed.
//!
//! A token is computed from the id of its message, so nothing is stored for it. A row gets its id
//! only after its text is filled, and a retry copies that text. So the stored message has a
//! [stand-in](STAND_IN), which is replaced when the message leaves.
//!
//! The mapping must never change, because links stay in people's chats.

mod join;

use crate::id::{ID_LIMIT, MessageId};
use crate::message::wa_id::WaIdKey;
use crate::message::{Message, MessageRef, Payload};
pub use join::join_query;

/// The name of the placeholder. A column or a variable of this name takes precedence.
pub const PLACEHOLDER: &str = "zajil_token";

/// As long as a token and as safe in a link, so that the checks of a row also hold for what is sent.
pub const STAND_IN: &str = "zajil-token-goes-here";

/// Crockford's base 32. It has no sign that a link or WhatsApp's formatting would change.
const ALPHABET: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";

const ID_BITS: u32 = ID_LIMIT.trailing_zeros();

/// The rest of 21 characters. One guess in 2^52 has a valid signature.
const SIGNATURE_BITS: u32 = 5 * STAND_IN.len() as u32 - ID_BITS;

/// The purposes of the two keyed hashes.
const SIGNING: u8 = 0;
const HIDING: u8 = 1;

/// Whether a value has the placeholder, which is a mistake: values are sent as they are. In a
/// link, its braces may be encoded.
pub fn is_named_in(value: &str) -> bool {
    value.contains(PLACEHOLDER) && (value.contains("{{") || value.contains("%7B%7B"))
}

/// Returns the token of a message: a signature of its id, and the id hidden by that signature.
pub fn token_of(key: &WaIdKey, id: MessageId) -> String {
    let signature = signature_of(key, id);
    let bits = (u128::from(signature) << ID_BITS) | u128::from(id.get() ^ mask_of(key, signature));
    let letter = |place: usize| char::from(ALPHABET[((bits >> (5 * place)) & 31) as usize]);
    (0..STAND_IN.len()).rev().map(letter).collect()
}

/// Returns the message of a token that was made with this key. Ignores case.
pub fn message_of(key: &WaIdKey, token: &str) -> Option<MessageId> {
    if token.len() != STAND_IN.len() {
        return None;
    }
    let mut bits = 0_u128;
    for byte in token.bytes() {
        let is_letter = |letter: &u8| letter.eq_ignore_ascii_case(&byte);
        bits = (bits << 5) | ALPHABET.iter().position(is_letter)? as u128;
    }
    let (signature, hidden) = ((bits >> ID_BITS) as u64, bits as u64 % ID_LIMIT);
    let id = MessageId::new(hidden ^ mask_of(key, signature))?;
    (signature_of(key, id) == signature).then_some(id)
}

impl Message {
    /// Whether its text or link still has the placeholder, which only a campaign fills in.
    pub fn has_unfilled_token(&self) -> bool {
        let link = match &self.payload {
            Payload::Template(template) => template.components.as_deref(),
            Payload::Media(media) => media.caption.as_deref(),
            Payload::Link(link) => Some(link.url.as_str()),
            _ => None,
        };
        is_named_in(self.payload.headline())
            || link.is_some_and(is_named_in)
            || self.payload.raw().is_some_and(|raw| is_named_in(&raw.json))
    }

    /// Returns the message as its recipient gets it.
    #[must_use]
    pub fn with_token(&self, token: &str) -> Self {
        let fill = |text: &str| Box::<str>::from(text.replace(STAND_IN, token));
        let mut message = self.clone();
        // A campaign sends no other kinds.
        match &mut message.payload {
            Payload::Text(text) | Payload::TextWithPreview(text) => *text = fill(text).into(),
            Payload::Media(media) => media.caption = media.caption.as_deref().map(fill),
            Payload::Template(template) => {
                template.components = template.components.as_deref().map(fill);
            }
            _ => {}
        }
        message
    }
}

impl MessageRef {
    /// Returns the message for its channel. Only one that has a token is copied.
    #[must_use]
    pub fn as_sent(&self, key: &WaIdKey) -> Self {
        let message = self.message();
        if !message.has_token {
            return self.clone();
        }
        self.with_message(message.with_token(&token_of(key, self.id())))
    }
}

fn signature_of(key: &WaIdKey, id: MessageId) -> u64 {
    key.hash_for(SIGNING, id.get()) >> (u64::BITS - SIGNATURE_BITS)
}

fn mask_of(key: &WaIdKey, signature: u64) -> u64 {
    key.hash_for(HIDING, signature) % ID_LIMIT
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const KEY: WaIdKey = WaIdKey::new([7; 32]);

    fn token(number: u64) -> String {
        token_of(&KEY, MessageId::new(number).unwrap())
    }

    #[test]
    fn tokens_stay_the_same() {
        assert_eq!(
            [token(1), token(2)],
            ["73yhj2m64qb5ma0jpz5h9", "dkhw8wtcejzckbbzt0k99"]
        );
    }

    #[test]
    fn changed_and_foreign_tokens_name_no_message() {
        let (own, other_key) = (token(1), WaIdKey::new([8; 32]));
        for place in 0..own.len() {
            let mut changed = own.clone();
            let letter = if own.as_bytes()[place] == b'0' {
                "1"
            } else {
                "0"
            };
            changed.replace_range(place..=place, letter);
            assert_eq!(message_of(&KEY, &changed), None, "{changed}");
        }
        for wrong in ["", STAND_IN, &own[1..]] {
            assert_eq!(message_of(&KEY, wrong), None, "{wrong}");
        }
        assert_eq!(message_of(&other_key, &own), None);
    }

    proptest! {
        #[test]
        fn token_names_its_message_in_any_case(number in 1..ID_LIMIT) {
            prop_assert_eq!(message_of(&KEY, &token(number)), MessageId::new(number));
            prop_assert_eq!(message_of(&KEY, &token(number).to_uppercase()), MessageId::new(number));
        }
    }
}
