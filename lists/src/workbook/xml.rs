//! Walks through an XML part of a workbook in bounded memory.

use std::borrow::Cow;
use std::io::{BufReader, Read};
use std::str::FromStr;

use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};

use super::archive::Part;
use super::damaged;
use crate::error::ListError;

/// Maximum size of one text or tag in bytes. A cell has at most 32,767 characters, which may take
/// several bytes each.
const MAX_TEXT: u64 = 1 << 20;

/// Maximum size of the names of all open elements, which the parser keeps. Workbooks need about
/// 300 bytes.
const MAX_OPEN_BYTES: usize = 16 << 10;

fn long_text() -> ListError {
    ListError::too_large("a cell of the workbook", MAX_TEXT)
}

/// Names are without their prefix.
#[derive(Clone, Copy)]
pub(super) enum Node<'n> {
    Start(&'n str, Attributes<'n>),
    /// A text can come in several pieces.
    Text(&'n str),
    End(&'n str),
}

#[derive(Clone, Copy)]
pub(super) struct Attributes<'n>(&'n BytesStart<'n>);

/// Passes the nodes to `read`, until that returns `false`.
pub(super) fn each_node(
    part: Part<'_>,
    mut read: impl FnMut(Node<'_>) -> Result<bool, ListError>,
) -> Result<(), ListError> {
    let mut reader = Reader::from_reader(BufReader::new(part).take(MAX_TEXT));
    reader.config_mut().expand_empty_elements = true;
    let (mut buffer, mut open, mut wants_more) = (Vec::new(), 0, true);
    while wants_more {
        buffer.clear();
        reader.get_mut().set_limit(MAX_TEXT);
        let event = reader.read_event_into(&mut buffer);
        if reader.get_ref().limit() == 0 {
            return Err(long_text());
        }
        wants_more = match event.map_err(damaged)? {
            _ if open > MAX_OPEN_BYTES => return Err(damaged("its XML is nested too deeply")),
            Event::Start(tag) => {
                open += tag.name().as_ref().len() + 1;
                read(Node::Start(tag.local_name().as_ref(), Attributes(&tag)))?
            }
            Event::End(tag) => {
                open = open.saturating_sub(tag.name().as_ref().len() + 1);
                read(Node::End(tag.local_name().as_ref()))?
            }
            Event::Text(text) => read(Node::Text(&text.xml10_content()))?,
            Event::CData(text) => read(Node::Text(&text.xml10_content()))?,
            Event::GeneralRef(name) => match name.resolve_char_ref().map_err(damaged)? {
                Some(character) => read(Node::Text(character.encode_utf8(&mut [0; 4])))?,
                None => read(Node::Text(resolve_xml_entity(&name).unwrap_or_default()))?,
            },
            Event::Eof if open > 0 => return Err(damaged("its XML is cut off")),
            Event::Eof => false,
            _ => true,
        };
    }
    Ok(())
}

/// Adds a piece to a text, unless that becomes too long for any cell.
pub(super) fn append(text: &mut String, piece: &str) -> Result<(), ListError> {
    if (text.len() + piece.len()) as u64 > MAX_TEXT {
        return Err(long_text());
    }
    text.push_str(piece);
    Ok(())
}

impl<'n> Attributes<'n> {
    /// A `name` without a prefix matches any prefix.
    pub(super) fn text(self, name: &str) -> Option<Cow<'n, str>> {
        let mut all = self.0.attributes();
        let found = all.with_checks(false).map_while(Result::ok).find(|it| {
            let prefix = it.key.as_ref().strip_suffix(name);
            prefix.is_some_and(|prefix| prefix.is_empty() || prefix.ends_with(':'))
        })?;
        found.normalized_value(XmlVersion::Implicit1_0).ok()
    }

    pub(super) fn number<T: FromStr>(self, name: &str) -> Option<T> {
        self.text(name)?.parse().ok()
    }

    pub(super) fn is_true(self, name: &str) -> bool {
        matches!(self.text(name).as_deref(), Some("1" | "true"))
    }
}
