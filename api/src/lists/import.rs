//! What the imports of contacts and opt-outs share: they count their rows, and name the refused
//! ones and the ignored columns.

use zajil_actors::batch::RefusedRow;
pub(crate) use zajil_actors::contacts::Mode;
use zajil_actors::reading::{ImportedConsent, RowReader, list_problem};
use zajil_actors::reading::{NewRow, RowErrors, cells, note_name};
use zajil_contract::lists::Imported;
use zajil_lists::{ListError, Row, ignored_columns_warning};
use zajil_model::contacts::column::Filter;
use zajil_model::contacts::column::consent::{Answers, AskedColumns, ImportNumber, Wanted};
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Country;
use zajil_model::problem::{self, Problem};

use super::show_refused_row;
use super::source::ListSource;
use crate::edge::error::ApiError;

/// Number of refused rows that a response shows.
const SHOWN_REFUSALS: usize = 100;

pub(crate) struct Import {
    pub(crate) result: Imported,
    pub(crate) reader: RowReader,
    pub(crate) reads: fn(&str) -> bool,
    /// All columns of the rows so far, except for that of the phone numbers.
    pub(crate) columns: Vec<String>,
    /// The cells of the last row, if the filter has left it out.
    pub(crate) left_out_cells: Vec<(String, String)>,
    /// The messages to which the last row says no.
    pub(crate) refused_scope: Option<OptOutScope>,
}

impl Import {
    /// `asked` includes the decisions of this import.
    pub(crate) fn of_contacts(
        country: Option<Country>,
        filter: Filter,
        import: ImportNumber,
        asked: AskedColumns,
    ) -> Self {
        // The caller names the columns that it does not use.
        let mut this = Self::new(Wanted::Contacts, country, filter, |_| true);
        this.reader.imported = Some(ImportedConsent {
            import,
            last_row: None,
            stop_mark: None,
        });
        this.reader.remember(asked);
        this
    }

    pub(crate) fn of_opt_outs(country: Option<Country>, filter: Filter) -> Self {
        Self::new(Wanted::OptedOut, country, filter, |_| false)
    }

    /// Returns the person of the last row and their answers, even if the row was not taken.
    pub(crate) fn take_answers(&mut self) -> Option<(Address, Answers)> {
        self.reader.imported.as_mut()?.last_row.take()
    }

    /// Counts a row, and returns what `convert` makes of it unless it is refused or left out.
    pub(crate) fn read<T>(
        &mut self,
        row: Row,
        convert: impl FnOnce(NewRow) -> Result<T, RowErrors>,
    ) -> Option<T> {
        for (at, (name, _)) in row.content.iter().flat_map(cells).enumerate() {
            // Nearly all rows have the columns of the first, which saves the search.
            if self.columns.get(at) != Some(name) {
                note_name(&mut self.columns, name);
            }
        }
        let (number, read) = (row.number, self.reader.read(row));
        self.result.rows += 1;
        self.left_out_cells.clear();
        self.refused_scope = read.source.says_no.as_ref().map(|(_, scope)| *scope);
        let errors = match read.row.and_then(convert) {
            Ok(row) => return Some(row),
            Err(_) if read.source.left_out.is_some() => {
                self.left_out_cells = read.source.cells;
                return None;
            }
            Err(errors) => errors,
        };
        self.result.refused += 1;
        if self.result.first_refusals.len() < SHOWN_REFUSALS {
            self.result
                .first_refusals
                .push(show_refused_row(RefusedRow {
                    row: number,
                    errors,
                    source: read.source,
                }));
        }
        None
    }

    /// Returns the result and its warnings. Fails if the body was empty.
    pub(crate) fn finish(
        self,
        list: &ListSource<'_>,
    ) -> Result<(Imported, Vec<Problem>), ApiError> {
        if list.is_empty() {
            return Err(ApiError::from(list_problem(&ListError::Empty)));
        }
        let Self {
            result,
            reader,
            reads,
            mut columns,
            ..
        } = self;
        let used = [&reader.code_columns, &reader.tally.columns];
        let is_read = |name: &String| reads(name) && !result.ignored_columns.contains(name);
        columns.retain(|name| !is_read(name) && !used.iter().any(|names| names.contains(name)));
        let mut warnings = list.warnings();
        warnings.extend(reader.warnings().chain(ignored_columns_warning(&columns)));
        warnings.extend(reader.imported.and_then(|imported| imported.stop_mark));
        if result.rows == 0 {
            warnings.push(problem::nothing_imported());
        }
        let result = Imported {
            hidden: list.hidden(),
            left_out: reader.tally.left_out,
            consent_columns: reader.tally.columns,
            ignored_columns: columns,
            ..result
        };
        Ok((result, warnings))
    }

    /// `reads` returns whether the caller uses the column with a name.
    fn new(
        wanted: Wanted,
        country: Option<Country>,
        filter: Filter,
        reads: fn(&str) -> bool,
    ) -> Self {
        let mut reader = RowReader::new(country, filter);
        reader.tally.wanted = wanted;
        Self {
            result: Imported::default(),
            reader,
            reads,
            columns: Vec::new(),
            left_out_cells: Vec::new(),
            refused_scope: None,
        }
    }
}
