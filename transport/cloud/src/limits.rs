//! Checks messages against the length and number limits of Meta's Cloud API. The wording of errors
//! is the same as in `zajil_model::message::limits`.

use zajil_model::message::limits::{FieldErrors, check_at_most, check_length};
use zajil_model::message::{Buttons, ContactCard, LinkButton, List, Payload, Section};
use zajil_model::problem;
use zajil_transport::Unfit;

mod media;
mod template;

const KINDS: &[&str] = &[
    "text",
    "template",
    "reaction",
    "list",
    "buttons",
    "link_button",
    "location",
    "contacts",
    "image",
    "video",
    "audio",
    "document",
    "sticker",
    "raw",
];

const MAX_TEXT: usize = 4_096;
const MAX_HEADER: usize = 60;
const MAX_BODY: usize = 1_024;
const MAX_FOOTER: usize = 60;

/// Maximum length of a button label, for all kinds of buttons.
const MAX_LABEL: usize = 20;
const MAX_BUTTONS: usize = 3;
const MAX_BUTTON_ID: usize = 256;

const MAX_LIST_BODY: usize = 4_096;
const MAX_SECTIONS: usize = 10;

/// Maximum number of rows in all sections of a list together.
const MAX_ROWS: usize = 10;

/// Maximum length of the title of a section or row.
const MAX_ROW_TITLE: usize = 24;
const MAX_ROW_DESCRIPTION: usize = 72;
const MAX_ROW_ID: usize = 200;

const MAX_CONTACTS: usize = 257;

/// Returns every field that exceeds a limit.
pub(crate) fn check(payload: &Payload) -> Result<(), Unfit> {
    let mut faults = FieldErrors::default();
    match payload {
        Payload::Poll(_) | Payload::Edit(_) | Payload::Delete(_) => return Err(Unfit::Kind(KINDS)),
        Payload::Text(text) | Payload::TextWithPreview(text) => {
            at_most(&mut faults, "content", text, MAX_TEXT)
        }
        Payload::Template(message) => template::check(&mut faults, message),
        Payload::List(list) => check_list(&mut faults, list),
        Payload::Buttons(buttons) => check_buttons(&mut faults, buttons),
        Payload::Link(link) => check_link(&mut faults, link),
        Payload::Contacts(cards) => check_contacts(&mut faults, cards),
        Payload::Media(message) => media::check(&mut faults, message),
        Payload::Raw(raw) => return check(&raw.known),
        Payload::Reaction(_) | Payload::Location(_) => {}
    }
    let faults = faults.into_vec();
    if faults.is_empty() {
        Ok(())
    } else {
        Err(Unfit::Fields(faults))
    }
}

fn check_list(faults: &mut FieldErrors, list: &List) {
    at_most(faults, "title", &list.title, MAX_HEADER);
    at_most(faults, "description", &list.description, MAX_LIST_BODY);
    at_most(faults, "button_text", &list.button_text, MAX_LABEL);
    let footer = list.footer_text.as_deref().unwrap_or_default();
    at_most(faults, "footer_text", footer, MAX_FOOTER);
    faults.count("sections", list.sections.len(), MAX_SECTIONS);
    let rows: usize = list.sections.iter().map(|section| section.rows.len()).sum();
    if rows > MAX_ROWS {
        faults.add("sections", problem::too_many_list_rows(MAX_ROWS));
    }
    for (index, section) in list.sections.iter().take(MAX_SECTIONS).enumerate() {
        check_section(faults, &format!("sections.{index}"), section);
    }
}

fn check_section(faults: &mut FieldErrors, field: &str, section: &Section) {
    at_most(
        faults,
        &format!("{field}.title"),
        &section.title,
        MAX_ROW_TITLE,
    );
    for (index, row) in section.rows.iter().take(MAX_ROWS).enumerate() {
        let field = format!("{field}.rows.{index}");
        at_most(faults, &format!("{field}.title"), &row.title, MAX_ROW_TITLE);
        let description = row.description.as_deref().unwrap_or_default();
        at_most(
            faults,
            &format!("{field}.description"),
            description,
            MAX_ROW_DESCRIPTION,
        );
        at_most(faults, &format!("{field}.rowId"), &row.row_id, MAX_ROW_ID);
    }
}

fn check_buttons(faults: &mut FieldErrors, message: &Buttons) {
    check_frame(
        faults,
        message.header.as_deref(),
        &message.body,
        message.footer.as_deref(),
    );
    faults.count("buttons", message.buttons.len(), MAX_BUTTONS);
    for (index, button) in message.buttons.iter().take(MAX_BUTTONS).enumerate() {
        let id = format!("buttons.{index}.id");
        faults.note(check_length(&id, &button.id, MAX_BUTTON_ID));
        let title = format!("buttons.{index}.title");
        faults.note(check_length(&title, &button.title, MAX_LABEL));
    }
}

fn check_link(faults: &mut FieldErrors, message: &LinkButton) {
    check_frame(
        faults,
        message.header.as_deref(),
        &message.body,
        message.footer.as_deref(),
    );
    faults.note(check_length("label", &message.label, MAX_LABEL));
    if !(message.url.starts_with("https://") || message.url.starts_with("http://")) {
        faults.add("url", problem::link_scheme());
    }
}

/// Checks header, body and footer of a message with buttons.
fn check_frame(faults: &mut FieldErrors, header: Option<&str>, body: &str, footer: Option<&str>) {
    at_most(faults, "header", header.unwrap_or_default(), MAX_HEADER);
    faults.note(check_length("body", body, MAX_BODY));
    at_most(faults, "footer", footer.unwrap_or_default(), MAX_FOOTER);
}

fn check_contacts(faults: &mut FieldErrors, cards: &[ContactCard]) {
    faults.count("contacts", cards.len(), MAX_CONTACTS);
}

fn at_most(faults: &mut FieldErrors, field: &str, text: &str, max: usize) {
    faults.note(check_at_most(field, text, max));
}

#[cfg(test)]
mod tests {
    use zajil_model::message::{Button, ListRow, Poll};
    use zajil_model::problem::Problem;

    use super::*;

    fn faults(payload: &Payload) -> Vec<Problem> {
        match check(payload) {
            Ok(()) => Vec::new(),
            Err(Unfit::Fields(faults)) => faults,
            Err(Unfit::Kind(kinds)) => panic!("only {kinds:?}"),
        }
    }

    fn fields(payload: &Payload) -> Vec<String> {
        faults(payload)
            .into_iter()
            .map(|problem| problem.field().unwrap().to_owned())
            .collect()
    }

    fn list(sections: usize, rows: usize, title: &str) -> Payload {
        let row = ListRow {
            title: title.to_owned(),
            description: None,
            row_id: "r".to_owned(),
        };
        let section = Section {
            title: "All".to_owned(),
            rows: vec![row; rows],
        };
        Payload::List(Box::new(List {
            title: "Pizza".to_owned(),
            description: "Choose".to_owned(),
            button_text: "Sizes".to_owned(),
            footer_text: None,
            sections: vec![section; sections],
        }))
    }

    #[test]
    fn all_long_fields_are_reported_together() {
        let message = |length| {
            let button = Button {
                id: "y".to_owned(),
                title: "y".repeat(length),
            };
            Payload::Buttons(Box::new(Buttons {
                header: None,
                body: "b".repeat(MAX_BODY - MAX_LABEL + length),
                footer: None,
                buttons: vec![button],
            }))
        };
        assert_eq!(faults(&message(MAX_LABEL)), []);

        let too_long = |field, max| problem::too_long(max).in_field(field);
        let expected = [too_long("body", 1_024), too_long("buttons.0.title", 20)];
        assert_eq!(faults(&message(MAX_LABEL + 1)), expected);
    }

    #[test]
    fn rows_are_counted_over_all_sections() {
        assert_eq!(fields(&list(2, 5, "a")), [""; 0]);
        assert_eq!(fields(&list(2, 6, "a")), ["sections"]);
        assert_eq!(
            fields(&list(1, 1, &"a".repeat(25))),
            ["sections.0.rows.0.title"]
        );
    }

    #[test]
    fn poll_is_rejected_with_supported_kinds() {
        let poll = Payload::Poll(Box::new(Poll {
            question: "a".to_owned(),
            options: vec![],
            selectable_count: 0,
        }));
        assert_eq!(check(&poll), Err(Unfit::Kind(KINDS)));
        let others = [
            list(1, 1, "a"),
            Payload::Text("a".into()),
            Payload::Contacts(vec![]),
        ];
        assert!(others.iter().all(|payload| KINDS.contains(&payload.kind())));
    }
}
