//! The languages of a batch in which a column chooses the translation of each row.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{ButtonTaps, Sample};
use crate::channel_templates::TemplateComponents;
use crate::conversions::ConversionFigures;
use crate::stats::Counts;

/// The messages that a campaign would send in one language.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PreviewLanguage {
    /// Meta's code of the language, such as `ar` or `en_US`.
    pub language: String,
    /// Number of messages.
    pub rows: u64,
    /// How many of `rows` get this language only because it is the fallback.
    pub fallback_rows: u64,
    /// The first 20 different values of those rows, the most frequent first.
    pub fallback_values: Vec<FallbackValue>,
    /// The first message.
    pub sample: Sample,
}

/// A value of the language column that chooses no translation.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct FallbackValue {
    /// The value. Empty for rows that have none.
    pub value: String,
    /// Number of messages.
    pub rows: u64,
}

/// What the messages of a campaign in one language have achieved.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct LanguageResults {
    /// Meta's code of the language, such as `ar` or `en_US`.
    pub language: String,
    /// Number of messages.
    pub rows: u64,
    /// Number of messages with each status.
    #[schema(value_type = BTreeMap<String, u64>)]
    pub by_status: Counts,
    /// How many of the `failed` messages were left out on purpose.
    pub skipped: u64,
    /// Rows whose recipient wrote back or tapped a button.
    pub replies: u64,
    /// Rows by the first button that their recipient tapped, with the labels of this language.
    pub button_taps: Vec<ButtonTaps>,
    /// The same rows by the last button that their recipient tapped.
    pub last_button_taps: Vec<ButtonTaps>,
    /// Rows whose recipient then opted out.
    pub opt_outs: u64,
    /// The clicks and purchases that your site has reported.
    #[serde(default)]
    pub conversions: ConversionFigures,
}

/// A further language in which a campaign can send its template.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct BatchTranslation {
    /// Meta's code of the language, such as `ar` or `en_US`.
    pub language: String,
    /// Its parts in Meta's format.
    #[schema(value_type = Vec<Object>)]
    pub components: TemplateComponents,
    /// The values that it has in place of the campaign's `parameters`.
    #[serde(default)]
    pub parameters: BTreeMap<String, String>,
    /// Id of the file that it has in place of the campaign's, while the account has it.
    pub media_id: Option<u64>,
}
