//! Validation of request bodies and queries, which reports all invalid fields at once.
//!
//! An [`ObjectReader`] takes the fields out of an object one by one and checks them with the
//! parsers in [`field`]. A parser returns the rule that a value breaks, such as
//! `problem::too_long(255)`. A [`ValidationReport`] gives each rule the path of its field, such as
//! `messages.3.recipient`. The fields that remain are reported as ignored, unless [`Timing`]
//! refuses them.

use std::cell::RefCell;
use std::collections::HashSet;

use zajil_model::problem::{self, Problem};
use zajil_model::time::Day;

use crate::json::{self, JsonValue, Member};

pub mod field;
pub(crate) mod field_schema;
mod report;
mod request_body;
pub mod short_list;
mod timing;
pub mod typed;
pub mod unread;
pub mod values;

pub use field_schema::FieldSchema;
pub use report::{FieldErrors, FieldPath, ValidationReport, sentences_by_field};
pub(crate) use request_body::request_body;
pub use timing::Timing;

/// Fields of other WhatsApp APIs that change what is sent. They are refused because a message
/// without their effect would be wrong.
const UNSUPPORTED_FIELDS: [&str; 4] = ["quoted", "mentioned", "mentions_everyone", "link_preview"];

/// Words of the manual that people try as fields, and how the API spells them. In other WhatsApp
/// APIs, `number` is the recipient.
const SPELLINGS: [(&str, &str); 9] = [
    ("template_id", "name"),
    ("template", "channel_template"),
    ("template_name", "channel_template"),
    ("template", "name"),
    ("number", "instance"),
    ("number", "recipient"),
    ("numbers", "instances"),
    ("campaign", "batch_id"),
    ("campaign_id", "batch_id"),
];

/// Why a request is refused before anything is looked up.
#[derive(Debug)]
pub enum InvalidRequest {
    /// The body is not JSON.
    Json(Problem),
    /// Each problem has its field.
    Fields(Vec<Problem>),
}

/// A body and the report of its invalid and ignored fields, unless it is not even JSON.
pub type ReadBody<T> = Result<(T, ValidationReport), InvalidRequest>;

/// Fields of an object that were not read yet.
#[derive(Debug)]
pub struct ObjectReader<'r, 'a> {
    members: Vec<Member<'a>>,
    /// The [`SPELLINGS`] of which the object has the word, and lacks the field that was asked for.
    misnamed: Vec<(&'static str, &'static str)>,
    path: FieldPath<'r>,
    report: &'r RefCell<ValidationReport>,
}

impl<'r, 'a> ObjectReader<'r, 'a> {
    /// If the value is not an object, reports an error and reads it as an empty object.
    pub fn new(
        value: JsonValue<'a>,
        path: FieldPath<'r>,
        report: &'r RefCell<ValidationReport>,
    ) -> Self {
        let members = match value.or_empty_object() {
            JsonValue::Object(members) => members,
            other => {
                report
                    .borrow_mut()
                    .add_error(path, problem::object_expected(other.kind()));
                Vec::new()
            }
        };
        Self {
            members,
            misnamed: Vec::new(),
            path,
            report,
        }
    }

    /// Removes a field and returns its value, or `None` if it is absent.
    fn take_member(&mut self, name: &str) -> Option<JsonValue<'a>> {
        let Some(at) = self.members.iter().position(|(member, _)| member == name) else {
            for spelling @ (word, field) in SPELLINGS {
                if field == name && self.has(word) && !self.misnamed.contains(&spelling) {
                    self.misnamed.push(spelling);
                }
            }
            return None;
        };
        Some(self.members.swap_remove(at).1)
    }

    /// Returns the absent fields for which an unknown one may stand, such as `instance` for `number`.
    fn meant_by(&self, unknown: &str) -> Option<String> {
        let own = self.misnamed.iter().filter(|(word, _)| *word == unknown);
        let fields = Vec::from_iter(own.map(|(_, field)| *field));
        (!fields.is_empty()).then(|| fields.join(" or "))
    }

    /// Removes a field and returns its value, or `None` if it is absent or blank.
    pub fn take(&mut self, name: &str) -> Option<JsonValue<'a>> {
        self.take_member(name).filter(|value| !value.is_blank())
    }

    /// Removes and returns the remaining fields that are not blank.
    pub(crate) fn take_rest(&mut self) -> Vec<Member<'a>> {
        self.refuse_timing();
        self.members.retain(|(_, value)| !value.is_blank());
        std::mem::take(&mut self.members)
    }

    /// Lets these fields be written as a text that contains their JSON.
    pub(crate) fn decode(&mut self, names: &[&str]) {
        json::decode_members(&mut self.members, names);
    }

    /// Whether a field is present and not blank.
    pub fn has(&self, name: &str) -> bool {
        self.members
            .iter()
            .any(|(member, value)| member == name && !value.is_blank())
    }

    /// Reads a field that may be absent or null. `parse` decides about an empty text: an empty secret,
    /// for example, must not leave the old one in use.
    pub fn optional<T>(
        &mut self,
        name: &str,
        parse: impl FnOnce(JsonValue<'a>) -> Result<T, Problem>,
    ) -> Option<T> {
        let value = self.take_member(name)?.present()?;
        parse(value).map_err(|error| self.error(name, error)).ok()
    }

    /// Reads a parameter of a query. Only that of a list may be repeated.
    pub(crate) fn parameter<T: typed::FromValue>(&mut self, name: &str) -> Option<T> {
        if T::IS_LIST {
            let own = self.members.extract_if(.., |(member, _)| member == name);
            let items = own.filter_map(|(_, value)| value.present()).collect();
            self.members
                .push((name.to_owned().into(), JsonValue::List(items)));
        }
        self.optional(name, T::from_value)
    }

    pub fn required<T>(
        &mut self,
        name: &str,
        parse: impl FnOnce(JsonValue<'a>) -> Result<T, Problem>,
    ) -> Option<T> {
        match self.take(name) {
            Some(value) => parse(value).map_err(|error| self.error(name, error)).ok(),
            None => {
                self.error(name, problem::required());
                None
            }
        }
    }

    /// Reads an object with `read`. Returns `None` if it is absent or not an object.
    pub fn nested<T>(
        &mut self,
        name: &str,
        read: impl FnOnce(&mut ObjectReader<'_, 'a>) -> T,
    ) -> Option<T> {
        let value = self.take(name)?.or_empty_object();
        if !matches!(value, JsonValue::Object(_)) {
            self.error(name, problem::not_an_object());
            return None;
        }
        let mut form = ObjectReader::new(value, FieldPath::Member(&self.path, name), self.report);
        let result = read(&mut form);
        form.finish();
        Some(result)
    }

    /// Reads each item of an array with `read`. Returns `None` if the array is absent or invalid.
    pub fn items<T>(
        &mut self,
        name: &str,
        mut read: impl FnMut(JsonValue<'a>, FieldPath<'_>, &RefCell<ValidationReport>) -> Option<T>,
    ) -> Option<Vec<Option<T>>> {
        let items = crate::validate::field::list(self.take(name)?);
        let items = items.map_err(|error| self.error(name, error)).ok()?;
        let path = FieldPath::Member(&self.path, name);
        let read_one = |(index, item)| read(item, FieldPath::Item(&path, index), self.report);
        Some(items.into_iter().enumerate().map(read_one).collect())
    }

    /// Reports a rule that a field breaks, such as "is required.".
    pub fn error(&self, name: &str, error: Problem) {
        self.report
            .borrow_mut()
            .add_error(FieldPath::Member(&self.path, name), error);
    }

    pub(crate) fn warn(&self, warning: Problem) {
        self.report.borrow_mut().add_warning(warning);
    }

    /// Whether a field is a text that is no number, where the request needs an id.
    pub(crate) fn has_name_in(&self, field: &str) -> bool {
        let is_name = |text: &str| text.contains(char::is_alphabetic);
        self.members.iter().any(|(member, value)| {
            member == field && matches!(value, JsonValue::Text(text) if is_name(text))
        })
    }

    pub fn reject_unsupported(&mut self) {
        if self.members.is_empty() {
            return;
        }
        for name in UNSUPPORTED_FIELDS {
            if self
                .take(name)
                .is_some_and(|value| value != JsonValue::List(Vec::new()))
            {
                self.error(name, problem::not_supported_yet());
            }
        }
    }

    /// Refuses the remaining fields about timing, if the route sends or schedules. An item of a list
    /// is content, such as a row of a menu, whose fields do not speak of the request.
    pub(crate) fn refuse_timing(&mut self) {
        let timing = self.report.borrow().timing();
        let Some(timing) = timing.filter(|_| !self.path.is_in_list()) else {
            return;
        };
        for (name, value) in std::mem::take(&mut self.members) {
            match timing.refusal(&name, &value) {
                Some(refusal) => self.error(&name, refusal),
                None => self.members.push((name, value)),
            }
        }
    }

    /// Refuses the remaining fields for which `meant` names another.
    pub fn refuse_similar(&mut self, meant: impl Fn(&str) -> Option<&'static str>) {
        for (name, value) in std::mem::take(&mut self.members) {
            match meant(&name).filter(|_| !value.is_blank()) {
                Some(right) => self.error(&name, problem::other_field_meant(right)),
                None => self.members.push((name, value)),
            }
        }
    }

    /// Refuses the remaining fields, where ignoring one would do harm.
    pub fn refuse_others(&mut self, error: &Problem) {
        self.refuse_timing();
        for (name, _) in std::mem::take(&mut self.members) {
            self.error(&name, error.clone());
        }
    }

    /// Drops the remaining parameters of a query, for a route that ignores unknown ones.
    /// If one of the `known` parameters remains, it was given twice, which is an error.
    pub(crate) fn ignore_unknown(&mut self, known: &[&str]) {
        for (name, _) in std::mem::take(&mut self.members) {
            if known.contains(&&*name) {
                self.error(&name, problem::given_twice());
            }
        }
    }

    /// Reports that a field which was read is missing, unless it has an error for its value.
    pub(crate) fn require(&self, name: &str) {
        self.report
            .borrow_mut()
            .check::<()>(name, Err(problem::required()));
    }

    /// Reports an error unless the day `to` comes after the day `from`.
    pub(crate) fn check_period(&self, from: Option<Day>, to: Option<Day>) {
        if from.zip(to).is_some_and(|(from, to)| to <= from) {
            self.error("to", problem::period_empty());
        }
    }

    /// Reports the remaining fields as ignored. A refusal has no warnings, so in a request that fails
    /// anyway, a field that stands for another is an error.
    pub fn finish(mut self) {
        self.refuse_timing();
        for (name, _) in self.members.iter().filter(|(_, value)| !value.is_blank()) {
            let path = FieldPath::Member(&self.path, name);
            let mut report = self.report.borrow_mut();
            match self.meant_by(name) {
                None => report.add_ignored(path),
                Some(right) if report.is_clean() => {
                    report.add_warning(problem::ignored_for_other(path, right));
                }
                Some(right) => report.add_error(path, problem::other_field_meant(right)),
            }
        }
    }

    /// Refuses the remaining parameters of a query. A parameter remains if the route does not know
    /// it, or if its name is among the `repeated` ones.
    fn finish_strict(self, repeated: &HashSet<String>) {
        for (name, _) in self.members.iter().filter(|(_, value)| !value.is_blank()) {
            let problem = if repeated.contains(&**name) {
                problem::given_twice()
            } else if let Some(right) = self.meant_by(name) {
                problem::other_field_meant(right)
            } else {
                problem::unknown_filter()
            };
            self.error(name, problem);
        }
    }
}

/// Reads a JSON body with `read`. Returns its result, and a report that may contain errors.
pub fn body<'a, T>(
    bytes: &'a [u8],
    read: impl FnOnce(&mut ObjectReader<'_, 'a>) -> T,
) -> ReadBody<T> {
    timed_body(bytes, None, read)
}

/// Like [`body`], for a route that may have a [`Timing`].
pub fn timed_body<'a, T>(
    bytes: &'a [u8],
    timing: Option<Timing>,
    read: impl FnOnce(&mut ObjectReader<'_, 'a>) -> T,
) -> ReadBody<T> {
    let value =
        json::parse(bytes).map_err(|reason| InvalidRequest::Json(problem::not_json(reason)))?;
    let report = RefCell::new(ValidationReport::with_timing(timing));
    let mut form = ObjectReader::new(value, FieldPath::Root, &report);
    let result = read(&mut form);
    form.finish();
    Ok((result, report.into_inner()))
}

/// Reads a body with `serde`, which stops at the first error. This is for the commands of operators
/// that carry data in its stored form.
pub(crate) fn deserialize_body<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> ReadBody<T> {
    let body = serde_json::from_slice(bytes).map_err(problem::body_not_valid);
    Ok((
        body.map_err(InvalidRequest::Json)?,
        ValidationReport::default(),
    ))
}

/// Reads the parameters of a query with `read`. Unknown ones are errors, and empty ones absent.
pub fn parameters<T>(
    pairs: Vec<(String, String)>,
    read: impl FnOnce(&mut ObjectReader<'_, '_>) -> T,
) -> Result<T, InvalidRequest> {
    let mut seen = HashSet::new();
    let names = pairs.iter().map(|(name, _)| name);
    let repeated = names.filter(|name| !seen.insert(*name)).cloned().collect();
    let members = pairs.into_iter().map(|(name, text)| {
        let value = (!text.is_empty()).then(|| JsonValue::Text(text.into()));
        (name.into(), value.unwrap_or(JsonValue::Null))
    });
    let report = RefCell::new(ValidationReport::default());
    let mut form = ObjectReader {
        members: members.collect(),
        misnamed: Vec::new(),
        path: FieldPath::Root,
        report: &report,
    };
    let result = read(&mut form);
    form.finish_strict(&repeated);
    report.into_inner().into_warnings().map(|_| result)
}

/// Checks the query of a route that sends or schedules, but has no parameters.
pub fn unread_parameters(pairs: &[(String, String)], timing: Timing) -> Result<(), InvalidRequest> {
    let mut report = ValidationReport::default();
    for (name, value) in pairs {
        let refusal = timing.refusal(name, &JsonValue::Text(value.into()));
        report.add_all(refusal.map(|refusal| refusal.in_field(name)));
    }
    report.into_warnings().map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_errors_are_reported_with_their_path() {
        let bytes = br#"{"name":7,"sections":[{"title":"a"},{"title":null},5],"quoted":3}"#;

        let (_, report) = body(bytes, |form| {
            form.required("name", field::text(1, 10));
            form.required("instance", field::text(1, 10));
            form.items("sections", |value, path, report| {
                let mut form = ObjectReader::new(value, path, report);
                form.required("title", field::text(1, 5))
            });
            form.reject_unsupported();
        })
        .unwrap();

        let found = report.problems().into_iter();
        let mut found =
            Vec::from_iter(found.map(|it| format!("{}: {}", it.field().unwrap(), it.code())));
        found.sort();
        let expected = [
            "instance: required",
            "name: wrong_type",
            "quoted: unknown_field",
            "sections.1.title: required",
            "sections.2.title: required",
            "sections.2: wrong_type",
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn unknown_fields_are_ignored_and_null_is_absent() {
        let (name, report) = body(br#"{"sendAt":"x","name":null}"#, |form| {
            form.optional("name", field::text(1, 3))
        })
        .unwrap();

        assert_eq!(name, None);
        assert_eq!(
            report.into_warnings().unwrap(),
            [problem::ignored("sendAt")]
        );
    }

    #[test]
    fn number_points_to_the_field_that_is_absent() {
        let report = |json: &str| {
            let read = body(json.as_bytes(), |form| {
                form.required("instance", field::any_text);
                form.optional("recipient", field::any_text);
            });
            read.unwrap().1
        };

        let refused = report(r#"{"number":"shop","recipient":"+966501234567"}"#);
        let accepted = report(r#"{"instance":"shop","number":"+966501234567"}"#);
        let complete = report(r#"{"instance":"shop","recipient":"+966501234567","number":1}"#);

        let hint = problem::other_field_meant("instance").in_field("number");
        let required = problem::required().in_field("instance");
        assert_eq!(refused.problems(), [required, hint]);
        assert_eq!(
            accepted.into_warnings().unwrap(),
            [problem::ignored_for_other("number", "recipient")]
        );
        assert_eq!(
            complete.into_warnings().unwrap(),
            [problem::ignored("number")]
        );
    }

    #[test]
    fn unknown_filters_are_refused() {
        let pairs = [("stauts", "sent"), ("page", "2")];
        let pairs = pairs
            .map(|(name, text)| (name.into(), text.into()))
            .to_vec();

        let error =
            parameters(pairs, |form| form.optional("page", field::whole(1, 9))).unwrap_err();

        let InvalidRequest::Fields(errors) = error else {
            panic!("a validation error")
        };
        assert_eq!(errors, [problem::unknown_filter().in_field("stauts")]);
    }
}
