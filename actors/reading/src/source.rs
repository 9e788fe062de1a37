//! The rows that are read. Refused ones keep their original text, so that users can correct and upload
//! them again.

use serde::{Deserialize, Serialize};
use zajil_model::batch::LeftOut;
use zajil_model::batch::audience::SourceKind;
use zajil_model::id::MessageId;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;

/// Maximum size of a stored refused row, including the names of its columns. Up to 1,000 uploaded
/// rows are stored with one append. If all are refused, they take 4 MiB, a quarter of the limit of
/// an append.
const MAX_REFUSED_ROW_BYTES: usize = 4 * 1_024;

const RECIPIENT: &str = "recipient";
const CONTENT: &str = "content";

/// Replaces the recipient of a refused row if the row's own text is too long to be stored.
const LONG_ROW: &str = "text too long: copy this row from your list";

/// An uploaded row that could be parsed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewRow {
    pub recipient: Address,
    /// Values of the placeholders.
    pub variables: Vec<(String, String)>,
    /// Text that replaces the text of the batch. Its placeholders are not filled.
    pub content: Option<String>,
    /// The client's reference for the message.
    pub client_ref: Option<String>,
}

/// Why a row is refused. Each problem has its field.
pub type RowErrors = Vec<Problem>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UploadRow {
    pub row: Result<NewRow, RowErrors>,
    pub source: RowSource,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowSource {
    /// Line of the list on which the row begins, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
    /// Fields that every row can have, such as `recipient` and `content`. Empty for valid rows,
    /// which have their values in [`NewRow`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<(String, String)>,
    /// Other cells by column name. A column may have the same name as a field.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cells: Vec<(String, String)>,
    /// Why the row is left out, whatever the other rows are, and its recipient if that is valid.
    /// Such a row has no [`NewRow`], but is not refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<(LeftOut, Option<Address>)>,
    /// The person for whom the row says no, and to what. That need not cover this batch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub says_no: Option<(Address, OptOutScope)>,
    /// In a row of an audience or of a kept list: when its original was stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin_at: Option<Timestamp>,
    /// In a row of a retry or a follow-up: the row of the first batch that it sends again. Only one
    /// of all the copies of that row may reach the person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy_of: Option<MessageId>,
    /// In a row of an audience: the kind of its source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied_from: Option<SourceKind>,
}

pub fn fault(field: &str, problem: Problem) -> RowErrors {
    vec![problem.at(field)]
}

impl From<Result<NewRow, RowErrors>> for UploadRow {
    fn from(row: Result<NewRow, RowErrors>) -> Self {
        Self {
            row,
            source: RowSource::default(),
        }
    }
}

impl UploadRow {
    /// Stands for a contact that is not in the filter. It is counted, but nothing of it is stored.
    pub fn blank() -> Self {
        let source = RowSource {
            left_out: Some((LeftOut::NotInFilter, None)),
            copied_from: Some(SourceKind::Group),
            ..RowSource::default()
        };
        Self {
            row: Err(RowErrors::new()),
            source,
        }
    }
}

impl RowSource {
    pub const fn is_from_audience(&self) -> bool {
        self.copied_from.is_some() || self.copy_of.is_some()
    }

    pub const fn is_from_group(&self) -> bool {
        matches!(self.copied_from, Some(SourceKind::Group)) && self.copy_of.is_none()
    }

    pub const fn is_blank(&self) -> bool {
        self.is_from_group() && matches!(self.left_out, Some((_, None)))
    }

    /// Adds the cells of a row that could be parsed, but is refused.
    pub fn with_cells_of(mut self, row: &NewRow) -> Self {
        let fields = [
            (RECIPIENT, Some(row.recipient.to_string())),
            (CONTENT, row.content.clone()),
            ("client_ref", row.client_ref.clone()),
        ];
        let fields = fields.into_iter();
        let fields = fields.filter_map(|(name, text)| Some((name.to_owned(), text?)));
        self.fields = fields.collect();
        self.cells.clone_from(&row.variables);
        self
    }

    /// Removes cells that exceed the limit for storage.
    pub fn bounded(mut self) -> Self {
        self.says_no = None;
        let has_content = |source: &Self| source.fields.iter().any(|(name, _)| name == CONTENT);
        let had_content = has_content(&self);
        let mut room = MAX_REFUSED_ROW_BYTES;
        let mut fits = |(name, text): &(String, String)| {
            let bytes = name.len() + text.len();
            let fits = bytes <= room;
            room -= if fits { bytes } else { 0 };
            fits
        };
        self.fields.retain(&mut fits);
        self.cells.retain(&mut fits);
        if had_content && !has_content(&self) {
            // Without its own text, the row would get the text of the batch when it is uploaded
            // again. Replace the recipient, so that the upload refuses the row.
            self.fields.retain(|(name, _)| name != RECIPIENT);
            self.fields
                .push((RECIPIENT.to_owned(), LONG_ROW.to_owned()));
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cell(name: &str, length: usize) -> (String, String) {
        (name.to_owned(), "x".repeat(length))
    }

    #[test]
    fn row_without_its_own_text_keeps_no_recipient() {
        let source = RowSource {
            fields: vec![cell(RECIPIENT, 12), cell(CONTENT, MAX_REFUSED_ROW_BYTES)],
            ..RowSource::default()
        };

        let kept = source.bounded().fields;

        assert_eq!(kept, [(RECIPIENT.to_owned(), LONG_ROW.to_owned())]);
    }

    #[test]
    fn cells_past_the_limit_are_not_stored() {
        let source = RowSource {
            line: Some(3),
            cells: vec![
                cell("a", 10),
                cell("b", MAX_REFUSED_ROW_BYTES),
                cell("c", 10),
            ],
            ..RowSource::default()
        };

        let names: Vec<_> = source
            .bounded()
            .cells
            .into_iter()
            .map(|(name, _)| name)
            .collect();

        assert_eq!(names, ["a", "c"]);
    }
}
