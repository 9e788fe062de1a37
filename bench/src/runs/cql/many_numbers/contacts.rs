//! Benchmark `cql_contacts`: what contacts cost three nodes and their database, and how long other
//! requests wait during an import.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Result, bail};
use serde_json::json;
use tokio::time::sleep;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Shard;
use zajil_tests::Customer;
use zajil_tests::http::RequestOptions;

use super::{FLUSHED, NODES, QUIET, SETUP_TIMEOUT, Sender, TEMPLATE, cpu_above_idle};
use crate::measure::each;
use crate::progress::step;
use crate::result::{BenchResult, Goal};
use crate::runs::contacts::{Post, embedded_import_cpu, import, phone_of, post_all};
use crate::runs::cql::requests::{DatabaseRequests, count_during, count_for};
use crate::runs::{BenchOptions, print_result};

mod waits;

const BENCH: &str = "cql_contacts";

/// With so many numbers, about every fifth account is in the same group of shards as one of them.
const NUMBERS: u32 = 16;

/// So many accounts practically never all miss the groups of the numbers.
const MAX_ACCOUNTS: u32 = 1_000;

/// The most phone numbers that one request can add to a group.
const MEMBERS_PER_REQUEST: usize = 1_000;

/// The account that has the contacts. The numbers belong to another one.
struct Shop<'a> {
    sender: &'a Sender,
    key: String,
    /// The group of shards through whose log the contacts are written.
    group: ShardGroup,
    /// The number whose messages go through the same log.
    neighbour: u64,
}

/// What is done for each row, in this order.
#[derive(Clone, Copy, Debug)]
enum Item {
    NewContact,
    ChangedContact,
    Member,
    InvalidRow,
}

pub(in crate::runs) async fn run(run: BenchOptions) -> Result<()> {
    let rows = run.rows.unwrap_or(run.count(50_000, 600));
    let (warm_up, measured) = (0..rows, rows..2 * rows);
    let earlier = import_in_parts(warm_up.clone(), 0);
    let embedded = embedded_import_cpu(&run, earlier, import_in_parts(measured.clone(), 0), rows);
    let embedded = step("import into the embedded store", SETUP_TIMEOUT, embedded).await?;

    let sender = Sender::start(&run, run.numbers.unwrap_or(NUMBERS)).await?;
    let (shop, rest) = (Shop::open(&sender).await?, run.count(FLUSHED, QUIET));
    // Lets Cassandra compile its code.
    shop.write(Item::NewContact, warm_up, rest).await?;

    let began = sender.cpu()?;
    let idle = count_for(&sender.cluster, &NODES, rest).await?;
    let rested = sender.cpu()?;
    let loaded = shop.write(Item::NewContact, measured.clone(), rest).await?;
    let ended = sender.cpu()?;
    let cpu = cpu_above_idle([began, rested, ended], loaded.seconds / idle.seconds);
    let cpu = Vec::from_iter(cpu.into_iter().map(|cpu| each(cpu, rows.into())));
    print_cpu(&cpu, embedded, rows);

    print_requests(Item::NewContact, &loaded, &idle, rows);
    for item in [Item::ChangedContact, Item::Member, Item::InvalidRow] {
        let loaded = shop.write(item, measured.clone(), Duration::ZERO).await?;
        print_requests(item, &loaded, &idle, rows);
    }
    waits::measure(&run, &shop, 2 * rows..3 * rows).await
}

impl<'a> Shop<'a> {
    /// Creates accounts until one is in the same group of shards as a number.
    async fn open(sender: &'a Sender) -> Result<Self> {
        let nodes = &sender.cluster.nodes;
        let operator = nodes.node(1).operator();
        for attempt in 0..MAX_ACCOUNTS {
            let account = operator.create_account(&format!("shop {attempt}")).await;
            let (key, group) = (account.key, group_of(account.id));
            if let Some(&neighbour) = nodes.instances.iter().find(|id| group_of(**id) == group) {
                return Ok(Self {
                    sender,
                    key,
                    group,
                    neighbour,
                });
            }
        }
        bail!("no account shares its group of shards with a number: raise --numbers")
    }

    /// Returns a client that uses the nodes in turn.
    fn customer(&self) -> Customer {
        let nodes = &self.sender.cluster.nodes;
        let addresses = NODES.map(|node| nodes.node(node).addresses().clone());
        Customer::load_balanced(addresses.into(), &self.key)
    }

    /// Writes an item for each row, and counts the requests until `rest` after the last response.
    async fn write(
        &self,
        item: Item,
        rows: Range<u32>,
        rest: Duration,
    ) -> Result<DatabaseRequests> {
        let (cluster, count) = (&self.sender.cluster, rows.len() as u32);
        let (customer, requests, field) = match item {
            Item::NewContact => (self.customer(), import_in_parts(rows, 0), "/added"),
            Item::ChangedContact => {
                let requests = import_in_parts(rows, 1);
                (self.customer(), requests, "/contacts/updated")
            }
            Item::Member => (self.customer(), join_group(rows), "/changed"),
            Item::InvalidRow => {
                let requests = vec![self.invalid_upload(rows).await];
                (cluster.nodes.customer.clone(), requests, "/refused")
            }
        };
        let posting = post_all(&customer, requests, field, count);
        let writing = async {
            step(format!("{count} × {}", item.name()), SETUP_TIMEOUT, posting).await?;
            sleep(rest).await;
            Ok(())
        };
        count_during(cluster, &NODES, writing).await
    }

    /// Creates a draft, and returns the request that uploads rows without a valid phone number.
    async fn invalid_upload(&self, rows: Range<u32>) -> Post {
        let template = json!({ "name": TEMPLATE, "parameters": { "1": "{{name}}", "2": "20 %" } });
        let batch =
            json!({ "name": "offer", "instance": self.neighbour, "channel_template": template });
        let customer = &self.sender.cluster.nodes.customer;
        let path = format!("{}/recipients", customer.create_batch(&batch).await);
        let mut list = "phone,name\n".to_owned();
        list.extend(rows.map(|row| format!("unknown,Guest {row}\n")));
        (path, RequestOptions::bytes("text/csv", list))
    }
}

impl Item {
    const fn name(self) -> &'static str {
        match self {
            Self::NewContact => "new contact",
            Self::ChangedContact => "changed contact",
            Self::Member => "member of a group",
            Self::InvalidRow => "invalid row",
        }
    }
}

const fn group_of(id: u64) -> ShardGroup {
    ShardGroup::of(Shard::of(id))
}

/// Returns a request for each node, because the node that is also the writer has less to do.
fn import_in_parts(rows: Range<u32>, more_orders: u32) -> Vec<Post> {
    let (size, end) = (rows.len().div_ceil(NODES.len()).max(1), rows.end);
    let part = |first: u32| import(first..end.min(first + size as u32), more_orders);
    rows.step_by(size).flat_map(part).collect()
}

fn join_group(rows: Range<u32>) -> Vec<Post> {
    let phones = Vec::from_iter(rows.map(phone_of));
    let request = |phones: &[String]| {
        let body = RequestOptions::json(&json!({ "phone_numbers": phones }));
        ("/contact-groups/2/add".to_owned(), body)
    };
    phones.chunks(MEMBERS_PER_REQUEST).map(request).collect()
}

/// `cpu` has the time of the nodes, and then that of the database if this run has started it.
fn print_cpu(cpu: &[f64], embedded: f64, rows: u32) {
    let details = json!({ "rows": rows, "nodes_us": cpu[0], "database_us": cpu.get(1) });
    let result = |figure, value| {
        BenchResult::new(BENCH, figure, value, "us/contact", details.clone())
            .with_baseline("embedded store", embedded)
    };
    print_result(&result("cpu", cpu.iter().sum()));
    print_result(&result("nodes_cpu", cpu[0]).with_goal(Goal::AtMost(5.0)));
}

fn print_requests(item: Item, loaded: &DatabaseRequests, idle: &DatabaseRequests, rows: u32) {
    let cost = loaded.cost_above(idle, rows.into());
    let details = json!({
        "item": item.name(), "rows": rows, "partitions": cost.partitions,
        "by_kind_with_idle": loaded.by_kind(rows.into()),
    });
    for (figure, value, most) in [
        ("requests", cost.requests, 1.0),
        ("partitions", cost.partitions, 4.0),
        ("paxos_rounds", cost.paxos_rounds, 0.05),
    ] {
        let result = BenchResult::new(BENCH, figure, value, "1/item", details.clone());
        print_result(&result.with_goal(Goal::AtMost(most)));
    }
}
