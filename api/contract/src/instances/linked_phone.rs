//! What an instance shows about its linked phone: first sync, first contacts and a ban.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::time::ApiTime;
use crate::words::FirstSyncState;

/// What a phone gives the number after a pairing.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct FirstSync {
    /// The settings of the phone. Without them, WhatsApp may refuse first contacts.
    pub settings: FirstSyncState,
    /// Its recent chats. `unknown` if its pairing did not record them.
    pub history: FirstSyncState,
    /// What you can do while something is missing.
    pub remedy: Option<String>,
}

/// People to whom the number, or its business at Meta, has written first in the last 24 hours.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct FirstContacts {
    /// The budget of a linked phone, or Meta's daily limit for all numbers of the business.
    pub limit: u32,
    /// People who count now.
    pub used: u32,
    /// Time at which the first of them stops counting.
    pub resets_at: Option<ApiTime>,
    /// WhatsApp's own quota for a linked phone. `null` means unknown, not unlimited.
    pub quota: Option<ChatQuota>,
    /// What you can do while first contacts wait.
    pub remedy: Option<String>,
}

/// WhatsApp's quota of new chats.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ChatQuota {
    /// New chats in one cycle.
    pub limit: u32,
    /// New chats in this cycle so far.
    pub used: u32,
    /// End of the cycle.
    pub resets_at: Option<ApiTime>,
}

/// What WhatsApp said when it banned a linked phone.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Ban {
    /// WhatsApp's code of the cause.
    pub code: u32,
    /// The cause as a sentence for people.
    pub cause: Box<str>,
    /// End of the ban, if WhatsApp named one.
    pub until: Option<ApiTime>,
    /// WhatsApp's page about it.
    pub url: Option<Box<str>>,
    /// The notice as WhatsApp sent it. Keep it for an appeal: it is sent only once.
    pub notice: Option<Box<str>>,
}
