//! Message templates that a channel such as Meta's Cloud API manages: category, review status and
//! content.

use serde::{Deserialize, Serialize};

use crate::message::Purpose;
use crate::message::limits::MAX_TTL_SECONDS;
use crate::opt_outs::stop_words::button::is_same_label;
use crate::problem::{self, Problem};
use crate::time::Timestamp;

mod changes;
mod command;
mod components;
mod draft;
mod history;
mod max_price;
mod name;
mod news;
mod pattern;
mod reads;
mod sample;
mod slots;
mod version;

pub use changes::{MovedToMarketing, TemplateChanges};
pub use command::TemplateCommand;
pub use components::{
    Button, ButtonKind, Component, ComponentKind, LinkButton, NewButton, TemplateComponents,
};
pub use draft::{HeaderFile, TemplateDraft};
pub use history::{carry_history, default_language};
pub use name::{name_for_meta, unknown_template};
pub use news::{TemplateNews, TemplateState};
pub use pattern::{ComponentsPattern, MAX_COMPONENTS};
pub use reads::{ReadCause, TemplateReads};
pub use sample::{HeaderSample, HeaderSamples};
pub use slots::{FILE_NAME, HEADER, ParameterFault, TemplateSlots, check_value};
pub use version::TemplateVersion;

/// Meta's limit for the name of a template.
pub const MAX_NAME: usize = 512;

/// Meta's limits in characters, before and after the variables are filled.
const MAX_HEADER: usize = 60;
const MAX_BODY: usize = 1_024;
const MAX_URL: usize = 2_000;

/// Meta's time to live for a login code that has none of its own, in seconds.
pub const DEFAULT_CODE_TTL: u32 = 600;

crate::listed_enum! {
    /// Category that the channel assigned to a template.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum TemplateCategory {
        /// Offers and news.
        Marketing => "marketing",
        /// Receipts, reminders, updates.
        Utility => "utility",
        /// One-time codes.
        Authentication => "authentication",
    }
}

impl TemplateCategory {
    pub const fn purpose(self) -> Purpose {
        match self {
            Self::Marketing => Purpose::Marketing,
            Self::Utility | Self::Authentication => Purpose::Service,
        }
    }
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum TemplateStatus {
        Approved => "approved",
        /// The channel is reviewing the template.
        Pending => "pending",
        Rejected => "rejected",
        /// Blocked for some hours because of negative feedback from recipients.
        Paused => "paused",
        /// Blocked permanently.
        Disabled => "disabled",
        /// Unused, and deleted after 28 days.
        Archived => "archived",
    }
}

impl TemplateStatus {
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
    /// JSON array in the format of the channel, stored as the channel wrote it. The method of the
    /// same name reads it.
    pub components: Box<str>,
    #[serde(default)]
    pub details: TemplateDetails,
}

/// What the channel has added to a template.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TemplateDetails {
    pub id: Option<Box<str>>,
    /// `high`, `medium` or `low`, once enough recipients have reacted.
    pub quality: Option<Box<str>>,
    /// The channel's word in lower case, such as `incorrect_category`.
    pub rejection_reason: Option<Box<str>>,
    pub rejection_explanation: Option<Box<str>>,
    /// The category to which the channel is going to move the template.
    pub next_category: Option<TemplateCategory>,
    /// Seconds for which the channel tries to deliver a message. -1 stands for 30 days.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl_seconds: Option<i32>,
    /// The most that 1,000 deliveries may cost, in the smallest unit of the currency of the
    /// business account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_price: Option<u64>,
    /// The maximum price in the country with the highest multiplier, if that raises it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub raised_max_price: Option<u64>,
    /// When a read last found another text. This field and the next are Zajil's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub edited_at: Option<Timestamp>,
    /// Whether this was the only language that could be sent before others were added.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_usual_language: bool,
}

impl ChannelTemplate {
    pub fn components(&self) -> TemplateComponents {
        TemplateComponents::parse(&self.components)
    }

    /// Returns for how many seconds a login code with this template is worth sending. `None` if it
    /// is no authentication template.
    pub fn code_ttl(&self) -> Option<u32> {
        let seconds = match self.details.ttl_seconds.map(u32::try_from) {
            None | Some(Ok(0)) => DEFAULT_CODE_TTL,
            Some(Ok(seconds)) => seconds.min(MAX_TTL_SECONDS),
            Some(Err(_)) => MAX_TTL_SECONDS,
        };
        (self.category == TemplateCategory::Authentication).then_some(seconds)
    }

    /// Returns the labels of the quick replies, also those of cards, each once.
    pub fn quick_replies(&self) -> Vec<String> {
        self.components().quick_replies()
    }

    pub fn has_quick_reply(&self, label: &str) -> bool {
        self.quick_replies()
            .iter()
            .any(|own| is_same_label(own, label))
    }

    /// Returns what to do about a template that cannot be sent, or is about to be paused.
    pub fn remedy(&self) -> Option<Problem> {
        use TemplateStatus::{Approved, Archived, Disabled, Paused, Pending, Rejected};
        Some(
            match (self.status, self.details.rejection_reason.as_deref()) {
                (Approved, _) if self.details.quality.as_deref() == Some("low") => {
                    problem::template_at_risk()
                }
                (Approved, _) if self.details.next_category.is_some() => {
                    problem::template_disputed()
                }
                (Approved, _) => return None,
                (Archived, _) => problem::unarchive_template(),
                (Pending, _) => problem::wait_for_template_review(),
                (Rejected, Some("incorrect_category" | "tag_content_mismatch")) => {
                    problem::rejected_category()
                }
                (Rejected, Some("invalid_format")) => problem::rejected_format(),
                (Rejected, _) => problem::rejected_policy(),
                (Paused, _) => problem::template_complaints(),
                (Disabled, _) => problem::replace_template(),
            },
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_login_codes_take_the_ttl_of_their_template() {
        let ttl = |category, ttl_seconds| {
            let template = ChannelTemplate {
                name: "code".into(),
                language: "ar".into(),
                category,
                status: TemplateStatus::Approved,
                components: "[]".into(),
                details: TemplateDetails {
                    ttl_seconds,
                    ..TemplateDetails::default()
                },
            };
            template.code_ttl()
        };

        let of_codes =
            [None, Some(30), Some(-1)].map(|own| ttl(TemplateCategory::Authentication, own));
        assert_eq!(of_codes, [600, 30, MAX_TTL_SECONDS].map(Some));
        assert_eq!(ttl(TemplateCategory::Utility, Some(30)), None);
    }
}
