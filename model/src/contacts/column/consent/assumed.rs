//! Columns such as `Want offers?`, whose no is assumed to refuse marketing.
//!
//! Such a no counts like a no to SMS. A contact has it both in its cell and among its answers: the
//! cell covers contacts that were stored without the answer, and the answer outlives the cell.

use super::statement::Statement;
use super::{
    Answer, Answers, Cell, Consent, ConsentColumn, ImportNumber, Question, Reply, Row, Wanted,
};
use super::{says_no, says_yes};
use crate::contacts::column::Columns;

impl<'r> Statement<'r> {
    /// A yes is a guess too, so it only ends the no of its own column.
    pub(super) fn assumed(
        is_yes: bool,
        cell: &Cell<'r>,
        row: &Row<'_, 'r>,
        wanted: Wanted,
    ) -> Option<Self> {
        let (consent, reply) = match wanted {
            _ if !is_yes => (Consent::Stopped, Reply::No),
            // The yes in an export may be older than a stored no.
            Wanted::Contacts if !row.is_export => (Consent::Given, Reply::Yes),
            _ => return None,
        };
        let answer = Answer::in_column(Question::Assumed, cell.column, reply);
        let is_decided = row.only.decides(cell.column, cell.text);
        (!row.asked.ignores(&answer.column)).then(|| Self {
            column: cell.column,
            text: cell.text,
            consent,
            medium: None,
            is_for_marketing: true,
            is_decided,
            is_stored: false,
            is_assumed: true,
            overrides_sms: false,
            answer: (is_yes || !is_decided).then_some(answer),
        })
    }
}

impl Answer {
    /// Returns the no that a contact's cell is assumed to be.
    pub(super) fn assumed_no(column: &str, text: &str) -> Option<Self> {
        let kind = says_no(text).then(|| ConsentColumn::in_list(column, false, false))??;
        kind.assumed_answer(column, text)?;
        Some(Self::in_column(Question::Assumed, column, Reply::No))
    }
}

impl Answers {
    /// Follows a change by hand. `latest` is the last import that has begun, and cannot lift a no.
    pub fn assume_from(&mut self, change: &Columns, latest: ImportNumber) {
        for (column, text) in change.iter() {
            if let Some(no) = Answer::assumed_no(column, text) {
                self.add(Answer {
                    import: latest,
                    ..no
                });
            } else if says_yes(text) {
                let no = Answer::in_column(Question::Assumed, column, Reply::No);
                self.0.retain(|answer| !answer.has_subject_of(&no));
            }
        }
    }
}
