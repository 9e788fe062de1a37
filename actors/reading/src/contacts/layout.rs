//! Decides what an import of contacts does with each column of its list.

use zajil_model::contacts::column::{ContactColumn, are_same, is_among, is_consent, is_time_zone};
use zajil_model::problem::{self, Problem};

use crate::{CONTACT_GROUPS, OPT_OUT_SCOPE, note_name};

/// The first columns of an export. The other columns of the account follow these.
pub const EXPORT_COLUMNS: [&str; 4] = ["phone", "name", "label", CONTACT_GROUPS];

/// An export with such a column would not read back. The empty name also stands for `#` and `%`.
const RESERVED: [&str; 6] = [
    "",
    "phone",
    "recipient",
    "group_id",
    CONTACT_GROUPS,
    OPT_OUT_SCOPE,
];

#[derive(Debug, Default)]
pub struct Layout {
    /// Those of the last row. Nearly all rows have the same, so they are looked up once.
    pub(super) columns: Vec<ListColumn>,
    pub kept: Vec<String>,
    pub ignored: Vec<String>,
    /// The columns that `skip_columns` has left out, as the list spells them.
    pub skipped: Vec<String>,
    skip_columns: Vec<String>,
    pub has_rows: bool,
}

#[derive(Debug)]
pub(super) struct ListColumn {
    pub(super) name: String,
    /// The field of the contact that this column fills, alone or with others.
    pub(super) field: Option<ContactColumn>,
    pub(super) has_groups: bool,
    pub(super) has_zones: bool,
    pub(super) is_skipped: bool,
    /// Whether the contact keeps the cell under the name of the column.
    pub(super) is_kept: bool,
}

impl Layout {
    pub(super) fn new(skip_columns: Vec<String>) -> Self {
        Self {
            skip_columns,
            ..Self::default()
        }
    }

    pub(super) fn adopt(&mut self, cells: &[(String, String)]) {
        let names = || cells.iter().map(|(name, _)| name.as_str());
        self.has_rows = true;
        if self
            .columns
            .iter()
            .map(|column| column.name.as_str())
            .eq(names())
        {
            return;
        }
        let own = &EXPORT_COLUMNS[1..];
        let is_export = names().take(own.len()).eq(own.iter().copied());
        self.columns.clear();
        for name in names() {
            // An export has the finished name, which a stored `Last name` must not change.
            let field = ContactColumn::named(name).filter(|field| {
                !is_export || own.contains(&name) || *field == ContactColumn::GroupId
            });
            let column = self.judge(name, field);
            self.columns.push(column);
        }
    }

    /// Returns whether `skip_columns` names a column, and notes that the list has it.
    pub(super) fn skips(&mut self, name: &str) -> bool {
        let is_skipped = self.skip_columns.iter().any(|own| are_same(own, name));
        if is_skipped {
            note_name(&mut self.skipped, name);
        }
        is_skipped
    }

    /// Fails if `skip_columns` names a column that no row has had. With a misspelt name, the import
    /// would store just what it should not.
    pub fn check_skipped(&self) -> Result<(), Problem> {
        let is_unknown = |name: &&String| !self.skipped.iter().any(|found| are_same(found, name));
        match self.skip_columns.iter().find(is_unknown) {
            Some(name) if self.has_rows => {
                Err(problem::skipped_column_unknown(name).in_field("skip_columns"))
            }
            _ => Ok(()),
        }
    }

    fn judge(&mut self, name: &str, field: Option<ContactColumn>) -> ListColumn {
        use ContactColumn::{FullName, GroupId, Label, Name};
        let is_whole_field = matches!(field, Some(Name | FullName | Label | GroupId));
        let is_skipped = self.skips(name);
        let mut column = ListColumn {
            name: name.to_owned(),
            // Without a column `First name`, the contact still has its whole name.
            field: field.filter(|_| !(is_skipped && is_whole_field)),
            has_groups: !is_skipped && are_same(name, CONTACT_GROUPS),
            has_zones: is_time_zone(name),
            is_skipped,
            is_kept: false,
        };
        if !is_skipped && !is_whole_field && !column.has_groups {
            let is_repeated = self
                .columns
                .iter()
                .any(|earlier| are_same(&earlier.name, name));
            column.is_kept = !is_repeated && check_column_name(name).is_ok();
            note_name(
                if column.is_kept {
                    &mut self.kept
                } else {
                    &mut self.ignored
                },
                name,
            );
        }
        column
    }
}

/// A contact keeps its answers about consent apart, so that no change of a column lifts a no.
pub fn check_column_name(name: &str) -> Result<(), Problem> {
    if is_among(name, &RESERVED) {
        Err(problem::contact_column_reserved(name))
    } else if is_consent(name) {
        Err(problem::contact_column_is_consent(name))
    } else {
        Ok(())
    }
}
