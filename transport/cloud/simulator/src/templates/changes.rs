//! What Meta requires of a change to its templates. These checks share no code with those of Zajil,
//! which they test.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_model::time::Mono;

use super::{FIRST_TEMPLATE_ID, MAX_TEMPLATES, Template, Templates};
use crate::graph::ApiError;

/// Meta's waits after an approved template was edited, and after one was deleted.
const EDIT_WAIT: Duration = Duration::from_secs(86_400);
const NAME_WAIT: Duration = Duration::from_secs(30 * 86_400);

impl Templates {
    pub(crate) fn create(&mut self, request: Value, now: Mono) -> Result<&mut Template, ApiError> {
        let mut template = Template(request);
        if !template.text("library_template_name").is_empty() {
            template.0["components"] = from_library(&template.0)?;
        }
        check(&mut template)?;
        let is_new = self
            .find(template.text("name"), template.text("language"))
            .is_none();
        require(is_new, "The template exists in this language.")?;
        require(
            self.all.len() < MAX_TEMPLATES,
            "The account has too many templates.",
        )?;
        let is_free = self.is_free(&key(&template), now);
        require(
            is_free,
            "The name of a deleted template is blocked for 30 days.",
        )?;
        self.created += 1;
        let id = (FIRST_TEMPLATE_ID + MAX_TEMPLATES as u64 + self.created).to_string();
        template.0["id"] = json!(id);
        self.all.push(template);
        self.by_id(&id)
    }

    pub(crate) fn edit(
        &mut self,
        id: &str,
        request: &Value,
        now: Mono,
    ) -> Result<&mut Template, ApiError> {
        let mut edited = self.by_id(id)?.clone();
        for field in [
            "components",
            "category",
            "parameter_format",
            "message_send_ttl_seconds",
            "optimization_spec",
        ] {
            if let Some(value) = request.get(field) {
                edited.0[field] = value.clone();
            }
        }
        // A template from the start has no examples, and a new time to live needs none.
        if !request["components"].is_null() || !request["category"].is_null() {
            check(&mut edited)?;
        }
        match edited.text("status") {
            "APPROVED" if changes_only_price(request) => {}
            "APPROVED" => {
                require(
                    request["category"].is_null(),
                    "An approved category is final.",
                )?;
                require(
                    self.is_free(id, now),
                    "An approved template has one edit in 24 hours.",
                )?;
                self.blocked.insert(id.to_owned(), now + EDIT_WAIT);
            }
            "REJECTED" | "PAUSED" => {}
            _ => return Err(ApiError::for_user("The status allows no edit.")),
        }
        let template = self.by_id(id)?;
        *template = edited;
        Ok(template)
    }

    /// Without an id, deletes all languages.
    pub(crate) fn delete(
        &mut self,
        name: &str,
        id: Option<&str>,
        now: Mono,
    ) -> Result<Vec<Template>, ApiError> {
        let is_named = |template: &mut Template| {
            template.text("name") == name && id.is_none_or(|id| template.text("id") == id)
        };
        let deleted: Vec<Template> = self.all.extract_if(.., is_named).collect();
        require(!deleted.is_empty(), "The template does not exist.")?;
        let approved = deleted
            .iter()
            .filter(|template| template.text("status") == "APPROVED");
        self.blocked
            .extend(approved.map(|template| (key(template), now + NAME_WAIT)));
        Ok(deleted)
    }

    pub(crate) fn by_id(&mut self, id: &str) -> Result<&mut Template, ApiError> {
        let found = self
            .all
            .iter_mut()
            .find(|template| template.text("id") == id);
        found.ok_or_else(|| ApiError::unknown_object(id))
    }

    fn is_free(&self, key: &str, now: Mono) -> bool {
        self.blocked.get(key).is_none_or(|until| *until <= now)
    }
}

/// Such an edit needs no review, and does not use up the edit of the day.
pub(crate) fn changes_only_price(request: &Value) -> bool {
    let fields = request.as_object();
    fields.is_some_and(|fields| fields.keys().eq(["optimization_spec"]))
}

fn key(template: &Template) -> String {
    format!("{} {}", template.text("name"), template.text("language"))
}

/// Returns the components of the one template that the simulated library has.
fn from_library(request: &Value) -> Result<Value, ApiError> {
    let is_known = request["library_template_name"] == "delivery_update_1";
    require(
        is_known && request["category"] == "UTILITY",
        "The library has no such template.",
    )?;
    let url = &request["library_template_button_inputs"][0]["url"]["base_url"];
    require(url.is_string(), "The button needs its input.")?;
    Ok(json!([
        {"type": "BODY", "text": "Order {{1}} is on its way.", "example": {"body_text": [["7"]]}},
        {"type": "BUTTONS", "buttons": [{"type": "URL", "text": "Track", "url": url}]},
    ]))
}

/// Also gives the template the form in which Meta lists it.
fn check(template: &mut Template) -> Result<(), ApiError> {
    let is_complete = ["name", "language", "category"]
        .iter()
        .all(|field| !template.text(field).is_empty());
    require(is_complete, "Name, language and category are required.")?;
    capitalize(&mut template.0);
    require(template.component("BODY").is_some(), "A body is required.")?;
    check_examples(&template.0, template.text("parameter_format") == "NAMED")?;
    if template.category() == "authentication" {
        let parts = template.0["components"]
            .as_array_mut()
            .into_iter()
            .flatten();
        for body in parts.filter(|part| part["type"] == "BODY") {
            body["text"] = json!("*{{1}}* is your verification code.");
        }
    }
    Ok(())
}

/// `holder` is a template or a card.
fn check_examples(holder: &Value, is_named: bool) -> Result<(), ApiError> {
    for part in holder["components"].as_array().into_iter().flatten() {
        let [kind, format, text] =
            ["type", "format", "text"].map(|field| part[field].as_str().unwrap_or_default());
        let ending = if is_named { "_named_params" } else { "" };
        let values = &part["example"][format!("{}_text{ending}", kind.to_lowercase())];
        require(
            !text.contains("{{") || values.is_array(),
            "A variable has no example.",
        )?;
        if matches!(format, "IMAGE" | "VIDEO" | "GIF" | "DOCUMENT") {
            let handle = format!("4::{}", format.replace("GIF", "VIDEO"));
            let is_uploaded = part["example"]["header_handle"][0] == handle;
            require(
                is_uploaded,
                "A header lacks the handle of a file of its format.",
            )?;
        }
        for card in part["cards"].as_array().into_iter().flatten() {
            check_examples(card, is_named)?;
        }
    }
    Ok(())
}

fn capitalize(value: &mut Value) {
    for field in ["type", "format", "category", "parameter_format"] {
        if let Some(Value::String(word)) = value.get_mut(field) {
            word.make_ascii_uppercase();
        }
    }
    match value {
        Value::Array(items) => items.iter_mut().for_each(capitalize),
        Value::Object(members) => members.values_mut().for_each(capitalize),
        _ => {}
    }
}

fn require(is_met: bool, error: &'static str) -> Result<(), ApiError> {
    is_met
        .then_some(())
        .ok_or_else(|| ApiError::for_user(error))
}
