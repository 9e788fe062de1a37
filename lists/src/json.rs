//! Streaming reader for rows in JSON: one object per line, objects over several lines, or one array
//! of objects.

use zajil_model::problem;

use crate::csv::{Next, damaged};
use crate::decoder::DAMAGED;
use crate::error::ListError;
use crate::limits::MAX_ROW_BYTES;
use crate::row::{RowContent, RowError, Source};
use crate::text::Text;

mod object;

pub(crate) use object::Object;

/// Rule by which the end of an object is found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    /// Each line is one object. A damaged line does not affect the others.
    Lines,
    /// An object ends with its closing bracket.
    Brackets,
}

/// An object, or the reason why the text is not one.
#[derive(Debug)]
pub(crate) struct JsonRow {
    pub(crate) line: u64,
    pub(crate) object: Result<Object, RowError>,
}

impl JsonRow {
    /// Returns the line of the row in the original file, and its content.
    pub(crate) fn into_content(self, recipient: &str) -> (u64, Result<RowContent, RowError>) {
        let object = match self.object {
            Ok(object) => object,
            Err(error) => return (self.line, Err(error)),
        };
        let Some(Source {
            line,
            error,
            flagged,
        }) = object.source()
        else {
            return (self.line, object.into_content(recipient));
        };
        let content = error.map_or_else(|| object.into_content(recipient), Err);
        (line, content.map(|row| RowContent { flagged, ..row }))
    }
}

/// Splits text into JSON values.
#[derive(Debug)]
pub(crate) struct JsonReader {
    layout: Layout,
    in_array: bool,
    position: usize,
    depth: usize,
    in_text: bool,
    escaped: bool,
}

impl JsonReader {
    pub(crate) const fn new(layout: Layout) -> Self {
        Self {
            layout,
            in_array: false,
            position: 0,
            depth: 0,
            in_text: false,
            escaped: false,
        }
    }

    /// Reads the next value. `last` means that no more text follows.
    pub(crate) fn next(&mut self, text: &mut Text, last: bool) -> Result<Next<JsonRow>, ListError> {
        if self.position == 0 {
            self.skip_separators(text);
        }
        let end = match self.layout {
            Layout::Lines => self.end_of_line(text, last),
            Layout::Brackets => self.end_of_value(text, last),
        }?;
        let Some(end) = end else {
            return Ok(Next::Unfinished);
        };
        let value = text.rest()[..end].trim_end();
        let row = JsonRow {
            line: text.line(),
            object: if value.contains(DAMAGED) {
                Err(damaged(value))
            } else {
                Object::parse(value)
            },
        };
        text.advance(end);
        self.position = 0;
        Ok(Next::Row(row))
    }

    /// Skips spaces, blank lines, and the brackets and commas of an array.
    fn skip_separators(&mut self, text: &mut Text) {
        text.skip(|byte| byte.is_ascii_whitespace());
        if self.layout == Layout::Lines {
            return;
        }
        if !self.in_array && text.rest().starts_with('[') {
            self.in_array = true;
            text.advance(1);
        }
        text.skip(|byte| byte.is_ascii_whitespace() || byte == b',');
        if self.in_array && text.rest().starts_with(']') {
            self.in_array = false;
            text.advance(1);
            text.skip(|byte| byte.is_ascii_whitespace());
        }
    }

    fn end_of_line(&mut self, text: &Text, last: bool) -> Result<Option<usize>, ListError> {
        let bytes = text.rest().as_bytes();
        let limit = bytes.len().min(MAX_ROW_BYTES + 1);
        let line_end = memchr::memchr2(b'\n', b'\r', &bytes[self.position..limit]);
        if let Some(end) = line_end {
            return Ok(Some(self.position + end));
        }
        self.position = limit;
        self.end_of_text(text, last, limit)
    }

    fn end_of_value(&mut self, text: &Text, last: bool) -> Result<Option<usize>, ListError> {
        let bytes = text.rest().as_bytes();
        let limit = bytes.len().min(MAX_ROW_BYTES + 1);
        while self.position < limit {
            let byte = bytes[self.position];
            if self.in_text && byte == b'\n' {
                return Err(self.damage(text, "a text is not closed"));
            }
            if let Some(end) = self.step(byte) {
                return Ok(Some(end));
            }
            self.position += 1;
        }
        if last && (self.depth > 0 || self.in_text) && limit <= MAX_ROW_BYTES {
            return Err(self.damage(text, "it ends in the middle of a row"));
        }
        if last && limit == 0 && self.in_array {
            return Err(self.damage(text, "the `]` at its end is missing"));
        }
        self.end_of_text(text, last, limit)
    }

    /// Scans one byte. Returns the end of the value if this byte completes it.
    fn step(&mut self, byte: u8) -> Option<usize> {
        if self.in_text {
            self.in_text = self.escaped || byte != b'"';
            self.escaped = !self.escaped && byte == b'\\';
            return None;
        }
        match byte {
            b'"' => self.in_text = true,
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' if self.depth > 1 => self.depth -= 1,
            b'}' | b']' if self.depth == 1 || self.position == 0 => {
                self.depth = 0;
                return Some(self.position + 1);
            }
            b'}' | b']' | b',' | b'\n' if self.depth == 0 => return Some(self.position),
            _ => {}
        }
        None
    }

    fn end_of_text(
        &self,
        text: &Text,
        last: bool,
        limit: usize,
    ) -> Result<Option<usize>, ListError> {
        if limit > MAX_ROW_BYTES {
            return Err(ListError::long_row(text.line()));
        }
        Ok((last && limit > 0).then_some(limit))
    }

    fn damage(&self, text: &Text, reason: &'static str) -> ListError {
        problem::json_damaged(text.line_at(self.position), reason).into()
    }
}
