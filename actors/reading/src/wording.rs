//! Text or template of a batch or a bulk request: parsed once, and filled in for each recipient.

use std::collections::BTreeSet;

use zajil_model::batch::{BatchText, ChosenTemplate};
use zajil_model::channel_templates::{ChannelTemplate, ComponentsPattern, TemplateSlots};
use zajil_model::contacts::column::are_same;
use zajil_model::message::Payload;
use zajil_model::message::template::{RenderError, Template};
use zajil_model::reports::link_token::PLACEHOLDER;

use crate::{RowErrors, fault};
use translations::Translations;

mod filler;
mod translations;

pub use filler::{Filler, bind};
pub use translations::LANGUAGE_FIELD;

/// Values by the names of their columns.
type Values = [(String, String)];

#[derive(Debug)]
pub enum Wording {
    /// A text with `{{column}}`.
    Text(Template),
    /// A template that the channel approved.
    Channel {
        name: Box<str>,
        language: Box<str>,
        variables: TemplateSlots,
        /// A text with `{{column}}` for each variable of the template.
        parameters: Vec<(String, Template)>,
        replaces_line_breaks: bool,
        translations: Option<Box<Translations>>,
    },
    /// The same, with parameters in the format of the channel.
    Components {
        name: Box<str>,
        language: Box<str>,
        pattern: ComponentsPattern,
        replaces_line_breaks: bool,
        translations: Option<Box<Translations>>,
    },
}

impl Wording {
    pub fn parse(text: &BatchText) -> Self {
        let Some(chosen) = &text.channel_template else {
            return Self::Text(Template::parse(&text.content));
        };
        let translations = Translations::new(text, chosen).map(Box::new);
        Self::of_template(text, chosen, &chosen.template, translations)
    }

    fn of_template(
        text: &BatchText,
        chosen: &ChosenTemplate,
        template: &ChannelTemplate,
        translations: Option<Box<Translations>>,
    ) -> Self {
        let own = text.values_in(&template.language);
        let components = own.and_then(|own| own.components.as_ref());
        if let Some(components) = components.or(chosen.components.as_ref()) {
            return Self::Components {
                name: template.name.clone(),
                language: template.language.clone(),
                pattern: ComponentsPattern::parse(components, &template.components()),
                replaces_line_breaks: chosen.replaces_line_breaks,
                translations,
            };
        }
        let mut variables = TemplateSlots::of(template);
        if text.file_in(&template.language).is_some() {
            variables.remove_header_file();
        }
        let parameter = |variable: &str, default: &str| {
            let of_language = own.into_iter().flat_map(|own| &own.parameters);
            let mut parameters = of_language.chain(&chosen.parameters);
            let value =
                parameters.find_map(|(name, value)| (name == variable).then_some(value.as_str()));
            // A variable without a parameter takes the column of the same name.
            let template = match value {
                Some(value) => Template::parse(value),
                None => Template::parse(&format!("{{{{{variable}{default}}}}}")),
            };
            (variable.to_owned(), template)
        };
        let required = variables.names().map(|name| parameter(name, ""));
        let optional = variables.optional_names().map(|name| parameter(name, "|"));
        let parameters = required.chain(optional).collect();
        Self::Channel {
            name: template.name.clone(),
            language: template.language.clone(),
            translations,
            parameters,
            variables,
            replaces_line_breaks: chosen.replaces_line_breaks,
        }
    }

    /// Returns a message of a bulk request. Values of the row override the shared ones.
    ///
    /// # Errors
    /// Missing or too long values, by field. Only the rows of a batch get a token.
    pub fn payload(&self, row: &Values, batch: &Values) -> Result<Payload, RowErrors> {
        let mut filler = Filler::new(self, batch);
        let payload = filler.payload(row)?;
        if filler.has_token {
            let missing = RenderError::Missing(vec![PLACEHOLDER.to_owned()]);
            return Err(fault(self.field(), missing.problem()));
        }
        Ok(payload)
    }

    pub fn names(&self, variable: &str) -> bool {
        let mut names = self.templates().flat_map(Template::variables);
        names.any(|name| are_same(name, variable))
    }

    /// Name of the request field that contains the text or template.
    pub const fn field(&self) -> &'static str {
        match self {
            Self::Text(_) => "content",
            Self::Channel { .. } | Self::Components { .. } => "channel_template",
        }
    }

    /// Returns the names of the placeholders that get their default because no column fits them.
    /// Optional variables of a template, such as the payload of a quick reply, need no column.
    pub fn defaults_without_column(&self, columns: &[&str]) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for wording in self.in_each_language() {
            let is_optional = |name: &str| {
                matches!(wording, Self::Channel { variables, .. }
                    if variables.optional_names().any(|optional| optional == name))
            };
            let texts = wording.own_texts();
            let defaults = texts.flat_map(|text| text.defaults_without_column(columns));
            names.extend(
                defaults
                    .filter(|name| !is_optional(name))
                    .map(str::to_owned),
            );
        }
        names
    }

    /// Returns the text, or that of each parameter in each language.
    pub fn templates(&self) -> impl Iterator<Item = &Template> {
        self.in_each_language().flat_map(Self::own_texts)
    }

    /// Returns this wording, and those of its translations.
    pub fn in_each_language(&self) -> impl Iterator<Item = &Self> {
        let others = self.translations().into_iter();
        std::iter::once(self).chain(others.flat_map(Translations::wordings))
    }

    fn own_texts(&self) -> impl Iterator<Item = &Template> {
        let texts: Vec<&Template> = match self {
            Self::Text(text) => vec![text],
            Self::Channel { parameters, .. } => parameters.iter().map(|(_, text)| text).collect(),
            Self::Components { pattern, .. } => pattern.texts().collect(),
        };
        texts.into_iter()
    }

    fn translations(&self) -> Option<&Translations> {
        match self {
            Self::Text(_) => None,
            Self::Channel { translations, .. } | Self::Components { translations, .. } => {
                translations.as_deref()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::channel_templates::{TemplateCategory, TemplateStatus};
    use zajil_model::problem;
    use zajil_model::reports::link_token::STAND_IN;

    use super::*;

    fn values(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        pairs.iter().map(owned).collect()
    }

    fn order_update(parameters: &[(&str, &str)]) -> Wording {
        let template = ChannelTemplate {
            name: "order_update".into(),
            language: "en_US".into(),
            category: TemplateCategory::Utility,
            status: TemplateStatus::Approved,
            details: Default::default(),
            components: r#"[{"type":"BODY","text":"{{1}}, order {{2}} left."},
                {"type":"BUTTONS","buttons":[{"type":"QUICK_REPLY"}]}]"#
                .into(),
        };
        Wording::parse(&BatchText {
            channel_template: Some(Box::new(ChosenTemplate {
                template,
                parameters: values(parameters),
                components: None,
                replaces_line_breaks: false,
                languages: None,
                review: Default::default(),
            })),
            ..BatchText::default()
        })
    }

    #[test]
    fn columns_fill_parameters_of_template() {
        let wording = order_update(&[("1", "Dear {{name}}"), ("2", "{{order}}")]);

        let row = values(&[("name", "Sara"), ("order", "A-7")]);
        let payload = wording.payload(&row, &[]).unwrap();

        let Payload::Template(template) = payload else {
            panic!("not a template: {payload:?}");
        };
        let components = template.components.unwrap();
        assert!(components.contains("Dear Sara") && components.contains("A-7"));
    }

    #[test]
    fn column_named_like_variable_fills_it() {
        let wording = order_update(&[("1", "Sara")]);

        assert!(wording.payload(&values(&[("2", "A-7")]), &[]).is_ok());
        let errors = wording.payload(&[], &[]).unwrap_err();
        assert_eq!(errors, fault("variables.2", problem::value_missing(2)));
    }

    #[test]
    fn refused_values_name_their_column() {
        let wording = order_update(&[("1", "{{name}}"), ("2", "A-7")]);
        let error = |name| {
            wording
                .payload(&values(&[("name", name)]), &[])
                .unwrap_err()[0]
                .to_string()
        };

        let (empty, lines) = (error(""), error("Sara\nRiyadh"));

        assert_eq!(
            empty,
            problem::filled_from(problem::value_missing(1), "name").to_string()
        );
        assert!(lines.contains("the column `name`"), "{lines}");
        assert!(lines.contains("--replace-line-breaks"), "{lines}");
    }

    #[test]
    fn line_breaks_become_spaces_on_request() {
        let mut wording = order_update(&[("1", "{{name}}"), ("2", "A-7")]);
        if let Wording::Channel {
            replaces_line_breaks,
            ..
        } = &mut wording
        {
            *replaces_line_breaks = true;
        }
        let payload = |name| wording.payload(&values(&[("name", name)]), &[]).unwrap();

        assert_eq!(payload("Sara\r\n\tRiyadh"), payload("Sara Riyadh"));
    }

    #[test]
    fn quick_reply_takes_its_column_if_there_is_one() {
        let wording = order_update(&[("1", "Sara"), ("2", "A-7")]);
        let has_payload = |row: &[(&str, &str)]| {
            let payload = wording.payload(&values(row), &[]).unwrap();
            format!("{payload:?}").contains("yes-7")
        };

        assert!(has_payload(&[("button.0", "yes-7")]));
        assert!(!has_payload(&[("note", "yes-7")]));
    }

    #[test]
    fn row_that_makes_the_body_too_long_is_refused() {
        let wording = order_update(&[("1", "Sara")]);

        let errors = wording.payload(&values(&[("2", &"7".repeat(2_000))]), &[]);

        let expected = problem::too_long_when_filled("body", 2_018, 1_024);
        assert_eq!(errors, Err(vec![expected.in_field("parameters.2")]));
    }

    #[test]
    fn column_is_found_without_regard_to_case() {
        let wording = Wording::parse(&BatchText {
            content: "Hi {{first name}}{{title|}}".to_owned(),
            ..BatchText::default()
        });

        let payload = wording.payload(&values(&[("First Name", "Sara")]), &[]);
        assert_eq!(payload, Ok(Payload::Text("Hi Sara".into())));
        let payload = wording.payload(&[], &values(&[("First Name", "all")]));
        assert_eq!(payload, Ok(Payload::Text("Hi all".into())));
    }

    #[test]
    fn token_gives_way_to_a_column_of_its_name() {
        let wording = order_update(&[("1", "{{token}}"), ("2", "?t={{zajil_token}}")]);
        let filled = |row: &[(&str, &str)]| {
            let mut filler = Filler::new(&wording, &[]);
            let payload = filler.payload(&values(row)).unwrap();
            (format!("{payload:?}"), filler.has_token)
        };

        let (payload, has_token) = filled(&[("token", "coupon")]);
        assert!(has_token && payload.contains("coupon") && payload.contains(STAND_IN));
        let (payload, has_token) = filled(&[("token", "coupon"), ("Zajil Token", "own")]);
        assert!(!has_token && payload.contains("?t=own"));
    }

    #[test]
    fn message_of_a_bulk_request_gets_no_token() {
        let wording = order_update(&[("1", "Sara"), ("2", "{{zajil_token}}")]);

        let missing = problem::no_value_for(PLACEHOLDER);
        assert_eq!(
            wording.payload(&[], &[]),
            Err(fault("channel_template", missing))
        );
    }

    #[test]
    fn column_overrides_default_with_another_case() {
        let wording = Wording::parse(&BatchText {
            content: "Hi {{name}}".to_owned(),
            ..BatchText::default()
        });
        let defaults = values(&[("name", "friend")]);

        let payload = wording.payload(&values(&[("Name", "Sara")]), &defaults);
        assert_eq!(payload, Ok(Payload::Text("Hi Sara".into())));
        let payload = wording.payload(&[], &defaults);
        assert_eq!(payload, Ok(Payload::Text("Hi friend".into())));
    }
}
