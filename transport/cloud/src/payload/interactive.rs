//! Messages with reply buttons, a list or a link, in the JSON format of Meta's Cloud API.

use serde::Serialize;
use zajil_model::message::{Button, Buttons, LinkButton, List, ListRow, Section};

#[derive(Serialize)]
pub(super) struct Interactive<'a> {
    #[serde(rename = "type")]
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    header: Option<Header<'a>>,
    body: Text<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    footer: Option<Text<'a>>,
    action: Action<'a>,
}

#[derive(Serialize)]
#[serde(tag = "type", rename = "text")]
struct Header<'a> {
    text: &'a str,
}

#[derive(Serialize)]
struct Text<'a> {
    text: &'a str,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Action<'a> {
    List {
        button: &'a str,
        sections: Vec<Rows<'a>>,
    },
    Buttons {
        buttons: Vec<Reply<'a>>,
    },
    Link {
        name: &'static str,
        parameters: Link<'a>,
    },
}

#[derive(Serialize)]
struct Rows<'a> {
    title: &'a str,
    rows: Vec<Row<'a>>,
}

#[derive(Serialize)]
struct Row<'a> {
    id: &'a str,
    title: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    description: Option<&'a str>,
}

#[derive(Serialize)]
#[serde(tag = "type", rename = "reply")]
struct Reply<'a> {
    reply: &'a Button,
}

#[derive(Serialize)]
struct Link<'a> {
    display_text: &'a str,
    url: &'a str,
}

impl<'a> Interactive<'a> {
    pub(super) fn list(list: &'a List) -> Self {
        let sections = list.sections.iter().map(Rows::of).collect();
        let button = list.button_text.as_str();
        Self {
            kind: "list",
            header: header(Some(&list.title)),
            body: Text {
                text: &list.description,
            },
            footer: footer(list.footer_text.as_deref()),
            action: Action::List { button, sections },
        }
    }

    pub(super) fn buttons(message: &'a Buttons) -> Self {
        let reply = |reply| Reply { reply };
        let buttons = message.buttons.iter().map(reply).collect();
        Self {
            kind: "button",
            header: header(message.header.as_deref()),
            body: Text {
                text: &message.body,
            },
            footer: footer(message.footer.as_deref()),
            action: Action::Buttons { buttons },
        }
    }

    pub(super) fn link(message: &'a LinkButton) -> Self {
        let parameters = Link {
            display_text: &message.label,
            url: &message.url,
        };
        Self {
            kind: "cta_url",
            header: header(message.header.as_deref()),
            body: Text {
                text: &message.body,
            },
            footer: footer(message.footer.as_deref()),
            action: Action::Link {
                name: "cta_url",
                parameters,
            },
        }
    }
}

impl<'a> Rows<'a> {
    fn of(section: &'a Section) -> Self {
        let row = |row: &'a ListRow| Row {
            id: &row.row_id,
            title: &row.title,
            description: filled(row.description.as_deref()),
        };
        Self {
            title: &section.title,
            rows: section.rows.iter().map(row).collect(),
        }
    }
}

fn header(text: Option<&str>) -> Option<Header<'_>> {
    filled(text).map(|text| Header { text })
}

fn footer(text: Option<&str>) -> Option<Text<'_>> {
    filled(text).map(|text| Text { text })
}

/// Omits empty texts, because Meta refuses them.
fn filled(text: Option<&str>) -> Option<&str> {
    text.filter(|text| !text.is_empty())
}
