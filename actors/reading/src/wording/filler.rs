//! Fills the placeholders in the text or template of a batch with the values of each row.

use std::cell::Cell;
use std::collections::BTreeMap;

use zajil_model::channel_templates::{
    ComponentsPattern, HEADER, ParameterFault, TemplateSlots, check_value,
};
use zajil_model::contacts::column::is_among;
use zajil_model::message::template::{BindError, BoundTemplate, RenderError, Template};
use zajil_model::message::{Payload, TemplateMessage};
use zajil_model::problem::{self, Problem};
use zajil_model::reports::link_token::{PLACEHOLDER, STAND_IN};

use crate::wording::Values;
use crate::{RowErrors, Wording, fault};

/// Remembers which columns fill the placeholders. The rows of a file have the same columns, so
/// these are looked up only once.
#[derive(Debug)]
pub struct Filler<'w> {
    wording: &'w Wording,
    /// Default values, which a row can override.
    batch: &'w Values,
    columns: Vec<String>,
    /// By the position of each language that has occurred: its texts, with a column for each
    /// placeholder.
    bound: BTreeMap<usize, Result<Vec<BoundTemplate>, BindError>>,
    language_column: Option<usize>,
    /// The language cell of the last row, if it has chosen no translation.
    pub unmatched_language: Option<String>,
    /// Whether the message of the last row has the stand-in for a token.
    pub has_token: bool,
}

impl<'w> Filler<'w> {
    pub const fn new(wording: &'w Wording, batch: &'w Values) -> Self {
        Self {
            wording,
            batch,
            columns: Vec::new(),
            bound: BTreeMap::new(),
            language_column: None,
            unmatched_language: None,
            has_token: false,
        }
    }

    /// Returns the message of a row.
    ///
    /// # Errors
    /// Missing or too long values, by field.
    pub fn payload(&mut self, row: &Values) -> Result<Payload, RowErrors> {
        let names = || row.iter().map(|(name, _)| name);
        if !self.columns.iter().eq(names()) {
            self.columns = names().cloned().collect();
            self.bound.clear();
            let translations = self.wording.translations();
            self.language_column = translations.and_then(|all| all.column_among(&self.columns));
        }
        let ((language, wording), batch) = (self.wording_of(row)?, self.batch);
        let bound = self.bound.entry(language).or_insert_with(|| {
            let columns: Vec<&str> = row.iter().map(|(name, _)| name.as_str()).collect();
            let defaults: Vec<&str> = batch.iter().map(|(name, _)| name.as_str()).collect();
            bind(wording, &columns, &defaults)
        });
        let texts = bound.as_ref().map_err(|error| unbound(wording, error))?;
        let has_token = Cell::new(false);
        let cell = |at: usize| {
            let Some((_, value)) = row.get(at).or_else(|| batch.get(at - row.len())) else {
                has_token.set(true);
                return Some(STAND_IN);
            };
            // Components are mostly links and ids, which a gap would break.
            let allows_gaps = !matches!(wording, Wording::Components { .. });
            (allows_gaps || !value.trim().is_empty()).then_some(value.as_str())
        };
        let payload = fill(wording, texts.iter().map(|text| text.render(cell)));
        self.has_token = has_token.get();
        payload
    }

    /// Also returns the position of its language.
    fn wording_of(&mut self, row: &Values) -> Result<(usize, &'w Wording), RowErrors> {
        let Some(translations) = self.wording.translations() else {
            return Ok((0, self.wording));
        };
        let cell = self.language_column.map_or("", |at| row[at].1.trim());
        let chosen = translations.choose(cell);
        self.unmatched_language = chosen.is_none().then(|| cell.to_owned());
        match chosen {
            None => Ok((0, self.wording)),
            Some((language, Ok(wording))) => Ok((language, wording)),
            Some((_, Err(problem))) => Err(vec![problem.clone()]),
        }
    }
}

/// Finds the column of each placeholder in one language, or else the default value of the batch.
/// The token comes behind the last default value, unless one of those has its name.
///
/// # Errors
/// A placeholder matches no column, or several.
pub fn bind(
    wording: &Wording,
    columns: &[&str],
    defaults: &[&str],
) -> Result<Vec<BoundTemplate>, BindError> {
    let (mut bound, mut unfilled) = (Vec::new(), Vec::new());
    let token = (!is_among(PLACEHOLDER, defaults)).then_some(PLACEHOLDER);
    let defaults = Vec::from_iter(defaults.iter().copied().chain(token));
    for text in wording.own_texts() {
        match text.bind_with_defaults(columns, &defaults) {
            Ok(text) => bound.push(text),
            Err(BindError::Unfilled(names)) => {
                for name in names {
                    if !unfilled.contains(&name) {
                        unfilled.push(name);
                    }
                }
            }
            Err(error @ BindError::Ambiguous { .. }) => return Err(error),
        }
    }
    if unfilled.is_empty() {
        Ok(bound)
    } else {
        Err(BindError::Unfilled(unfilled))
    }
}

fn fill(
    wording: &Wording,
    mut texts: impl Iterator<Item = Result<String, RenderError>>,
) -> Result<Payload, RowErrors> {
    let (name, language, components) = match wording {
        Wording::Text(_) => {
            let text = texts.next().unwrap_or(Err(RenderError::Empty));
            let text = text.map_err(|error| unrendered(&error, "content"))?;
            return Ok(Payload::Text(text.into()));
        }
        Wording::Channel {
            name,
            language,
            variables,
            parameters,
            replaces_line_breaks,
            ..
        } => {
            let texts = texts.map(|text| text.map(|text| spaced(text, *replaces_line_breaks)));
            (
                name,
                language,
                fill_parameters(variables, parameters, texts)?,
            )
        }
        Wording::Components {
            name,
            language,
            pattern,
            replaces_line_breaks,
            ..
        } => {
            let texts = texts.map(|text| text.map(|text| spaced(text, *replaces_line_breaks)));
            (name, language, fill_components(pattern, texts)?)
        }
    };
    Ok(Payload::Template(Box::new(TemplateMessage {
        name: name.clone(),
        language: language.clone(),
        components: Some(components),
        header: None,
        raw: None,
    })))
}

fn spaced(value: String, replaces_line_breaks: bool) -> String {
    if replaces_line_breaks && check_value(&value).is_err() {
        return value.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
    }
    value
}

fn fill_components(
    pattern: &ComponentsPattern,
    texts: impl Iterator<Item = Result<String, RenderError>>,
) -> Result<Box<str>, RowErrors> {
    let values = texts.map(|text| match text {
        // The pattern refuses it, and names its column.
        Err(RenderError::Empty) => Ok(String::new()),
        text => text.map_err(|error| unrendered(&error, "components")),
    });
    let filled = pattern.fill(&values.collect::<Result<Vec<_>, _>>()?);
    filled.map_err(|problem| vec![problem])
}

fn fill_parameters(
    variables: &TemplateSlots,
    parameters: &[(String, Template)],
    texts: impl Iterator<Item = Result<String, RenderError>>,
) -> Result<Box<str>, RowErrors> {
    let mut errors = RowErrors::new();
    let mut values = Vec::with_capacity(parameters.len());
    for ((parameter, _), text) in parameters.iter().zip(texts) {
        match text {
            Ok(value) => values.push((parameter.as_str(), value)),
            // Reported below, together with other variables that have no value.
            Err(RenderError::Empty) => {}
            Err(error) => errors.extend(unrendered(&error, &format!("parameters.{parameter}"))),
        }
    }
    if !errors.is_empty() {
        return Err(errors);
    }
    let filled = variables.fill(|variable| {
        let value = values.iter().find(|(name, _)| *name == variable);
        value.map(|(_, value)| value.clone())
    });
    // The channel checks the variables of the body too, but no longer knows the column.
    let refused = values.iter().find_map(|(name, value)| {
        let error = check_value(value)
            .err()
            .filter(|_| !name.contains('.') && *name != HEADER)?;
        Some(ParameterFault::Invalid((*name).to_owned(), error))
    });
    let filled = filled.and_then(|json| refused.map_or(Ok(json), |fault| Err(vec![fault])));
    let explain = |fault| unfilled(fault, parameters, &values);
    filled.map_err(|faults| faults.into_iter().map(explain).collect())
}

/// Returns the error of a parameter, with the columns in which the sender can correct it.
fn unfilled(
    fault: ParameterFault,
    parameters: &[(String, Template)],
    values: &[(&str, String)],
) -> Problem {
    let (mut problem, name) = match fault {
        ParameterFault::Missing(name) => (missing_value(&name), name),
        ParameterFault::Invalid(name, rule) => {
            (rule.in_field(format_args!("parameters.{name}")), name)
        }
    };
    let texts = parameters.iter().filter(|(other, _)| *other == name);
    let columns: Vec<_> = texts.flat_map(|(_, text)| text.variables()).collect();
    if columns.iter().any(|column| *column != name) {
        problem = problem::filled_from(problem, columns.join("` and `"));
    }
    if values
        .iter()
        .any(|(other, value)| *other == name && check_value(value).is_err())
    {
        problem = problem::line_breaks_can_be_replaced(problem);
    }
    problem
}

fn unbound(wording: &Wording, error: &BindError) -> RowErrors {
    match error {
        BindError::Unfilled(names) => missing_values(names),
        BindError::Ambiguous { .. } => fault(wording.field(), error.problem()),
    }
}

fn unrendered(error: &RenderError, field: &str) -> RowErrors {
    match error {
        RenderError::Missing(names) => missing_values(names),
        RenderError::Empty | RenderError::TooLong => fault(field, error.problem()),
    }
}

fn missing_values(names: &[String]) -> RowErrors {
    names.iter().map(|name| missing_value(name)).collect()
}

fn missing_value(name: &str) -> Problem {
    problem::value_missing(name).at(format_args!("variables.{name}"))
}
