//! The translations among which a column of a batch chooses, and whether they fit its template.

use serde::{Deserialize, Serialize};

use super::cohort::MAX_LANGUAGES;
use super::review::ReviewedVersions;
use crate::channel_templates::{Button, ChannelTemplate, TemplateSlots};
use crate::message::MediaMessage;
use crate::opt_outs::stop_words::button::ButtonRules;
use crate::problem::{self, Problem};

/// The translations that were approved when the batch was created.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Languages {
    pub column: String,
    /// Without the fallback. Queues are named after these positions, so the order never changes.
    pub translations: Vec<Translation>,
    /// Languages whose rows are refused.
    pub unfit: Vec<(Box<str>, Misfit)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Translation {
    pub template: ChannelTemplate,
    pub review: ReviewedVersions,
    #[serde(default, skip_serializing_if = "OwnValues::is_empty")]
    pub values: OwnValues,
}

/// What the messages of a translation have in place of the fallback's values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct OwnValues {
    /// Texts with `{{column}}`, by the variable that they fill.
    pub parameters: Vec<(String, String)>,
    /// All parameters, in the format of the channel.
    pub components: Option<Box<str>>,
    /// The stored file of the header.
    pub media: Option<Box<MediaMessage>>,
}

/// Why a translation cannot be sent in the same batch as the fallback.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Misfit {
    /// Opt-outs and prices depend on the category, and a batch has only one.
    Category,
    Header,
    /// Taps are added up by the position of their button.
    Buttons,
    /// Those of the translation, and those of the fallback.
    Variables([String; 2]),
    /// Any instance may send any row.
    NotEverywhere,
    TooMany,
}

impl Languages {
    /// `of_instances` has all languages of the template, for each instance of the batch.
    pub fn new(
        column: String,
        fallback: &ChannelTemplate,
        of_instances: &[Vec<ChannelTemplate>],
        rules: &ButtonRules,
    ) -> Self {
        let mut all = Vec::from_iter(of_instances.iter().flatten());
        all.retain(|one| one.status.takes_messages() && one.language != fallback.language);
        all.sort_by(|one, other| one.language.cmp(&other.language));
        let (mut translations, mut unfit) = (Vec::new(), Vec::new());
        for same in all.chunk_by(|one, next| one.language == next.language) {
            let misfit = if same.len() < of_instances.len() {
                Some(Misfit::NotEverywhere)
            } else if translations.len() + 1 == MAX_LANGUAGES {
                Some(Misfit::TooMany)
            } else {
                same.iter().find_map(|one| Misfit::of(one, fallback, rules))
            };
            match misfit {
                Some(misfit) => unfit.push((same[0].language.clone(), misfit)),
                None => translations.push(Translation {
                    template: same[0].clone(),
                    review: ReviewedVersions::of(same.iter().copied()),
                    values: OwnValues::default(),
                }),
            }
        }
        Self {
            column,
            translations,
            unfit,
        }
    }

    /// Returns the position of the translation for which a request gives values. `None` if its rows
    /// are refused anyway.
    ///
    /// # Errors
    /// The template has no such translation.
    pub fn position_of(&self, language: &str) -> Result<Option<usize>, Problem> {
        let codes = self.translations.iter().map(|one| &*one.template.language);
        match codes.clone().position(|code| code == language) {
            None if self.unfit.iter().all(|(code, _)| **code != *language) => {
                let codes = Vec::from_iter(codes).join(", ");
                Err(problem::translation_unknown(language, codes))
            }
            found => Ok(found),
        }
    }
}

impl OwnValues {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub fn parameter(&self, variable: &str) -> Option<&str> {
        let found = self.parameters.iter().find(|(name, _)| name == variable);
        found.map(|(_, text)| text.as_str())
    }
}

impl Misfit {
    pub fn problem(&self, language: &str, fallback: &str) -> Problem {
        match self {
            Self::Category => problem::translation_category_differs(language, fallback),
            Self::Header => problem::translation_header_differs(language, fallback),
            Self::Buttons => problem::translation_buttons_differ(language, fallback),
            Self::Variables([found, expected]) => {
                problem::translation_variables_differ(language, fallback, found, expected)
            }
            Self::NotEverywhere => problem::translation_not_everywhere(language),
            Self::TooMany => problem::too_many_translations(language, MAX_LANGUAGES),
        }
    }

    fn of(one: &ChannelTemplate, fallback: &ChannelTemplate, rules: &ButtonRules) -> Option<Self> {
        let both = [one, fallback];
        let files = both.map(|one| TemplateSlots::of(one).header_file());
        let kinds = both.map(|one| Vec::from_iter(one.components().buttons().map(Button::kind)));
        // Only stop buttons show that a translator has changed the order.
        let stops = both.map(|one| stop_positions(one, rules));
        let is_reordered = stops.iter().all(|positions| !positions.is_empty())
            && !stops[0].iter().any(|at| stops[1].contains(at));
        if one.category != fallback.category {
            Some(Self::Category)
        } else if files[0] != files[1] {
            Some(Self::Header)
        } else if kinds[0] != kinds[1] || is_reordered {
            Some(Self::Buttons)
        } else {
            (!one.takes_values_of(fallback)).then(|| Self::Variables(both.map(variables)))
        }
    }
}

fn variables(template: &ChannelTemplate) -> String {
    Vec::from_iter(TemplateSlots::of(template).names()).join(", ")
}

fn stop_positions(template: &ChannelTemplate, rules: &ButtonRules) -> Vec<usize> {
    let (stops, labels) = (rules.stop_buttons(template), template.quick_replies());
    let is_stop = |at: &usize| stops.iter().any(|stop| stop.label == labels[*at]);
    (0..labels.len()).filter(is_stop).collect()
}
