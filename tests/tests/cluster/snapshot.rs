//! A snapshot of a running cluster is restored, although its tables have different ages.

use std::collections::BTreeMap;

use anyhow::Result;
use serde_json::Value;
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::customer::TextMessage;
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::program;
use zajil_tests::wait::seconds;

use crate::released_data::tables;

const TABLES: [&str; 6] = ["log", "shards", "redo", "kv", "rows", "intents"];

/// A stopped cluster, and its tables at two times. In between, it has sent messages, accepted
/// others for a paused number, flushed them, and taken its groups over.
struct Snapshots {
    cluster: Cluster,
    older: String,
    newer: String,
    early: Vec<u64>,
    late: Vec<u64>,
    waiting: Vec<u64>,
}

impl Snapshots {
    async fn take(test: &str) -> Result<Self> {
        let builder = ClusterBuilder::new().nodes(1);
        let builder = builder.paces(vec![Pace::new(60.0, 10); 2]);
        let mut cluster = builder.start(test).await?;
        let (customer, paused) = (cluster.customer.clone(), cluster.instances[1]);
        customer.pause(paused).await;
        let early = send_until_read(&cluster, "early").await;
        cluster.freeze(1).await?;
        let older = tables::save(cluster.config()).await?;
        cluster.thaw(1).await?;
        let late = send_until_read(&cluster, "late").await;
        let messages = TextMessage::many("waits", 4, 4);
        let waiting = customer.must_send_bulk(paused, &messages).await;
        cluster.stop(1).await?;
        start(&mut cluster).await?;
        cluster.kill(1).await;
        let newer = tables::save(cluster.config()).await?;
        Ok(Self {
            cluster,
            older,
            newer,
            early,
            late,
            waiting,
        })
    }

    /// Follows the manual, and checks that the node sends new messages, and no others.
    async fn restore(&mut self, older: &[&str]) -> Result<()> {
        eprintln!("the older tables are {older:?}");
        for table in TABLES {
            let is_older = older.contains(&table);
            let saved = if is_older { &self.older } else { &self.newer };
            tables::replace(self.cluster.config(), table, saved).await?;
        }
        let frames = self.cluster.whatsapp.frames().len();
        let (options, folder) = (self.cluster.config().node_options(1), &self.cluster.folder);
        options.run(&["restore", "hold"], folder.path()).await?;
        start(&mut self.cluster).await?;

        let (missing, warnings) = release(&self.cluster).await?;

        let (has_log, has_kv) = (!older.contains(&"log"), !older.contains(&"kv"));
        let is_lost = has_kv && !has_log;
        let unknown = usize::from(is_lost) * self.waiting.len();
        let bodies = usize::from(is_lost) * self.late.len() + unknown;
        assert_eq!([&missing["bodies"], &missing["unknown"]], [bodies, unknown]);
        assert_eq!(warnings.contains("lacks the recipients"), is_lost);
        assert!(warnings.contains("opt-outs from the last seconds"));
        self.assert_statuses(has_log || has_kv).await;
        let customer = &self.cluster.customer;
        customer.resume(self.cluster.instances[1]).await;
        for instance in &self.cluster.instances {
            let message = TextMessage::to(&phone_number(50), format!("{older:?} {instance}"));
            let id = customer.must_send(*instance, &message).await;
            customer.await_read(id, seconds(30)).await;
        }
        assert_eq!(self.cluster.whatsapp.frames().len(), frames + 2);
        let log = self.cluster.node(1).log();
        assert!(!log.contains("but the request used epoch"), "{log}");
        self.cluster.stop(1).await.map(drop)
    }

    async fn assert_statuses(&self, has_newer_messages: bool) {
        let mut expected = BTreeMap::from_iter(self.early.iter().map(|id| (*id, "read")));
        if has_newer_messages {
            expected.extend(self.late.iter().map(|id| (*id, "read")));
            expected.extend(self.waiting.iter().map(|id| (*id, "unknown")));
        }
        let listed = self.cluster.customer.list().await;
        let statuses = listed
            .iter()
            .filter_map(|message| message["id"].as_u64().zip(message["status"].as_str()));
        assert_eq!(BTreeMap::from_iter(statuses), expected);
    }
}

async fn start(cluster: &mut Cluster) -> Result<()> {
    cluster.start(1).await?;
    cluster.await_balanced(seconds(60)).await;
    Ok(())
}

async fn send_until_read(cluster: &Cluster, name: &str) -> Vec<u64> {
    let (customer, messages) = (&cluster.customer, TextMessage::many(name, 3, 3));
    let sent = customer.must_send_bulk(cluster.instances[0], &messages);
    let ids = sent.await;
    for id in &ids {
        customer.await_read(*id, seconds(30)).await;
    }
    ids
}

/// Returns what the release reports as missing, and its warnings.
async fn release(cluster: &Cluster) -> Result<(Value, String)> {
    let data = cluster.node(1).folder().to_string_lossy();
    let words = ["restore", "release", "--json", "--data-dir", &data];
    let mut command = program::command(&words, cluster.folder.path());
    let output = command.output().await?;
    let warnings = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{warnings}");
    let result: Value = serde_json::from_slice(&output.stdout)?;
    Ok((result["plan"]["missing"].clone(), warnings))
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_bodies_are_written_off_only_in_a_restore() -> Result<()> {
    let mut snapshots = Snapshots::take("missing bodies").await?;
    snapshots.restore(&["log", "rows"]).await?;

    let cluster = &mut snapshots.cluster;
    tables::replace(cluster.config(), "log", "").await?;
    start(cluster).await?;
    let path = format!("/messages/{}", snapshots.early[0]);
    cluster.customer.get(&path).await.expect_status(503);
    let missing = cluster.node(1).metric("zajil_cql_missing_data_total").await;
    assert!(missing >= Some(1.0), "{missing:?}");
    send_until_read(cluster, "beside the missing ones").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it restores twelve times"]
async fn each_table_may_be_the_oldest_or_the_newest() -> Result<()> {
    let mut snapshots = Snapshots::take("each table").await?;
    // A snapshot has reserved the ids of the next minute. Until they have passed, every restore
    // would issue the same ones, and WhatsApp would take the new messages for repetitions.
    tokio::time::sleep(seconds(70)).await;
    for table in TABLES {
        let others = Vec::from_iter(TABLES.into_iter().filter(|other| *other != table));
        snapshots.restore(&[table]).await?;
        snapshots.restore(&others).await?;
    }
    Ok(())
}
