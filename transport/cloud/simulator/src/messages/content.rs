//! Checks the content of each kind of message against Meta's limits.

use serde_json::Value;

use crate::graph::ApiError;

/// Returns a request without the texts that contain JSON. Meta takes these in place of an object or
/// an array: whatsapp-api-js writes the content so, and Chatwoot the `action` in it.
pub(super) fn decoded(mut request: Value) -> Value {
    let kind = request["type"].as_str().unwrap_or("text");
    let content = format!("/{kind}");
    for pointer in [
        &*content,
        "/context",
        "/interactive/action",
        "/template/components",
        "/template/language",
    ] {
        if let Some(value) = request.pointer_mut(pointer)
            && let Some(Ok(inner)) = value.as_str().map(serde_json::from_str::<Value>)
        {
            *value = inner;
        }
    }
    request
}

/// Checks the object that is named after the message type.
pub(super) fn check(kind: &str, body: &Value) -> Result<(), ApiError> {
    let content = Content(&body[kind]);
    if !KINDS.contains(&kind) {
        let details = format!("Message type '{kind}' is not supported");
        return Err(ApiError::with_details(131_051, details));
    }
    if content.0.is_null() {
        return Err(missing(kind));
    }
    match kind {
        "text" => content.needs("/body", 4_096),
        "image" | "video" | "document" => content.media().and(content.allows("/caption", 1_024)),
        "audio" | "sticker" => content.media(),
        "location" => content
            .number("/latitude", 90.0)
            .and(content.number("/longitude", 180.0)),
        "contacts" => contacts(content.0),
        "reaction" => content
            .needs("/message_id", 256)
            .and(content.present("/emoji")),
        "interactive" => interactive(content),
        _ => Ok(()),
    }
}

const KINDS: [&str; 11] = [
    "text",
    "image",
    "video",
    "document",
    "audio",
    "sticker",
    "location",
    "reaction",
    "interactive",
    "template",
    "contacts",
];

fn contacts(contacts: &Value) -> Result<(), ApiError> {
    let contacts = list(contacts, "contacts", 257)?;
    contacts
        .iter()
        .try_for_each(|contact| Content(contact).needs("/name/formatted_name", 1_024))
}

fn interactive(content: Content<'_>) -> Result<(), ApiError> {
    let kind = content.0["type"].as_str().unwrap_or_default();
    let body = if kind == "list" { 4_096 } else { 1_024 };
    if kind != "product" {
        content.needs("/body/text", body)?;
    }
    content.allows("/footer/text", 60)?;
    content.allows("/header/text", 60)?;
    match kind {
        "button" => buttons(&content.0["action"]["buttons"]),
        "list" => sections(content),
        "cta_url" => content
            .needs("/action/parameters/display_text", 20)
            .and(content.needs("/action/parameters/url", 2_000)),
        "location_request_message" | "catalog_message" => content.needs("/action/name", 20),
        "call_permission_request" | "request_contact_info" => content.present("/action/name"),
        "flow" => content.needs("/action/parameters/flow_cta", 30),
        "product" => content
            .present("/action/catalog_id")
            .and(content.present("/action/product_retailer_id")),
        "product_list" => content
            .present("/action/catalog_id")
            .and(content.present("/action/sections")),
        "carousel" => cards(&content.0["action"]["cards"]),
        _ => Err(wrong("interactive type", "is not supported")),
    }
}

fn buttons(buttons: &Value) -> Result<(), ApiError> {
    let buttons = list(buttons, "buttons", 3)?;
    buttons.iter().try_for_each(|button| {
        Content(button).needs("/reply/id", 256)?;
        Content(button).needs("/reply/title", 20)
    })?;
    distinct(buttons.iter().map(|button| &button["reply"]["id"]))
}

fn sections(content: Content<'_>) -> Result<(), ApiError> {
    content.needs("/action/button", 20)?;
    let sections = list(&content.0["action"]["sections"], "sections", 10)?;
    let mut rows = Vec::new();
    for section in sections {
        if sections.len() > 1 {
            Content(section).needs("/title", 24)?;
        }
        rows.extend(list(&section["rows"], "rows", 10)?);
    }
    if rows.len() > 10 {
        return Err(wrong("rows", "must be at most 10 in all sections"));
    }
    rows.iter().try_for_each(|row| {
        Content(row).needs("/id", 200)?;
        Content(row).needs("/title", 24)?;
        Content(row).allows("/description", 72)
    })?;
    distinct(rows.iter().map(|row| &row["id"]))
}

fn cards(cards: &Value) -> Result<(), ApiError> {
    let cards = list(cards, "cards", 10)?;
    if cards.len() < 2 {
        return Err(wrong("cards", "must be at least 2"));
    }
    cards
        .iter()
        .try_for_each(|card| Content(card).allows("/body/text", 160))
}

fn distinct<'a>(ids: impl Iterator<Item = &'a Value>) -> Result<(), ApiError> {
    let ids: Vec<&Value> = ids.collect();
    let repeated = |(index, id): (usize, &&Value)| ids[..index].contains(id);
    if ids.iter().enumerate().any(repeated) {
        return Err(wrong("ids of buttons or rows", "must differ"));
    }
    Ok(())
}

fn list<'a>(value: &'a Value, name: &str, limit: usize) -> Result<&'a [Value], ApiError> {
    let items = value.as_array().ok_or_else(|| missing(name))?;
    if items.is_empty() || items.len() > limit {
        return Err(wrong(name, &format!("must be 1 to {limit}")));
    }
    Ok(items)
}

/// A part of a message. Fields are given as JSON pointers.
#[derive(Clone, Copy)]
struct Content<'a>(&'a Value);

impl Content<'_> {
    fn present(self, field: &str) -> Result<(), ApiError> {
        let exists = self.0.pointer(field).is_some();
        if exists { Ok(()) } else { Err(missing(field)) }
    }

    fn needs(self, field: &str, limit: usize) -> Result<(), ApiError> {
        match self.0.pointer(field).and_then(Value::as_str) {
            None | Some("") => Err(missing(field)),
            Some(_) => self.allows(field, limit),
        }
    }

    fn allows(self, field: &str, limit: usize) -> Result<(), ApiError> {
        match self.0.pointer(field) {
            None | Some(Value::Null) => Ok(()),
            Some(Value::String(text)) if text.chars().count() <= limit => Ok(()),
            Some(Value::String(_)) => {
                Err(wrong(field, &format!("must be at most {limit} characters")))
            }
            Some(_) => Err(wrong(field, "must be a string")),
        }
    }

    fn number(self, field: &str, limit: f64) -> Result<(), ApiError> {
        let value = self.0.pointer(field).ok_or_else(|| missing(field))?;
        // Meta accepts coordinates as numbers and as strings.
        let number = value
            .as_f64()
            .or_else(|| value.as_str().and_then(|text| text.parse().ok()));
        match number {
            Some(number) if number.abs() <= limit => Ok(()),
            _ => Err(wrong(field, "is not a coordinate")),
        }
    }

    fn media(self) -> Result<(), ApiError> {
        match (self.0.get("id"), self.0.get("link")) {
            (Some(_), None) => self.needs("/id", 64),
            (None, Some(_)) => self.needs("/link", 2_000),
            _ => Err(wrong("media", "needs either id or link")),
        }
    }
}

fn missing(field: &str) -> ApiError {
    let field = field.trim_start_matches('/').replace('/', ".");
    ApiError::with_details(131_008, format!("Parameter '{field}' is required"))
}

fn wrong(field: &str, fault: &str) -> ApiError {
    let field = field.trim_start_matches('/').replace('/', ".");
    ApiError::with_details(131_009, format!("Parameter '{field}' {fault}"))
}
