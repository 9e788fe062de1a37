//! How accounts behave, and what the server has seen of them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// What happens when an account's phone scans a code.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccountKind {
    /// A business account, whose name comes with the pairing.
    #[default]
    Ordinary,
    /// Its name comes only with the app state.
    Personal,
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
    /// The server takes the number for invalid, so its look-up has no address.
    pub invalid_number: bool,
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
    /// Message stanzas from the client, also refused ones, without its requests to the own phone.
    pub messages: u64,
    /// Accepted messages without a valid token, to people who have never written.
    pub reach_outs: u64,
    /// Such messages that the time lock or the quota has refused.
    pub refused_by_limits: u64,
    pub refused_queries: u64,
    /// Queries that came before the stated backoff of their namespace had ended.
    pub early_queries: u64,
    /// The collections of the app state that the client has fetched since the last pairing.
    pub collections: BTreeSet<String>,
    /// Parts of a history that the phone has sent. A history has two.
    pub histories: u64,
    /// Receipts with which the client has confirmed such a part.
    pub history_receipts: u64,
    /// Requests to upload such a part again.
    pub upload_requests: u64,
    /// Ids of the messages for which the client has asked the own phone.
    pub phone_requests: Vec<String>,
    /// How often the client has asked for the devices of each person.
    pub device_lookups: BTreeMap<String, u64>,
    /// Ids of people's messages and calls that the client has acknowledged.
    pub acknowledged: BTreeSet<String>,
    /// Messages, receipts and notifications that the client has not acknowledged.
    pub unacked: usize,
    /// Numbers of which the client has asked whether they are on WhatsApp.
    pub number_checks: u64,
    /// The last one announced: `available` or `unavailable`.
    pub presence: Option<String>,
    /// How often the client has announced `available`.
    pub announcements: u64,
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
    /// Files that were served, to clients and phones.
    pub downloads: u64,
    pub failed_downloads: u64,
}
