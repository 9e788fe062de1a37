//! The result of an import of contacts, and its warnings.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use zajil_lists::limits::MAX_COLUMNS;
use zajil_lists::quoted;
use zajil_model::contacts::column;
use zajil_model::problem::{self, Problem};

use super::{OptInColumn, OverrulingColumn};
use crate::batches::AnswerColumn;

/// What an import of contacts did about groups, names, columns and consent.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ImportedContacts {
    /// Rows that put an existing contact into a group.
    pub joined: u64,
    /// Rows whose contact cannot be in a further group.
    pub not_joined: u64,
    /// Rows whose contact belongs to a person who has left that phone number. Only their noes count.
    pub moved: u64,
    /// Rows that name another group than the parameter `group_id`, and follow their own.
    pub other_group: u64,
    /// Rows that changed the name of an existing contact.
    pub renamed: u64,
    /// Rows that would have changed a name with `update_names`.
    pub not_renamed: u64,
    /// Rows that say no to WhatsApp or to marketing in general, which opts their people out of
    /// marketing.
    #[serde(default)]
    pub declined: u64,
    /// Rows that say no to SMS or email, and whose contacts get no marketing because of that.
    #[serde(default)]
    pub declined_other_channel: u64,
    /// Rows with an unclear answer, or with one that means "never asked". A new contact then gets
    /// no marketing. An existing one is affected only by "never asked".
    #[serde(default)]
    pub unclear: u64,
    /// Rows that say yes, but whose contacts still get no marketing because of another answer.
    #[serde(default)]
    pub still_declined: u64,
    /// Rows that empty a cell with a stop mark, such as `Blocked`. The mark stays in force.
    #[serde(default)]
    pub kept_marks: u64,
    /// People whose yes lifts the no of an earlier import.
    #[serde(default)]
    pub agreed_again: u64,
    /// People who had agreed, but not to WhatsApp, and whose marketing stops because the list says
    /// that they were never asked another question.
    #[serde(default)]
    pub lost_yes: u64,
    /// Imported rows that say yes, and have no other answer against it.
    #[serde(default)]
    pub said_yes: u64,
    /// Imported rows with a no that counts.
    #[serde(default)]
    pub said_no: u64,
    /// The other imported rows.
    #[serde(default)]
    pub said_nothing: u64,
    /// Only in a preview: the people of the list who can get marketing after the import, by all
    /// their answers, statuses and opt-outs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub can_get_marketing: Option<u64>,
    /// The columns whose no overrules a stored yes, or whose yes lifts a stored no.
    #[serde(default)]
    pub overruling_columns: Vec<OverrulingColumn>,
    /// The columns of the list about which you can decide with `no_means`.
    #[serde(default)]
    pub opt_in_columns: Vec<OptInColumn>,
    /// People whose stored no is removed, because a no in its column means "never asked".
    #[serde(default)]
    pub taken_back: u64,
    /// People who keep such a no, because it or their earlier yes was stored without its column. Give this count as
    /// the parameter `unrecorded_noes` to remove it.
    #[serde(default)]
    pub unrecorded_noes: u64,
    /// The people to whom that parameter has applied.
    #[serde(default)]
    pub unrecorded_taken_back: u64,
    /// The columns of the list that contacts keep beside `name` and `label`, at most 200.
    #[serde(default)]
    pub columns: Vec<String>,
    /// Rows that changed the label or other columns of an existing contact.
    #[serde(default)]
    pub updated: u64,
    /// Rows that are imported without some columns, because those exceed a limit.
    #[serde(default)]
    pub over_limit: u64,
    /// The first of those columns.
    #[serde(default)]
    pub dropped_columns: Vec<String>,
    /// Columns in which a cell is not stored, because it has an error such as `#N/A`.
    #[serde(default)]
    pub faulty_columns: Vec<String>,
    /// The columns in which stored values are lost, or in which the rows of one person differ.
    #[serde(default)]
    pub changed_columns: Vec<ChangedColumn>,
    /// The phone number of the first person whose rows differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_differing: Option<String>,
    /// The columns that are or may be about consent. You can decide with `consent` or `only`.
    #[serde(default)]
    pub answer_columns: Vec<AnswerColumn>,
}

/// What an import does to the stored values of a column.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ChangedColumn {
    /// Name of the column.
    pub column: String,
    /// Stored values that become empty.
    pub emptied: u64,
    /// Stored values that become another text.
    pub replaced: u64,
    /// People whose rows have different texts in this column. The last row counts.
    pub differing: u64,
}

impl From<&column::ChangedColumn> for ChangedColumn {
    fn from(changed: &column::ChangedColumn) -> Self {
        Self {
            column: changed.name.clone(),
            emptied: changed.emptied,
            replaced: changed.replaced,
            differing: changed.differing,
        }
    }
}

impl ImportedContacts {
    pub fn include(&mut self, other: Self) {
        self.joined += other.joined;
        self.not_joined += other.not_joined;
        self.moved += other.moved;
        self.other_group += other.other_group;
        self.renamed += other.renamed;
        self.not_renamed += other.not_renamed;
        self.declined += other.declined;
        self.declined_other_channel += other.declined_other_channel;
        self.unclear += other.unclear;
        self.still_declined += other.still_declined;
        self.kept_marks += other.kept_marks;
        self.agreed_again += other.agreed_again;
        self.lost_yes += other.lost_yes;
        self.said_yes += other.said_yes;
        self.said_no += other.said_no;
        self.said_nothing += other.said_nothing;
        if let Some(more) = other.can_get_marketing {
            *self.can_get_marketing.get_or_insert_default() += more;
        }
        self.taken_back += other.taken_back;
        self.unrecorded_noes += other.unrecorded_noes;
        self.unrecorded_taken_back += other.unrecorded_taken_back;
        for more in other.overruling_columns {
            more.add_to(&mut self.overruling_columns);
        }
        for more in other.opt_in_columns {
            let all = &mut self.opt_in_columns;
            if all.len() < MAX_COLUMNS && !all.contains(&more) {
                all.push(more);
            }
        }
        self.updated += other.updated;
        self.over_limit += other.over_limit;
        for (names, mut more) in [
            (&mut self.columns, other.columns),
            (&mut self.dropped_columns, other.dropped_columns),
            (&mut self.faulty_columns, other.faulty_columns),
        ] {
            more.retain(|name| !names.contains(name));
            names.append(&mut more);
            names.truncate(MAX_COLUMNS);
        }
        self.first_differing = self.first_differing.take().or(other.first_differing);
        for more in other.changed_columns {
            let mut all = self.changed_columns.iter_mut();
            match all.find(|own| own.column == more.column) {
                Some(own) => {
                    own.emptied += more.emptied;
                    own.replaced += more.replaced;
                    own.differing += more.differing;
                }
                None => self.changed_columns.push(more),
            }
        }
        for more in other.answer_columns {
            let is_new = self
                .answer_columns
                .iter()
                .all(|own| own.column != more.column);
            if is_new && self.answer_columns.len() < MAX_COLUMNS {
                self.answer_columns.push(more);
            }
        }
    }

    /// Only a preview warns of replaced values, because replacing them is what a daily import is for.
    pub fn warnings(&self, is_preview: bool) -> impl Iterator<Item = Problem> + use<> {
        let differing = self.columns_with(|column| column.differing);
        let warning = |rows: u64, problem: fn(u64) -> Problem| (rows > 0).then(|| problem(rows));
        let warnings = [
            warning(self.not_joined, problem::rows_not_grouped),
            warning(self.moved, problem::contacts_moved),
            warning(self.other_group, problem::rows_with_own_group),
            warning(self.not_renamed, problem::names_kept),
            warning(self.declined, problem::contacts_declined),
            warning(
                self.declined_other_channel,
                problem::contacts_declined_other_channel,
            ),
            warning(self.unclear, problem::contact_answers_unclear),
            warning(self.agreed_again, problem::contacts_agreed_again),
            warning(self.lost_yes, problem::yes_is_not_enough),
            warning(self.taken_back, problem::noes_taken_back),
            warning(self.unrecorded_noes, problem::unrecorded_noes_stay),
            warning(self.still_declined, problem::contacts_still_declined),
            warning(self.kept_marks, problem::contact_marks_kept),
            self.columns_with(|column| column.emptied)
                .map(problem::contact_values_emptied),
            self.columns_with(|column| column.replaced)
                .filter(|_| is_preview)
                .map(problem::contact_values_replaced),
            self.first_differing
                .as_ref()
                .zip(differing)
                .map(|(phone, columns)| problem::contact_repeated(phone, columns)),
            (self.over_limit > 0).then(|| {
                problem::contact_columns_dropped(self.over_limit, quoted(&self.dropped_columns))
            }),
            (!self.faulty_columns.is_empty())
                .then(|| problem::contact_cells_faulty(quoted(&self.faulty_columns))),
        ];
        let overruling = self.overruling_columns.iter();
        let undecided = Vec::from_iter(overruling.filter_map(OverrulingColumn::warning));
        undecided.into_iter().chain(warnings.into_iter().flatten())
    }

    /// Names the columns in which a count is not zero, each with that count.
    fn columns_with(&self, count: fn(&ChangedColumn) -> u64) -> Option<String> {
        let columns = self.changed_columns.iter().filter(|own| count(own) > 0);
        let named = Vec::from_iter(columns.map(|own| format!("`{}` ({})", own.column, count(own))));
        (!named.is_empty()).then(|| named.join(", "))
    }
}
