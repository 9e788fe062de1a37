//! Benchmark `cql_import`: a large import of contacts into three database servers, beside a running
//! campaign.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use zajil_tests::Customer;
use zajil_tests::cloud_api::many;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::wait::until;

use super::{NODES, SETUP_TIMEOUT, Sender, TEMPLATE, count_during};
use crate::progress::{LOAD_MARGIN, step};
use crate::result::BenchResult;
use crate::runs::contacts::{import, post_all};
use crate::runs::{BenchOptions, print_result};
use crate::server::Server;

/// Messages a second of the campaign. Three servers on two cores manage that with room to spare.
const RATE: f64 = 20.0;

/// A campaign that sends less was starved by the import.
const MIN_SHARE_OF_RATE: f64 = 0.5;

/// The campaign has a row for so many contacts. It outlasts an import of 100 contacts a second.
const CONTACTS_PER_MESSAGE: u32 = 5;

/// Further rows of the campaign, for the minute in which it may run before the import.
const SPARE_MESSAGES: u32 = 1_200;

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let rows = run.rows.unwrap_or(run.count(100_000, 2_000));
    let (server, numbers) = (Server::start_three().await?, run.numbers.unwrap_or(10));
    let sender = Sender::start_on(server, ClusterBuilder::new(), &run, numbers, None).await?;
    let (nodes, _balancer) = (&sender.cluster.nodes, sender.receive_statuses().await?);
    let messages = rows / CONTACTS_PER_MESSAGE + SPARE_MESSAGES;
    many::start_campaign(nodes, TEMPLATE, 0..messages, RATE).await;
    let before = until("the campaign gets statuses", LOAD_MARGIN, async || {
        let counts = sender.graph.counts().await.ok();
        counts.filter(|counts| counts.events > 0)
    })
    .await;

    let importing = post_all(&nodes.customer, import(0..rows, 0), "/added", rows);
    let importing = step(format!("import {rows} contacts"), SETUP_TIMEOUT, importing);
    let counted = count_during(&sender.cluster, &NODES, importing).await?;
    let after = sender.graph.counts().await?;
    let sent_per_second = (after.accepted - before.accepted) as f64 / counted.seconds;
    ensure!(
        sent_per_second >= MIN_SHARE_OF_RATE * RATE && after.accepted < messages.into(),
        "the campaign sent only {sent_per_second:.1} messages a second during the import"
    );
    let checking = check_counts(&nodes.customer, rows);
    step("count the contacts", SETUP_TIMEOUT, checking).await?;

    let details = json!({
        "rows": rows, "contacts_per_second": f64::from(rows) / counted.seconds,
        "campaign_rate": RATE,
        "sent_per_second": sent_per_second,
        "refused_callbacks": after.failed_callbacks - before.failed_callbacks,
        "lost_leases": nodes.lost_leases().await,
        "per_contact_with_campaign": counted.cost(rows.into()),
    });
    let result = BenchResult::new("cql_import", "duration", counted.seconds, "s", details);
    print_result(&result);
    Ok(())
}

/// Fails unless the account and the group both count exactly `rows` contacts, and really have them.
async fn check_counts(customer: &Customer, rows: u32) -> Result<()> {
    for (name, filter) in [("the account", ""), ("the group", "&group_id=1")] {
        let page = customer.get(&format!("/contacts?per_page=1{filter}")).await;
        let total = page.expect_status(200).data()["total"].take();
        let found = scan(customer, filter).await?;
        ensure!(
            total == rows && found == u64::from(rows),
            "{name} counts {total} contacts and has {found}, not {rows}"
        );
    }
    Ok(())
}

/// Reads the contacts, and returns their number.
async fn scan(customer: &Customer, filter: &str) -> Result<u64> {
    let (mut found, mut cursor) = (0, String::new());
    loop {
        let path = format!("/contacts/scan?limit=0{filter}{cursor}");
        let part = customer.get(&path).await.expect_status(200).data();
        found += part["matched"].as_u64().context("a scan has a count")?;
        match part["next_before"].as_u64() {
            Some(before) => cursor = format!("&before={before}"),
            None => return Ok(found),
        }
    }
}
