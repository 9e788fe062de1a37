//! Collects the data for `zajil status`. The number of requests is limited, however many instances
//! there are.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use zajil_contract::batches::ListBatches;
use zajil_contract::instances::{GetInstance, ListInstances};
use zajil_contract::operations::{
    AccountDetail, GetClusterReport, ListAccounts, PreviewRestore, Release,
};
use zajil_contract::stats::{GetStats, InstanceStats, Stats};
use zajil_contract::words::{BatchState, ConnectionStatus, Status};

use super::{Counts, InstanceLine, Overview, campaigns, duties, problems};
use crate::client::{Client, NodeClient, RequestError};
use crate::command::{cluster, ready, unsettled};
use crate::output::shown;

/// Maximum number of instances to show: as many as fit on a screen. Each needs a request.
const SHOWN: usize = 15;

/// Maximum number of accounts whose instances and webhooks are read. Each needs five requests, and
/// one for each of up to ten campaigns.
const ACCOUNTS: usize = 100;

/// Reads the state of the node, and the instances of all accounts or of the one that is `named`.
pub(super) async fn overview(
    client: &NodeClient,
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
            line.session == ConnectionStatus::Open,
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

async fn node(client: &NodeClient) -> Result<Overview, RequestError> {
    let readiness = client.readiness().await?.data;
    let cluster = client.call(GetClusterReport::call()).await?.data;
    let mut problems = ready::failures(&readiness);
    // Leave out the reasons that begin with `cluster: `. `cluster::notes` returns them, too, and is
    // called below.
    problems.retain(|problem| !problem.starts_with("cluster: "));
    let mut overview = Overview {
        ready: readiness.ready,
        problems,
        ..Overview::default()
    };
    if readiness.is_held() {
        let problem = "nothing is sent after a restore: run `zajil restore carry-over`, then `zajil restore release`";
        overview.problems.push(problem.to_owned());
    } else if let Ok(preview) = client.call(PreviewRestore::call(Release::fields())).await {
        let batches = preview.data.plan.batches.into_iter();
        let open = batches
            .filter(|batch| !matches!(batch.state, BatchState::Finished | BatchState::Cancelled));
        overview.problems.extend(open.map(|batch| {
            format!(
                "campaign {} sends nothing after a restore: run `zajil restore release --dry-run`",
                batch.id
            )
        }));
    }
    overview.problems.extend(cluster::notes(&cluster));
    overview
        .problems
        .extend(readiness.duties.iter().flat_map(duties::problems));
    overview.duties = readiness.duties;
    for node in &cluster.nodes {
        count(&mut overview.nodes, &shown(&node.state), 1);
    }
    Ok(overview)
}

/// Returns the accounts to show.
async fn accounts(
    client: &NodeClient,
    named: Option<&str>,
) -> Result<Vec<AccountDetail>, RequestError> {
    let mut accounts = client.call(ListAccounts::call()).await?.data;
    if let Some(named) = named {
        accounts.retain(|account| account.id.to_string() == named || account.name == named);
        if accounts.is_empty() {
            // The node refuses a request for an unknown account, and its error names the accounts
            // that exist.
            client.call(ListInstances::call()).await?;
        }
    }
    Ok(accounts)
}

async fn add_account(
    overview: &mut Overview,
    client: &NodeClient,
    account: &AccountDetail,
    today: &str,
) -> Result<(), RequestError> {
    let client = client.for_account(account.id);
    let instances = client.call(ListInstances::call()).await?.data;
    let backlogs = backlogs(&client.call(GetStats::call()).await?.data.instances);
    let of_today = client.call(GetStats::call().from(today)).await?.data;
    add_statuses(&mut overview.today, &of_today);
    for instance in instances {
        let problems = problems::of_summary(&instance);
        let line = InstanceLine {
            account_id: account.id,
            account: shown(&account.name),
            id: instance.id,
            name: shown(&instance.instance_name),
            session: instance.connection_status,
            waiting: backlogs.get(&instance.id).copied().unwrap_or_default(),
            in_flight: None,
            rate_now: None,
            problems,
        };
        count(&mut overview.sessions, &shown(&line.session), 1);
        overview.waiting += line.waiting;
        overview.instances.push(line);
    }
    let name = shown(&account.name);
    overview
        .problems
        .extend(campaigns::problems(&client, &name).await);
    overview.add_webhooks(&client, &name).await
}

/// Returns the number of waiting messages by the id of their instance. Messages of batches that
/// have not started do not count.
fn backlogs(instances: &[InstanceStats]) -> BTreeMap<u64, u64> {
    let backlog = |stats: &InstanceStats| {
        let waiting = unsettled(&stats.by_status).saturating_sub(stats.draft);
        (stats.instance.id, waiting)
    };
    instances.iter().map(backlog).collect()
}

/// Adds the pace and the problems of an instance. Without a response, for example because the
/// instance moves to another node, they stay unknown.
async fn add_details(line: &mut InstanceLine, client: &NodeClient) {
    let client = client.for_account(line.account_id);
    let Ok(instance) = client.call(GetInstance::call(line.id)).await else {
        return;
    };
    line.in_flight = Some(instance.data.in_flight.into());
    line.rate_now = Some(instance.data.rate_now);
    let details = problems::of_instance(&instance.data);
    // The summary has only the reason of a hold, with which its details begin.
    let is_repeated = |problem: &str| details.iter().any(|detail| detail.starts_with(problem));
    line.problems.retain(|problem| !is_repeated(problem));
    line.problems.extend(details);
    if line.waiting > 0
        && let Ok(page) = client.call(ListBatches::call()).await
    {
        for batch in &page.data.data {
            if batch.instances.iter().any(|sender| sender.id == line.id) {
                line.problems.extend(problems::of_batch(batch));
            }
        }
    }
}

/// Adds messages by status. Messages of batches that have not started count as `draft`, as in the
/// metrics.
fn add_statuses(counts: &mut Counts, stats: &Stats) {
    for (status, number) in &stats.shown_counts().0 {
        // The API counts them as `pending`.
        let drafts = if *status == Status::Pending {
            stats.draft
        } else {
            0
        };
        count(counts, status.as_str(), number.saturating_sub(drafts));
    }
    count(counts, "draft", stats.draft);
}

fn count(counts: &mut Counts, name: &str, number: u64) {
    *counts.entry(name.to_owned()).or_default() += number;
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;

    #[test]
    fn only_messages_without_a_final_status_wait() {
        let instance = |id: u64, by_status, draft: u64| {
            let name = json!({ "id": id, "name": "shop" });
            sample(json!({ "instance": name, "total": 0, "by_status": by_status, "draft": draft }))
        };
        let stats = [
            instance(1, json!({ "pending": 7 }), 5),
            instance(2, json!({ "pending": 2, "scheduled": 1, "sent": 9 }), 0),
        ];

        assert_eq!(backlogs(&stats), BTreeMap::from([(1, 2), (2, 3)]));
    }

    #[test]
    fn messages_of_drafts_are_not_pending() {
        let stats = Stats {
            total: 16,
            by_status: sample(json!({ "pending": 7, "sent": 9 })),
            skipped: 0,
            draft: 5,
            cost: None,
            instances: Vec::new(),
        };
        let mut counts = Counts::new();

        add_statuses(&mut counts, &stats);

        let expected = [("draft", 5), ("pending", 2), ("sent", 9)];
        let expected = expected.map(|(name, number)| (name.to_owned(), number));
        assert_eq!(counts, Counts::from(expected));
    }
}
