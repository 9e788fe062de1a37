//! Converts rows of an uploaded list to rows of a batch. An invalid row does not affect the others.

use std::collections::BTreeMap;
use std::sync::Arc;

use zajil_actors_limits::opt_outs::SuppressionSet;
use zajil_lists::limits::MAX_COLUMNS;
use zajil_lists::{
    CellFault, FIELD_COLUMNS, ListError, Row, RowContent, is_time_of_sending, quoted,
};
use zajil_model::batch::BatchText;
use zajil_model::contacts::column::consent::{AskedColumns, Wanted};
use zajil_model::contacts::column::{ConsentColumn, Filter};
use zajil_model::message::template::ColumnUse;
use zajil_model::people::address::{Address, written};
use zajil_model::people::phone::{Country, Phone};
use zajil_model::problem::{self, Problem};
use zajil_model::reports::link_token::{self, PLACEHOLDER};
use zajil_model::time::Timestamp;

use crate::columns::{Columns, note_name};
use crate::tally::Tally;
use crate::{NewRow, RowErrors, RowSource, UploadRow, Wording, recipient};

mod consent;
mod copies;

pub use consent::ImportedConsent;

/// Column for the text of a refused row that cannot be split into cells.
const WHOLE_ROW: &str = "unreadable_row";

/// Number of columns with calling codes that are compared. Exports have two or three, and each
/// takes microseconds in every row.
const MAX_CODE_COLUMNS: usize = 8;

/// Number of faulty cells that a refused row names. Its errors are stored, and are much longer than
/// the cells.
const MAX_FAULTY_CELLS: usize = 3;

/// When a kept list was uploaded, and who has been erased since.
#[derive(Debug)]
pub struct ListOrigin {
    pub at: Timestamp,
    pub opt_outs: Arc<SuppressionSet>,
}

/// Reads the rows of one list.
#[derive(Debug, Default)]
pub struct RowReader {
    /// For phone numbers without a calling code.
    country: Option<Country>,
    /// `None` in an import, which sends no messages.
    wording: Option<Wording>,
    pub columns: Columns,
    pub only: Filter,
    /// Whether the columns of contacts have been adopted.
    has_contacts: bool,
    /// Only in an import of contacts.
    pub imported: Option<ImportedConsent>,
    /// A column that may name the countries of numbers which were read as those of `country`.
    ignored_countries: Option<String>,
    /// The first recipient whose digits are also a mobile number abroad, and that number.
    two_readings: Option<(Phone, Phone)>,
    /// Columns from which a calling code was taken.
    pub code_columns: Vec<String>,
    pub tally: Tally,
    /// `None` for a list that comes with its request.
    pub origin: Option<ListOrigin>,
    /// Number of rows in which a placeholder gets no text, by column.
    pub empty_values: BTreeMap<String, u64>,
    /// The first variable or column whose value would be sent with the placeholder of the token.
    token_in_value: Option<String>,
}

impl RowReader {
    pub fn new(country: Option<Country>, only: Filter) -> Self {
        Self {
            country,
            only,
            ..Self::default()
        }
    }

    pub fn for_batch(country: Option<Country>, text: &BatchText) -> Self {
        let (mut reader, wording) = (Self::new(country, text.filter()), Wording::parse(text));
        let variables = text.variables.iter().map(|(name, _)| name.as_str());
        let variables = Vec::from_iter(variables.chain([PLACEHOLDER]));
        reader.columns.unfilled = wording.defaults_without_column(&variables);
        for (name, value) in &text.variables {
            if link_token::is_named_in(value) && wording.names(name) {
                reader.token_in_value.get_or_insert_with(|| name.clone());
            }
        }
        reader.wording = Some(wording);
        reader.tally.wanted = Wanted::for_purpose(text.purpose());
        reader
    }

    /// Takes over what the account's imports have asked about. Call it before the first row.
    pub fn remember(&mut self, asked: AskedColumns) {
        self.columns.declared.clone_from(&asked);
        self.tally.survey.asked = asked;
    }

    pub fn read(&mut self, row: Row) -> UploadRow {
        let mut source = RowSource {
            line: Some(row.line),
            origin_at: self.origin.as_ref().map(|origin| origin.at),
            ..RowSource::default()
        };
        let row = match row.content {
            Ok(mut content) => match self.check(&content, &mut source) {
                Ok(recipient) => {
                    self.count_empty_values(&content);
                    self.note_token_in_value(&content);
                    self.keep_faulty_consent(&mut content);
                    Ok(new_row(recipient, content))
                }
                Err(errors) => {
                    (source.fields, source.cells) = cells(content);
                    Err(errors)
                }
            },
            Err(error) => {
                let mut errors = vec![error.problem.into_sentence()];
                errors.extend(self.obey_unreadable(&error.readings, &mut source));
                source.cells = vec![(WHOLE_ROW.to_owned(), error.text)];
                Err(errors)
            }
        };
        UploadRow { row, source }
    }

    /// Fails if `only` names a column that none of the rows so far has. Call it before the first
    /// rows are stored: with a misspelt name, a condition on empty cells would take everybody.
    /// Also fails at a date that needs `date_order`.
    pub fn check_only(&self) -> Result<(), Problem> {
        match self.only.missing_column().filter(|_| self.columns.has_rows) {
            Some(name) => {
                let unknown = self
                    .columns
                    .listed_after(problem::condition_column_unknown(name));
                Err(unknown.in_field("only"))
            }
            None => self.only.check(),
        }
    }

    pub fn warnings(&self) -> impl Iterator<Item = Problem> {
        let countries = self
            .ignored_countries
            .iter()
            .zip(self.country)
            .map(|(column, country)| problem::country_column_ignored(country, column));
        let empty = self.empty_values.iter();
        let abroad = self
            .two_readings
            .map(|(taken, other)| problem::numbers_also_abroad(taken, other));
        countries
            .chain(empty.map(|(column, rows)| problem::empty_cells(column, rows)))
            .chain(abroad)
            .chain(self.token_in_value.iter().map(problem::token_in_value))
            .chain(self.tally.warnings())
            .chain(self.only.warnings())
            .chain(self.unmatched_names())
    }

    /// Warns of the conditions and the placeholders that fit no row.
    fn unmatched_names(&self) -> Vec<Problem> {
        if !self.columns.has_rows {
            return Vec::new();
        }
        let mut warnings = self
            .only
            .unmet_conditions(&|name| quoted(self.tally.survey.values_of(name)));
        let unfilled = self
            .columns
            .unfilled
            .iter()
            .map(problem::default_hides_column);
        warnings.extend(unfilled.map(|warning| self.columns.listed_after(warning)));
        warnings.extend(
            self.columns
                .in_place_of_token()
                .map(problem::column_hides_token),
        );
        warnings
    }

    /// Returns the recipient, or all errors of the row.
    fn check(&mut self, row: &RowContent, source: &mut RowSource) -> Result<Address, RowErrors> {
        self.columns
            .adopt(row, self.wording.as_ref(), &mut self.only);
        let (mut errors, recipient) = (self.faulty_cells(row), self.recipient(row));
        errors.extend(self.judge(row, recipient.as_ref().ok(), source));
        errors.extend(self.ignored_instruction(row));
        // A batch sends its rows in order, so a row cannot have its own time of sending. If the
        // field were ignored, the message would be sent too early.
        if row.send_at.is_some() {
            errors.push(problem::row_has_time().in_raw_field("send_at"));
        }
        match recipient {
            Ok(recipient) if errors.is_empty() => return Ok(recipient),
            Ok(_) => {}
            Err(error) => errors.push(error.in_field("recipient")),
        }
        Err(errors)
    }

    fn is_erased(&self, address: &Address) -> bool {
        let origin = self.origin.as_ref();
        origin.is_some_and(|origin| origin.opt_outs.is_erased(address, origin.at))
    }

    fn recipient(&mut self, row: &RowContent) -> Result<Address, Problem> {
        if let Some(fault) = CellFault::of(&row.recipient) {
            return Err(problem::with_stop(fault.reason()));
        }
        let text = row.recipient.trim();
        let codes = self
            .columns
            .with_cells(row)
            .filter_map(|(column, text)| column.code_cell(text));
        let codes: Vec<_> = codes.take(MAX_CODE_COLUMNS).collect();
        if self.ignored_countries.is_none() && codes.iter().all(|code| !code.is_certain) {
            let is_name = |text: &str| text.len() > "AE".len() && !text.contains(char::is_numeric);
            let named = codes.iter().find(|code| is_name(code.text));
            let named = named.filter(|_| Phone::is_national(&row.recipient));
            self.ignored_countries = named.map(|code| code.column.to_owned());
        }
        let address = recipient::read(text, &codes, &|| self.address(text))?;
        match (codes.iter().find(|code| code.is_certain), address.phone()) {
            (Some(code), _) => note_name(&mut self.code_columns, code.column),
            (None, Some(phone)) if self.two_readings.is_none() => {
                self.two_readings = phone
                    .other_reading(&row.recipient)
                    .filter(|_| !self.is_erased(&address))
                    .map(|other| (phone, other));
            }
            _ => {}
        }
        Ok(address)
    }

    /// People also opt out under addresses that a list of recipients may not have.
    fn address(&self, text: &str) -> Result<Address, Problem> {
        if !self.tally.wanted.is_opted_out() {
            return written::read_address(text, self.country);
        }
        written::read_chat(text, self.country).or_else(|error| {
            Address::parse(text)
                .ok()
                .filter(|_| self.columns.is_export)
                .ok_or(error)
        })
    }

    fn faulty_cells(&self, row: &RowContent) -> RowErrors {
        let faulty = self.columns.with_cells(row).skip(row.variables.len());
        let used =
            faulty.filter(|(column, _)| column.usage != ColumnUse::Unused && row.content.is_none());
        let errors = used.take(MAX_FAULTY_CELLS).filter_map(|(column, text)| {
            let problem = CellFault::of(text)?.problem(&column.name);
            Some(problem.at(format_args!("variables.{}", column.name)))
        });
        errors.collect()
    }

    /// Without these cells, an audience would take the row for one that needs no consent.
    fn keep_faulty_consent(&self, row: &mut RowContent) {
        let faulty = self.columns.with_cells(row).skip(row.variables.len());
        let kept: Cells = faulty
            .filter(|(column, _)| column.consent.is_some_and(ConsentColumn::is_certain))
            .map(|(column, text)| (column.name.clone(), text.to_owned()))
            .collect();
        row.variables.extend(kept);
    }

    fn ignored_instruction(&self, row: &RowContent) -> Option<Problem> {
        self.wording.as_ref()?;
        let (column, _) = self.columns.with_cells(row).find(|(column, _)| {
            column.usage == ColumnUse::Unused && row.flagged.instructions.contains(&column.name)
        })?;
        let name = &column.name;
        let problem = if is_time_of_sending(name) {
            problem::time_column_without_effect(name)
        } else {
            problem::column_without_effect(name)
        };
        Some(problem.at(name))
    }

    /// Returns the columns of the last row, also if that was left out.
    pub fn column_names(&self) -> Vec<String> {
        self.columns.names().map(str::to_owned).collect()
    }

    fn note_token_in_value(&mut self, row: &RowContent) {
        if self.wording.is_none() || self.token_in_value.is_some() {
            return;
        }
        let name = if let Some(content) = &row.content {
            link_token::is_named_in(content).then_some("content")
        } else {
            let found = self.columns.with_cells(row).find(|(column, text)| {
                column.usage != ColumnUse::Unused && link_token::is_named_in(text)
            });
            found.map(|(column, _)| column.name.as_str())
        };
        self.token_in_value = name.map(str::to_owned);
    }

    fn count_empty_values(&mut self, row: &RowContent) {
        for (column, text) in self.columns.with_cells(row) {
            let is_gap = column.usage == ColumnUse::Required && text.is_empty();
            // Each JSON row can spell its names in another way.
            if is_gap && row.content.is_none() && self.empty_values.len() < MAX_COLUMNS {
                *self.empty_values.entry(column.name.clone()).or_default() += 1;
            }
        }
    }
}

fn new_row(recipient: Address, content: RowContent) -> NewRow {
    NewRow {
        recipient,
        variables: content.variables,
        content: content.content,
        client_ref: content.client_ref,
    }
}

/// Cells by the names of their columns.
type Cells = Vec<(String, String)>;

/// Returns the fields and the other cells of a refused row, for the CSV file in which users correct
/// such rows.
fn cells(content: RowContent) -> (Cells, Cells) {
    let texts = [
        Some(content.recipient),
        content.content,
        content.client_ref,
        content.send_at,
    ];
    let fields = FIELD_COLUMNS.into_iter().zip(texts);
    let fields = fields.filter_map(|(name, text)| Some((name.to_owned(), text?)));
    // Faulty cells come first, because only the beginning of a long row is stored.
    (
        fields.collect(),
        [content.flagged.faulty, content.variables].concat(),
    )
}

/// Says why a list cannot be read, or only in part.
pub fn list_problem(error: &ListError) -> Problem {
    match error {
        ListError::NoMemory(problem) => problem.clone(),
        _ => error.problem().into_sentence(),
    }
}

#[cfg(test)]
mod tests {
    use std::ops::ControlFlow;

    use zajil_lists::{ListOptions, read_list};
    use zajil_model::problem::code;

    use super::*;

    #[test]
    fn lack_of_memory_is_no_fault_of_the_list() {
        let busy = zajil_model::problem::too_many_large_bodies();

        assert_eq!(list_problem(&ListError::NoMemory(busy.clone())), busy);
    }

    fn rows(list: &str) -> Vec<Result<NewRow, RowErrors>> {
        let mut rows = Vec::new();
        read_list(list.as_bytes(), &ListOptions::default(), |row| {
            rows.push(RowReader::default().read(row).row);
            ControlFlow::Continue(())
        })
        .unwrap();
        rows
    }

    #[test]
    fn number_damaged_by_a_spreadsheet_is_refused() {
        let rows = rows("recipient,name\n9.66E+11,Sara\n+966501234567,Ali\n,Omar\n");

        let errors = rows[0].as_ref().unwrap_err();
        assert_eq!(errors[0].field(), Some("recipient"));
        assert_eq!(errors[0].code(), code::PHONE_DIGITS_LOST);
        assert!(rows[1].is_ok());
        let missing = vec![problem::required().in_field("recipient")];
        assert_eq!(rows[2].as_ref().unwrap_err(), &missing);
    }

    #[test]
    fn time_in_row_is_refused() {
        let list = r#"{"recipient":"+966501234567","send_at":"2030-01-01T00:00:00Z"}"#;

        let rows = rows(list);

        let errors = rows[0].as_ref().unwrap_err();
        assert!(errors[0].to_string().contains("start_at"), "{errors:?}");
    }

    #[test]
    fn unreadable_row_names_cause_and_remedy() {
        let rows = rows("{\"recipient\":\"+966501234567\"}\n{broken\n");

        let errors = rows[1].as_ref().unwrap_err();
        assert_eq!(errors[0].field(), Some("row"));
        assert!(errors[0].code() == code::ROW_MALFORMED, "{errors:?}");
    }
}
