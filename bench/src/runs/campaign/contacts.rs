//! Benchmark `campaign_contacts`: a message to a contact, beside one from a file with the same cells.

use anyhow::Result;
use serde_json::json;
use zajil_tests::http::RequestOptions;

use super::{Campaign, TEMPLATE, await_quiet, await_statuses};
use crate::cloud_node::CloudNode;
use crate::graph::Graph;
use crate::measure::{cpu_of, each, median};
use crate::result::{BenchResult, Goal};
use crate::runs::contacts::{import, lists, post_all};
use crate::runs::{BenchOptions, print_result};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    File,
    Contacts,
    /// Each contact changes after the copy, so each message gets a new text.
    ChangedContacts,
}

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let campaign = Campaign::new(&run, 1, run.count(1_000, 100));
    let (mut file, mut contacts, mut changed) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..run.rounds(3, 1) {
        file.push(send(&run, campaign, Source::File).await?);
        contacts.push(send(&run, campaign, Source::Contacts).await?);
        changed.push(send(&run, campaign, Source::ChangedContacts).await?);
    }
    let details =
        json!({ "campaign": campaign, "file": file, "contacts": contacts, "changed": changed });
    let figure = |name, rounds: &[f64]| {
        let cpu = median(rounds);
        BenchResult::new(
            "campaign_contacts",
            name,
            cpu,
            "us/message",
            details.clone(),
        )
        .with_baseline("file", median(&file))
    };
    print_result(&figure("cpu", &contacts).with_goal(Goal::AtMost(1.1)));
    print_result(&figure("cpu_if_changed", &changed));
    Ok(())
}

/// Returns the CPU time for a message in microseconds, from the start until all are read.
async fn send(run: &BenchOptions, campaign: Campaign, source: Source) -> Result<f64> {
    let (folder, rows) = (run.folder()?, campaign.messages);
    let graph = Graph::start_for_campaign(folder.path(), 1).await?;
    let node = CloudNode::start(folder.path(), &graph, 1, campaign.rate).await?;
    let (customer, process) = (&node.customer, node.process()?);
    node.read_templates().await;
    let template =
        json!({ "name": TEMPLATE, "parameters": { "1": "{{Name}}", "2": "{{Orders}}" } });
    let batch = json!({ "name": "offer", "instance": "number-0", "channel_template": template });
    let path = customer.create_batch(&batch).await;
    let requests = if source == Source::File {
        lists(0..rows, 0, &|first| {
            format!("{path}/recipients?from_row={first}")
        })
    } else {
        post_all(customer, import(0..rows, 0), "/added", rows).await?;
        let group = RequestOptions::json(&json!({ "group_id": 1 }));
        vec![(format!("{path}/audience"), group)]
    };
    post_all(customer, requests, "/taken", rows).await?;
    customer.must_post(&format!("{path}/seal")).await;
    if source == Source::ChangedContacts {
        post_all(customer, import(0..rows, 1), "/existing", rows).await?;
    }
    await_quiet(process).await?;

    let cpu = cpu_of(process)?;
    customer.must_post(&format!("{path}/start")).await;
    await_statuses(&graph, rows).await?;
    Ok(each(cpu_of(process)? - cpu, rows.into()))
}
