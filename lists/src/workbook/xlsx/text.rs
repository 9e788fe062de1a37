//! Collects the value of a cell, or a shared text, from its pieces in an .xlsx workbook.

use std::borrow::Cow;

use crate::error::ListError;
use crate::workbook::xml::{Node, append};

#[derive(Debug, Default)]
pub(super) struct CellText {
    text: String,
    /// Whether there was an element for the value, even an empty one.
    pub(super) is_present: bool,
    in_value: bool,
    in_pronunciation: bool,
}

impl CellText {
    pub(super) fn clear(&mut self) {
        self.text.clear();
        self.is_present = false;
    }

    pub(super) fn read(&mut self, node: Node<'_>) -> Result<(), ListError> {
        match node {
            // Some exporters write a text in both ways.
            Node::Start("is", _) => self.clear(),
            Node::Start("t" | "v", _) => (self.in_value, self.is_present) = (true, true),
            Node::End("t" | "v") => self.in_value = false,
            Node::Start("rPh", _) => self.in_pronunciation = true,
            Node::End("rPh") => self.in_pronunciation = false,
            Node::Text(piece) if self.in_value && !self.in_pronunciation => {
                append(&mut self.text, piece)?
            }
            _ => {}
        }
        Ok(())
    }

    /// Excel writes characters that XML does not keep like `_x000D_`.
    pub(super) fn unescaped(&self) -> Cow<'_, str> {
        if !self.text.contains('_') {
            return Cow::Borrowed(&self.text);
        }
        let (mut text, mut rest) = (String::new(), self.text.as_str());
        while let Some((before, behind)) = rest.split_once('_') {
            let (character, behind) = escape(behind).unwrap_or(('_', behind));
            text.push_str(before);
            text.push(character);
            rest = behind;
        }
        Cow::Owned(text + rest)
    }
}

/// Reads `x000D_`, and also returns the text behind it.
fn escape(text: &str) -> Option<(char, &str)> {
    let (code, rest) = text.strip_prefix('x')?.split_at_checked(4)?;
    char::from_u32(u32::from_str_radix(code, 16).ok()?).zip(rest.strip_prefix('_'))
}
