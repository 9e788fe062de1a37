//! What users and API keys may do.

use serde::{Deserialize, Serialize};

pub mod address_range;
pub mod login;
pub mod password;
pub mod quota;
pub mod sso;

/// Each role may do all that the one before it may.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    Viewer,
    Sender,
    /// Also the role of stored users who have none.
    #[default]
    Admin,
}

impl Role {
    pub const ALL: [Self; 3] = [Self::Admin, Self::Sender, Self::Viewer];

    /// Name in the API.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Sender => "sender",
            Self::Admin => "admin",
        }
    }
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Permission {
        /// Send and cancel messages, and manage batches.
        SendMessage => "send_message",
        /// Read messages and totals.
        ReadMessages => "read_messages",
        /// List, pause and resume instances.
        ManageInstances => "manage_instances",
        /// Manage contacts and suppressions.
        ManageContacts => "manage_contacts",
        ManageTemplates => "manage_templates",
        ManageWebhooks => "manage_webhooks",
        /// Report clicks and purchases, and nothing else.
        ReportConversions => "report_conversions",
    }
}

/// Default limit of requests per hour for a key.
pub const DEFAULT_RATE_LIMIT: u64 = 1_000;

/// Maximum limit of requests per hour for a key.
pub const MAX_RATE_LIMIT: u64 = 1_000_000_000;
