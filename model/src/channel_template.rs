//! Message templates that a channel such as Meta's Cloud API manages: category, review status and
//! content.

use serde::{Deserialize, Serialize};

use crate::message::Purpose;

mod changes;
mod reads;
mod slots;

pub use changes::{MovedToMarketing, TemplateChanges};
pub use reads::{ReadCause, TemplateReads};
pub use slots::{FILE_NAME, HEADER, NOT_A_FILE, ParameterFault, TemplateSlots, check_value};

/// Category that the channel assigned to a template.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TemplateCategory {
    /// Offers and news.
    Marketing,
    /// Receipts, reminders, updates.
    Utility,
    /// One-time codes.
    Authentication,
}

impl TemplateCategory {
    pub const ALL: [Self; 3] = [Self::Marketing, Self::Utility, Self::Authentication];

    /// Value in the API.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Marketing => "marketing",
            Self::Utility => "utility",
            Self::Authentication => "authentication",
        }
    }

    pub const fn purpose(self) -> Purpose {
        match self {
            Self::Marketing => Purpose::Marketing,
            Self::Utility | Self::Authentication => Purpose::Service,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TemplateStatus {
    Approved,
    /// The channel is reviewing the template.
    Pending,
    Rejected,
    /// Blocked for some hours because of negative feedback from recipients.
    Paused,
    /// Blocked permanently.
    Disabled,
}

impl TemplateStatus {
    pub const ALL: [Self; 5] = [
        Self::Approved,
        Self::Pending,
        Self::Rejected,
        Self::Paused,
        Self::Disabled,
    ];

    /// Value in the API.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Approved => "approved",
            Self::Pending => "pending",
            Self::Rejected => "rejected",
            Self::Paused => "paused",
            Self::Disabled => "disabled",
        }
    }

    /// Returns whether to accept messages with this template. Messages with a paused template wait.
    pub const fn takes_messages(self) -> bool {
        matches!(self, Self::Approved | Self::Paused)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelTemplate {
    pub name: Box<str>,
    /// For example `ar` or `en_US`.
    pub language: Box<str>,
    pub category: TemplateCategory,
    pub status: TemplateStatus,
    /// JSON array in the format of the channel.
    pub components: Box<str>,
}
