//! Fields of a query or a form, and the file that may follow them.
//!
//! A body is URL-encoded. To upload, a script appends a line break and the bytes of the file. So the
//! file flows on to the API, within its limits, and the console never holds it.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use axum::body::Body;
use futures_util::{StreamExt, stream};
use http::StatusCode;
use parking_lot::Mutex;
use serde_json::Value;
use url::form_urlencoded;
use zajil_contract::words::ErrorCode;

use crate::failure::Failure;

/// The longest message has 4,096 characters, each of which takes up to 12 bytes when it is encoded.
const MAX_FIELD_BYTES: usize = 64 * 1_024;

/// Enough for the largest form on a slow mobile connection.
const FIELDS_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Default)]
pub(crate) struct Form {
    fields: Vec<(String, String)>,
    /// Handlers share the form, and one of them takes the file out.
    file: Mutex<Option<Body>>,
}

impl Form {
    pub(crate) fn parse(encoded: &[u8]) -> Self {
        Self {
            fields: form_urlencoded::parse(encoded).into_owned().collect(),
            file: Mutex::default(),
        }
    }

    pub(crate) async fn read(body: Body) -> Result<Self, Failure> {
        let read = tokio::time::timeout(FIELDS_TIMEOUT, Self::read_fields(body)).await;
        read.map_err(|_| incomplete())?
    }

    /// A missing field is empty.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.fields
            .iter()
            .find(|field| field.0 == name)
            .map_or("", |field| &field.1)
    }

    pub(crate) fn optional(&self, name: &str) -> Option<&str> {
        Some(self.text(name).trim()).filter(|text| !text.is_empty())
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.optional(name).is_some()
    }

    /// Unlike `has`, also if the field is empty.
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.fields.iter().any(|field| field.0 == name)
    }

    pub(crate) fn set(&mut self, name: &str, value: impl Display) {
        self.fields.retain(|field| field.0 != name);
        self.add(name, value);
    }

    /// Adds a further value, as a checkbox among several with one name does.
    pub(crate) fn add(&mut self, name: &str, value: impl Display) {
        self.fields.push((name.to_owned(), value.to_string()));
    }

    /// The fields as `parse` reads them.
    pub(crate) fn encoded_without(&self, names: &[&str]) -> String {
        let all = self.fields.iter();
        let kept = all.filter(|field| !names.contains(&&*field.0));
        form_urlencoded::Serializer::new(String::new())
            .extend_pairs(kept)
            .finish()
    }

    /// The values of checkboxes with one name. Unlike those of `list`, they may contain commas.
    pub(crate) fn all(&self, name: &str) -> Vec<&str> {
        let fields = self.fields.iter().filter(|field| field.0 == name);
        fields.map(|field| field.1.as_str()).collect()
    }

    /// The values of checkboxes with one name, or the items of a text with commas.
    pub(crate) fn list(&self, name: &str) -> Vec<&str> {
        self.all(name)
            .into_iter()
            .flat_map(|value| value.split([',', '،']))
            .map(str::trim)
            .filter(|item| !item.is_empty())
            .collect()
    }

    /// The fields whose names begin with `prefix`: the rest of each name, and the value.
    pub(crate) fn prefixed(&self, prefix: &'static str) -> impl Iterator<Item = (&str, &str)> {
        let fields = self.fields.iter();
        fields.filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, value.as_str())))
    }

    pub(crate) fn lists(&self, name: &str, item: &str) -> bool {
        self.list(name).contains(&item)
    }

    /// What is no number stays text, so that the API names the field in its refusal.
    pub(crate) fn number(&self, name: &str) -> Value {
        let text = self.optional(name).map(latin_digits);
        text.map_or(Value::Null, |text| {
            text.parse().map_or(Value::String(text), Value::Number)
        })
    }

    /// Those of the fields that are filled in, with their values.
    pub(crate) fn filled<'a>(&'a self, names: &'a [&str]) -> BTreeMap<&'a str, &'a str> {
        let with_value = |name: &&'a str| Some((*name, self.optional(name)?));
        names.iter().filter_map(with_value).collect()
    }

    /// The query of another page of the same list.
    pub(crate) fn query_at(&self, cursor: &str) -> String {
        let kept = self
            .fields
            .iter()
            .filter(|field| !matches!(&*field.0, "cursor" | "done"));
        form_urlencoded::Serializer::new(String::new())
            .extend_pairs(kept)
            .append_pair("cursor", cursor)
            .finish()
    }

    /// The query with another value in one field, and without the confirmation of the last form.
    pub(crate) fn query_with(&self, name: &str, value: &str) -> String {
        let mut query = form_urlencoded::Serializer::new(self.encoded_without(&[name, "done"]));
        if !value.is_empty() {
            query.append_pair(name, value);
        }
        query.finish()
    }

    pub(crate) fn take_file(&self) -> Option<Body> {
        self.file.lock().take()
    }

    /// The content type of a list. Browsers disagree about it, so the name of the file decides.
    pub(crate) fn list_type(&self) -> &'static str {
        match self.text("filename").to_lowercase().rsplit('.').next() {
            Some("xlsx" | "xls" | "ods") => "application/vnd.ms-excel",
            Some("json" | "ndjson" | "jsonl") => "application/x-ndjson",
            _ => "text/csv",
        }
    }

    async fn read_fields(body: Body) -> Result<Self, Failure> {
        let (mut pieces, mut encoded) = (body.into_data_stream(), Vec::new());
        while let Some(piece) = pieces.next().await {
            let piece = piece.map_err(|_| incomplete())?;
            let end = piece.iter().position(|byte| *byte == b'\n');
            encoded.extend_from_slice(&piece[..end.unwrap_or(piece.len())]);
            if encoded.len() > MAX_FIELD_BYTES {
                return Err(Failure::new(
                    StatusCode::PAYLOAD_TOO_LARGE,
                    ErrorCode::TooLarge,
                ));
            }
            if let Some(end) = end {
                let file =
                    Body::from_stream(stream::iter([Ok(piece.slice(end + 1..))]).chain(pieces));
                return Ok(Self {
                    file: Mutex::new(Some(file)),
                    ..Self::parse(&encoded)
                });
            }
        }
        Ok(Self::parse(&encoded))
    }
}

/// Replaces Arabic and Persian digits, and the Arabic decimal point.
pub(crate) fn latin_digits(text: &str) -> String {
    let latin = |letter| match letter {
        '٠'..='٩' | '۰'..='۹' => char::from_digit(u32::from(letter) % 16, 10).unwrap_or(letter),
        '٫' => '.',
        _ => letter,
    };
    text.chars().map(latin).collect()
}

/// A text that nobody can guess, such as an idempotency key.
pub(crate) fn random_text() -> String {
    format!("{:032x}", rand::random::<u128>())
}

fn incomplete() -> Failure {
    Failure::new(StatusCode::REQUEST_TIMEOUT, ErrorCode::RequestTimeout)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn file_follows_the_fields_across_pieces() {
        let pieces = ["name=a%0", "Ab\nphone\n", "+966"].map(Ok::<_, std::io::Error>);
        let form = Form::read(Body::from_stream(stream::iter(pieces)))
            .await
            .unwrap();
        let file = axum::body::to_bytes(form.take_file().unwrap(), 100)
            .await
            .unwrap();
        assert_eq!(
            (form.text("name"), &file[..]),
            ("a\nb", &b"phone\n+966"[..])
        );
    }

    #[tokio::test]
    async fn oversized_fields_are_refused() {
        let read = Form::read(Body::from("a".repeat(MAX_FIELD_BYTES + 1))).await;
        assert_eq!(read.err().unwrap().status, 413);
    }

    #[test]
    fn numbers_may_have_arabic_digits() {
        assert_eq!(Form::parse("rate=١۲٫٥".as_bytes()).number("rate"), 12.5);
    }
}
