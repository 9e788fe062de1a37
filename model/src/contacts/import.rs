//! Merges one imported row into its contact.
//!
//! All that a row needs to know of the rows before it is stored. So the result is the same wherever
//! a list is cut into requests.

use serde::{Deserialize, Serialize};

use super::{Columns, Contact, LABEL, NAME, NewContact};
use crate::contacts::column::CellChange;
use crate::contacts::column::consent::{Answer, Answers, ImportNumber, Reply, TakeBack};
use crate::time::Timestamp;

mod counts;
mod overruled;

pub use counts::{ImportCounts, Said};
pub use overruled::{MAX_EXAMPLES, Overruled, OverrulingColumn};

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct ImportOptions {
    pub import: ImportNumber,
    pub updates_names: bool,
    /// Whether the answers of each row include the marks among its cells, so that the cells need not
    /// be read again. A filter can keep a mark out of the answers.
    pub has_all_marks: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ImportRow {
    pub contact: NewContact,
    /// The groups that the contact joins after that of `contact`.
    pub further_groups: Vec<i64>,
    pub answers: Answers,
    pub take_back: TakeBack,
    /// False for a row that the import leaves out, and that only brings its no.
    pub creates: bool,
    /// If the person was erased: the first time that the erasure does not cover.
    pub after_erasure: Option<Timestamp>,
    /// Whether that erasure has still to delete the person's contact. Once it has, every contact
    /// with this number is newer, even if a clock or an earlier version has dated it before.
    pub is_being_erased: bool,
    /// When somebody has left the phone number.
    pub left_at: Option<Timestamp>,
    /// Whether the import has ended an opt-out of the person.
    pub is_lifted: bool,
}

/// What one row did.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowOutcome {
    /// False for a left-out row whose person has no contact.
    pub has_contact: bool,
    pub is_new: bool,
    /// Whether the person of the contact has left its phone number.
    pub has_moved: bool,
    /// Whether the contact is new, and somebody has left its phone number.
    pub has_left_number: bool,
    /// See [`ImportRow::is_lifted`].
    pub is_lifted: bool,
    /// The clear noes that kept the contact from marketing before the row.
    pub earlier_noes: Answers,
    /// Whether the contact had agreed, and "never asked" to another question now stops its marketing.
    pub has_lost_yes: bool,
    /// Whether the contact allows marketing after the row. Only a preview finds this out.
    pub agrees_to_marketing: bool,
    /// Whether the contact's answers allow no marketing.
    pub has_obstacle: bool,
    /// Whether the reason for that is an answer about SMS or email.
    pub declines_other_channel: bool,
    /// Whether the row has emptied a cell whose stop mark stays in force.
    pub has_kept_mark: bool,
    pub has_joined: bool,
    /// The number of the row's groups for which the contact has no room.
    pub not_joined: u64,
    pub has_other_name: bool,
    /// The label counts as a column here, but the name does not.
    pub has_changed_columns: bool,
    /// The columns whose texts were left out, because they were over a limit.
    pub dropped_columns: Vec<String>,
    /// Empty for a new contact.
    pub changes: Vec<CellChange>,
}

impl From<NewContact> for ImportRow {
    fn from(contact: NewContact) -> Self {
        Self {
            contact,
            further_groups: Vec::new(),
            answers: Answers::default(),
            take_back: TakeBack::default(),
            creates: true,
            after_erasure: None,
            is_being_erased: false,
            left_at: None,
            is_lifted: false,
        }
    }
}

impl ImportRow {
    /// Returns a row that brings only the noes and marks of this one.
    pub(super) fn only_refusals(&self) -> Self {
        let NewContact {
            phone,
            label,
            columns,
            ..
        } = &self.contact;
        let label = label.iter().map(|text| (LABEL, text.as_str()));
        let answers = self.answers.with_marks_of(&mut label.chain(columns.iter()));
        Self {
            answers: answers.refusals(),
            ..NewContact::with_columns(*phone, Columns::default()).into()
        }
    }

    /// Whether an unfinished erasure has still to delete a contact. The row must not change such a
    /// contact, or it would be deleted with it.
    pub(super) fn finds_erased(&self, contact: &Contact) -> bool {
        self.is_being_erased
            && self
                .after_erasure
                .is_some_and(|at| contact.has_phone_since() < at)
    }
}

impl ImportOptions {
    /// `latest` is the import that has begun last. A contact keeps its number as it was first written.
    pub(super) fn merge(
        self,
        mut row: ImportRow,
        contact: &mut Contact,
        is_new: bool,
        latest: ImportNumber,
    ) -> RowOutcome {
        let noted = &mut contact.imported_marks;
        noted.note_marks(&row.answers, latest);
        if !self.has_all_marks {
            let label = row.contact.label.iter().map(|text| (LABEL, text.as_str()));
            let cells = &mut label.chain(row.contact.columns.iter());
            noted.note_marks(&Answers::default().with_marks_of(cells), latest);
        }
        // No row ends a mark that was given since its import began.
        row.answers.include(&noted.marks_since(self.import));
        let answers = contact.answers.clone();
        row.take_back.apply(&mut contact.answers);
        contact.answers.update(&row.answers, is_new);
        let mut outcome = self.merge_cells(&row, contact, &answers, is_new);
        let wanted = row.contact.group_id.filter(|group| !contact.is_in(*group));
        for group in wanted.iter().chain(&row.further_groups) {
            outcome.not_joined += u64::from(contact.join(*group).is_err());
        }
        let (before, obstacle) = (answers.obstacle(), contact.answers.obstacle());
        let is_open = |open: &Answer| open.reply != Reply::No && row.answers.has(Reply::NeverAsked);
        let had_agreed = before.is_none() && answers.iter().any(Answer::is_yes);
        let has_lost_yes = had_agreed && obstacle.as_ref().is_some_and(is_open);
        let clear_no = before.filter(|no| no.reply == Reply::No && !no.question.is_mark());
        let earlier_noes = clear_no.map(|_| answers.refusals().without_marks());
        RowOutcome {
            has_contact: true,
            is_new,
            has_lost_yes,
            earlier_noes: earlier_noes.unwrap_or_default(),
            has_obstacle: obstacle.is_some(),
            declines_other_channel: obstacle.is_some_and(|no| no.question.is_about_other_channel()),
            has_joined: wanted.is_some_and(|group| contact.is_in(group)),
            ..outcome
        }
    }

    /// `answers` are those that the contact had before the row.
    fn merge_cells(
        self,
        imported: &ImportRow,
        contact: &mut Contact,
        answers: &Answers,
        is_new: bool,
    ) -> RowOutcome {
        let (row, before, mut changes) = (&imported.contact, contact.columns.clone(), Vec::new());
        let has_other_name = row.name.is_some() && row.name != contact.name;
        if has_other_name && self.updates_names {
            let name = row.name.as_deref();
            changes.extend(CellChange::of(NAME, contact.name.as_deref(), name));
            contact.name.clone_from(&row.name);
        }
        let has_other_label = row.label.is_some() && row.label != contact.label;
        if let label @ Some(_) = row.label.as_deref() {
            changes.extend(CellChange::of(LABEL, contact.label.as_deref(), label));
            contact.set_label(label);
        }
        let dropped_columns = contact.columns.merge(&row.columns);
        let has_kept_mark = contact.follow_columns(&before, &row.columns);
        contact.keep_marks(&imported.answers);
        contact
            .answers
            .remove_lifted_cells(answers, &mut contact.columns);
        let has_other_columns = !is_new && contact.columns != before;
        if has_other_columns {
            changes.extend(CellChange::between(&before, &contact.columns));
        }
        RowOutcome {
            has_kept_mark,
            has_other_name,
            has_changed_columns: has_other_label || has_other_columns,
            dropped_columns,
            changes,
            ..RowOutcome::default()
        }
    }
}
