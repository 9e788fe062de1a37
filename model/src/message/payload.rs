//! Message payloads: text, poll, list, reaction, template, buttons, location, contacts, media,
//! and changes of sent messages.
//!
//! Lengths are in Unicode scalar values. The module `limits` checks them.

use serde::{Deserialize, Serialize};

use super::{MediaFile, MediaMessage, MessageText, RawContent, RawMessage};
use crate::message::wa_id::WaId;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Payload {
    /// 1 to 4,096 characters.
    Text(MessageText),
    Poll(Box<Poll>),
    List(Box<List>),
    Reaction(Box<Reaction>),
    Template(Box<TemplateMessage>),
    /// Text with reply buttons.
    Buttons(Box<Buttons>),
    /// Text with a button that opens a web page.
    Link(Box<LinkButton>),
    Location(Box<Location>),
    Contacts(Vec<ContactCard>),
    Media(Box<MediaMessage>),
    Edit(Box<Edit>),
    /// Deletes a sent message for everyone.
    Delete(Box<WaId>),
    /// A text whose first link gets a preview.
    TextWithPreview(MessageText),
    /// Never a template or a reaction, which have rules of their own.
    Raw(Box<RawMessage>),
}

impl Payload {
    /// Value in the API and in metrics.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Text(_) | Self::TextWithPreview(_) => "text",
            Self::Poll(_) => "poll",
            Self::List(_) => "list",
            Self::Reaction(_) => "reaction",
            Self::Template(_) => "template",
            Self::Buttons(_) => "buttons",
            Self::Link(_) => "link_button",
            Self::Location(_) => "location",
            Self::Contacts(_) => "contacts",
            Self::Media(media) => media.kind.label(),
            Self::Edit(_) => "edit",
            Self::Delete(_) => "delete",
            Self::Raw(raw) => raw.kind(),
        }
    }

    /// Returns the text that represents the message in lists.
    pub fn headline(&self) -> &str {
        match self {
            Self::Text(text) | Self::TextWithPreview(text) => text,
            Self::Poll(poll) => &poll.question,
            Self::List(list) => &list.title,
            Self::Reaction(reaction) => &reaction.emoji,
            Self::Template(template) => &template.name,
            Self::Buttons(buttons) => &buttons.body,
            Self::Link(link) => &link.body,
            Self::Location(location) => location.name.as_deref().unwrap_or_default(),
            Self::Contacts(cards) => cards.first().map_or("", |card| &card.name),
            Self::Media(media) => media.headline(),
            Self::Edit(edit) => &edit.text,
            Self::Delete(_) => "",
            Self::Raw(raw) => raw.known.headline(),
        }
    }

    pub fn raw(&self) -> Option<&RawContent> {
        match self {
            Self::Raw(raw) => Some(&raw.content),
            Self::Template(template) => template.raw.as_deref(),
            _ => None,
        }
    }

    /// Returns the stored files that the channel needs before it can take the message.
    pub fn files(&self) -> impl Iterator<Item = &MediaFile> {
        let own = match self {
            Self::Media(media) => Some(&*media.file),
            Self::Template(template) => template.header.as_ref().map(|header| &*header.file),
            _ => None,
        };
        let named = self.raw().into_iter().flat_map(|raw| &raw.files);
        own.into_iter().chain(named.map(|named| &*named.file))
    }

    /// Raw content is removed as a whole, because a name may be anywhere in it.
    pub fn remove_file_name(&mut self) {
        match self {
            Self::Media(media) => media.file_name = None,
            Self::Template(template) => {
                if let Some(header) = &mut template.header {
                    header.file_name = None;
                }
                if let Some(raw) = &mut template.raw {
                    raw.json = "null".into();
                    template.components = None;
                }
            }
            Self::Raw(raw) => {
                raw.content.json = "null".into();
                raw.known.remove_file_name();
            }
            _ => {}
        }
    }

    /// Returns the approximate size in bytes, in memory and encoded.
    pub fn size_bytes(&self) -> usize {
        /// Upper estimate for a row of a list with its overhead, and for the short texts of other
        /// kinds. An option of a poll needs a quarter of this size.
        const PART: usize = 1_536;
        match self {
            Self::Text(text) | Self::TextWithPreview(text) => text.len(),
            Self::Poll(poll) => poll.question.len() + poll.options.len() * PART / 4,
            Self::List(list) => {
                let rows: usize = list.sections.iter().map(|section| section.rows.len()).sum();
                list.title.len() + list.description.len() + rows * PART
            }
            Self::Reaction(_) | Self::Location(_) | Self::Delete(_) => PART,
            Self::Edit(edit) => edit.text.len(),
            Self::Template(template) => {
                let components = template.components.as_ref().map_or(0, |json| json.len());
                let header = template.header.as_deref();
                let raw = template.raw.as_deref().map_or(0, RawContent::size_bytes);
                template.name.len() + components + raw + header.map_or(0, MediaMessage::size_bytes)
            }
            Self::Buttons(buttons) => buttons.body.len() + PART,
            Self::Link(link) => link.body.len() + link.url.len() + PART,
            Self::Contacts(cards) => cards.len() * PART,
            Self::Media(media) => media.size_bytes(),
            Self::Raw(raw) => raw.content.size_bytes() + raw.known.size_bytes(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Poll {
    /// 1 to 255 characters.
    pub question: String,
    /// 2 to 12 distinct texts of 1 to 100 characters.
    pub options: Vec<String>,
    /// How many options a person may choose; 0 means any number.
    pub selectable_count: u8,
}

/// The new text of a sent message.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Edit {
    pub target: WaId,
    pub text: String,
}

/// A menu of rows in sections.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct List {
    /// 1 to 255 characters.
    pub title: String,
    /// 1 to 1,024 characters.
    pub description: String,
    /// 1 to 20 characters.
    pub button_text: String,
    /// At most 60 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub footer_text: Option<String>,
    pub sections: Vec<Section>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Section {
    pub title: String,
    pub rows: Vec<ListRow>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ListRow {
    pub title: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// Returned when a person chooses this row. Unique in the list.
    #[serde(rename = "rowId")]
    pub row_id: String,
}

/// An emoji on an earlier message, or its removal.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Reaction {
    /// The message that gets the reaction.
    pub key: MessageKey,
    /// One grapheme of at most 10 characters. An empty text removes the reaction.
    pub emoji: String,
}

/// WhatsApp's reference to a message.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageKey {
    /// The chat: `DIGITS@s.whatsapp.net`, a hidden id or a group.
    #[serde(rename = "remoteJid")]
    pub remote_jid: String,
    /// Whether the instance (the WhatsApp number of the account) sent the message.
    #[serde(rename = "fromMe")]
    pub from_me: bool,
    pub id: String,
}

/// A message from a template that the channel (the messaging service) approved.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TemplateMessage {
    pub name: Box<str>,
    /// For example `ar` or `en_US`.
    pub language: Box<str>,
    /// Parameters as a JSON array in the format of the channel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub components: Option<Box<str>>,
    /// Stored file that fills the header. `components` then has no header.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub header: Option<Box<MediaMessage>>,
    /// Sent in place of the other fields, if they cannot express it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub raw: Option<Box<RawContent>>,
}

/// Text with reply buttons.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Buttons {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    pub body: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub footer: Option<String>,
    pub buttons: Vec<Button>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Button {
    /// Returned with the reply. Unique in the message.
    pub id: String,
    pub title: String,
}

/// Text with a button that opens a web page.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LinkButton {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    pub body: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub footer: Option<String>,
    pub label: String,
    pub url: String,
}

/// A place on the map. Degrees are stored as integers in units of 1e-7 (about a centimetre),
/// because integers compare exactly.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Location {
    /// Degrees north.
    pub latitude_e7: i32,
    /// Degrees east.
    pub longitude_e7: i32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
}

/// An address book entry that is sent as a message.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ContactCard {
    pub name: String,
    /// In E.164.
    pub phone_numbers: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organization: Option<String>,
}
