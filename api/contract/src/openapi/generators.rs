//! What the documents for clients do so that OpenAPI Generator makes working code from them.
//! `clients/check` compiles and runs that code in Go and Java.

use std::mem;

use serde_json::Value;

use super::documents::{members, operations_of};
use crate::route::Content;

const FORM: &str = "multipart/form-data";

/// Generated clients send the first content type of a request, so these come first. Lists are then
/// sent as CSV. If a form is not first, the Java client imports a class for it that does not exist.
const PREFERRED: [&str; 2] = ["text/csv", FORM];

/// Begins a preferred content type until the document is written, because keys are sorted.
const SORTS_FIRST: char = '!';

/// `NewBatch` becomes `BatchInput`, because in Go, `NewBatch` is the constructor of `Batch`.
/// Returns `None` for other names.
pub(super) fn input_name(name: &str) -> Option<String> {
    let created = name.strip_prefix("New")?;
    let is_word = created.starts_with(char::is_uppercase);
    is_word.then(|| format!("{created}Input"))
}

/// Marks files as binary, which clients would otherwise treat as text, and writes the document.
pub(super) fn finish(mut document: Value) -> String {
    for operation in operations_of(&mut document) {
        if let Some(contents) = operation.pointer_mut("/requestBody/content") {
            let contents = members(contents);
            *contents = mem::take(contents).into_iter().map(request_body).collect();
        }
        if let Some(file) = operation.pointer_mut("/responses/200/content/*~1*/schema") {
            file["format"] = "binary".into();
        }
    }
    PREFERRED.iter().fold(document.to_string(), |json, kind| {
        json.replace(&format!("{SORTS_FIRST}{kind}"), kind)
    })
}

fn request_body((mut kind, mut content): (String, Value)) -> (String, Value) {
    if kind != Content::JSON && kind != FORM {
        content["schema"]["format"] = "binary".into();
    }
    if PREFERRED.contains(&kind.as_str()) {
        kind.insert(0, SORTS_FIRST);
    }
    (kind, content)
}
