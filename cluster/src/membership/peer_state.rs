//! Encodes what a node publishes about itself as key-value pairs of gossip.
//!
//! The sender may run another version, whose values this node could misread. So decoding is strict:
//! a peer with a missing or invalid value, or with another format number, does not count as alive.

use std::fmt::Display;
use std::net::SocketAddr;
use std::str::FromStr;

use zajil_model::cluster::lease::{Incarnation, NodeId};
use zajil_model::format;

use super::Peer;

/// Maximum length of a software version. All our version numbers are shorter.
const MAX_VERSION_LENGTH: usize = 32;

const LINK: &str = "link";
const API: &str = "api";
const LEASE: &str = "lease";
const DRAINING: &str = "draining";
const SHARDS: &str = "shards";
const FORMAT: &str = "format";
const VERSION: &str = "version";

/// Why a node does not count as alive although its gossip arrives.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerParseError {
    /// The value has not arrived yet.
    #[error("value `{0}` has not arrived yet")]
    Silent(&'static str),
    #[error("invalid value `{0}`")]
    Unreadable(&'static str),
}

/// Encodes a node as keys and values.
pub fn encode_peer(peer: &Peer) -> Vec<(String, String)> {
    let texts = [
        (LINK, Some(peer.link.to_string())),
        (API, peer.api.map(|address| address.to_string())),
        (LEASE, Some(peer.lease_sequence.to_string())),
        (DRAINING, Some(u8::from(peer.draining).to_string())),
        (SHARDS, Some(peer.shards_version.to_string())),
        (FORMAT, Some(format::FORMAT.to_string())),
        (VERSION, Some(peer.version.clone())),
    ];
    let pairs = texts
        .into_iter()
        .filter_map(|(key, text)| Some((key.to_owned(), text?)));
    pairs.collect()
}

/// Encodes the id of a node.
pub fn encode_name(node: NodeId) -> String {
    node.0.to_string()
}

/// Decodes a peer from its name, incarnation and values.
///
/// # Errors
/// The first value that is missing or invalid.
pub fn decode_peer<'a>(
    name: &str,
    incarnation: Incarnation,
    text: impl Fn(&str) -> Option<&'a str>,
) -> Result<Peer, PeerParseError> {
    let value = |key| text(key).ok_or(PeerParseError::Silent(key));
    let peer = Peer {
        node: NodeId(exact("name", name)?),
        incarnation,
        link: reachable(LINK, value(LINK)?)?,
        api: text(API)
            .map(|address| reachable(API, address))
            .transpose()?,
        lease_sequence: exact(LEASE, value(LEASE)?)?,
        draining: flag(DRAINING, value(DRAINING)?)?,
        shards_version: exact(SHARDS, value(SHARDS)?)?,
        version: value(VERSION)?.to_owned(),
    };
    if exact::<u8>(FORMAT, value(FORMAT)?)? != format::FORMAT {
        return Err(PeerParseError::Unreadable(FORMAT));
    }
    checked(peer)
}

fn checked(peer: Peer) -> Result<Peer, PeerParseError> {
    let printable = peer.version.bytes().all(|byte| byte.is_ascii_graphic());
    let length = 1..=MAX_VERSION_LENGTH;
    if !printable || !length.contains(&peer.version.len()) {
        return Err(PeerParseError::Unreadable(VERSION));
    }
    Ok(peer)
}

fn flag(key: &'static str, text: &str) -> Result<bool, PeerParseError> {
    match text {
        "0" => Ok(false),
        "1" => Ok(true),
        _ => Err(PeerParseError::Unreadable(key)),
    }
}

/// Parses a value in its canonical form only: no plus sign, leading zero or space.
fn exact<T: FromStr + Display>(key: &'static str, text: &str) -> Result<T, PeerParseError> {
    let value = text.parse::<T>().ok();
    value
        .filter(|value| value.to_string() == text)
        .ok_or(PeerParseError::Unreadable(key))
}

/// Parses an address that other nodes can connect to.
fn reachable(key: &'static str, text: &str) -> Result<SocketAddr, PeerParseError> {
    let address = exact::<SocketAddr>(key, text)?;
    let named = !address.ip().is_unspecified() && address.port() != 0;
    named
        .then_some(address)
        .ok_or(PeerParseError::Unreadable(key))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::fake::peer;
    use super::*;

    fn read_texts(texts: &BTreeMap<String, String>) -> Result<Peer, PeerParseError> {
        decode_peer("7", Incarnation(3), |key| {
            texts.get(key).map(String::as_str)
        })
    }

    fn texts() -> BTreeMap<String, String> {
        encode_peer(&peer(7, 3)).into_iter().collect()
    }

    #[test]
    fn peer_survives_encoding_and_decoding() {
        let mut expected = peer(7, 3);
        expected.api = Some(SocketAddr::from(([10, 0, 0, 1], 8080)));
        (
            expected.lease_sequence,
            expected.shards_version,
            expected.draining,
        ) = (u64::MAX, 12, true);

        let texts = encode_peer(&expected).into_iter().collect();

        assert_eq!(read_texts(&texts), Ok(expected));
    }

    #[test]
    fn incomplete_peer_is_rejected() {
        for key in [LINK, LEASE, DRAINING, SHARDS, FORMAT, VERSION] {
            let mut texts = texts();
            texts.remove(key);

            assert_eq!(read_texts(&texts), Err(PeerParseError::Silent(key)));
        }
    }

    #[test]
    fn invalid_values_are_rejected() {
        let wrong: [(&'static str, &[&str]); 7] = [
            (
                LINK,
                &[
                    "",
                    "node-3:7000",
                    "0.0.0.0:7000",
                    "10.0.0.1:0",
                    " 10.0.0.1:1",
                ],
            ),
            (API, &["", "here", "[::]:80"]),
            (LEASE, &["", "-1", "+1", "01", "1 ", "18446744073709551616"]),
            (DRAINING, &["", "2", "true", "01"]),
            (SHARDS, &["", "x", "1.0"]),
            (FORMAT, &["", "1", "1-1", "255", "256"]),
            (
                VERSION,
                &[
                    "",
                    "a b",
                    "\u{1b}[31m",
                    "0123456789012345678901234567890123",
                ],
            ),
        ];
        for (key, values) in wrong {
            for value in values {
                let mut texts = texts();
                texts.insert(key.to_owned(), (*value).to_owned());

                assert_eq!(
                    read_texts(&texts),
                    Err(PeerParseError::Unreadable(key)),
                    "{value:?}"
                );
            }
        }
    }

    #[test]
    fn non_numeric_name_is_rejected() {
        let texts = texts();
        let decoded = decode_peer("node-7", Incarnation(3), |key| {
            texts.get(key).map(String::as_str)
        });

        assert_eq!(decoded, Err(PeerParseError::Unreadable("name")));
    }
}
