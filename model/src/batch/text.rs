//! What a batch sends: a text or a template of the channel, its file, and its default values.

use serde::{Deserialize, Serialize};

use super::audience::SourceKind;
use super::languages::Languages;
use super::review::ReviewedVersions;
use crate::channel_templates::ChannelTemplate;
use crate::contacts::column::{Condition, DateOrder, Filter};
use crate::id::TemplateId;
use crate::message::{MediaMessage, Payload, Purpose};
use crate::opt_outs::suppression::{MarkOverride, Obstacle};

mod translations;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchText {
    /// Text with `{{variables}}`, written for the batch or copied from its template. Empty if the
    /// batch sends a template of the channel.
    pub content: String,
    /// The template from which `content` was copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<TemplateId>,
    /// Default values of the variables. A row can override them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variables: Vec<(String, String)>,
    /// Approved template that is sent instead of a text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel_template: Option<Box<ChosenTemplate>>,
    /// `None` if the client did not specify it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purpose: Option<Purpose>,
    /// File that every message contains, unless its translation has its own. It fills the header of
    /// a template, or else the text becomes its caption and may be empty. The media
    /// library keeps the file for as long as the batch needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub media: Option<Box<MediaMessage>>,
    /// Language of the amounts and dates that workbooks fill in, such as `pt-BR`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub list_language: Option<String>,
    /// The rows that lists and audiences may add, by their cells.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<Condition>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub date_order: Option<DateOrder>,
    /// Whether a batch that keeps duplicates skips those whose message is the same as an earlier
    /// one of their person.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skips_identical: bool,
}

impl BatchText {
    pub fn filter(&self) -> Filter {
        Filter::new(&self.only, self.date_order)
    }

    /// Whether a row is stopped by an obstacle. The filter can override a mark.
    pub fn obeys(&self, obstacle: Obstacle, row: Option<SourceKind>) -> bool {
        !obstacle.is_mark() || MarkOverride::of(&self.only).for_row(row).obeys(obstacle)
    }

    /// Returns the purpose of the messages. The category of a channel template overrides the
    /// purpose that the client specified.
    pub fn purpose(&self) -> Purpose {
        let category = self.channel_template.as_ref();
        category
            .map(|chosen| chosen.template.category.purpose())
            .or(self.purpose)
            .unwrap_or(Purpose::Marketing)
    }

    /// Returns the time to live in seconds that the template gives its messages, if they are login
    /// codes.
    pub fn code_ttl(&self) -> Option<u32> {
        self.channel_template.as_ref()?.template.code_ttl()
    }

    /// Whether the messages have a file and no text.
    pub fn is_file_alone(&self) -> bool {
        self.media.is_some() && self.content.is_empty() && self.channel_template.is_none()
    }

    /// If the batch has a file, turns a text into its caption, or puts it into a template.
    pub fn with_file(&self, payload: Payload) -> Payload {
        match (&self.media, payload) {
            (Some(media), Payload::Text(text)) => {
                Payload::Media(Box::new(media.with_caption(text.into())))
            }
            (_, Payload::Template(mut template)) => {
                template.header = self.file_in(&template.language).cloned().map(Box::new);
                Payload::Template(template)
            }
            (_, payload) => payload,
        }
    }
}

/// Template that the channel approved, as it was when the batch was created or its edit accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChosenTemplate {
    pub template: ChannelTemplate,
    /// Texts with `{{column}}`, by the template variable that they fill.
    pub parameters: Vec<(String, String)>,
    /// In place of `parameters`: JSON in the format of the channel, with `{{column}}` in its strings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub components: Option<Box<str>>,
    /// Whether white space that the channel refuses in a value becomes one space.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaces_line_breaks: bool,
    #[serde(default)]
    pub review: ReviewedVersions,
    /// Set if a column chooses the translation of each row. `template` is then the fallback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub languages: Option<Languages>,
}
