//! Lists, buttons and contact cards as text. Phones often hide the lists and buttons of a linked
//! device, although the server acks them.

use zajil_model::message::{Buttons, ContactCard, LinkButton, List, Payload};
use zajil_model::problem::{self, Problem};

pub(crate) const fn warning(payload: &Payload) -> Option<Problem> {
    Some(match payload {
        Payload::List(_) => problem::list_sent_as_text(),
        Payload::Buttons(_) => problem::buttons_sent_as_text(),
        Payload::Link(_) => problem::link_sent_as_text(),
        _ => return None,
    })
}

pub(super) fn list(list: &List) -> String {
    let mut numbers = 1..;
    let sections = list.sections.iter().map(|section| {
        let rows = section.rows.iter().zip(&mut numbers).map(|(row, number)| {
            let about = row.description.clone().unwrap_or_default();
            join([format!("{number}. {}", row.title), about], " - ")
        });
        join([bold(&section.title)].into_iter().chain(rows), "\n")
    });
    let choices = join(sections, "\n\n");
    framed(
        Some(&list.title),
        &list.description,
        choices,
        list.footer_text.as_deref(),
    )
}

pub(super) fn buttons(message: &Buttons) -> String {
    let numbered = message.buttons.iter().zip(1..);
    let lines = numbered.map(|(button, number)| format!("{number}. {}", button.title));
    framed(
        message.header.as_deref(),
        &message.body,
        join(lines, "\n"),
        message.footer.as_deref(),
    )
}

pub(super) fn link(link: &LinkButton) -> String {
    let line = format!("{}: {}", link.label, link.url);
    framed(
        link.header.as_deref(),
        &link.body,
        line,
        link.footer.as_deref(),
    )
}

pub(super) fn vcard(card: &ContactCard) -> String {
    let name = escaped(&card.name);
    let mut lines = vec![format!("BEGIN:VCARD\nVERSION:3.0\nN:;{name};;;\nFN:{name}")];
    lines.extend(
        card.organization
            .iter()
            .map(|company| format!("ORG:{}", escaped(company))),
    );
    for number in &card.phone_numbers {
        // `waid` gives the card its button for a chat.
        let digits: String = number.chars().filter(char::is_ascii_digit).collect();
        lines.push(format!("TEL;type=CELL;waid={digits}:+{digits}"));
    }
    lines.extend(
        card.email
            .iter()
            .map(|email| format!("EMAIL:{}", escaped(email))),
    );
    lines.join("\n") + "\nEND:VCARD"
}

fn framed(header: Option<&str>, body: &str, choices: String, footer: Option<&str>) -> String {
    let (header, footer) = (header.unwrap_or_default(), footer.unwrap_or_default());
    join([bold(header), body.into(), choices, footer.into()], "\n\n")
}

fn bold(text: &str) -> String {
    match text.trim() {
        "" => String::new(),
        text => format!("*{text}*"),
    }
}

fn join(parts: impl IntoIterator<Item = String>, between: &str) -> String {
    let parts: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    parts.join(between)
}

fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\")
        .replace(';', "\\;")
        .replace(',', "\\,")
        .replace('\n', "\\n")
        .replace('\r', "")
}
