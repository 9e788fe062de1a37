//! Message templates of the simulated account, and their pagination.

use rustc_hash::FxHashMap;
use serde_json::{Value, json};
use zajil_model::time::Mono;

use crate::credentials::WABA_ID;

mod builtin;
mod changes;

pub(crate) use changes::changes_only_price;

/// Meta's limit for an account.
pub(crate) const MAX_TEMPLATES: usize = 6_000;

/// Id of the first template. Each further template has the next higher id.
const FIRST_TEMPLATE_ID: u64 = 400_000_000_000_001;

/// A template in Meta's format.
#[derive(Clone, Debug)]
pub(crate) struct Template(pub(crate) Value);

impl Template {
    pub(crate) fn text(&self, field: &str) -> &str {
        self.0[field].as_str().unwrap_or_default()
    }

    /// Returns the component with this type, such as `BODY`.
    pub(crate) fn component(&self, kind: &str) -> Option<&Value> {
        let components = self.0["components"].as_array()?;
        components.iter().find(|part| part["type"] == kind)
    }

    /// Returns the members by which a callback names the template.
    pub(crate) fn named(&self) -> Value {
        json!({
            // Meta sends a number here, but a string in the list of templates.
            "message_template_id": self.text("id").parse::<u64>().unwrap_or_default(),
            "message_template_name": self.text("name"),
            // Meta's examples have a hyphen here, but `en_US` in the list.
            "message_template_language": self.text("language").replace('_', "-"),
        })
    }

    /// Returns the field and the value of the callback. A locked template keeps its status.
    pub(crate) fn set_status(
        &mut self,
        status: &str,
        reason: Option<&str>,
    ) -> (&'static str, Value) {
        let (mut value, reason) = (self.named(), reason.unwrap_or("NONE"));
        if status != "LOCKED" {
            self.0["status"] = json!(status);
            self.0["rejected_reason"] = json!(reason);
        }
        value["event"] = json!(status);
        value["message_template_category"] = json!(self.text("category"));
        value["reason"] = json!(reason);
        ("message_template_status_update", value)
    }

    /// Returns the category that determines the price.
    pub(crate) fn category(&self) -> &'static str {
        match self.text("category") {
            "MARKETING" => "marketing",
            "AUTHENTICATION" => "authentication",
            _ => "utility",
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Templates {
    all: Vec<Template>,
    created: u64,
    /// Until when an id cannot be edited, or a name and language cannot be created.
    blocked: FxHashMap<String, Mono>,
}

impl Templates {
    pub(crate) fn builtin() -> Self {
        let numbered = |(id, mut template): (u64, Value)| {
            template["id"] = json!(id.to_string());
            Template(template)
        };
        let ids = FIRST_TEMPLATE_ID..;
        Self {
            all: ids.zip(builtin::templates()).map(numbered).collect(),
            ..Self::default()
        }
    }

    pub(crate) fn find(&self, name: &str, language: &str) -> Option<&Template> {
        self.all
            .iter()
            .find(|template| template.text("name") == name && template.text("language") == language)
    }

    /// Without a language, returns the first template with the name.
    pub(crate) fn find_mut(&mut self, name: &str, language: Option<&str>) -> Option<&mut Template> {
        self.all.iter_mut().find(|template| {
            template.text("name") == name
                && language.is_none_or(|code| template.text("language") == code)
        })
    }

    /// Removes the last templates, or adds some that are named `template_N`.
    pub(crate) fn resize(&mut self, count: usize) {
        self.all.truncate(count);
        for n in self.all.len()..count {
            self.all.push(Template(json!({
                "id": (FIRST_TEMPLATE_ID + n as u64).to_string(), "name": format!("template_{n}"),
                "language": "en_US", "category": "UTILITY", "status": "APPROVED",
                "components": [{"type": "BODY", "text": "Hello {{1}}, your order is ready."}],
            })));
        }
    }

    /// Returns a page. A cursor is a position in the filtered list.
    pub(crate) fn page(&self, filter: &TemplateFilter<'_>) -> Value {
        let matching: Vec<&Template> = self
            .all
            .iter()
            .filter(|template| filter.matches(template))
            .collect();
        let start = filter.after.min(matching.len());
        let end = start.saturating_add(filter.limit).min(matching.len());
        let mut paging = json!({"cursors": {"before": cursor(start), "after": cursor(end)}});
        if end < matching.len() {
            paging["next"] = json!(format!(
                "{}/{WABA_ID}/message_templates?limit={}&after={}",
                filter.base,
                filter.limit,
                cursor(end)
            ));
        }
        let data: Vec<&Value> = matching[start..end]
            .iter()
            .map(|template| &template.0)
            .collect();
        json!({"data": data, "paging": paging})
    }
}

#[derive(Debug)]
pub(crate) struct TemplateFilter<'a> {
    /// Address and API version for the link to the next page.
    pub(crate) base: &'a str,
    pub(crate) name: Option<&'a str>,
    pub(crate) status: Option<&'a str>,
    pub(crate) limit: usize,
    pub(crate) after: usize,
}

impl TemplateFilter<'_> {
    fn matches(&self, template: &Template) -> bool {
        self.name
            .is_none_or(|name| template.text("name").contains(name))
            && self
                .status
                .is_none_or(|status| template.text("status") == status)
    }
}

fn cursor(position: usize) -> String {
    format!("c{position}")
}

/// Inverse of [`cursor`].
pub(crate) fn position_of(cursor: &str) -> Option<usize> {
    cursor.strip_prefix('c')?.parse().ok()
}
