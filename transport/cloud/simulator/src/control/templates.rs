//! Control routes that change the templates of the account.

use std::sync::Arc;

use axum::extract::State;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Answer, ControlError, ok, parse};
use crate::simulator::Simulator;
use crate::templates::Template;

/// Meta's limit for an account.
const MAX_TEMPLATES: usize = 6_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TemplateChange {
    name: String,
    language: Option<String>,
    status: Option<Status>,
    reason: Option<String>,
    category: Option<Category>,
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
        request.apply(template)
    };
    if events.is_empty() {
        return Err(ControlError::new(
            "name one of status, category and components",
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
    fn apply(self, template: &mut Template) -> Vec<(&'static str, Value)> {
        let named = json!({
            // Meta sends a number here, but a string in the list of templates.
            "message_template_id": template.text("id").parse::<u64>().unwrap_or_default(),
            "message_template_name": template.text("name"),
            // Meta's examples have a hyphen here, but `en_US` in the list.
            "message_template_language": template.text("language").replace('_', "-"),
        });
        let mut events = Vec::new();
        if let Some(components) = self.components {
            template.0["components"] = components.into();
            let mut value = named.clone();
            value["message_template_element"] =
                json!(template.component("BODY").map(|it| &it["text"]));
            events.push(("message_template_components_update", value));
        }
        if let Some(category) = self.category {
            let mut value = named.clone();
            value["previous_category"] = template.0["category"].take();
            value["new_category"] = json!(category);
            template.0["category"] = json!(category);
            events.push(("template_category_update", value));
        }
        if let Some(status) = self.status {
            if status != Status::Locked {
                template.0["status"] = json!(status);
            }
            let mut value = named;
            value["event"] = json!(status);
            value["message_template_category"] = json!(template.text("category"));
            value["reason"] = json!(self.reason.as_deref().unwrap_or("NONE"));
            events.push(("message_template_status_update", value));
        }
        events
    }
}
