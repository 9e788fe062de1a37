//! Formats the output of `zajil status`.

use super::{InstanceLine, Overview, WebhookLine, duties};
use crate::command::webhook::screen::{last_failure, undelivered};
use crate::output::{self, Column, columns, pace, shown_time};

const SUMMARY: &[Column<Overview>] = columns! { |overview|
    "ready" => if overview.ready { "yes" } else { "no" },
    "nodes" => overview.nodes,
    "numbers" => overview.sessions,
    "waiting" => overview.waiting,
    "today" => overview.today,
};

const INSTANCES: &[Column<InstanceLine>] = columns! { |line|
    "number" => line.name,
    "session" => line.session,
    "waiting" => line.waiting,
    "in flight" => line.in_flight,
    "pace" => line.rate_now.map(pace),
    "problems" => line.problems,
};

const WEBHOOKS: &[Column<WebhookLine>] = columns! { |line|
    "webhook" => line.webhook.id,
    "URL" => line.webhook.url,
    "undelivered" => undelivered(&line.webhook),
    "failing since" => shown_time(line.webhook.failing_since),
    "last failure" => last_failure(&line.webhook),
    "next attempt" => shown_time(line.webhook.next_attempt_at),
};

pub(super) fn text(overview: &Overview) -> String {
    let mut text = output::record(overview, SUMMARY);
    text += &table(&overview.instances, INSTANCES, |line| line.account.clone());
    if overview.others > 0 {
        let others = overview.others;
        text.push_str(&format!("and {others} more: zajil number list\n"));
    }
    text += &table(&overview.webhooks, WEBHOOKS, |line| line.account.clone());
    if overview.other_webhooks > 0 {
        let others = overview.other_webhooks;
        text.push_str(&format!("and {others} more: zajil webhook list\n"));
    }
    text += &duties::table(&overview.duties);
    if !overview.problems.is_empty() {
        let problems = overview.problems.join("\n  ");
        text.push_str(&format!("\nProblems:\n  {problems}\n"));
    }
    text
}

/// Formats rows as a paragraph. Adds a column for the account if the rows belong to several accounts.
fn table<T>(rows: &[T], columns: &[Column<T>], account: fn(&T) -> String) -> String {
    let Some(first) = rows.first() else {
        return String::new();
    };
    let mut columns = columns.to_vec();
    if rows.iter().any(|row| account(row) != account(first)) {
        columns.insert(1, ("account", account));
    }
    format!("\n{}", output::table(rows, &columns))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use zajil_contract::words::ConnectionStatus;

    use super::*;
    use crate::command::webhook::screen::tests::webhook;

    #[test]
    fn screen_shows_counts_instances_webhooks_and_problems() {
        let closed = || InstanceLine {
            account_id: 1,
            account: "shop".to_owned(),
            id: 1,
            name: "support".to_owned(),
            session: ConnectionStatus::Close,
            waiting: 0,
            in_flight: None,
            rate_now: None,
            problems: vec!["logged out".to_owned()],
        };
        let busy = InstanceLine {
            name: "sales".to_owned(),
            session: ConnectionStatus::Open,
            waiting: 120,
            in_flight: Some(4),
            rate_now: Some(0.2),
            problems: Vec::new(),
            ..closed()
        };
        let failure = json!({
            "at": "2027-01-15T08:00:00Z", "accepted": false, "status": 500, "duration_ms": 1,
        });
        let webhook = webhook(json!({
            "undelivered": 1_000, "undelivered_capped": true, "last_failure": failure,
        }));
        let overview = Overview {
            ready: true,
            nodes: [("live".to_owned(), 1)].into(),
            sessions: [("close".to_owned(), 1), ("open".to_owned(), 6)].into(),
            waiting: 120,
            today: [("failed".to_owned(), 0), ("sent".to_owned(), 30)].into(),
            instances: vec![busy, closed()],
            others: 5,
            webhooks: vec![WebhookLine {
                account: "shop".to_owned(),
                webhook,
                json: Value::Null,
            }],
            other_webhooks: 1,
            duties: Vec::new(),
            problems: vec!["12 shards are moving".to_owned()],
        };

        let expected = "\
ready    yes
nodes    live 1
numbers  close 1, open 6
waiting  120
today    sent 30

number   session  waiting  in flight  pace    problems
sales    open     120      4          12/min
support  close    0                           logged out
and 5 more: zajil number list

webhook  URL                       undelivered  failing since  last failure  next attempt
7        https://example.com/hook  not counted                 500
and 1 more: zajil webhook list

Problems:
  12 shards are moving
";
        assert_eq!(text(&overview), expected);
    }

    #[test]
    fn slow_pace_has_a_longer_unit() {
        let rates = [40.0, 0.2, 0.01, 0.0].map(pace);

        assert_eq!(rates, ["40/s", "12/min", "36/h", "0/s"]);
    }
}
