//! Collects the data for `zajil status`. The number of requests is limited, however many instances
//! there are.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use http::Method;
use serde_json::Value;

use super::{Counts, InstanceLine, Overview};
use crate::client::{Client, RequestError};
use crate::command::{UNSETTLED, cluster, ready};
use crate::output::format_value;

/// Maximum number of instances to show: as many as fit on a screen. Each needs a request.
const SHOWN: usize = 15;

/// Maximum number of accounts whose instances and webhooks are read. Each needs four requests.
const ACCOUNTS: usize = 100;

/// Reads the state of the node, and the instances of all accounts or of the one that is `named`.
pub(super) async fn overview(
    client: &Client,
    named: Option<&str>,
    today: &str,
) -> Result<Overview, RequestError> {
    let mut overview = node(client).await?;
    let mut accounts = accounts(client, named).await?;
    if accounts.len() > ACCOUNTS {
        let left_out = accounts.len() - ACCOUNTS;
        let problem = format!("{left_out} accounts are not shown: choose one with --account");
        overview.problems.push(problem);
        accounts.truncate(ACCOUNTS);
    }
    for account in &accounts {
        add_account(&mut overview, client, account, today).await?;
    }
    let instances = &mut overview.instances;
    instances.sort_by_key(|line| {
        (
            line.problems.is_empty(),
            Reverse(line.waiting),
            line.session == "open",
        )
    });
    overview.others = instances.len().saturating_sub(SHOWN);
    instances.truncate(SHOWN);
    for line in instances {
        add_details(line, client).await;
    }
    overview.limit_webhooks();
    Ok(overview)
}

async fn node(client: &Client) -> Result<Overview, RequestError> {
    let readiness = client.readiness().await?;
    let cluster = client.get_operations("/cluster").await?["data"].take();
    let mut problems = ready::failures(&readiness["checks"]);
    // Leave out the reasons that begin with `cluster: `. `cluster::notes` returns them, too, and is
    // called below.
    problems.retain(|problem| !problem.starts_with("cluster: "));
    let mut overview = Overview {
        ready: readiness["ready"] == true,
        problems,
        ..Overview::default()
    };
    if readiness["checks"]["held"]["detail"] == "held" {
        let problem = "nothing is sent after a restore: run `zajil restore carry-over`, then `zajil restore release`";
        overview.problems.push(problem.to_owned());
    }
    overview.problems.extend(cluster::notes(&cluster));
    for node in array(&cluster["nodes"]) {
        count(&mut overview.nodes, &format_value(node, "/state"), 1);
    }
    Ok(overview)
}

/// Returns the accounts to show, as the node describes them.
async fn accounts(client: &Client, named: Option<&str>) -> Result<Vec<Value>, RequestError> {
    let answer = client.get_operations("/accounts").await?;
    let mut accounts = array(&answer["data"]).to_vec();
    if let Some(named) = named {
        accounts
            .retain(|account| format_value(account, "/id") == named || account["name"] == named);
        if accounts.is_empty() {
            // The node refuses a request for an unknown account, and its error names the accounts
            // that exist.
            client
                .call_dashboard(Method::GET, "/instances", None)
                .await?;
        }
    }
    Ok(accounts)
}

async fn add_account(
    overview: &mut Overview,
    client: &Client,
    account: &Value,
    today: &str,
) -> Result<(), RequestError> {
    let account_id = account["id"].as_u64().unwrap_or_default();
    let client = client.for_account(account_id);
    let get = async |path: &str| client.call_dashboard(Method::GET, path, None).await;
    let instances = get("/instances").await?;
    let backlogs = backlogs(&get("/stats").await?["data"]);
    let of_today = get(&format!("/stats?from={today}")).await?;
    add_statuses(&mut overview.today, &of_today["data"]);
    for instance in array(&instances["data"]) {
        let id = instance["id"].as_u64().unwrap_or_default();
        let line = InstanceLine {
            account_id,
            account: format_value(account, "/name"),
            id,
            name: format_value(instance, "/instance_name"),
            session: format_value(instance, "/connection_status"),
            waiting: backlogs.get(&id).copied().unwrap_or_default(),
            problems: array(&instance["warning_kinds"])
                .iter()
                .map(warning)
                .collect(),
            ..InstanceLine::default()
        };
        count(&mut overview.sessions, &line.session, 1);
        overview.waiting += line.waiting;
        overview.instances.push(line);
    }
    let name = format_value(account, "/name");
    overview.add_webhooks(&client, &name).await
}

/// Returns the number of waiting messages by the id of their instance. Messages of batches that
/// have not started do not count.
fn backlogs(stats: &Value) -> BTreeMap<u64, u64> {
    let backlog = |instance: &Value| {
        let count = |status: &str| instance["by_status"][status].as_u64().unwrap_or(0);
        let id = instance["instance"]["id"].as_u64()?;
        let unsettled: u64 = UNSETTLED.map(count).iter().sum();
        Some((id, unsettled.saturating_sub(drafts(instance))))
    };
    let instances = array(&stats["instances"]).iter();
    instances.filter_map(backlog).collect()
}

/// Adds the pace and the problems of an instance. Without a response, for example because the
/// instance moves to another node, they stay unknown.
async fn add_details(line: &mut InstanceLine, client: &Client) {
    let client = client.for_account(line.account_id);
    let path = format!("/instances/{}", line.id);
    let Ok(answer) = client.call_dashboard(Method::GET, &path, None).await else {
        return;
    };
    let instance = &answer["data"];
    line.in_flight = instance["in_flight"].as_u64();
    line.rate_now = instance["rate_now"].as_f64();
    line.problems.extend(problems(instance));
    if line.waiting > 0
        && let Ok(answer) = client.call_dashboard(Method::GET, "/batches", None).await
    {
        let is_own = |batch: &&Value| {
            array(&batch["instances"])
                .iter()
                .any(|it| it["id"] == line.id)
        };
        line.problems.extend(
            array(&answer["data"]["data"])
                .iter()
                .filter(is_own)
                .filter_map(delay),
        );
    }
}

/// Returns why the rows of a batch may wait although their instance could send.
fn delay(batch: &Value) -> Option<String> {
    let why = match batch["state"].as_str()? {
        "paused" => "is paused",
        "running" if batch["sending_hours"].is_object() => "has sending hours",
        "running" if batch["rate"].is_object() => "has a rate",
        _ => return None,
    };
    Some(format!("batch {} {why}", batch["id"]))
}

fn warning(kind: &Value) -> String {
    format!(
        "WhatsApp warns: {}",
        format_value(kind, "").replace('_', " ")
    )
}

fn problems(instance: &Value) -> Vec<String> {
    let mut problems = Vec::new();
    let reason = format_value(instance, "/reason").replace('_', " ");
    if !reason.is_empty() {
        problems.push(reason);
    }
    for (field, state) in [("paused", "paused"), ("held", "account suspended")] {
        if instance[field] == true {
            problems.push(state.to_owned());
        }
    }
    for hold in array(&instance["holds"]) {
        let (scope, until) = (format_value(hold, "/scope"), format_value(hold, "/until"));
        let what = match hold["reason"].as_str() {
            Some(reason @ ("invalid_token" | "missing_permission" | "payment_required")) => reason,
            Some("throttled") if instance["transport"] == "web" => "budget used",
            Some("throttled") if scope == "first_contacts" => "daily limit",
            Some("throttled") => "rate limit",
            Some("temporary") => "fault or maintenance at WhatsApp",
            _ => "restricted",
        };
        problems.push(format!(
            "{} ({scope}) until {until}",
            what.replace('_', " ")
        ));
    }
    let wait = &instance["waiting"];
    if wait["stalled"] == true {
        problems.push("stalled: nothing sent for a minute, for no known reason".to_owned());
    } else if wait["reason"] == "offline" && instance["connection_status"] == "open" {
        problems.push("WhatsApp does not respond".to_owned());
    }
    problems
}

pub(super) fn array(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Adds messages by status. Messages of batches that have not started count as `draft`, as in the
/// metrics.
fn add_statuses(counts: &mut Counts, stats: &Value) {
    let drafts = drafts(stats);
    for (name, number) in stats["by_status"].as_object().into_iter().flatten() {
        let other = if name == "pending" { drafts } else { 0 };
        let number = number.as_u64().unwrap_or(0);
        count(counts, name, number.saturating_sub(other));
    }
    count(counts, "draft", drafts);
}

/// Returns how many messages wait for the start of their batch. The API counts them as `pending`.
fn drafts(stats: &Value) -> u64 {
    stats["draft"].as_u64().unwrap_or(0)
}

fn count(counts: &mut Counts, name: &str, number: u64) {
    *counts.entry(name.to_owned()).or_default() += number;
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_messages_without_a_final_status_wait() {
        let stats = json!({ "instances": [
            { "instance": { "id": 1 }, "by_status": { "pending": 7 }, "draft": 5 },
            { "instance": { "id": 2 }, "by_status": { "pending": 2, "scheduled": 1, "sent": 9 } },
        ]});

        assert_eq!(backlogs(&stats), BTreeMap::from([(1, 2), (2, 3)]));
    }

    #[test]
    fn messages_of_drafts_are_not_pending() {
        let stats = json!({ "by_status": { "pending": 7, "sent": 9 }, "draft": 5 });
        let mut counts = Counts::new();

        add_statuses(&mut counts, &stats);

        let expected = [("draft", 5), ("pending", 2), ("sent", 9)];
        let expected = expected.map(|(name, number)| (name.to_owned(), number));
        assert_eq!(counts, Counts::from(expected));
    }

    #[test]
    fn problems_tell_why_an_instance_sends_nothing() {
        let instance = json!({
            "reason": "logged_out",
            "paused": true,
            "held": false,
            "holds": [{ "scope": "marketing", "until": "2027-01-15T08:00:00.000000Z" }],
        });

        let problems = problems(&instance);
        assert_eq!(problems[..2], ["logged out", "paused"]);
        assert!(problems[2].starts_with("restricted (marketing) until 2027-01-15 08:00:00 UTC ("));
    }
}
