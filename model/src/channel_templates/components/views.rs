//! Typed views of one component and of one button.

use serde_json::Value;

use super::items;
use crate::id::MediaId;
use crate::message::MediaKind;

/// Member of a header that names a stored file as its example. The channel gets a handle instead.
pub(crate) const MEDIA_ID: &str = "media_id";

/// A part of a template, such as its body, or the parameters that a message gives to that part.
#[derive(Clone, Copy, Debug)]
pub struct Component<'a>(pub(super) &'a Value);

#[derive(Clone, Copy, Debug)]
pub struct Button<'a>(pub(super) &'a Value);

crate::listed_enum! {
    /// The kinds of components, in the order in which a message shows them.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum ComponentKind {
        Header => "HEADER",
        Offer => "LIMITED_TIME_OFFER",
        Body => "BODY",
        Footer => "FOOTER",
        Buttons => "BUTTONS",
        Carousel => "CAROUSEL",
        /// Only in a message: the parameters of one button.
        ButtonParameters => "BUTTON",
        /// A kind that Zajil does not know, or a component without a `type`.
        Other => "",
    }
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum ButtonKind {
        QuickReply => "QUICK_REPLY",
        Url => "URL",
        PhoneNumber => "PHONE_NUMBER",
        CopyCode => "COPY_CODE",
        Flow => "FLOW",
        /// Passes on the code of an authentication template.
        OneTimePassword => "OTP",
        Products => "MPM",
        Order => "ORDER_DETAILS",
        /// A kind that Zajil does not know, or a button without a `type`.
        Other => "",
    }
}

impl<'a> Component<'a> {
    pub fn kind(self) -> ComponentKind {
        ComponentKind::of_label(&self.type_name()).unwrap_or(ComponentKind::Other)
    }

    /// Returns the `type` in capitals, also an unknown one. Meta uses lower and upper case.
    pub fn type_name(self) -> String {
        text(&self.0["type"]).to_ascii_uppercase()
    }

    pub fn text(self) -> &'a str {
        text(&self.0["text"])
    }

    /// Returns the format of a header in capitals, such as `TEXT` or `IMAGE`.
    pub fn format(self) -> String {
        text(&self.0["format"]).to_ascii_uppercase()
    }

    /// Returns the kind of file, if this is a header that shows one.
    pub fn file_kind(self) -> Option<MediaKind> {
        match self.format().as_str() {
            _ if self.kind() != ComponentKind::Header => None,
            "IMAGE" => Some(MediaKind::Image),
            // Meta's GIFs are MP4 files.
            "VIDEO" | "GIF" => Some(MediaKind::Video),
            "DOCUMENT" => Some(MediaKind::Document),
            _ => None,
        }
    }

    /// Returns the stored file that is the example of a header.
    pub fn media_id(self) -> Option<MediaId> {
        MediaId::new(number(&self.0[MEDIA_ID])?)
    }

    /// Whether a header has an example file that Meta already has.
    pub fn has_file_handle(self) -> bool {
        self.0["example"]["header_handle"].is_array()
    }

    pub fn buttons(self) -> impl Iterator<Item = Button<'a>> {
        items(&self.0["buttons"]).map(Button)
    }

    /// Returns the components of each card of a carousel.
    pub fn cards(self) -> impl Iterator<Item = Vec<Self>> {
        items(&self.0["cards"]).map(|card| items(&card["components"]).map(Self).collect())
    }

    /// Returns the name and the text of each parameter that a message gives. Parameters without a
    /// name are numbered from 1. The text of an amount or a date is its `fallback_value`.
    pub fn parameters(self) -> impl Iterator<Item = (String, &'a str)> {
        items(&self.0["parameters"])
            .zip(1_usize..)
            .map(|(parameter, position)| {
                let name = parameter["parameter_name"].as_str();
                let name = name.map_or_else(|| position.to_string(), str::to_owned);
                let value = match text(&parameter["type"]).to_ascii_lowercase().as_str() {
                    kind @ ("currency" | "date_time") => &parameter[kind]["fallback_value"],
                    _ => &parameter["text"],
                };
                (name, text(value))
            })
    }

    /// Whether the component has no other members than those that are named.
    pub fn has_only(self, names: &[&str]) -> bool {
        has_only(self.0, names)
    }

    /// Whether there is a `text` at all, even an empty or invalid one.
    pub(crate) fn has_text(self) -> bool {
        !self.0["text"].is_null()
    }

    /// Returns the position of the button to which the parameters of a message belong.
    pub(crate) fn button_index(self) -> Option<u64> {
        number(&self.0["index"])
    }

    pub(crate) fn offer_text(self) -> &'a str {
        text(&self.0["limited_time_offer"]["text"])
    }

    /// Whether each message must state when the offer ends.
    pub(crate) fn offer_expires(self) -> bool {
        self.0["limited_time_offer"]["has_expiration"] == true
    }
}

impl<'a> Button<'a> {
    pub fn kind(self) -> ButtonKind {
        ButtonKind::of_label(&self.type_name()).unwrap_or(ButtonKind::Other)
    }

    /// Returns the `type` in capitals, also an unknown one.
    pub fn type_name(self) -> String {
        text(&self.0["type"]).to_ascii_uppercase()
    }

    /// Returns the label.
    pub fn text(self) -> &'a str {
        text(&self.0["text"])
    }

    pub fn url(self) -> &'a str {
        text(&self.0["url"])
    }

    pub fn phone_number(self) -> &'a str {
        text(&self.0["phone_number"])
    }

    /// Whether the button has no other members than those that are named.
    pub fn has_only(self, names: &[&str]) -> bool {
        has_only(self.0, names)
    }

    /// Returns the example, whose form depends on the kind of button. It is `null` if there is
    /// none.
    pub(crate) fn example(self) -> &'a Value {
        &self.0["example"]
    }
}

fn has_only(object: &Value, names: &[&str]) -> bool {
    let mut members = object.as_object().into_iter().flatten();
    members.all(|(name, value)| value.is_null() || names.contains(&name.as_str()))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Meta accepts a number also as a string.
pub(super) fn number(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}
