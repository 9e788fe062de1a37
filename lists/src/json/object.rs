//! Converts a JSON object to a row: recipient, variables and message text.

use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use zajil_model::contacts::column::{are_same, is_consent, nested_answers};
use zajil_model::problem;

use crate::limits::MAX_CELL_BYTES;
use crate::names::{UNSUPPORTED, is_time_of_sending};
use crate::row::{RowContent, RowError, SOURCE_MEMBER, Source};
use crate::table::check_length;

/// Members that a row may have, by their documented names.
const KNOWN: [&str; 5] = ["recipient", "variables", "content", "client_ref", "send_at"];

/// A JSON object. Its values are kept as they were written, so that a long number keeps all its
/// digits.
#[derive(Debug)]
pub(crate) struct Object(Vec<(String, Box<RawValue>)>);

/// A member value as text, as a table cell would contain it.
enum Value {
    Absent,
    Text(String),
    Nested,
}

impl Object {
    pub(super) fn parse(json: &str) -> Result<Self, RowError> {
        serde_json::from_str(json).map_err(|error| {
            let problem = problem::row_not_json(error);
            RowError::new("row", problem).with_text(json)
        })
    }

    /// Returns the names of the members that may contain the phone number.
    pub(crate) fn names(&self) -> Vec<String> {
        let names = self.0.iter().map(|(name, _)| name.clone());
        names.filter(|name| name != SOURCE_MEMBER).collect()
    }

    /// Returns the values that belong to [`Self::names`].
    pub(crate) fn texts(&self) -> Vec<String> {
        let members = self.0.iter().filter(|(name, _)| name != SOURCE_MEMBER);
        members
            .map(|(name, value)| text(name, value).ok().flatten().unwrap_or_default())
            .collect()
    }

    /// Returns the origin of the row, if [`Row::write_json_line`](crate::Row::write_json_line)
    /// wrote it.
    pub(super) fn source(&self) -> Option<Source> {
        let (_, source) = self.0.iter().find(|(name, _)| name == SOURCE_MEMBER)?;
        serde_json::from_str(source.get()).ok()
    }

    /// Converts the members to the content of a row. `recipient` is the name of the member with the
    /// phone number. Rows without this member may use the documented name `recipient`.
    pub(crate) fn into_content(self, recipient: &str) -> Result<RowContent, RowError> {
        let has = |member: &str| self.0.iter().any(|(name, _)| name == member);
        let documented = !has(recipient) && has("recipient");
        let recipient = if documented { "recipient" } else { recipient };
        let mut row = RowContent::default();
        let mut first_error = None;
        for (name, value) in &self.0 {
            let read = match name.as_str() {
                _ if name == recipient => {
                    text(name, value).map(|text| row.recipient = text.unwrap_or_default())
                }
                "variables" => add_variables(value, &mut row.variables),
                "content" => text(name, value).map(|text| row.content = text),
                "client_ref" => text(name, value).map(|text| row.client_ref = text),
                "send_at" => text(name, value).map(|text| row.send_at = text),
                SOURCE_MEMBER => Ok(()),
                _ => flat_variable(name, value).map(|cell| {
                    row.variables
                        .extend(cell.into_iter().chain(answers_in(name, value)));
                }),
            };
            first_error = first_error.or(read.err());
        }
        match first_error {
            Some(error) => Err(RowError {
                readings: vec![row],
                ..error
            }),
            None if has(recipient) => Ok(row),
            None => Err(RowError::new(
                recipient,
                problem::row_lacks_member(recipient),
            )),
        }
    }
}

/// Of nested objects, also those in an array, only the answers about consent are read.
fn answers_in(name: &str, value: &RawValue) -> Vec<(String, String)> {
    let json = Some(value.get()).filter(|json| json.starts_with(['{', '[']) && json.contains('{'));
    let object = json.and_then(|json| serde_json::from_str(json).ok());
    object.map_or_default(|object| nested_answers(name, &object))
}

/// Reads a member without a documented name as a variable, because exports write their columns as
/// members of the row. Refuses a misspelt documented name: as a variable, its value would be
/// missing in the message.
fn flat_variable(name: &str, value: &RawValue) -> Result<Option<(String, String)>, RowError> {
    if UNSUPPORTED.contains(&name) {
        let problem = problem::member_unsupported(name);
        return Err(RowError::new(name, problem));
    }
    let misspelt = |member: &&str| *member != name && are_same(member, name);
    let meant = KNOWN.into_iter().find(misspelt);
    let problem = match meant {
        _ if is_time_of_sending(name) => problem::member_is_time(name),
        Some(meant) => problem::member_misspelt(name, meant),
        None => {
            let text = match read(name, value)? {
                Value::Text(text) => Some(text),
                Value::Absent => None,
                Value::Nested => tags(value),
            };
            return Ok(text.map(|text| (name.to_owned(), text)));
        }
    };
    Err(RowError::new(name, problem))
}

/// Joins an array of texts as a spreadsheet would, because a tag may say that a person opted out.
fn tags(value: &RawValue) -> Option<String> {
    let tags: Vec<String> = serde_json::from_str(value.get()).ok()?;
    Some(tags.join(", ")).filter(|text| text.len() <= MAX_CELL_BYTES)
}

/// Also adds the variables after a faulty one, because they may say no.
fn add_variables(value: &RawValue, variables: &mut Vec<(String, String)>) -> Result<(), RowError> {
    if value.get() == "null" {
        return Ok(());
    }
    let members: Object = serde_json::from_str(value.get())
        .map_err(|_| RowError::new("variables", problem::variables_not_object()))?;
    let mut result = Ok(());
    for (name, value) in members.0 {
        match text(&name, &value) {
            Ok(text) => variables.extend(text.map(|text| (name, text))),
            Err(error) => {
                variables.extend(answers_in(&name, &value));
                result = result.and(Err(error));
            }
        }
    }
    result
}

/// Returns a string, number or boolean as text, and `None` for `null`.
fn text(name: &str, value: &RawValue) -> Result<Option<String>, RowError> {
    match read(name, value)? {
        Value::Absent => Ok(None),
        Value::Text(text) => Ok(Some(text)),
        Value::Nested => {
            let problem = problem::member_nested(name);
            Err(RowError::new(name, problem))
        }
    }
}

fn read(name: &str, value: &RawValue) -> Result<Value, RowError> {
    let json = value.get();
    let text = match json.as_bytes().first() {
        Some(b'n') if is_consent(name) => String::new(),
        Some(b'n') => return Ok(Value::Absent),
        Some(b'{' | b'[') => return Ok(Value::Nested),
        Some(b'"') => serde_json::from_str(json).map_err(|error| {
            let problem = problem::member_not_text(name, error);
            RowError::new(name, problem)
        })?,
        _ => json.to_owned(),
    };
    check_length(name, &text)?;
    Ok(Value::Text(text))
}

impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Members)
    }
}

/// Visitor that keeps all members in their order, even if several have the same name.
struct Members;

impl<'de> Visitor<'de> for Members {
    type Value = Object;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object, A::Error> {
        let mut members = Vec::new();
        while let Some(member) = map.next_entry()? {
            members.push(member);
        }
        Ok(Object(members))
    }
}
