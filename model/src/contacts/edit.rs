//! Changes the fields and columns of one contact, and keeps its stop marks in step with them.

use super::{Contact, ContactChange, LABEL, NAME, check_texts};
use crate::contacts::column::consent::{Answers, AskedColumns};
use crate::contacts::column::{Columns, are_same};
use crate::problem::{self, Problem};

impl ContactChange {
    /// Turns the columns `name` and `label` into changes of these fields.
    pub(super) fn take_fields(&mut self) {
        for (field, value) in [(NAME, &mut self.name), (LABEL, &mut self.label)] {
            if let Some(text) = self.columns.get(field) {
                *value = Some(Some(text.to_owned()).filter(|text| !text.is_empty()));
                let others = self.columns.iter();
                self.columns = others.filter(|(name, _)| !are_same(name, field)).collect();
            }
        }
    }

    /// Refuses a new text in a column that an import has declared to be one of consent, because
    /// only an import would obey it.
    pub(super) fn check_declared(
        &self,
        contact: &Contact,
        asked: &AskedColumns,
    ) -> Result<(), Problem> {
        let is_new_answer = |(name, text): &(&str, &str)| {
            !text.is_empty() && !asked.declared_yes(name).is_empty() && contact.cell(name) != *text
        };
        match self.columns.iter().find(is_new_answer) {
            Some((name, _)) => Err(problem::contact_column_is_consent(name).in_field("columns")),
            None => Ok(()),
        }
    }

    /// Leaves out the cells that stay as they are. A form sends them all, and saving it must not end a
    /// mark or a no that the contact keeps for such a cell.
    pub(super) fn drop_unchanged(&mut self, contact: &Contact) {
        let keeps_no = |column: &str| contact.answers.has_no_for(column);
        self.label
            .take_if(|label| *label == contact.label && keeps_no(LABEL));
        let is_dropped = |name, text| contact.cell(name) == text && keeps_no(name);
        let cells = self.columns.iter();
        self.columns = cells
            .filter(|(name, text)| !is_dropped(*name, *text))
            .collect();
    }

    /// Returns the marks among the texts of the change.
    pub(super) fn marks(&self) -> Answers {
        let label = self
            .label
            .iter()
            .flatten()
            .map(|text| (LABEL, text.as_str()));
        Answers::default().with_marks_of(&mut label.chain(self.columns.iter()))
    }

    pub(super) fn apply(&self, contact: &mut Contact) -> Result<(), Problem> {
        if let Some(phone) = self.phone {
            contact.phone = phone;
        }
        if let Some(name) = &self.name {
            contact.name.clone_from(name);
        }
        if let Some(label) = &self.label {
            contact.set_label(label.as_deref());
        }
        if let Some(group) = self.group_id {
            contact.replace_first_group(group);
        }
        contact.set_columns(&self.columns)?;
        check_texts(contact.name.as_deref(), contact.label.as_deref())
    }
}

impl Contact {
    pub(super) fn set_columns(&mut self, change: &Columns) -> Result<(), Problem> {
        let before = self.columns.clone();
        if let Some(column) = self.columns.merge(change).into_iter().next() {
            return Err(problem::column_does_not_fit(column, Columns::MAX_BYTES).at("columns"));
        }
        self.follow_columns(&before, change);
        Ok(())
    }

    /// Keeps the stop marks in step with the columns, after `change` was merged into `before`.
    /// Returns whether a mark stays in force although its cell is now empty.
    pub(super) fn follow_columns(&mut self, before: &Columns, change: &Columns) -> bool {
        let has_kept =
            self.columns != *before && self.answers.keep_emptied_marks(before, &self.columns);
        if self.answers.has_marks() {
            for (name, text) in change.iter() {
                if self.columns.get(name) == Some(text) {
                    self.answers.forget_mark(name);
                }
            }
        }
        has_kept
    }

    /// A label is judged like a column.
    pub(super) fn set_label(&mut self, label: Option<&str>) {
        match (label, self.label.take()) {
            (Some(_), _) if self.answers.has_marks() => self.answers.forget_mark(LABEL),
            (None, Some(emptied)) => {
                let mut cell = std::iter::once((LABEL, emptied.as_str()));
                self.answers = self.answers.with_marks_of(&mut cell);
            }
            _ => {}
        }
        self.label = label.map(str::to_owned);
    }

    /// Removes every stored no. A no to SMS goes too, because it would otherwise take the place of
    /// a lifted no.
    pub fn lift_answers(&mut self, asked: &AskedColumns) {
        let before = self.answers.clone();
        self.answers.lift_all();
        self.answers.remove_lifted_cells(&before, &mut self.columns);
        asked.remove_refusals(&mut self.columns);
    }

    /// Forgets which import gave a mark, once the mark has ended.
    pub(super) fn forget_ended_marks(&mut self) {
        if !self.imported_marks.is_empty() {
            let in_force = self.answers.with_marks_of(&mut self.cells());
            self.imported_marks.retain_among(&in_force);
        }
    }

    /// Returns the marks that belong beside the opt-outs.
    pub fn lasting_marks(&self) -> Answers {
        self.answers
            .lasting_marks(&mut self.cells(), &self.imported_marks)
    }

    /// Ends the lasting marks. Their words leave the cells, or they would mark the person again.
    pub(crate) fn end_marks(&mut self) {
        let answers = &self.answers;
        let cells = self.columns.iter();
        let cells = cells.map(|(name, text)| (name, answers.unmarked(name, text)));
        self.columns = cells.filter(|(_, text)| !text.is_empty()).collect();
        let label = self.label.take().map(|text| answers.unmarked(LABEL, &text));
        self.label = label.filter(|text| !text.is_empty());
        self.answers.forget_lasting_marks();
    }

    /// Keeps the stop marks of another contact of the same person in force.
    pub fn keep_marks_of(&mut self, other: &Self) {
        self.keep_marks(&other.answers.with_marks_of(&mut other.cells()));
    }

    pub(super) fn keep_marks(&mut self, marks: &Answers) {
        let mut answers = std::mem::take(&mut self.answers);
        answers.keep_unstored_marks(marks, &mut self.cells());
        self.answers = answers;
    }
}
