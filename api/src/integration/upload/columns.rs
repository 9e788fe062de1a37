//! What the columns of a list mean for the messages of a batch.

use zajil_actors::batch::Wording;
use zajil_lists::{CallingCodeName, RowContent};
use zajil_model::template::ColumnUse;

#[derive(Debug)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) usage: ColumnUse,
    pub(super) calling_code: Option<CallingCodeName>,
}

/// The columns of the last row. Nearly all rows of a list have the same, so their names are looked
/// up only once.
#[derive(Debug, Default)]
pub(super) struct Columns(Vec<Column>);

impl Columns {
    /// An import has no `wording`.
    pub(super) fn adopt(&mut self, row: &RowContent, wording: Option<&Wording>) {
        let names = || cells(row).map(|(name, _)| name.as_str());
        if self.0.iter().map(|column| column.name.as_str()).eq(names()) {
            return;
        }
        let names: Vec<_> = names().collect();
        let mut uses = vec![ColumnUse::Unused; names.len()];
        for text in wording.into_iter().flat_map(Wording::templates) {
            for (column, usage) in text.column_uses(&names) {
                uses[column] = uses[column].max(usage);
            }
        }
        let column = |(name, usage): (&str, ColumnUse)| Column {
            name: name.to_owned(),
            usage,
            // A `code` that the message shows is a coupon.
            calling_code: CallingCodeName::of(name)
                .filter(|it| *it == CallingCodeName::Certain || usage == ColumnUse::Unused),
        };
        self.0 = names.into_iter().zip(uses).map(column).collect();
    }

    /// Returns the variables of the adopted row, and then its faulty cells.
    pub(super) fn with_cells<'r>(
        &'r self,
        row: &'r RowContent,
    ) -> impl Iterator<Item = (&'r Column, &'r str)> {
        self.0.iter().zip(cells(row).map(|(_, text)| text.trim()))
    }
}

fn cells(row: &RowContent) -> impl Iterator<Item = &(String, String)> {
    row.variables.iter().chain(&row.flagged.faulty)
}
