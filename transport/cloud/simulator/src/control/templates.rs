//! Control routes that change the templates of the account.

use std::sync::Arc;

use axum::extract::State;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Answer, ControlError, ok, parse};
use crate::simulator::Simulator;
use crate::templates::{MAX_TEMPLATES, Template};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TemplateChange {
    name: String,
    language: Option<String>,
    status: Option<Status>,
    reason: Option<String>,
    rejection_info: Option<Value>,
    category: Option<Category>,
    /// Announces the category of tomorrow.
    correct_category: Option<Category>,
    quality: Option<Quality>,
    /// In Meta's format.
    components: Option<Vec<Value>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum Status {
    Approved,
    Pending,
    Rejected,
    Paused,
    Disabled,
    Archived,
    /// Only an event: the template cannot be edited, and keeps its status.
    Locked,
}

#[derive(Clone, Copy, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum Category {
    Marketing,
    Utility,
    Authentication,
}

#[derive(Clone, Copy, Deserialize, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum Quality {
    Green,
    Yellow,
    Red,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Size {
    count: usize,
}

/// Changes a template, and announces each change with its own callback.
pub(super) async fn change(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let request: TemplateChange = parse(&body)?;
    let events = {
        let mut templates = simulator.templates.write();
        let template = templates.find_mut(&request.name, request.language.as_deref());
        let unknown = || ControlError(format!("template '{}' does not exist", request.name));
        let template = template.ok_or_else(unknown)?;
        request.apply(template, simulator.clock.now().as_seconds())
    };
    if events.is_empty() {
        return Err(ControlError::new(
            "name one of status, category, correct_category, quality and components",
        ));
    }
    for (field, value) in events {
        simulator.notify(field, value);
    }
    ok(&json!({"success": true}))
}

/// Sets the number of templates, without a callback.
pub(super) async fn resize(State(simulator): State<Arc<Simulator>>, body: Bytes) -> Answer {
    let Size { count } = parse(&body)?;
    if count > MAX_TEMPLATES {
        return Err(ControlError(format!(
            "count must be at most {MAX_TEMPLATES}"
        )));
    }
    simulator.templates.write().resize(count);
    ok(&json!({"success": true}))
}

impl TemplateChange {
    /// Returns the field and the value of each callback.
    fn apply(self, template: &mut Template, now: i64) -> Vec<(&'static str, Value)> {
        let named = template.named();
        let mut events = Vec::new();
        if let Some(components) = self.components {
            template.0["components"] = components.into();
            let mut value = named.clone();
            value["message_template_element"] =
                json!(template.component("BODY").map(|body| &body["text"]));
            events.push(("message_template_components_update", value));
        }
        if let Some(category) = self.correct_category {
            let mut value = named.clone();
            value["new_category"] = template.0["category"].clone();
            value["correct_category"] = json!(category);
            value["category_update_timestamp"] = json!(now + 86_400);
            template.0["correct_category"] = json!(category);
            events.push(("template_category_update", value));
        }
        if let Some(category) = self.category {
            let mut value = named.clone();
            value["previous_category"] = template.0["category"].take();
            value["new_category"] = json!(category);
            template.0["category"] = json!(category);
            events.push(("template_category_update", value));
        }
        if let Some(quality) = self.quality {
            let mut value = named;
            let before = template.0["quality_score"]["score"].as_str();
            value["previous_quality_score"] = json!(before.unwrap_or("UNKNOWN"));
            value["new_quality_score"] = json!(quality);
            template.0["quality_score"] = json!({"score": quality});
            events.push(("message_template_quality_update", value));
        }
        if let Value::String(status) = json!(self.status) {
            let (field, mut value) = template.set_status(&status, self.reason.as_deref());
            if let Some(info) = self.rejection_info {
                value["rejection_info"] = info;
            }
            events.push((field, value));
        }
        events
    }
}
