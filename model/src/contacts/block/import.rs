//! Applies the rows of an import to a block.

use super::{Block, Tracked, set};
use crate::contacts::column::consent::Answers;
use crate::contacts::import::{ImportOptions, ImportRow, RowOutcome};
use crate::contacts::{Change, Done};
use crate::id::ContactId;
use crate::problem::Problem;

impl Block {
    pub(super) fn import(
        &mut self,
        options: ImportOptions,
        rows: Vec<ImportRow>,
    ) -> Result<Done, Problem> {
        rows.iter().try_for_each(|row| row.contact.check())?;
        let columns = Vec::from_iter(rows.iter().map(|row| &row.contact.columns));
        let admission = self.names.admit(&columns);
        let (mut rows, mut done, mut ids) = (rows.into_iter(), Done::default(), Vec::new());
        while !self.is_full()
            && let Some(mut row) = rows.next()
        {
            let refused = admission.apply(&mut row.contact.columns);
            let is_lifted = row.is_lifted;
            let (id, mut outcome) = self.import_row(options, row);
            outcome.is_lifted = is_lifted;
            if id.is_some() {
                outcome.dropped_columns.splice(..0, refused);
            }
            ids.push(id);
            done.rows.push(outcome);
        }
        let used = admission.used.iter();
        let holders = used.filter_map(|(name, row)| Some((name.as_str(), *ids.get(*row)?)));
        self.names.note(&Vec::from_iter(holders));
        done.rest = (rows.len() > 0).then(|| Change::Import(options, rows.collect()));
        Ok(done)
    }

    /// Returns no id for a row that has found no contact, and may not create one.
    fn import_row(
        &mut self,
        options: ImportOptions,
        mut row: ImportRow,
    ) -> (Option<ContactId>, RowOutcome) {
        let mut known = self.contact_of(row.contact.phone).cloned();
        if let Some(erased) = known.take_if(|contact| row.finds_erased(contact)) {
            self.add_marks(erased.phone, &erased.lasting_marks());
            self.put(erased.id, None);
        }
        // The row may be that of the next owner, whose data must not end up in this contact.
        let has_moved = known
            .iter()
            .any(|old| row.left_at >= Some(old.has_phone_since()));
        if has_moved {
            row = row.only_refusals();
        }
        let (is_new, phone) = (known.is_none(), row.contact.phone);
        let latest = options.import.dated(self.names.last_import);
        // Also for a known contact, which another request may have created since the left-out row.
        let person = (options.import, phone.duplicate_key());
        if let Some(refusals) = self.left_out.get(&person).and_then(Tracked::current) {
            row.answers.include(refusals);
        }
        if is_new && !row.creates {
            let mut noted = Answers::default();
            noted.note_marks(&row.answers, latest);
            let marks = row.answers.lasting_marks(&mut std::iter::empty(), &noted);
            self.add_marks(phone, &marks);
            // An opt-out remembers the other refusals for the person's later rows.
            let refusals = row.answers.refusals_since(options.import);
            if refusals != refusals.opt_outs() {
                self.rows += 1;
                set(&mut self.left_out, person, Some(refusals));
            }
            return (None, RowOutcome::default());
        }
        let has_left_number = is_new && row.left_at.is_some();
        let mut contact = known.unwrap_or_else(|| {
            let id = self.new_id();
            let now = row.after_erasure.map_or(self.now, |at| at.max(self.now));
            row.contact.without_columns(id, now)
        });
        self.adopt_marks(&mut contact, phone);
        let (id, outcome) = (contact.id, options.merge(row, &mut contact, is_new, latest));
        // Every mark of the row and of the entry is noted, and reading all cells again is slow.
        if !contact.imported_marks.is_empty() {
            self.enter_marks(&contact);
        }
        self.put(id, Some(contact));
        let outcome = RowOutcome {
            has_moved,
            has_left_number,
            ..outcome
        };
        (Some(id), outcome)
    }
}
