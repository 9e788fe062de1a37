//! A button of a template as fields of the editor, and in Meta's format.

use zajil_contract::channel_templates::{self as meta, NewButton};

use crate::form::Form;

#[derive(Clone, Default)]
pub(super) struct Button {
    pub(super) kind: ButtonKind,
    pub(super) label: String,
    /// The link or the phone number.
    pub(super) target: String,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum ButtonKind {
    #[default]
    Reply,
    /// To Meta, it is a quick reply.
    OptOut,
    Link,
    Call,
}

impl ButtonKind {
    const ALL: [Self; 4] = [Self::Reply, Self::OptOut, Self::Link, Self::Call];

    /// The codes of the list `button`, in the order of the cases.
    pub(super) const WORDS: &[&str] = &["reply", "opt_out", "link", "call"];

    pub(super) const fn word(self) -> &'static str {
        Self::WORDS[self as usize]
    }
}

impl Button {
    /// Returns `None` for a kind of button, or a member, that the editor does not have.
    pub(super) fn of(button: meta::Button<'_>) -> Option<Self> {
        if !button.has_only(&["type", "text", "url", "phone_number", "example"]) {
            return None;
        }
        let (kind, target) = match button.kind() {
            meta::ButtonKind::QuickReply => (ButtonKind::Reply, ""),
            meta::ButtonKind::Url => (ButtonKind::Link, button.url()),
            meta::ButtonKind::PhoneNumber => (ButtonKind::Call, button.phone_number()),
            _ => return None,
        };
        Some(Self {
            kind,
            label: button.text().to_owned(),
            target: target.to_owned(),
        })
    }

    pub(super) fn entered(form: &Form, row: usize) -> Self {
        let field = |name: &str| form.text(&format!("{name}.{row}")).trim().to_owned();
        let mut kinds = ButtonKind::ALL.into_iter();
        Self {
            kind: kinds
                .find(|kind| kind.word() == field("kind"))
                .unwrap_or_default(),
            label: field("label"),
            target: field("target"),
        }
    }

    pub(super) fn for_meta(&self) -> NewButton<'_> {
        let (text, target) = (&self.label, &self.target);
        match self.kind {
            ButtonKind::Reply | ButtonKind::OptOut => NewButton::QuickReply { text },
            ButtonKind::Link => NewButton::Url { text, url: target },
            ButtonKind::Call => NewButton::PhoneNumber {
                text,
                phone_number: target,
            },
        }
    }
}
