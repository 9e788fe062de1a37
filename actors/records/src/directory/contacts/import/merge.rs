//! Merges one imported row into its contact.

use zajil_model::column::CellChange;

use super::{ImportOptions, ImportOutcome, ImportRow};
use crate::directory::Contact;
use crate::directory::contacts::columns::{LABEL, NAME};

pub(super) struct Merged {
    pub(super) outcome: ImportOutcome,
    /// The names of the columns for which the contact had no room.
    pub(super) left_out: Vec<String>,
    /// Empty for a new contact.
    pub(super) changes: Vec<CellChange>,
}

impl ImportOptions {
    /// A contact keeps its number as it was first written.
    pub(super) fn merge(self, imported: &ImportRow, contact: &mut Contact, is_new: bool) -> Merged {
        let (row, mut changes) = (&imported.contact, Vec::new());
        let (answers, before) = (contact.answers.clone(), contact.columns.clone());
        contact.answers.update(&imported.answers, is_new);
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
        let left_out = contact.columns.merge(&row.columns);
        let has_kept_mark = contact.follow_columns(&before, &row.columns);
        let mut kept = std::mem::take(&mut contact.answers);
        kept.keep_unstored_marks(&imported.answers, &mut contact.cells());
        contact.answers = kept;
        contact
            .answers
            .remove_lifted_cells(&answers, &mut contact.columns);
        let has_other_columns = !is_new && contact.columns != before;
        if has_other_columns {
            changes.extend(CellChange::between(&before, &contact.columns));
        }
        let wanted = row.group_id.filter(|group| !contact.is_in(*group));
        let has_joined = wanted.is_some_and(|group| contact.join(group).is_ok());
        let outcome = ImportOutcome {
            is_new,
            obstacle_before: answers.obstacle(),
            obstacle: contact.answers.obstacle(),
            has_kept_mark,
            has_joined,
            cannot_join: wanted.is_some() && !has_joined,
            has_other_name,
            has_changed_columns: has_other_label || has_other_columns,
            has_dropped_columns: false,
        };
        Merged {
            outcome,
            left_out,
            changes,
        }
    }
}
