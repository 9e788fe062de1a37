//! Recipient addresses: phone numbers, or ids that the channel assigns to people who hide their
//! number, and to groups.
//!
//! Message order, opt-outs and deduplication compare addresses. A phone number is stored as an
//! integer and a user id as text, so that data from versions without user ids remains readable.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::people::phone::{Country, InvalidPhone, Phone};
use crate::problem::{self, Problem};
use crate::text::invisible::is_invisible;

pub mod written;

/// Maximum length of a user id without its country, as Meta documents it.
pub const MAX_USER_ID: usize = 128;

/// Marks a user id that is the same for several linked business portfolios, as in `US.ENT.1`.
const LINKED: &str = "ENT.";

/// End of the hidden id under which a linked phone knows a person.
const HIDDEN: &str = "@lid";

const GROUP: &str = "@g.us";

/// Maximum length of a hidden id or a group's id without its end. Those in use have up to 26.
const MAX_CHAT_ID: usize = 40;

#[derive(Clone, derive_more::Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(untagged)]
pub enum Address {
    #[debug("{_0:?}")]
    Phone(Phone),
    #[debug("{_0:?}")]
    User(UserId),
}

/// An id that a channel assigns. The Cloud API has business-scoped ones, such as
/// `US.13491208655302741918`. Linked phones have hidden ids, such as `100000000000001@lid`, and ids
/// of groups, such as `120363000000000001@g.us`.
#[derive(Clone, derive_more::Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[debug("{}", self.masked())]
#[serde(transparent)]
pub struct UserId(Arc<str>);

/// The text is neither a phone number nor a user id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Problem::from(*self))]
pub enum InvalidAddress {
    #[error(transparent)]
    Phone(#[from] InvalidPhone),
    /// The text begins like a user id, but is not a valid one.
    User,
}

impl From<InvalidAddress> for Problem {
    fn from(error: InvalidAddress) -> Self {
        match error {
            InvalidAddress::Phone(error) => error.into(),
            InvalidAddress::User => problem::not_a_user_id(MAX_USER_ID),
        }
    }
}

impl Address {
    /// Parses a phone number as people write it, or a user id. Numbers without a calling code
    /// belong to `country`.
    ///
    /// # Errors
    /// See [`Phone::read`].
    pub fn read(text: &str, country: Option<Country>) -> Result<Self, InvalidAddress> {
        let id = text.trim_matches(|c: char| c.is_whitespace() || is_invisible(c));
        if looks_like_user_id(id) {
            return id.parse().map(Self::User);
        }
        Ok(Self::Phone(Phone::read(text, country)?))
    }

    /// Like [`Self::read`], and also parses a hidden id or the id of a group.
    pub fn read_chat(text: &str, country: Option<Country>) -> Result<Self, InvalidAddress> {
        let id = text.trim_matches(|c: char| c.is_whitespace() || is_invisible(c));
        if is_chat_id(id) {
            return id.parse().map(Self::User);
        }
        Self::read(text, country)
    }

    pub fn is_group(&self) -> bool {
        matches!(self, Self::User(id) if id.0.ends_with(GROUP))
    }

    /// Whether this is a hidden id or a group.
    pub fn needs_linked_phone(&self) -> bool {
        matches!(self, Self::User(id) if !looks_like_user_id(&id.0))
    }

    /// Parses a phone number in E.164, or a user id: the stored forms.
    pub fn parse(text: &str) -> Result<Self, InvalidAddress> {
        if looks_like_user_id(text) || is_chat_id(text) {
            return text.parse().map(Self::User);
        }
        Ok(Self::Phone(Phone::parse(text)?))
    }

    pub const fn phone(&self) -> Option<Phone> {
        match self {
            Self::Phone(phone) => Some(*phone),
            Self::User(_) => None,
        }
    }

    /// Returns every address under which this person may have opted out, beginning with this
    /// address. See [`Phone::opt_out_spellings`].
    pub fn opt_out_spellings(&self) -> impl Iterator<Item = Self> {
        let this = self.clone();
        let phones = self.phone().into_iter().flat_map(Phone::opt_out_spellings);
        let others = phones.map(Self::Phone).filter(move |other| *other != this);
        std::iter::once(self.clone()).chain(others)
    }

    /// Returns the notations of this address that a channel may report. See [`Phone::notations`].
    pub fn notations(&self) -> Vec<Self> {
        match self {
            Self::Phone(phone) => phone.notations().map(Self::Phone).collect(),
            Self::User(_) => vec![self.clone()],
        }
    }

    /// Returns the same key for all notations of an address. See [`Phone::opt_out_key`].
    #[must_use]
    pub fn opt_out_key(&self) -> Self {
        match self {
            Self::Phone(phone) => Self::Phone(phone.opt_out_key()),
            Self::User(_) => self.clone(),
        }
    }

    /// Like [`Self::opt_out_key`], and also the same before and after a country has
    /// [changed its numbers](Phone::renumbered). It is never stored.
    #[must_use]
    pub fn consent_key(&self) -> Self {
        self.opt_out_key().renumbered()
    }

    /// Returns today's notation of a phone number. See [`Phone::renumbered`].
    #[must_use]
    pub fn renumbered(self) -> Self {
        match self {
            Self::Phone(phone) => Self::Phone(phone.renumbered()),
            Self::User(_) => self,
        }
    }

    /// Returns a key for finding duplicates: all addresses that certainly belong to one person have
    /// the same key. See [`Phone::duplicate_key`].
    #[must_use]
    pub fn duplicate_key(&self) -> Self {
        match self {
            Self::Phone(phone) => Self::Phone(phone.duplicate_key()),
            Self::User(_) => self.clone(),
        }
    }

    /// Returns bytes for sorting and comparing. Phone numbers are sorted by value, and no phone
    /// number has the same bytes as a user id.
    pub fn sort_key(&self) -> Vec<u8> {
        match self {
            Self::Phone(phone) => phone.digits().to_be_bytes().to_vec(),
            Self::User(id) => id.0.as_bytes().to_vec(),
        }
    }

    /// Returns a hash that is the same on every node and in every version.
    pub fn stable_hash(&self) -> u64 {
        match self {
            Self::Phone(phone) => phone.digits(),
            Self::User(id) => fnv1a(id.0.as_bytes()),
        }
    }

    /// Returns a form for logs that does not identify the person.
    pub fn masked(&self) -> String {
        match self {
            Self::Phone(phone) => phone.masked().to_string(),
            Self::User(id) => id.masked(),
        }
    }
}

impl From<Phone> for Address {
    fn from(phone: Phone) -> Self {
        Self::Phone(phone)
    }
}

impl FromStr for Address {
    type Err = InvalidAddress;

    fn from_str(text: &str) -> Result<Self, InvalidAddress> {
        Self::parse(text)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Phone(phone) => phone.fmt(f),
            Self::User(id) => id.fmt(f),
        }
    }
}

impl<'de> Deserialize<'de> for Address {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(AddressVisitor)
    }
}

struct AddressVisitor;

impl Visitor<'_> for AddressVisitor {
    type Value = Address;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the digits of a phone number, or a user id")
    }

    fn visit_u64<E: de::Error>(self, digits: u64) -> Result<Address, E> {
        Phone::from_number(digits)
            .map(Address::Phone)
            .ok_or_else(|| E::invalid_value(de::Unexpected::Unsigned(digits), &self))
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Address, E> {
        let parsed = text.parse().map(Address::User);
        parsed.map_err(|_| E::invalid_value(de::Unexpected::Str(text), &self))
    }
}

impl UserId {
    /// Shows only the country and the last four characters.
    fn masked(&self) -> String {
        let country = self.0.get(..3).unwrap_or_default();
        let last = self.0.len().saturating_sub(4).max(country.len());
        format!("{country}…{}", self.0.get(last..).unwrap_or_default())
    }
}

impl FromStr for UserId {
    type Err = InvalidAddress;

    fn from_str(text: &str) -> Result<Self, InvalidAddress> {
        let rest = looks_like_user_id(text).then(|| &text[3..]);
        let id = rest.map(|rest| rest.strip_prefix(LINKED).unwrap_or(rest));
        let is_valid = id.is_some_and(|id| {
            (1..=MAX_USER_ID).contains(&id.len()) && id.bytes().all(|b| b.is_ascii_alphanumeric())
        });
        (is_valid || is_chat_id(text))
            .then(|| Self(text.into()))
            .ok_or(InvalidAddress::User)
    }
}

impl<'de> Deserialize<'de> for UserId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(de::Error::custom)
    }
}

impl fmt::Display for UserId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

fn looks_like_user_id(text: &str) -> bool {
    matches!(text.as_bytes(), [a, b, b'.', ..] if a.is_ascii_uppercase() && b.is_ascii_uppercase())
}

/// The id of an old group has a hyphen between its digits.
fn is_chat_id(text: &str) -> bool {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
    let is_valid = |end: &str, parts: usize| {
        let id = text.strip_suffix(end);
        id.is_some_and(|id| id.len() <= MAX_CHAT_ID && id.splitn(parts, '-').all(is_digits))
    };
    is_valid(HIDDEN, 1) || is_valid(GROUP, 2)
}

/// 64-bit FNV-1a. Implemented here because a library may change its hash function.
pub fn fnv1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xCBF2_9CE4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01B3)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "US.13491208655302741918";

    #[test]
    fn phone_numbers_and_user_ids_are_told_apart() {
        let phone = Address::parse("+966501234567").unwrap();
        assert!(phone.phone().is_some());
        for id in [ID, "SA.ENT.9", "DE.aB3"] {
            let address = Address::parse(id).unwrap();
            assert_eq!(
                (address.phone(), address.to_string()),
                (None, id.to_owned())
            );
        }
    }

    #[test]
    fn address_is_read_as_people_write_it() {
        let phone = Address::parse("+966501234567").unwrap();
        let user = Address::parse(ID).unwrap();
        let country = Some("SA".parse().unwrap());

        assert_eq!(Address::read("+966 50-123 4567", None).unwrap(), phone);
        assert_eq!(Address::read("050 123 4567", country).unwrap(), phone);
        assert_eq!(Address::read(&format!(" {ID}\u{200e}"), country), Ok(user));
        assert_eq!(
            Address::read("0501234567", None),
            Err(InvalidPhone::NoCountry.into())
        );
    }

    #[test]
    fn malformed_user_ids_name_the_right_form() {
        let long = format!("US.{}", "9".repeat(MAX_USER_ID + 1));
        for text in ["US.", "US.ENT.", "US.1 2", "US.١٢", "US.1.2", &long] {
            assert_eq!(Address::parse(text), Err(InvalidAddress::User), "{text}");
        }
        let faults = ["us.12", "U.S.12", ""].map(|text| Address::parse(text).is_err());
        assert_eq!(faults, [true; 3]);
    }

    #[test]
    fn phone_number_is_stored_as_its_digits() {
        let phone = Phone::parse("+966501234567").unwrap();
        let old = rmp_serde::to_vec(&phone).unwrap();
        assert_eq!(rmp_serde::to_vec(&Address::Phone(phone)).unwrap(), old);
        assert_eq!(
            zajil_msgpack::from_slice::<Address>(&old).unwrap(),
            Address::Phone(phone)
        );
    }

    #[test]
    fn user_id_survives_storage() {
        let address = Address::parse(ID).unwrap();
        let stored = rmp_serde::to_vec(&address).unwrap();
        assert_eq!(
            zajil_msgpack::from_slice::<Address>(&stored).unwrap(),
            address
        );
        let json = serde_json::to_string(&address).unwrap();
        assert_eq!(serde_json::from_str::<Address>(&json).unwrap(), address);
    }

    #[test]
    fn logs_show_no_whole_address() {
        let addresses = [ID, "+966501234567"].map(|text| Address::parse(text).unwrap());
        assert_eq!(format!("{addresses:?}"), "[US.…1918, +…4567]");
    }
}
