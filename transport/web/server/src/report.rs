//! How accounts behave, and what the server has seen of them.

use serde::{Deserialize, Serialize};

/// What happens when an account's phone scans a code.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccountKind {
    #[default]
    Ordinary,
    /// A hosted business account, whose signature the client's library rejects.
    Hosted,
    /// The server demands a passkey.
    Passkey,
}

/// How a person's phone behaves.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Person {
    pub not_on_whatsapp: bool,
    pub receipts: Receipts,
}

/// The receipts that a phone sends by itself.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Receipts {
    None,
    #[default]
    Delivered,
    /// Delivered, then read.
    Read,
}

/// A receipt that a phone sends on command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Receipt {
    Delivered,
    Read,
    /// Asks for the message again, with fresh keys.
    Retry,
}

/// What the server has seen of one number.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Report {
    /// Linked devices.
    pub devices: usize,
    pub connected: bool,
    /// A device has uploaded its keys, so people can write to it.
    pub has_keys: bool,
    pub pairings: u64,
    /// Successful logins.
    pub logins: u64,
    pub refused_logins: u64,
    /// Logins that displaced an open connection.
    pub conflicts: u64,
    /// Devices that the client has unlinked.
    pub logouts: u64,
    pub device_name: Option<String>,
    /// Such as `UNKNOWN` or `CHROME`.
    pub device_platform: Option<String>,
    /// The `N` of `2.3000.N` at the last pairing or attempt to log in.
    pub client_version: Option<u32>,
    /// Message stanzas from the client, also refused ones.
    pub messages: u64,
    /// Messages, receipts and notifications that the client has not acknowledged.
    pub unacked: usize,
    /// Numbers of which the client has asked whether they are on WhatsApp.
    pub number_checks: u64,
    /// The last one announced: `available` or `unavailable`.
    pub presence: Option<String>,
    pub chat_states: Vec<ChatState>,
    /// Ids of the messages that the client has marked as read.
    pub read: Vec<String>,
    /// Ids of the messages that the client could not decrypt and has asked for again.
    pub retries: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ChatState {
    /// A person's number or a group's id.
    pub to: String,
    /// `composing`, `recording` or `paused`.
    pub state: String,
}

/// Counts over all numbers.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub struct Totals {
    /// WebSocket connections so far, also those whose handshake failed.
    pub connections: u64,
    /// Devices that are logged in now.
    pub connected: usize,
    pub pairings: u64,
    pub logins: u64,
    pub conflicts: u64,
    pub messages: u64,
    /// Files that clients have uploaded.
    pub uploads: u64,
}
