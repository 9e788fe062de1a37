//! Passes the rows of a list to [`judge`], and notes its verdicts in their sources.

use zajil_lists::RowContent;
use zajil_model::batch::LeftOut;
use zajil_model::contacts::column::consent::{
    Answers, ImportNumber, Judgement, Reason, Row, RowDecision, Wanted, judge, obeyed_reading,
};
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::problem::{self, Problem};

use crate::RowSource;
use crate::rows::RowReader;

/// What an import of contacts learns from its rows, also from those that it does not take.
#[derive(Debug)]
pub struct ImportedConsent {
    pub import: ImportNumber,
    /// The person and the answers of the last row, until the import takes them.
    pub last_row: Option<(Address, Answers)>,
    /// The warning about the first cell that is guessed to mean stop.
    pub stop_mark: Option<Problem>,
}

impl ImportedConsent {
    fn note(&mut self, person: &Address, row: &Judgement<'_>) {
        self.last_row = Some((person.clone(), row.answers(self.import)));
        if self.stop_mark.is_none() {
            let warning = |(column, text)| problem::contact_cell_says_stop(text, column);
            self.stop_mark = row.stop_mark().map(warning);
        }
    }
}

impl RowReader {
    /// Judges the adopted row, and returns why it is not taken.
    pub(super) fn judge(
        &mut self,
        row: &RowContent,
        recipient: Option<&Address>,
        source: &mut RowSource,
    ) -> Option<Problem> {
        let cells = self.columns.judged_cells(row);
        let named = cells.iter().map(|cell| (cell.column, cell.text));
        // A preview shows values, so those of an erased person stay out.
        let is_in_filter = if recipient.is_some_and(|recipient| self.is_erased(recipient)) {
            self.only.clone().takes(named)
        } else {
            self.tally.survey.add(self.columns.with_cells(row));
            self.tally.survey.count(named.clone(), &self.only);
            self.only.takes(named)
        };
        let row = Row {
            asked: &self.columns.declared,
            is_export: self.columns.is_export,
            earlier_no: source.says_no.take().map(|(_, scope)| scope),
            ..Row::new(&cells, &self.only, is_in_filter)
        };
        let judgement = judge(&row, self.tally.wanted);
        self.tally.add(&judgement, &self.only, recipient);
        if let Some((imported, person)) = self.imported.as_mut().zip(recipient) {
            imported.note(person, &judgement);
        }
        let why = match judgement.verdict {
            RowDecision::Skip(Reason::NotInFilter) => Some(LeftOut::NotInFilter),
            RowDecision::Skip(Reason::NeverAsked(_)) => Some(LeftOut::NeverAsked),
            RowDecision::Skip(_) => Some(LeftOut::NoConsent),
            RowDecision::Send | RowDecision::Reject(_) => None,
        };
        source.left_out = why.map(|why| (why, recipient.cloned()));
        source.says_no = judgement
            .no
            .and_then(|scope| Some((recipient?.clone(), scope)));
        judgement.verdict.problem()
    }

    /// Obeys a no in a row that is refused because its cells cannot be told apart. Returns the error
    /// that tells the sender.
    pub(super) fn obey_unreadable(
        &mut self,
        readings: &[RowContent],
        source: &mut RowSource,
    ) -> Option<Problem> {
        let (wanted, mut person) = (self.tally.wanted, None);
        // Guesses must not change the counts and warnings of the list, so each has its own reader.
        let adopt = |row| {
            let mut reader = Self::new(self.country, self.only.clone());
            reader.columns.declared.clone_from(&self.columns.declared);
            reader
                .columns
                .adopt(row, self.wording.as_ref(), &mut reader.only);
            person = person.take().or_else(|| reader.recipient(row).ok());
            (reader.columns, reader.only)
        };
        let mut readers = Vec::from_iter(readings.iter().map(adopt));
        let mut judgements = Vec::new();
        for ((columns, only), row) in readers.iter_mut().zip(readings) {
            let cells = columns.judged_cells(row);
            let is_in_filter = only.takes(cells.iter().map(|cell| (cell.column, cell.text)));
            let row = Row {
                asked: &columns.declared,
                ..Row::new(&cells, only, is_in_filter)
            };
            judgements.push(judge(&row, wanted));
        }
        let (obeyed, person) = (obeyed_reading(&judgements)?, person?);
        if let Some(imported) = &mut self.imported {
            imported.note(&person, obeyed);
        }
        source.says_no = Some((person, obeyed.no?));
        (wanted != Wanted::ForService || obeyed.no == Some(OptOutScope::All))
            .then(|| problem::unreadable_row_says_no().at("row"))
    }
}
