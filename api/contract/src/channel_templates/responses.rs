//! Responses about channel templates.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_model::channel_templates::{TemplateComponents, TemplateNews};
use zajil_model::problem::{self, Problem};

use super::StopButton;
use crate::causes::Cause;
use crate::instances::InstanceName;
use crate::time::ApiTime;
use crate::words::{TemplateCategory, TemplateStatus};

/// A template that is stored at a channel, such as WhatsApp.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ChannelTemplate)]
pub struct ListedChannelTemplate {
    /// The number that can send the template.
    pub instance: InstanceName,
    /// Name of the template.
    pub name: Box<str>,
    /// Language of the template, such as `en_US`.
    pub language: Box<str>,
    /// `marketing`, `utility` or `authentication`.
    pub category: TemplateCategory,
    /// `approved`, `pending`, `rejected`, `paused`, `disabled` or `archived`.
    pub status: TemplateStatus,
    /// How recipients take the template: `high`, `medium` or `low`. `null` until enough have got it.
    pub quality: Option<Box<str>>,
    /// Why the channel rejected the template, such as `incorrect_category`.
    pub rejection_reason: Option<Box<str>>,
    /// The channel's own explanation of the rejection, if it gave one.
    pub rejection_explanation: Option<Box<str>>,
    /// The category to which the channel is going to move the template.
    pub next_category: Option<TemplateCategory>,
    /// Seconds for which Meta tries to deliver a message, if the template sets that time.
    pub message_send_ttl_seconds: Option<i32>,
    /// The most that 1,000 deliveries may cost, in the smallest unit of the currency of the business
    /// account. A multiplier for a country can raise it.
    pub max_price: Option<u64>,
    /// What you can do if the template cannot be sent, or its quality is low.
    pub remedy: Option<String>,
    /// `remedy` with its code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remedy_cause: Option<Cause>,
    /// Names that `parameters` of a message must have.
    pub parameters: Vec<String>,
    /// Parts of the template, in the channel's own format.
    #[schema(value_type = Vec<Object>)]
    pub components: TemplateComponents,
    /// Id of the picture or video that was uploaded with this translation through Zajil. The file is
    /// kept for 400 days, unless you delete it. A document is never kept, because it may be a
    /// made-up invoice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sample_media_id: Option<u64>,
    /// The quick replies that opt a person out.
    pub stop_buttons: Option<Vec<StopButton>>,
    /// Time at which Zajil last found that the template was edited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edited_at: Option<ApiTime>,
}

/// A new status or category of a template, or its deletion.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ChangedTemplate {
    /// Name of the template.
    pub name: Box<str>,
    /// Language of the template, such as `en_US`.
    pub language: Box<str>,
    /// Status after the change.
    pub status: TemplateStatus,
    /// Whether the template was deleted. Its `status` is then `disabled`.
    #[serde(default)]
    pub deleted: bool,
    /// Status before the change. `null` if the template is new to the number.
    pub previous_status: Option<TemplateStatus>,
    /// Category after the change.
    pub category: TemplateCategory,
    /// Category before the change. `null` if the template is new to the number.
    pub previous_category: Option<TemplateCategory>,
    /// The category to which the channel is going to move the template.
    pub next_category: Option<TemplateCategory>,
    /// Why the channel rejected the template, such as `invalid_format`.
    pub rejection_reason: Option<Box<str>>,
    /// The channel's own explanation of the rejection, if it gave one.
    pub rejection_explanation: Option<Box<str>>,
}

impl From<&TemplateNews> for ChangedTemplate {
    fn from(news: &TemplateNews) -> Self {
        let (now, before) = (&news.now, news.before.as_ref());
        Self {
            name: news.name.clone(),
            language: news.language.clone(),
            status: now.status.into(),
            deleted: news.is_deleted,
            previous_status: before.map(|before| before.status.into()),
            category: now.category.into(),
            previous_category: before.map(|before| before.category.into()),
            next_category: now.next_category.map(Into::into),
            rejection_reason: now.rejection_reason.clone(),
            rejection_explanation: now.rejection_explanation.clone(),
        }
    }
}

impl ListedChannelTemplate {
    /// Returns the warning for a marketing template from which people cannot opt out with a tap.
    pub fn warning(&self) -> Option<Problem> {
        let has_none = self.stop_buttons.as_ref().is_some_and(Vec::is_empty);
        (has_none && self.category == TemplateCategory::Marketing)
            .then_some(problem::stop_button_missing())
    }
}
