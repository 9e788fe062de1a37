//! Benchmark `cql_audience`: the database requests for a message to a contact and for a reminder,
//! beside those for a message from a file. One number sends 80 a second.

use std::ops::Range;

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_tests::batches::RecipientFile;
use zajil_tests::http::RequestOptions;
use zajil_tests::wait::await_with_progress;

use super::{QUIET, Sender, TEMPLATE};
use crate::progress::LOAD_MARGIN;
use crate::result::{BenchResult, Goal};
use crate::runs::contacts::post_all;
use crate::runs::cql::NODES;
use crate::runs::cql::requests::{DatabaseRequests, FLUSHED, count_during, count_for};
use crate::runs::{BenchOptions, print_result};

/// An account spreads all further contacts over many partitions.
const SPREAD_FROM: u32 = 50_000;

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let (rows, sender) = (
        (80.0 * run.seconds(60.0, 4.0)) as u32,
        Sender::start(&run, 1).await?,
    );
    let _balancer = sender.receive_statuses().await?;
    let read_share = |share: f64| json!({ "statuses": { "read_share": share } });

    // Nobody reads the first campaign, which also starts the actors.
    sender.graph.change_script(read_share(0.0)).await?;
    let unread = sender
        .draft_of(sender.import(0..rows, 1).await?, rows)
        .await?;
    sender.count_requests(unread, "delivered", rows).await?;
    sender.graph.change_script(read_share(1.0)).await?;
    let idle = count_for(&sender.cluster, &NODES, run.count(FLUSHED, QUIET)).await?;

    let list = RequestOptions::bytes("text/csv", RecipientFile::valid(rows..2 * rows).text);
    let file = sender.draft_of(("recipients", list), rows).await?;
    let file = sender.count_requests(file, "read", rows).await?;
    let file = file.cost_above(&idle, rows.into());
    let measure = async |figure, source, goal: Option<Goal>| {
        let id = sender.draft_of(source, rows).await?;
        let counted = sender.count_requests(id, "read", rows).await?;
        let cost = counted.cost_above(&idle, rows.into());
        let details = json!({ "rows": rows, "cost": cost, "file": file });
        let result = BenchResult::new("cql_audience", figure, cost.requests, "1/message", details)
            .with_baseline("file", file.requests);
        print_result(&goal.into_iter().fold(result, BenchResult::with_goal));
        anyhow::Ok(())
    };
    let goal = Some(Goal::AtMost(1.25));
    measure("contact", sender.import(2 * rows..3 * rows, 2).await?, goal).await?;
    let not_read = json!({ "batches": [{ "batch_id": unread, "outcome": "not_read" }] });
    measure("reminder", audience(&not_read), None).await?;
    if !run.quick {
        sender
            .import(4 * rows..2 * rows + SPREAD_FROM.max(3 * rows), 3)
            .await?;
        measure(
            "spread_contact",
            sender.import(3 * rows..4 * rows, 4).await?,
            None,
        )
        .await?;
    }
    Ok(())
}

/// The last part of the path that adds rows to a batch, and the body.
type Source = (&'static str, RequestOptions);

impl Sender {
    async fn import(&self, people: Range<u32>, group: u32) -> Result<Source> {
        let (count, file) = (people.len() as u32, RecipientFile::valid(people));
        let path = format!("/contacts/import?group_id={group}");
        let request = (path, RequestOptions::bytes("text/csv", file.text));
        post_all(&self.cluster.nodes.customer, vec![request], "/added", count).await?;
        Ok(audience(&json!({ "group_id": group })))
    }

    async fn draft_of(&self, (route, body): Source, rows: u32) -> Result<u64> {
        let nodes = &self.cluster.nodes;
        let template = json!({ "name": TEMPLATE, "parameters": { "1": "{{name}}", "2": "20 %" } });
        let batch =
            json!({ "name": "offer", "instances": nodes.instances, "channel_template": template });
        let path = nodes.customer.create_batch(&batch).await;
        post_all(
            &nodes.customer,
            vec![(format!("{path}/{route}"), body)],
            "/taken",
            rows,
        )
        .await?;
        nodes.customer.must_post(&format!("{path}/seal")).await;
        Ok(path["/batches/".len()..].parse()?)
    }

    /// Counts from the start of a draft until all its messages have a status, and are flushed.
    async fn count_requests(&self, id: u64, status: &str, rows: u32) -> Result<DatabaseRequests> {
        let (customer, path) = (&self.cluster.nodes.customer, format!("/batches/{id}"));
        let all = self.graph.counts().await?.accepted + u64::from(rows);
        let sending = async {
            let started = customer.post(&format!("{path}/start"), &json!({})).await;
            ensure!(started.is_success(), "{}", started.text());
            let sent = async || match self.graph.counts().await {
                Ok(counts) if counts.accepted < all => Err(counts.accepted),
                counts => Ok(counts),
            };
            await_with_progress("all are sent", LOAD_MARGIN, sent).await?;
            sleep(FLUSHED).await;
            Ok(())
        };
        let counted = count_during(&self.cluster, &NODES, sending).await?;
        let statuses = customer.must_get(&path).await["by_status"].take();
        ensure!(statuses[status] == rows, "the statuses are {statuses}");
        Ok(counted)
    }
}

fn audience(body: &Value) -> Source {
    ("audience", RequestOptions::json(body))
}
