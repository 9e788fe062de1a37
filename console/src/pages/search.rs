//! The search field: it leads to what an id, a phone number or a reference names.

use serde_json::Value;

use crate::failure::Outcome;
use crate::form::{encoded, latin_digits};
use crate::visit::Visit;

pub(crate) async fn lead(v: &Visit) -> Outcome {
    let typed = v.form.text("q").trim();
    let text = latin_digits(typed);
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        for (route, page) in [
            ("messages", "messages"),
            ("batches", "campaigns"),
            ("instances", "numbers"),
        ] {
            if let Some(found) = v.find::<Value>(&format!("/{route}/{text}")).await? {
                return v.redirect(&format!("/console/{page}/{}", found["id"]));
            }
        }
    }
    let person = format!("/people/{}", encoded(&text));
    match v.find::<Value>(&format!("{person}?per_page=1")).await? {
        Some(found) if text.starts_with('+') || found["messages"].get(0).is_some() => {
            v.redirect(&format!("/console{person}"))
        }
        _ => v.redirect(&format!("/console/messages?client_ref={}", encoded(typed))),
    }
}
