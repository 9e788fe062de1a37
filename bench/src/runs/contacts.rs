//! Benchmark `contacts`: an import and a filtered audience, beside an upload of the same rows.

use std::ops::Range;

use anyhow::{Result, ensure};
use http::Method;
use serde::Serialize;
use serde_json::{Value, json};
use zajil_tests::Customer;
use zajil_tests::http::RequestOptions;
use zajil_tests::load::phone_number;
use zajil_tests::wait::seconds;

use super::campaign::{TEMPLATE, await_quiet};
use crate::cloud_node::CloudNode;
use crate::graph::Graph;
use crate::measure::{cpu_of, each, now, peak_memory_of};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

const HEADER: &str =
    "Phone,Name,Email,Street,City,Postcode,Language,Last order,Orders,Total spent,Tier\n";
const CITIES: [&str; 5] = ["Jeddah", "Riyadh", "Dammam", "Medina", "Abha"];
const IMPORT: &str = "/contacts/import?group_id=1";

/// A list has no more rows than this.
const MAX_ROWS: u64 = 10_000_000;

/// Shuffles the phone numbers, because sorted ones are cheaper to store than those of a real list.
/// It shares no factor with [`MAX_ROWS`], so no number repeats.
const SHUFFLE: u64 = 6_180_339;

/// Keeps a request below the limit for its body.
const ROWS_PER_REQUEST: u32 = 250_000;

/// The path and the body of a request.
pub(super) type Post = (String, RequestOptions);

/// The cost of one step.
#[derive(Serialize)]
struct Cost {
    seconds: f64,
    /// For each row of the whole list. Includes the flushes and compactions after the response.
    cpu_us: f64,
    /// Since the start of the node.
    peak_mib: f64,
}

struct Shop {
    node: CloudNode,
    rows: u32,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let (rows, folder) = (
        run.rows.unwrap_or(run.count(1_000_000, 3_000)),
        run.folder()?,
    );
    let graph = Graph::start_for_campaign(folder.path(), 1).await?;

    // The upload has a node of its own, so that neither side pays for the other's data.
    let upload = {
        let folder = run.folder()?;
        let node = CloudNode::start(folder.path(), &graph, 1, 1).await?;
        let shop = Shop { node, rows };
        let path = format!("{}/recipients", shop.draft(Value::Null).await);
        let continued = |first| format!("{path}?from_row={first}");
        shop.measure(lists(0..rows, 0, &continued), "/taken", rows)
            .await?
    };
    let node = CloudNode::start(folder.path(), &graph, 1, 1).await?;
    let (shop, half) = (Shop { node, rows }, rows / 2);
    let first = shop.measure(import(0..half, 0), "/added", half).await?;
    let second = shop
        .measure(import(half..rows, 0), "/added", rows - half)
        .await?;
    let only = json!([
        "City=Jeddah",
        "City=Riyadh",
        "City=Dammam",
        "Last order>=2026-07-01"
    ]);
    let chosen = (0..rows).filter(|row| row % 5 < 3 && row % 12 >= 6).count() as u32;
    let path = format!("{}/audience", shop.draft(only).await);
    let group = RequestOptions::json(&json!({ "group_id": 1 }));
    let audience = shop.measure(vec![(path, group)], "/taken", chosen).await?;
    let again = shop.measure(import(0..rows, 0), "/existing", rows).await?;

    let details = json!({
        "rows": rows, "upload": upload, "import": [first, second], "audience": audience,
        "repeated_import": again,
    });
    let figure =
        |name, value, unit| BenchResult::new("contacts", name, value, unit, details.clone());
    for result in [
        figure("import_cpu", first.cpu_us + second.cpu_us, "us/row")
            .with_baseline("upload", upload.cpu_us)
            .with_goal(Goal::AtMost(4.0)),
        figure("repeated_import_cpu", again.cpu_us, "us/row")
            .with_baseline("upload", upload.cpu_us)
            .with_goal(Goal::AtMost(3.0)),
        figure("audience_duration", audience.seconds, "s")
            .with_baseline("upload", upload.seconds)
            .with_goal(Goal::AtMost(1.0)),
        figure("peak_memory", audience.peak_mib, "MiB")
            .with_baseline("after half of the import", first.peak_mib)
            .with_goal(Goal::AtMost(1.25)),
    ] {
        print_result(&result);
    }
    Ok(())
}

/// Runs two imports of `rows` new contacts each on a single node. Returns the CPU time of the second
/// one, in microseconds for a contact.
pub(super) async fn embedded_import_cpu(
    run: &BenchOptions,
    first: Vec<Post>,
    second: Vec<Post>,
    rows: u32,
) -> Result<f64> {
    let folder = run.folder()?;
    let graph = Graph::start_for_campaign(folder.path(), 1).await?;
    let node = CloudNode::start(folder.path(), &graph, 1, 1).await?;
    let shop = Shop { node, rows };
    shop.measure(first, "/added", rows).await?;
    Ok(shop.measure(second, "/added", rows).await?.cpu_us)
}

impl Shop {
    /// Returns the path of a new batch.
    async fn draft(&self, only: Value) -> String {
        self.node.read_templates().await;
        let template =
            json!({ "name": TEMPLATE, "parameters": { "1": "{{name}}", "2": "{{City}}" } });
        let mut batch =
            json!({ "name": "offer", "instance": "number-0", "channel_template": template });
        batch["only"] = only;
        let created = self.node.customer.post("/batches", &batch).await;
        format!("/batches/{}", created.expect_status(201).data()["id"])
    }

    /// Measures [`post_all`].
    async fn measure(&self, requests: Vec<Post>, field: &str, expected: u32) -> Result<Cost> {
        let process = self.node.process()?;
        await_quiet(process).await?;
        let (began, cpu) = (now(), cpu_of(process)?);
        post_all(&self.node.customer, requests, field, expected).await?;
        let took = now() - began;
        await_quiet(process).await?;
        Ok(Cost {
            seconds: took.as_secs_f64(),
            cpu_us: each(cpu_of(process)? - cpu, self.rows.into()),
            peak_mib: peak_memory_of(process)? as f64 / f64::from(1 << 20),
        })
    }
}

/// Posts one request after the other. Fails unless the `field` of the responses, which is a JSON
/// pointer, adds up to the `expected` count.
pub(super) async fn post_all(
    customer: &Customer,
    requests: Vec<Post>,
    field: &str,
    expected: u32,
) -> Result<()> {
    let mut count = 0;
    for (path, body) in requests {
        let body = body.timeout(seconds(3_600));
        let response = customer.call(Method::POST, &path, body).await?;
        ensure!(response.is_success(), "{path}: {}", response.text());
        // The counts of a batch include its earlier uploads.
        let earlier = if path.starts_with("/batches") {
            0
        } else {
            count
        };
        let own = response.data().pointer(field).and_then(Value::as_u64);
        count = earlier + own.unwrap_or_default();
    }
    ensure!(
        count == u64::from(expected),
        "{field} is {count}, not {expected}"
    );
    Ok(())
}

/// Returns the requests that import some rows into group 1. Another value of `more_orders` changes
/// one column of each contact.
pub(super) fn import(rows: Range<u32>, more_orders: u32) -> Vec<Post> {
    lists(rows, more_orders, &|_| IMPORT.to_owned())
}

pub(super) fn phone_of(row: u32) -> String {
    phone_number(shuffled(row))
}

fn shuffled(row: u32) -> u32 {
    (u64::from(row) * SHUFFLE % MAX_ROWS) as u32
}

/// Returns the requests for some rows. `path` gets the first row of each.
pub(super) fn lists(rows: Range<u32>, more_orders: u32, path: &dyn Fn(u32) -> String) -> Vec<Post> {
    let end = rows.end;
    let request = |first| {
        let rows = first..end.min(first + ROWS_PER_REQUEST);
        (path(first), list(rows, more_orders))
    };
    rows.step_by(ROWS_PER_REQUEST as usize)
        .map(request)
        .collect()
}

fn list(rows: Range<u32>, more_orders: u32) -> RequestOptions {
    let line = |row: u32| {
        let number = shuffled(row);
        format!(
            "{},Guest {row},guest{row}@example.com,{} Palm Road,{},{},{},2026-{:02}-{:02},{},{}.50,{}\n",
            phone_of(row),
            row % 400,
            CITIES[row as usize % CITIES.len()],
            10_000 + number % 9_000,
            ["ar", "en"][row as usize % 2],
            1 + row % 12,
            1 + row % 28,
            2 + row % 30 + more_orders,
            number % 5_000,
            ["Gold", "Silver", "Bronze"][row as usize % 3],
        )
    };
    let mut text = HEADER.to_owned();
    text.extend(rows.map(line));
    RequestOptions::bytes("text/csv", text)
}
