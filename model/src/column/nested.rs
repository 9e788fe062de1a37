//! Finds answers about consent inside a JSON object, such as `"consent": {"whatsapp": false}`.

use serde_json::Value;

use super::{Consent, ConsentColumn, is_among};

/// Enough for `customer.preferences.consent.whatsapp.value`.
const MAX_DEPTH: usize = 5;

/// A longer name is a sentence or an id. Each name is compared again for every member below it.
const MAX_NAME_BYTES: usize = 64;

/// Members that only hold the answer of the object around them.
const HOLDERS: [&str; 5] = ["value", "granted", "accepted", "allowed", "enabled"];

/// Parts of the names of objects whose consent is not about messages.
const OTHER_TOPICS: [&str; 6] = ["mail", "push", "call", "cookie", "tracking", "analytics"];

/// Returns each answer about consent in a member as a cell, with a name such as `consent.whatsapp`.
pub fn nested_answers(name: &str, value: &Value) -> Vec<(String, String)> {
    let mut answers = Vec::new();
    collect(&[], name, value, &mut answers);
    answers
}

fn collect(parents: &[&str], name: &str, value: &Value, answers: &mut Vec<(String, String)>) {
    let lowercase = name.to_ascii_lowercase();
    if parents.len() == MAX_DEPTH
        || name.len() > MAX_NAME_BYTES
        || OTHER_TOPICS.iter().any(|topic| lowercase.contains(topic))
    {
        return;
    }
    let mut path = parents.to_vec();
    if value.is_object() || !is_among(name, &HOLDERS) {
        path.push(name);
    }
    match value {
        Value::Object(members) => {
            for (name, value) in members {
                collect(&path, name, value, answers);
            }
        }
        Value::String(text) => answers.extend(answer(&path, text)),
        Value::Bool(_) | Value::Number(_) => answers.extend(answer(&path, &value.to_string())),
        Value::Null => answers.extend(answer(&path, "")),
        Value::Array(_) => {}
    }
}

/// The longest end of the path that names a column of consent decides.
fn answer(path: &[&str], text: &str) -> Option<(String, String)> {
    let mut names = (0..path.len()).map(|first| path[first..].join("."));
    let (column, name) = names.find_map(|name| {
        let column = ConsentColumn::named(&name)?;
        column.is_certain().then_some((column, name))
    })?;
    let is_clear = matches!(column.read(text), Some(Consent::Given | Consent::Denied));
    // Any other member, such as `consent.text`, may describe the consent instead of giving it.
    let last = path.last()?;
    let is_answer = *last == name || is_among(last, &["whatsapp"]);
    (is_answer || (is_clear && !text.is_empty())).then(|| (name, text.to_owned()))
}
