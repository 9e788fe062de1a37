//! Decides which cells of a batch a caller may read.
//!
//! A row that was copied from a contact stores all the contact's columns, so that a follow-up or
//! another text can use them. Whoever may not export contacts sees only those that the batch uses:
//! in its message, for its language, or in its filter. The columns of uploaded lists are all shown.

use rustc_hash::FxHashSet;
use zajil_actors_reading::{RowSource, Wording};
use zajil_model::batch::BatchRecord;
use zajil_model::batch::audience::{Audience, SourceKind};
use zajil_model::contacts::STANDARD;
use zajil_model::contacts::column::{Condition, are_same};
use zajil_model::id::AccountId;
use zajil_model::message::Message;
use zajil_tasks::boxed;

use super::cells::Cells;
use crate::Batches;
use crate::types::BatchError;

/// The default shows all columns.
#[derive(Debug, Default)]
pub struct ShownColumns(Option<Box<UsedColumns>>);

#[derive(Debug)]
struct UsedColumns {
    wording: Wording,
    language_column: Option<String>,
    only: Vec<Condition>,
    /// Whether the rows that come from earlier batches may have been copied from contacts.
    follows_contacts: bool,
}

impl Batches {
    /// `audience` is that of the batch, or the one that a preview tries out.
    #[boxed]
    pub async fn shown_columns(
        &self,
        record: &BatchRecord,
        audience: &Audience,
        may_export_contacts: bool,
    ) -> Result<ShownColumns, BatchError> {
        if may_export_contacts {
            return Ok(ShownColumns::default());
        }
        let follows_contacts = self.follows_contacts(record.account, audience).await?;
        let used = || UsedColumns {
            wording: Wording::parse(&record.text),
            language_column: record.text.language_column().map(str::to_owned),
            only: record.text.only.clone(),
            follows_contacts,
        };
        let has_contacts = audience.has_contacts() || follows_contacts;
        Ok(ShownColumns(has_contacts.then(|| Box::new(used()))))
    }

    /// Whether a batch of the audience took contacts, itself or through any number of follow-ups.
    pub(crate) async fn follows_contacts(
        &self,
        account: AccountId,
        audience: &Audience,
    ) -> Result<bool, BatchError> {
        let mut unread = Vec::from_iter(audience.batches.iter().map(|rows| rows.batch));
        let mut seen = FxHashSet::from_iter(unread.iter().copied());
        while let Some(id) = unread.pop() {
            let source = match self.current_record(account, id).await {
                // A restore has lost the batch, so nobody knows where its rows came from.
                Err(BatchError::NotFound) => return Ok(true),
                found => found?.audience,
            };
            if source.has_contacts() {
                return Ok(true);
            }
            let earlier = source.batches.iter().map(|rows| rows.batch);
            unread.extend(earlier.filter(|id| seen.insert(*id)));
        }
        Ok(false)
    }
}

impl ShownColumns {
    pub const fn has_all(&self) -> bool {
        self.0.is_none()
    }

    /// Returns those of the columns of an audience whose values may be shown.
    pub fn among(&self, names: &[&str]) -> Vec<String> {
        let all = || vec![true; names.len()];
        let marks = self.0.as_ref().map_or_else(all, |used| used.marks(names));
        let shown = names.iter().zip(marks).filter(|(_, is_shown)| *is_shown);
        Vec::from_iter(shown.map(|(name, _)| (*name).to_owned()))
    }

    /// A contact's row keeps its columns `name` and `label`, because programs expect them in a
    /// report. They are empty if they may not be shown.
    pub fn of_message(&self, message: &Message, cells: Cells) -> Cells {
        let Some(used) = self.limits_of(message.copied_from, message.copy_of.is_some()) else {
            return cells;
        };
        let mut rest = used.filter(cells);
        let mut shown = Vec::from_iter(STANDARD.map(|standard| {
            let place = rest.iter().position(|(name, _)| are_same(name, standard));
            place.map_or_else(
                || (standard.to_owned(), String::new()),
                |at| rest.remove(at),
            )
        }));
        shown.extend(rest);
        shown
    }

    pub fn of_refused_row(&self, source: &mut RowSource) {
        if let Some(used) = self.limits_of(source.copied_from, source.copy_of.is_some()) {
            source.cells = used.filter(std::mem::take(&mut source.cells));
        }
    }

    /// Returns `None` if all cells of such a row are shown.
    fn limits_of(&self, from: Option<SourceKind>, is_copy: bool) -> Option<&UsedColumns> {
        self.0.as_deref().filter(|used| match from {
            Some(SourceKind::Group | SourceKind::BatchOfContacts) => true,
            Some(SourceKind::Batch) => used.follows_contacts,
            None => is_copy && used.follows_contacts,
        })
    }
}

impl UsedColumns {
    fn filter(&self, cells: Cells) -> Cells {
        let marks = self.marks(&Vec::from_iter(cells.iter().map(|(name, _)| name.as_str())));
        let marked = cells.into_iter().zip(marks);
        Vec::from_iter(marked.filter_map(|(cell, is_used)| is_used.then_some(cell)))
    }

    /// Returns for each column whether it is used. Which column fills a placeholder depends on all.
    fn marks(&self, names: &[&str]) -> Vec<bool> {
        let selects = |name: &&str| {
            let language = self.language_column.as_deref();
            language.is_some_and(|column| are_same(column, name))
                || self.only.iter().any(|condition| condition.is_about(name))
        };
        let mut marks = Vec::from_iter(names.iter().map(selects));
        for text in self.wording.templates() {
            for (place, _) in text.column_uses(names) {
                marks[place] = true;
            }
        }
        marks
    }
}
