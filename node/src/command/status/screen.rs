//! Formats the output of `zajil status`.

use serde_json::{Value, json};

use super::{InstanceLine, Overview};
use crate::command::webhook;
use crate::output::{self, Column, pace};

const SUMMARY: [Column; 5] = [
    ("ready", "/ready"),
    ("nodes", "/nodes"),
    ("instances", "/sessions"),
    ("waiting", "/waiting"),
    ("today", "/today"),
];

const INSTANCES: [Column; 6] = [
    ("instance", "/name"),
    ("session", "/session"),
    ("waiting", "/waiting"),
    ("in flight", "/in_flight"),
    ("pace", "/pace"),
    ("problems", "/problems"),
];

const WEBHOOKS: [Column; 6] = [
    ("webhook", "/id"),
    ("URL", "/url"),
    ("undelivered", "/undelivered"),
    ("failing since", "/failing_since"),
    ("last failure", "/last_failure"),
    ("next attempt", "/next_attempt_at"),
];

pub(super) fn text(overview: &Overview) -> serde_json::Result<String> {
    let mut summary = serde_json::to_value(overview)?;
    summary["ready"] = json!(if overview.ready { "yes" } else { "no" });
    let mut text = output::record(&summary, &SUMMARY);
    let lines = &overview.instances;
    if !lines.is_empty() {
        let rows = lines.iter().map(row).collect::<Result<Vec<_>, _>>()?;
        text.push('\n');
        text.push_str(&table(&rows, &INSTANCES));
    }
    if overview.others > 0 {
        let others = overview.others;
        text.push_str(&format!("and {others} more: zajil instance list\n"));
    }
    if !overview.webhooks.is_empty() {
        let rows: Vec<Value> = overview.webhooks.iter().map(webhook::screen::row).collect();
        text.push('\n');
        text.push_str(&table(&rows, &WEBHOOKS));
    }
    if overview.other_webhooks > 0 {
        let others = overview.other_webhooks;
        text.push_str(&format!("and {others} more: zajil webhook list\n"));
    }
    if !overview.problems.is_empty() {
        let problems = overview.problems.join("\n  ");
        text.push_str(&format!("\nProblems:\n  {problems}\n"));
    }
    Ok(text)
}

/// Formats rows as a table. Adds a column for the account if the rows belong to several accounts.
fn table(rows: &[Value], columns: &[Column]) -> String {
    let mut columns = columns.to_vec();
    if rows.iter().any(|row| row["account"] != rows[0]["account"]) {
        columns.insert(1, ("account", "/account"));
    }
    output::table(rows, &columns)
}

fn row(line: &InstanceLine) -> serde_json::Result<Value> {
    let mut row = serde_json::to_value(line)?;
    row["pace"] = json!(line.rate_now.map(pace));
    Ok(row)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn screen_shows_counts_instances_webhooks_and_problems() {
        let busy = InstanceLine {
            account: "shop".to_owned(),
            name: "sales".to_owned(),
            session: "open".to_owned(),
            waiting: 120,
            in_flight: Some(4),
            rate_now: Some(0.2),
            ..InstanceLine::default()
        };
        let closed = InstanceLine {
            account: "shop".to_owned(),
            name: "support".to_owned(),
            session: "close".to_owned(),
            problems: vec!["logged out".to_owned()],
            ..InstanceLine::default()
        };
        let overview = Overview {
            ready: true,
            nodes: [("live".to_owned(), 1)].into(),
            sessions: [("close".to_owned(), 1), ("open".to_owned(), 6)].into(),
            waiting: 120,
            today: [("failed".to_owned(), 0), ("sent".to_owned(), 30)].into(),
            instances: vec![busy, closed],
            others: 5,
            webhooks: vec![json!({
                "id": 7,
                "url": "https://example.com/hook",
                "undelivered": 1_000,
                "undelivered_capped": true,
                "failing_since": "08:00",
                "last_failure": { "status": 500 },
                "next_attempt_at": "08:05",
            })],
            other_webhooks: 1,
            problems: vec!["12 shards are moving".to_owned()],
        };

        let expected = "\
ready      yes
nodes      live 1
instances  close 1, open 6
waiting    120
today      sent 30

instance  session  waiting  in flight  pace    problems
sales     open     120      4          12/min
support   close    0                           logged out
and 5 more: zajil instance list

webhook  URL                       undelivered  failing since  last failure  next attempt
7        https://example.com/hook  1000+        08:00          500           08:05
and 1 more: zajil webhook list

Problems:
  12 shards are moving
";
        assert_eq!(text(&overview).unwrap(), expected);
    }

    #[test]
    fn slow_pace_has_a_longer_unit() {
        let rates = [40.0, 0.2, 0.01, 0.0].map(pace);

        assert_eq!(rates, ["40/s", "12/min", "36/h", "0/s"]);
    }
}
