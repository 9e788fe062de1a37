//! Benchmarks `web_send`, `web_idle` and `web_moves`: linked phones with durable sessions, against
//! the test server. They need the feature `web-test-server`.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use serde_json::json;
use zajil_model::lifecycle::Status;
use zajil_tests::Customer;
use zajil_tests::customer::TextMessage;
use zajil_tests::linked_phones::{
    PATIENCE, Phones, WebNode, cluster_of, own_number, without_budget,
};
use zajil_tests::program::Program;
use zajil_tests::wait::{await_with_progress, seconds};
use zajil_web_server::{BaileysSender, Options, TestServer};

use crate::cluster::ZAJIL_SUBCOMMAND;
use crate::measure::{cpu_of, median, now};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};
use crate::server::Server;

const PROGRAM: Program = Program::CurrentExecutable(ZAJIL_SUBCOMMAND);

/// Alternating runs of Zajil and Baileys.
const PAIRS: usize = 3;

/// Texts that each known contact gets.
const TEXTS_EACH: u32 = 5;

/// More would wait for the partition of their account.
const PAIRED_AT_ONCE: usize = 4;

/// Some seconds of work.
const PAIRED_BETWEEN_REPORTS: usize = 100;

/// Time for the writes and queries that follow a login or a send.
const SETTLE: Duration = seconds(2);

pub(super) async fn send(run: BenchOptions) -> Result<()> {
    let web = WebNode::start(server().await?, PROGRAM).await?;
    let process = web.node.process().context("the node runs")?.pid();
    let people = run.count(500, 100);
    let mut figures = [
        ("new_contacts", people),
        ("known_contacts", people * TEXTS_EACH),
    ]
    .map(|(name, count)| {
        (
            name,
            TextMessage::many(name, count, people),
            Vec::new(),
            Vec::new(),
        )
    });
    for pair in 0..PAIRS {
        let instance = web
            .phones
            .link(&web.server, &own_number(pair), &without_budget())
            .await?;
        let baileys = BaileysSender::pair(&web.server, &own_number(PAIRS + pair)).await?;
        for (name, messages, ours, theirs) in &mut figures {
            let rate = |cpu: Duration| messages.len() as f64 / cpu.as_secs_f64();
            let (count, before) = (messages.len() as u64, cpu_of(process)?);
            let total = web.server.totals().messages + count;
            for bulk in messages.chunks(100) {
                web.customer.must_send_bulk(instance, bulk).await;
            }
            await_count(total, async || web.server.totals().messages).await;
            tokio::time::sleep(SETTLE).await;
            ours.push(rate(cpu_of(process)? - before));
            let digits: Vec<_> = messages
                .iter()
                .map(|it| it.recipient[1..].to_owned())
                .collect();
            theirs.push(rate(baileys.send(&digits, name).await?.cpu));
        }
    }
    await_delivered(
        &web.customer,
        PAIRS as u64 * u64::from(people * (1 + TEXTS_EACH)),
    )
    .await;
    for (name, _, ours, theirs) in figures {
        let details = json!({ "people": people, "runs": ours, "runs_of_baileys": theirs });
        let result = BenchResult::new("web_send", name, median(&ours), "per CPU-second", details);
        print_result(
            &result
                .with_baseline("Baileys", median(&theirs))
                .with_goal(Goal::AtLeast(3.0)),
        );
    }
    Ok(())
}

pub(super) async fn idle(run: BenchOptions) -> Result<()> {
    let mut web = WebNode::start(server().await?, PROGRAM).await?;
    let memory = |web: &WebNode| web.node.process()?.memory();
    let sessions = run.numbers.unwrap_or(run.count(2_000, 50)) as usize;
    let empty = memory(&web).context("the node runs")?;
    link_all(&web.phones, &web.server, sessions).await?;
    let paired = memory(&web);
    web.node.stop(PATIENCE).await?;
    let begun = now();
    web.node.start_again().await?;
    await_count(sessions as u64, async || {
        web.server.totals().connected as u64
    })
    .await;
    let connected_after = (now() - begun).as_secs_f64();
    tokio::time::sleep(SETTLE * 5).await;
    let added = memory(&web).context("the node runs")?.saturating_sub(empty);
    let details = json!({ "sessions": sessions, "seconds_to_connect": connected_after, "memory_after_pairing": paired });
    let result = BenchResult::new(
        "web_idle",
        "memory_each",
        added as f64 / sessions as f64,
        "bytes",
        details,
    );
    print_result(&result.with_goal(Goal::AtMost(1_048_576.0)));
    Ok(())
}

pub(super) async fn moves(run: BenchOptions) -> Result<()> {
    let (database, server) = (Server::start().await?, server().await?);
    let (builder, _home) = cluster_of(&server)?;
    let mut cluster = builder
        .run_as(PROGRAM)
        .start_on(database.cql.clone(), "bench")
        .await?;
    let phones = Phones {
        operator: cluster.node(1).operator(),
        account: cluster.account.id,
    };
    let instances = link_all(&phones, &server, run.count(900, 30)).await?;
    let (all, mut sent) = (instances.len() as u64, 0);
    for (name, node) in [("drain", 2), ("kill", 3)] {
        let moved = cluster
            .node(node)
            .metric("zajil_linked_phones")
            .await
            .unwrap_or_default() as u64;
        for instance in instances.iter().step_by(10) {
            sent += cluster
                .customer
                .must_send_bulk(*instance, &TextMessage::many(name, 2, 2))
                .await
                .len() as u64;
        }
        let (logins, begun) = (server.totals().logins, now());
        if name == "drain" {
            cluster.stop(node).await?;
        } else {
            cluster.kill(node).await;
        }
        await_count(logins + moved, async || server.totals().logins).await;
        await_count(all, async || server.totals().connected as u64).await;
        let took = (now() - begun).as_secs_f64();
        cluster.await_owned(PATIENCE).await;
        await_delivered(&cluster.customer, sent).await;
        ensure!(server.totals().pairings == all, "a phone was paired again");
        let details = json!({ "sessions": all, "moved": moved, "messages": sent });
        print_result(
            &BenchResult::new("web_moves", name, took, "s", details).with_goal(Goal::AtMost(60.0)),
        );
    }
    Ok(())
}

async fn server() -> Result<TestServer> {
    TestServer::start_with(Options {
        without_phones: true,
        ..Options::default()
    })
    .await
}

async fn link_all(phones: &Phones, server: &TestServer, count: usize) -> Result<Vec<u64>> {
    let link = |index: usize| async move {
        if index.is_multiple_of(PAIRED_BETWEEN_REPORTS) {
            eprintln!("pairing phone {} of {count} ...", index + 1);
        }
        phones.link(server, &own_number(index), &json!({})).await
    };
    stream::iter(0..count)
        .map(link)
        .buffer_unordered(PAIRED_AT_ONCE)
        .try_collect()
        .await
}

/// A crash may cost a receipt, so `sent` counts too.
async fn await_delivered(customer: &Customer, count: u64) {
    await_count(count, async || {
        customer.count(Status::Delivered).await + customer.count(Status::Sent).await
    })
    .await;
}

async fn await_count(wanted: u64, count: impl AsyncFn() -> u64) {
    await_with_progress(&format!("{wanted} in all"), PATIENCE, async || {
        let count = count().await;
        if count >= wanted { Ok(()) } else { Err(count) }
    })
    .await;
}
