//! The background work of a node in `zajil status`: one line for each duty, and its problems.

use zajil_contract::operations::DutyReport;

use crate::output::{self, Column, columns, shown, shown_time};

/// Time for which a duty must have been failing to count as a problem. Shorter failures are normal
/// while a node is replaced, and the table shows them anyway.
const PROBLEM_AFTER_SECONDS: u64 = 60;

const COLUMNS: &[Column<DutyReport>] = columns! { |duty|
    "duty" => duty.name,
    "backlog" => duty.backlog,
    "last success" => shown_time(duty.last_success_at),
    "last error" => {
        let time = shown_time(duty.last_error_at);
        let error = duty.last_error.as_ref();
        error.map_or_default(|error| format!("{time}: {}", shown(error)))
    },
};

/// Returns nothing if there is no duty to show.
pub(super) fn table(duties: &[DutyReport]) -> String {
    if duties.is_empty() {
        return String::new();
    }
    format!("\n{}", output::table(duties, COLUMNS))
}

pub(super) fn problems(duty: &DutyReport) -> Vec<String> {
    let (name, mut problems) = (shown(&duty.name), Vec::new());
    if let Some(seconds @ PROBLEM_AFTER_SECONDS..) = duty.failing_seconds {
        let (minutes, error) = (seconds / 60, shown(&duty.last_error));
        problems.push(format!(
            "{name} has been failing for {minutes} min: {error}"
        ));
    }
    if let Some(damaged) = &duty.damaged {
        let (count, advice) = (damaged.count, shown(&damaged.advice));
        let rows = Vec::from_iter(damaged.newest.iter().map(|row| shown(&row.name))).join("; ");
        problems.push(format!(
            "{name} has set aside damaged rows: {count}, most recently {rows}. {advice}"
        ));
    }
    problems
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::command::sample;

    fn downloads(failing_seconds: u64, damaged: &Value) -> DutyReport {
        sample(json!({
            "name": "downloads", "backlog": 4, "failing_seconds": failing_seconds,
            "last_error": "no route", "last_error_at": "2027-01-15T08:00:00Z", "damaged": damaged,
        }))
    }

    #[test]
    fn short_failure_is_in_the_table_but_no_problem() {
        let duty = downloads(59, &Value::Null);

        assert_eq!(problems(&duty), [""; 0]);
        let table = table(&[duty]);
        let line = table.lines().last().unwrap();
        assert!(line.starts_with("downloads  4 "), "{table}");
        assert!(line.contains("2027-01-15 08:00:00 UTC") && line.ends_with(": no route"));
    }

    #[test]
    fn problems_name_the_error_and_the_damaged_rows() {
        let row = json!({ "name": "message 7 of shard 7", "set_aside_at": "2027-01-15T08:00:00Z" });
        let damaged = json!({ "count": 1, "newest": [row], "advice": "Ask again." });

        let expected = [
            "downloads has been failing for 3 min: no route",
            "downloads has set aside damaged rows: 1, most recently message 7 of shard 7. Ask again.",
        ];
        assert_eq!(problems(&downloads(200, &damaged)), expected);
    }
}
