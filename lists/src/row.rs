//! Rows of a recipient list, and the JSON lines in which the command line uploads them.

use std::io::{self, Write};

use serde::ser::{SerializeMap, Serializer};
use serde::{Deserialize, Serialize};
use zajil_model::problem::Problem;

use crate::decoder::DAMAGED;

/// A row of a list. The header, blank lines and lines of empty cells are not rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// Number of the row, from 0. An interrupted upload resumes at this number.
    pub number: u64,
    /// Line of the file on which the row begins, from 1. In a workbook, the row of the worksheet.
    pub line: u64,
    /// Content of the row, or the reason why it cannot be read.
    pub content: Result<RowContent, RowError>,
}

/// Texts of a row as they are in the list. The caller has to check whether the recipient is a phone
/// number.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowContent {
    /// Text of the column with the phone number. Empty if the row has none.
    pub recipient: String,
    /// Values by column name, in the order of the columns. If several columns have the same name,
    /// the name is repeated.
    pub variables: Vec<(String, String)>,
    /// Message text for this row only. Can be set in JSON rows, and in a corrected `refused.csv`.
    pub content: Option<String>,
    /// Reference that the sender chose: the member or column `client_ref`.
    pub client_ref: Option<String>,
    /// Requested send time. Can be set in the same lists as `content`. The caller must apply or
    /// refuse it, because otherwise the message would be sent immediately.
    pub send_at: Option<String>,
    /// Cells for which the caller may have to refuse the row.
    pub flagged: FlaggedCells,
}

impl RowContent {
    fn size_bytes(&self) -> usize {
        let fields = [&self.content, &self.client_ref, &self.send_at];
        let fields = fields
            .into_iter()
            .flatten()
            .chain(&self.flagged.instructions)
            .map(String::len);
        let variables = self.variables.iter().chain(&self.flagged.faulty);
        let variables = variables.map(|(name, text)| name.len() + text.len());
        self.recipient.len() + fields.chain(variables).sum::<usize>()
    }
}

/// Cells of a table that are wrong or not, depending on the placeholders of the message.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FlaggedCells {
    /// Texts that stand for a [`CellFault`](crate::CellFault), by column. They are not among the
    /// variables, and refuse the row if a placeholder uses them.
    pub faulty: Vec<(String, String)>,
    /// Columns such as `send_at` in which the row has a value. They are variables, and refuse the
    /// row unless a placeholder uses them: the sender expects an effect that they do not have.
    pub instructions: Vec<String>,
}

impl FlaggedCells {
    const fn is_empty(&self) -> bool {
        self.faulty.is_empty() && self.instructions.is_empty()
    }
}

/// Reason why a row cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("{problem}")]
pub struct RowError {
    /// A phrase that says what is wrong and how to correct it. Its field is the name of a column
    /// or a member, or `row`.
    pub problem: Problem,
    /// Text of the row in the file, to be shown with the error.
    pub text: String,
    /// What the row may mean. Nothing may be sent for these guesses, but a no in them still counts.
    pub readings: Vec<RowContent>,
}

impl RowError {
    pub fn new(field: &str, problem: Problem) -> Self {
        Self {
            problem: problem.at(field),
            text: String::new(),
            readings: Vec::new(),
        }
    }

    pub(crate) fn with_text(mut self, text: &str) -> Self {
        self.text = text.trim_end().replace(DAMAGED, "\u{FFFD}");
        self
    }
}

/// Name of the JSON member that contains the [`Source`]. The name is long, so that no other list
/// has a column with this name.
pub(crate) const SOURCE_MEMBER: &str = "zajil_source";

/// Origin of a row that was read from another file: its line there, and its error if it could not
/// be read.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Source {
    pub(crate) line: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) error: Option<RowError>,
    #[serde(default, skip_serializing_if = "FlaggedCells::is_empty")]
    pub(crate) flagged: FlaggedCells,
}

impl Row {
    /// Returns the size of the texts of the row in bytes, including the names of its columns.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        match &self.content {
            Ok(row) => row.size_bytes(),
            Err(error) => {
                let field = error.problem.field().unwrap_or_default();
                let readings: usize = error.readings.iter().map(RowContent::size_bytes).sum();
                readings + field.len() + error.problem.to_string().len() + error.text.len()
            }
        }
    }

    /// Writes the row as one line of JSON. [`ListReader`](crate::ListReader) reads the same row
    /// from this line, including its error. So the client and the node count the same rows.
    ///
    /// # Errors
    ///
    /// Returns the error of `out`.
    pub fn write_json_line(&self, out: &mut impl Write) -> io::Result<()> {
        serde_json::to_writer(&mut *out, self)?;
        out.write_all(b"\n")
    }
}

impl Serialize for Row {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut members = serializer.serialize_map(None)?;
        if let Ok(content) = &self.content {
            members.serialize_entry("recipient", &content.recipient)?;
            members.serialize_entry("variables", &Variables(&content.variables))?;
            let others = [
                ("content", &content.content),
                ("client_ref", &content.client_ref),
                ("send_at", &content.send_at),
            ];
            for (name, text) in others {
                if let Some(text) = text {
                    members.serialize_entry(name, text)?;
                }
            }
        }
        let source = Source {
            line: self.line,
            error: self.content.as_ref().err().cloned(),
            flagged: self
                .content
                .as_ref()
                .map_or_default(|row| row.flagged.clone()),
        };
        members.serialize_entry(SOURCE_MEMBER, &source)?;
        members.end()
    }
}

/// Variables as a JSON object that may have several members with the same name. A map would drop
/// them.
struct Variables<'r>(&'r [(String, String)]);

impl Serialize for Variables<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}
