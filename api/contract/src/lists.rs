//! Results of uploaded lists, for batches, contacts and opt-outs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};
pub use zajil_model::contacts::column::{Condition, DateOrder, Operator, is_language, value_key};
use zajil_model::contacts::column::{CountedColumn, Uncompared};
use zajil_model::problem::Problem;

use crate::causes::Cause;
use crate::contacts::ImportedContacts;
use crate::json::JsonValue;
use crate::validate::field;
use crate::validate::typed::FromValue;
use crate::validate::values::{Text, Whole, choice};
use crate::words;

/// Maximum number of conditions in `only`. Each is compared with every row.
const MAX_CONDITIONS: usize = 50;

/// Maximum length of a condition in characters: the question of a form, and a long answer.
const MAX_CONDITION: usize = 2_000;

/// Values of `hidden_rows`, and whether they include such rows.
pub const HIDDEN_ROWS: &[(&str, IncludesHiddenRows)] = &[
    ("skip", IncludesHiddenRows(false)),
    ("include", IncludesHiddenRows(true)),
];

/// Progress of a campaign after an upload. The counts include earlier uploads.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct UploadResult {
    /// Rows processed so far. Use this value as `from_row` to resume an upload.
    pub rows_received: u64,
    /// Rows that became messages, without those that a later no of their person has skipped.
    pub taken: u64,
    /// Rows that were skipped because their recipient has an earlier row.
    pub duplicates: u64,
    /// Rows whose recipient the campaign excludes.
    #[serde(default)]
    pub excluded: u64,
    /// Rows whose recipient opted out, has not consented, or is not in the filter.
    pub suppressed: u64,
    /// Those of `suppressed` that do not meet `only`. That is no opt-out.
    #[serde(default)]
    pub not_in_filter: u64,
    /// Those of `suppressed` that lack consent by a column of the list or of their contact.
    #[serde(default)]
    pub no_consent: u64,
    /// Rows that were refused because of errors.
    pub refused: u64,
    /// Hidden or filtered rows that this upload left out. They are not among `rows_received`.
    #[schema(required = false)]
    pub hidden: u64,
    /// Rows of this upload that a column of consent or `only` left out, and other rows of the
    /// people who said no. They are among `suppressed`.
    #[serde(default)]
    pub left_out: u64,
    /// Columns that were read as consent.
    #[serde(default)]
    pub consent_columns: Vec<String>,
    /// The cells that `only` could not compare, by column. Their rows are not in the filter.
    #[serde(default)]
    pub uncompared: Vec<UncomparedCells>,
    /// Rows of this upload in which a placeholder gets an empty value, by column.
    #[schema(required = false)]
    pub empty_values: BTreeMap<String, u64>,
    /// The first rows that this upload refused, at most 100.
    pub first_refusals: Vec<RefusedRowBody>,
    /// All rows that this upload refused, counted by their cause. The most frequent comes first.
    #[serde(default)]
    pub refusals: Vec<EqualRefusals>,
}

/// The filled cells of a column that are not the date or number which `only` asks for.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct UncomparedCells {
    /// Name of the column.
    pub column: String,
    /// Number of such cells.
    pub cells: u64,
    /// The first different ones, at most 5.
    pub examples: Vec<String>,
}

impl From<&Uncompared> for UncomparedCells {
    fn from(found: &Uncompared) -> Self {
        Self {
            column: found.column.clone(),
            cells: found.cells,
            examples: found.examples.clone(),
        }
    }
}

/// The values of a column, from which you can build `only`.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ColumnSummary {
    /// Name of the column.
    pub column: String,
    /// Its first different values, at most 200. The most frequent comes first.
    pub values: Vec<ValueCount>,
    /// Rows in which the cell is empty or missing.
    pub empty: u64,
    /// Whether the column has further values.
    pub has_more: bool,
}

/// A value of a column, and how often it occurs.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ValueCount {
    /// The text of the cells, or one of their tags. A date has no time.
    pub value: String,
    /// Rows that a condition with `=` and this value selects.
    pub rows: u64,
}

impl From<CountedColumn> for ColumnSummary {
    fn from(counted: CountedColumn) -> Self {
        let values = counted.values.into_iter();
        Self {
            column: counted.name,
            values: values
                .map(|(value, rows)| ValueCount { value, rows })
                .collect(),
            empty: counted.empty,
            has_more: counted.has_more,
        }
    }
}

/// A row that was refused.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = RefusedRow)]
pub struct RefusedRowBody {
    /// Number of the row, from 0.
    pub row: u64,
    /// Line of the list on which the row begins, from 1. In a workbook, the row of the worksheet.
    pub line: Option<u64>,
    /// Error messages by field.
    pub errors: BTreeMap<String, Vec<String>>,
    /// The same errors with codes.
    #[serde(default)]
    pub causes: Vec<Cause>,
    /// The cell with the phone number.
    pub recipient: Option<String>,
}

/// Refused rows whose first error has the same code and field.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct EqualRefusals {
    /// Number of the rows with this error.
    pub rows: u64,
    /// The first of them.
    pub first: RefusedRowBody,
    /// The cause under which the rows are counted. The first row may have further ones.
    pub cause: Option<Cause>,
}

/// Result of an import.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Imported {
    /// Rows of the list.
    pub rows: u64,
    /// Rows that added an entry.
    pub added: u64,
    /// Rows whose entry existed already.
    pub existing: u64,
    /// Only in an import of contacts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contacts: Option<ImportedContacts>,
    /// Rows that were refused because of errors.
    pub refused: u64,
    /// Hidden or filtered rows that were left out. They are not among `rows`.
    #[schema(required = false)]
    pub hidden: u64,
    /// Rows that `only` or a column of consent left out: contacts without consent, or opt-outs with
    /// it.
    #[serde(default)]
    pub left_out: u64,
    /// Columns that were read as consent.
    #[serde(default)]
    pub consent_columns: Vec<String>,
    /// Columns for which the import has no use, at most 200.
    #[serde(default)]
    pub ignored_columns: Vec<String>,
    /// The first refused rows, at most 100.
    pub first_refusals: Vec<RefusedRowBody>,
    /// With status 202: the numbers and nodes that have not confirmed the import yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
}

/// The name of a column or a worksheet.
pub type ListName = Text<1, 255>;

/// The number of a row, from 0.
pub type RowNumber = Whole<u64, 0, { i64::MAX }>;

/// The parameter `hidden_rows`: whether the hidden and filtered rows of a workbook are read.
#[derive(Clone, Copy, Debug)]
pub struct IncludesHiddenRows(pub bool);

choice!(IncludesHiddenRows, "HiddenRows", HIDDEN_ROWS);
choice!(DateOrder, "DateOrder", words::DateOrder::CHOICES);

/// The field or parameter `only`: texts such as `City=Jeddah` and `Total>=500`.
#[derive(Clone, Debug, Default)]
pub struct Conditions(pub Vec<Condition>);

impl FromValue for Conditions {
    const IS_LIST: bool = true;

    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let read = |item| Condition::parse(&field::text(1, MAX_CONDITION)(item)?);
        field::list_of(value, MAX_CONDITIONS, read).map(Self)
    }

    fn value_schema() -> RefOr<Schema> {
        Vec::<String>::schema()
    }
}
