//! Reads content in Meta's format as far as Zajil's own types can express it.

use std::cell::RefCell;

use zajil_model::message::limits::{MAX_CAPTION, MAX_CONTENT, MAX_ROWS, MAX_SECTIONS};
use zajil_model::message::{
    Button, Buttons, ContactCard, LinkButton, List, ListRow, Location, MediaKind, Payload, Section,
    TemplateMessage,
};
use zajil_model::problem;

use crate::channel_templates::Components;
use crate::json::JsonValue;
use crate::media::MediaChoice;
use crate::validate::typed::FromValue;
use crate::validate::{FieldPath, InvalidRequest, ObjectReader, ValidationReport, field};

/// Maximum number of reply buttons.
pub const MAX_REPLIES: usize = 3;

/// Meta's limit for one message.
const MAX_CONTACTS: usize = 257;

#[derive(Debug)]
pub enum Reading {
    Known(Payload),
    /// The caption as a text, and the file.
    File(Payload, Box<MediaChoice>),
    Template(TemplateMessage),
    /// Only the text that lists show.
    Unknown(Payload),
}

/// Also returns the paths of the fields that it did not read.
///
/// Meta judges the content of a relayed message, so Zajil reads it only to show it, and refuses
/// only what is neither an object nor an array. The exceptions are a template, whose name decides
/// the purpose, and a text, whose length is its size.
pub fn read(
    kind: &str,
    content: JsonValue<'_>,
    is_relayed: bool,
) -> Result<(Reading, Vec<String>), InvalidRequest> {
    let is_only_shown = is_relayed
        && !matches!(kind, "template" | "text")
        && matches!(content, JsonValue::Object(_) | JsonValue::List(_));
    let report = RefCell::new(ValidationReport::default());
    let body = JsonValue::Object(vec![(kind.into(), content)]);
    let reading = any_type(&mut ObjectReader::new(body, FieldPath::Root, &report), kind);
    let mut report = report.into_inner();
    let reading = match reading {
        Some(reading) if is_only_shown || report.is_clean() => reading,
        None if is_only_shown => Reading::Unknown(Payload::Text(kind.into())),
        _ => return Err(InvalidRequest::Fields(report.problems())),
    };
    Ok((reading, report.take_ignored()))
}

fn any_type(body: &mut ObjectReader<'_, '_>, kind: &str) -> Option<Reading> {
    if kind == "contacts" {
        let cards = required_items(body, kind, MAX_CONTACTS, contact)?;
        return Some(Reading::Known(Payload::Contacts(cards)));
    }
    object(body, kind, |form| match (kind, MediaKind::of_label(kind)) {
        (_, Some(kind)) => Some(media(form, kind)),
        ("text", _) => text(form).map(Reading::Known),
        ("location", _) => location(form).map(Reading::Known),
        ("template", _) => template(form).map(Reading::Template),
        ("interactive", _) => interactive(form),
        _ => Some(Reading::Unknown(Payload::Text(kind.into()))),
    })
}

fn text(form: &mut ObjectReader<'_, '_>) -> Option<Payload> {
    let body = form.required("body", field::text(1, MAX_CONTENT))?;
    Some(match form.optional("preview_url", field::boolean) {
        Some(true) => Payload::TextWithPreview(body.into()),
        _ => Payload::Text(body.into()),
    })
}

fn media(form: &mut ObjectReader<'_, '_>, kind: MediaKind) -> Reading {
    if form.has("id") == form.has("link") {
        form.error("id", problem::id_or_link());
    }
    // On a linked phone, the type of the file decides.
    form.take("voice");
    let caption = form.optional("caption", field::text(0, MAX_CAPTION));
    let choice = MediaChoice {
        r#type: Some(kind),
        media_id: form.optional("id", FromValue::from_value),
        link: form.optional("link", FromValue::from_value),
        filename: form.optional("filename", field::scalar),
    };
    let caption = Payload::Text(caption.unwrap_or_default().into());
    Reading::File(caption, Box::new(choice))
}

fn location(form: &mut ObjectReader<'_, '_>) -> Option<Payload> {
    let e7 = |degrees: f64| (degrees * 1e7).round() as i32;
    Some(Payload::Location(Box::new(Location {
        latitude_e7: e7(form.required("latitude", field::number(-90.0..=90.0))?),
        longitude_e7: e7(form.required("longitude", field::number(-180.0..=180.0))?),
        name: form.optional("name", field::scalar),
        address: form.optional("address", field::scalar),
    })))
}

fn template(form: &mut ObjectReader<'_, '_>) -> Option<TemplateMessage> {
    let language = object(form, "language", |form| {
        form.required("code", field::any_text)
    });
    let components = form.optional("components", Components::from_value);
    Some(TemplateMessage {
        name: form.required("name", field::any_text)?.into(),
        language: language?.into(),
        components: components.map(|json| json.0),
        header: None,
        raw: None,
    })
}

fn interactive(form: &mut ObjectReader<'_, '_>) -> Option<Reading> {
    let kind = form.required("type", field::any_text)?;
    let [header, body, footer] = ["header", "body", "footer"].map(|name| {
        form.nested(name, |part| {
            part.take("type");
            part.optional("text", field::text(0, MAX_CONTENT))
        })?
    });
    let unknown = Reading::Unknown(Payload::Text(body.as_deref().unwrap_or(&kind).into()));
    if !["button", "list", "cta_url"].contains(&kind.as_str()) {
        return Some(unknown);
    }
    let body = body.unwrap_or_default();
    if body.is_empty() {
        form.error("body.text", problem::required());
    }
    let payload = object(form, "action", |action| match kind.as_str() {
        "button" => {
            let buttons = required_items(action, "buttons", MAX_REPLIES, button)?;
            Some(Payload::Buttons(Box::new(Buttons {
                header,
                body,
                footer,
                buttons,
            })))
        }
        "list" => Some(Payload::List(Box::new(List {
            title: header.unwrap_or_default(),
            description: body,
            button_text: action.required("button", field::scalar)?,
            footer_text: footer,
            sections: required_items(action, "sections", MAX_SECTIONS, section)?,
        }))),
        _ => {
            action.take("name");
            let (label, url) = object(action, "parameters", |link| {
                let label = link.required("display_text", field::scalar);
                label.zip(link.required("url", field::any_text))
            })?;
            Some(Payload::Link(Box::new(LinkButton {
                header,
                body,
                footer,
                label,
                url,
            })))
        }
    });
    Some(payload.map_or(unknown, Reading::Known))
}

fn button(form: &mut ObjectReader<'_, '_>) -> Option<Button> {
    form.take("type");
    object(form, "reply", |reply| {
        Some(Button {
            id: reply.required("id", field::scalar)?,
            title: reply.required("title", field::scalar)?,
        })
    })
}

fn section(form: &mut ObjectReader<'_, '_>) -> Option<Section> {
    let title = form.optional("title", field::scalar).unwrap_or_default();
    let rows = required_items(form, "rows", MAX_ROWS, |row| {
        Some(ListRow {
            title: row.required("title", field::scalar)?,
            description: row.optional("description", field::scalar),
            row_id: row.required("id", field::scalar)?,
        })
    })?;
    Some(Section { title, rows })
}

/// The parts of the name and the labels of addresses count as read: Meta demands the former.
fn contact(form: &mut ObjectReader<'_, '_>) -> Option<ContactCard> {
    let name = object(form, "name", |name| {
        for part in ["prefix", "first_name", "middle_name", "last_name", "suffix"] {
            name.take(part);
        }
        name.required("formatted_name", field::scalar)
    })?;
    let phone_numbers = items(form, "phones", |phone| {
        phone.take("type");
        let written = phone.optional("phone", field::scalar);
        let digits = phone.optional("wa_id", field::scalar);
        digits.map(|digits| format!("+{digits}")).or(written)
    });
    let mut email: Option<String> = None;
    items(form, "emails", |address| {
        address.take("type");
        email = email
            .take()
            .or_else(|| address.optional("email", field::any_text));
        Some(())
    });
    // Some clients write an empty list for what a contact lacks.
    for unknown in ["addresses", "urls"] {
        items(form, unknown, |_| Some(()));
    }
    let organization = form.nested("org", |org| org.optional("company", field::scalar));
    Some(ContactCard {
        name,
        phone_numbers,
        email,
        organization: organization.flatten(),
    })
}

/// Reads a required object.
fn object<T>(
    form: &mut ObjectReader<'_, '_>,
    name: &str,
    read: impl FnOnce(&mut ObjectReader<'_, '_>) -> Option<T>,
) -> Option<T> {
    if !form.has(name) {
        form.error(name, problem::required());
    }
    form.nested(name, read)?
}

fn required_items<T>(
    form: &mut ObjectReader<'_, '_>,
    name: &str,
    most: usize,
    read: fn(&mut ObjectReader<'_, '_>) -> Option<T>,
) -> Option<Vec<T>> {
    let all = items(form, name, |item| Some(read(item)));
    if !(1..=most).contains(&all.len()) {
        form.error(name, problem::wrong_count(most));
    }
    all.into_iter().collect()
}

fn items<T>(
    form: &mut ObjectReader<'_, '_>,
    name: &str,
    mut read: impl FnMut(&mut ObjectReader<'_, '_>) -> Option<T>,
) -> Vec<T> {
    let all = form.items(name, |value, path, report| {
        let mut fields = ObjectReader::new(value, path, report);
        let item = read(&mut fields);
        fields.finish();
        item
    });
    all.into_iter().flatten().flatten().collect()
}
