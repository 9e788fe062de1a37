//! What the imports of contacts and opt-outs share: they count their rows, and name the refused
//! ones and the ignored columns.

use zajil_actors::batch::{NewRow, RefusedRow, RowErrors, RowSource};
use zajil_contract::lists::Imported;
use zajil_lists::{ListError, Row, ignored_columns_warning};
use zajil_model::address::Address;
use zajil_model::column::{Filter, declines_offers};
use zajil_model::phone::{Country, Phone};
use zajil_model::problem::{self, Problem};
use zajil_model::suppression::OptOutScope;

use super::columns::{cells, note_name};
use super::consent::Wanted;
use super::rows::{RowReader, refused_list};
use super::show_refused_row;
use super::source::ListSource;
use crate::error::ApiError;

/// Number of refused rows that a response shows.
const SHOWN_REFUSALS: usize = 100;

#[derive(Clone, Copy)]
pub(crate) enum Subject {
    Contacts,
    OptOuts(OptOutScope),
}

/// A preview has its own route and is no parameter, which an older node would ignore.
#[derive(Clone, Copy)]
pub(crate) enum Mode {
    Store,
    Preview,
}

pub(crate) struct Import {
    pub(crate) result: Imported,
    pub(crate) reader: RowReader,
    pub(crate) reads: fn(&str) -> bool,
    columns: Vec<String>,
    /// The people for whom rows of contacts have said no, until the caller takes them.
    pub(crate) declined: Vec<Address>,
    pub(crate) declining_rows: Vec<DecliningRow>,
}

/// A row of contacts that is left out, and has a no in one of its cells.
pub(crate) struct DecliningRow {
    pub(crate) phone: Phone,
    /// False if the no only answers a question, such as `May we call you?`.
    pub(crate) opts_out: bool,
    pub(crate) cells: Vec<(String, String)>,
}

impl Import {
    /// `reads` returns whether the caller uses the column with a name.
    pub(crate) fn new(
        subject: Subject,
        country: Option<Country>,
        filter: Filter,
        reads: fn(&str) -> bool,
    ) -> Self {
        let mut reader = RowReader::new(country, filter);
        reader.consent.wanted = match subject {
            Subject::Contacts => Wanted::Contacts,
            Subject::OptOuts(scope) => Wanted::OptedOut(scope),
        };
        Self {
            result: Imported::default(),
            reader,
            reads,
            columns: Vec::new(),
            declined: Vec::new(),
            declining_rows: Vec::new(),
        }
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
        if let Some((person, _)) = &read.source.says_no
            && self.reader.consent.wanted == Wanted::Contacts
        {
            self.declined.push(person.clone());
        }
        let errors = match read.row.and_then(convert) {
            Ok(row) => return Some(row),
            Err(_) if read.source.is_left_out => {
                self.note_left_out(read.source);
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
            return Err(refused_list(&ListError::Empty));
        }
        let Self {
            result,
            reader,
            reads,
            mut columns,
            ..
        } = self;
        let used = [&reader.code_columns, &reader.consent.columns];
        let is_read = |name: &String| reads(name) && !result.ignored_columns.contains(name);
        columns.retain(|name| !is_read(name) && !used.iter().any(|names| names.contains(name)));
        let mut warnings = list.warnings();
        warnings.extend(reader.warnings().chain(ignored_columns_warning(&columns)));
        if result.rows == 0 {
            warnings.push(problem::nothing_imported());
        }
        let result = Imported {
            hidden: list.hidden(),
            left_out: reader.consent.left_out,
            consent_columns: reader.consent.columns,
            ignored_columns: columns,
            ..result
        };
        Ok((result, warnings))
    }

    fn note_left_out(&mut self, source: RowSource) {
        let (opts_out, cells) = (source.says_no.is_some(), source.cells);
        if self.reader.consent.wanted == Wanted::Contacts
            && let Some(phone) = self.reader.last_phone
            && (opts_out
                || cells
                    .iter()
                    .any(|(name, text)| declines_offers(name, text.trim())))
        {
            self.declining_rows.push(DecliningRow {
                phone,
                opts_out,
                cells,
            });
        }
    }
}
