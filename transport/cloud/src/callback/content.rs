//! Parses the content of inbound messages in Meta's callbacks: text, media, buttons, location and
//! others.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use zajil_model::people::phone::Phone;
use zajil_model::replies::inbound::{InboundMedia, Selected};

use crate::json::{Items, Lenient, Scalar, meta_objects};

/// A JSON object whose text is in the field `body` or `text`.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Text<'a> {
    #[serde(borrow, alias = "text")]
    pub(super) body: Scalar<'a>,
}

meta_objects! {
    pub(super) struct Media<'a> {
        id: Scalar<'a>,
        mime_type: Scalar<'a>,
        pub(super) caption: Scalar<'a>,
        filename: Scalar<'a>,
        sha256: Scalar<'a>,
    }

    /// The selected button of a template.
    pub(super) struct QuickReply<'a> {
        payload: Scalar<'a>,
        text: Scalar<'a>,
    }

    pub(super) struct Interactive<'a> {
        #[serde(alias = "list_reply")]
        button_reply: Lenient<Choice<'a>>,
        nfm_reply: Lenient<Form<'a>>,
        /// Only an echo has one.
        body: Lenient<Text<'a>>,
    }

    struct Choice<'a> {
        id: Scalar<'a>,
        title: Scalar<'a>,
    }

    /// Answers of a form, as JSON text.
    struct Form<'a> {
        response_json: Scalar<'a>,
    }

    pub(super) struct Reaction<'a> {
        pub(super) message_id: Scalar<'a>,
        pub(super) emoji: Scalar<'a>,
    }

    pub(super) struct Location<'a> {
        latitude: Scalar<'a>,
        longitude: Scalar<'a>,
        name: Scalar<'a>,
        address: Scalar<'a>,
    }

    /// A notice that a person has another phone number or user id.
    pub(super) struct NewAddress<'a> {
        pub(super) body: Scalar<'a>,
        pub(super) wa_id: Scalar<'a>,
        pub(super) user_id: Scalar<'a>,
        pub(super) previous_user_id: Scalar<'a>,
        pub(super) parent_user_id: Scalar<'a>,
    }

    /// A contact card.
    pub(super) struct Card<'a> {
        name: Lenient<CardName<'a>>,
        phones: Items<CardPhone<'a>>,
        origin: Scalar<'a>,
    }

    struct CardName<'a> {
        formatted_name: Scalar<'a>,
    }

    struct CardPhone<'a> {
        phone: Scalar<'a>,
        wa_id: Scalar<'a>,
    }
}

impl Media<'_> {
    pub(super) fn file(&self) -> Option<InboundMedia> {
        Some(InboundMedia {
            id: self.id.boxed()?,
            mime_type: self.mime_type.text().into(),
            file_name: self.filename.boxed(),
            sha256: digest(self.sha256.text()),
            stored: None,
        })
    }
}

impl QuickReply<'_> {
    pub(super) fn selected(&self) -> Option<Selected> {
        Some(selected(&self.payload, &self.text))
    }
}

impl Interactive<'_> {
    pub(super) fn selected(&self) -> Option<Selected> {
        let choice = self.button_reply.0.as_ref()?;
        Some(selected(&choice.id, &choice.title))
    }

    pub(super) fn text(&self) -> Option<Box<str>> {
        let form = self.nfm_reply.and_then(|form| form.response_json.boxed());
        form.or_else(|| self.body.and_then(|text| text.body.boxed()))
    }
}

impl Location<'_> {
    /// Returns the coordinates, then name and address if they are set.
    pub(super) fn lines(&self) -> Box<str> {
        let degrees = format!("{},{}", self.latitude.text(), self.longitude.text());
        let texts = [&self.name, &self.address];
        let texts = texts.into_iter().filter_map(Scalar::get);
        let lines: Vec<&str> = std::iter::once(degrees.as_str()).chain(texts).collect();
        lines.join("\n").into()
    }
}

impl Card<'_> {
    /// Returns the sender's own number, if they have shared it by Meta's button. Any other card may
    /// be that of somebody else.
    pub(super) fn own_number(&self) -> Option<Phone> {
        let first = self.phones.items().next();
        let first = first.filter(|_| self.origin.text() == "contact_request")?;
        Phone::from_digits(first.wa_id.text()).ok()
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = &str> {
        let name = self.name.0.as_ref();
        let name = name.and_then(|name| name.formatted_name.get());
        let phones = self.phones.items().filter_map(|phone| phone.phone.get());
        name.into_iter().chain(phones)
    }
}

/// Parses a SHA-256 in base64.
fn digest(text: &str) -> Option<[u8; 32]> {
    STANDARD.decode(text).ok()?.try_into().ok()
}

fn selected(id: &Scalar<'_>, title: &Scalar<'_>) -> Selected {
    Selected {
        id: id.text().into(),
        title: title.text().into(),
    }
}
