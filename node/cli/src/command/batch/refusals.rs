//! Explains the refused rows of a list: each cause once, with the number of its rows and examples.

use std::cmp::Reverse;

use zajil_contract::batches::BatchDetail;
use zajil_contract::causes::Cause;
use zajil_contract::lists::{EqualRefusals, RefusedRowBody};

use crate::command::list_file::explain;
use crate::output::shown;

/// Number of rows that are named for each cause: enough to see what is wrong with a file.
const EXAMPLES: usize = 5;

/// The refused rows of one response, or of all blocks of an upload.
#[derive(Debug, Default)]
pub(super) struct Refusals(Vec<Group>);

#[derive(Debug)]
struct Group {
    cause: Option<Cause>,
    rows: u64,
    first: RefusedRowBody,
    /// The lines and phone numbers of the first rows.
    examples: Vec<String>,
}

impl Refusals {
    pub(super) fn of(counted: &[EqualRefusals], first_rows: &[RefusedRowBody]) -> Self {
        let mut refusals = Self::default();
        refusals.add(counted, first_rows);
        refusals
    }

    /// Adds a response, which has the counts of all its refused rows, and the first of these rows.
    pub(super) fn add(&mut self, counted: &[EqualRefusals], first_rows: &[RefusedRowBody]) {
        for equal in counted {
            self.count(&equal.first, equal.cause.as_ref(), equal.rows);
        }
        for row in first_rows {
            // A row with several causes is counted under one of them, and is an example only there.
            let place = place(row);
            let is_named = self.0.iter().any(|group| group.examples.contains(&place));
            if is_named {
                continue;
            }
            let is_known = |cause: &&Cause| {
                let group = self.position(Some(cause)).map(|at| &self.0[at]);
                group.is_some_and(Group::lacks_examples)
            };
            let cause = row.causes.iter().find(is_known).or(row.causes.first());
            self.count(row, cause, 0);
        }
    }

    /// Formats the causes, the most frequent first.
    pub(super) fn text(mut self) -> String {
        self.0.sort_by_key(|group| Reverse(group.rows));
        self.0.iter().map(Group::text).collect()
    }

    /// Warns of the rows that a batch has refused, if there are any.
    pub(super) fn warn(self, detail: &BatchDetail) {
        let (id, refused, rows) = (detail.batch.id, detail.refused, detail.rows_received);
        if refused > 0 {
            eprintln!("warning: {refused} of {rows} rows are refused:");
            eprint!("{}", self.text());
            eprintln!("All of them: zajil campaign report {id} --refused");
        }
    }

    fn position(&self, cause: Option<&Cause>) -> Option<usize> {
        let mut groups = self.0.iter();
        groups.position(|group| group.cause.as_ref().map(kind) == cause.map(kind))
    }

    fn count(&mut self, row: &RefusedRowBody, cause: Option<&Cause>, rows: u64) {
        let at = self.position(cause).unwrap_or_else(|| {
            self.0.push(Group {
                cause: cause.cloned(),
                rows: 0,
                first: row.clone(),
                examples: Vec::new(),
            });
            self.0.len() - 1
        });
        let (group, place) = (&mut self.0[at], place(row));
        group.rows += rows;
        if group.examples.len() < EXAMPLES && !group.examples.contains(&place) {
            group.examples.push(place);
        }
    }
}

impl Group {
    fn lacks_examples(&self) -> bool {
        (self.examples.len() as u64) < self.rows
    }

    fn text(&self) -> String {
        let (errors, examples) = (explain(&self.first), self.examples.join(", "));
        match self.rows {
            0 | 1 => format!("  {errors}\n    {examples}\n"),
            rows => format!("  {errors}\n    {rows} rows, such as {examples}\n"),
        }
    }
}

/// Returns what the causes of a group have in common. Their values and sentences may differ.
fn kind(cause: &Cause) -> (&str, Option<&str>) {
    (&cause.code, cause.field.as_deref())
}

fn place(row: &RefusedRowBody) -> String {
    let place = match row.line {
        Some(line) => format!("line {line}"),
        None => format!("row {} (counted from 0)", row.row),
    };
    match shown(&row.recipient) {
        value if value.is_empty() => place,
        value => format!("{place} ({value})"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;

    fn row(line: u64, code: &str) -> RefusedRowBody {
        let cause = json!({ "code": code, "field": "recipient", "values": {}, "message": code });
        let errors = json!({ "recipient": [format!("{code} in line {line}")] });
        sample(json!({ "row": 0, "line": line, "errors": errors, "causes": [cause] }))
    }

    fn counted(rows: u64, first: RefusedRowBody) -> EqualRefusals {
        let cause = first.causes.first().cloned();
        EqualRefusals { rows, first, cause }
    }

    #[test]
    fn causes_are_added_up_over_the_blocks_of_an_upload() {
        let first_block = [counted(2, row(2, "name")), counted(9, row(200, "local"))];
        let mut refusals = Refusals::of(&first_block, &[row(2, "name"), row(3, "name")]);

        refusals.add(&[counted(6, row(900, "local"))], &[row(900, "local")]);

        let expected = "  local in line 200\n    15 rows, such as line 200, line 900\n  \
                        name in line 2\n    2 rows, such as line 2, line 3\n";
        assert_eq!(refusals.text(), expected);
    }

    #[test]
    fn row_with_two_causes_is_an_example_once() {
        let mut both = row(6, "local");
        both.causes.extend(row(6, "consent").causes);
        let counts = [counted(1, row(2, "local")), counted(1, row(6, "consent"))];

        let refusals = Refusals::of(&counts, &[row(2, "local"), both]);

        let expected = "  local in line 2\n    line 2\n  consent in line 6\n    line 6\n";
        assert_eq!(refusals.text(), expected);
    }
}
