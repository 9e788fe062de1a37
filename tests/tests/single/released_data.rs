//! Compatibility of stored data: backups and exports of released versions still work.
//!
//! The files of 0.1 contain six read messages, a waiting one, a scheduled one, a suppression, a
//! contact, a template, and the draft of a batch with two rows. Those of later versions contain
//! every kind of row: see [`zajil_tests::released::data`].

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::json;
use zajil_model::message::lifecycle::Status;
use zajil_tests::clock::wall_micros;
use zajil_tests::customer::Customer;
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::previous_version::VERSION;
use zajil_tests::program::Program;
use zajil_tests::released::data::StoredData;
use zajil_tests::released::data_folder;
use zajil_tests::test_run::temp_folder;

/// First and last of the read messages of 0.1.
const READ: [u64; 2] = [124_489_952_448_900, 124_489_952_784_772];

const BATCH: u64 = 124_489_953_087_488;

/// Shortly after the files of 0.1 were made, in Unix time. Later, messages and drafts would expire.
const MADE_AT: i64 = 1_797_619_300;

fn stored(name: &str) -> PathBuf {
    data_folder("0.1").join(name)
}

/// Fills an empty data folder with a command, and starts a node with it.
async fn opened(home: &Path, command: &[&str]) -> Result<(Node, Customer)> {
    let data = home.join("data");
    let folder = data.to_str().context("the path is no text")?;
    let program = Program::Shifted {
        of: &Program::UnderTest,
        seconds: MADE_AT - wall_micros() / 1_000_000,
    };
    program
        .run(&[command, &["--data-dir", folder]].concat(), home)
        .await?;
    let options = NodeOptions::new()
        .with("node.first_run", "never")
        .run_as(program);
    let node = Node::start(&data, options).await?;
    let key = std::fs::read_to_string(stored("api.key"))?;
    let customer = node.operator().customer(&key);
    Ok((node, customer))
}

async fn check(customer: &Customer) {
    for id in READ {
        assert_eq!(customer.status(id).await, Status::Read, "message {id}");
    }
    let list = async |path: &str| {
        let mut listed = customer.must_get(path).await;
        (listed["total"].take(), listed["data"][0].take())
    };
    let (messages, _) = list("/messages").await;
    assert_eq!(messages, 10);
    let (_, suppression) = list("/suppressions").await;
    assert_eq!(suppression["phone_number"], "+966500000031");
    assert_eq!(suppression["scope"], "all");
    let (_, contact) = list("/contacts").await;
    assert_eq!(contact["name"], "Noura");
    let (_, template) = list("/templates").await;
    assert_eq!(template["content"], "Hello {{name}}");
    let path = format!("/batches/{BATCH}");
    let batch = customer.must_get(&path).await;
    assert_eq!(
        (&batch["state"], &batch["taken"]),
        (&json!("draft"), &json!(2))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_0_1_is_restored_and_its_draft_keeps_its_rows() -> Result<()> {
    let home = temp_folder()?;
    let backup = stored("backup");
    let command = ["restore", backup.to_str().context("the path is no text")?];
    let (node, customer) = opened(home.path(), &command).await?;
    check(&customer).await;

    let operator = node.operator();
    let release = operator.operations("/restore/release", json!({}));
    release.await.expect_status(200);
    let kept = customer.must_get(&format!("/batches/{BATCH}")).await;
    assert_eq!(kept["by_status"]["pending"], 2);
    let cancelled = customer
        .must_post(&format!("/batches/{BATCH}/cancel"))
        .await;
    assert_eq!(cancelled["by_status"]["unknown"], 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_0_1_is_imported() -> Result<()> {
    let home = temp_folder()?;
    let export = stored("export");
    let command = ["import", export.to_str().context("the path is no text")?];
    let (_engine, customer) = opened(home.path(), &command).await?;
    check(&customer).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_0_2_is_restored_completely() -> Result<()> {
    let data = StoredData::of("0.2", &Program::UnderTest, NodeOptions::new())?;
    data.restore().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_0_2_is_imported_completely() -> Result<()> {
    let data = StoredData::of("0.2", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_0_3_is_restored_completely() -> Result<()> {
    let data = StoredData::of("0.3", &Program::UnderTest, NodeOptions::new())?;
    data.restore().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_0_3_is_imported_completely() -> Result<()> {
    let data = StoredData::of("0.3", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_0_4_is_restored_completely() -> Result<()> {
    let data = StoredData::of("0.4", &Program::UnderTest, NodeOptions::new())?;
    data.restore().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_0_4_is_imported_completely() -> Result<()> {
    let data = StoredData::of("0.4", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_0_5_is_restored_completely() -> Result<()> {
    let data = StoredData::of("0.5", &Program::UnderTest, NodeOptions::new())?;
    data.restore().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_0_5_is_imported_completely() -> Result<()> {
    let data = StoredData::of("0.5", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn no_message_of_0_7_is_on_two_bills() -> Result<()> {
    let bills = StoredData::bills_after_a_day("0.7").await?;

    let [before, after, next_day] = [0, 1, 2].map(|at| &bills[at]["figures"]);
    assert!(before["cost"]["billable"].as_u64() > Some(0), "{before}");
    assert_eq!(after, before);
    assert_eq!(next_day["cost"]["billable"], 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn daily_limit_counts_the_block_of_0_5() -> Result<()> {
    let data = StoredData::with_blocks("0.5", &Program::UnderTest)?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_0_6_is_restored_completely() -> Result<()> {
    let data = StoredData::of("0.6", &Program::UnderTest, NodeOptions::new())?;
    data.restore().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_0_6_is_imported_completely() -> Result<()> {
    let data = StoredData::of("0.6", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn daily_limit_counts_the_block_of_0_6() -> Result<()> {
    let data = StoredData::with_blocks("0.6", &Program::UnderTest)?;
    data.import().await?.check().await
}

/// The figures are those that 0.6 gave for `GET /stats`, plus one message of a deleted number.
#[tokio::test(flavor = "multi_thread")]
async fn data_of_0_6_shows_its_past_month() -> Result<()> {
    let data = StoredData::months_later("0.6")?.restore().await?;

    let report = data.report().await?;

    let totals = &report["totals"];
    // 0.6 counted 76 messages, including those that waited.
    let sent = totals["total"].as_u64().unwrap_or_default();
    assert_eq!((sent, report["waiting"].as_u64()), (48, Some(28)));
    assert_eq!(totals["by_status"]["read"], 34);
    assert_eq!(totals["cost"]["billable"], 18);
    let amounts = json!([
        { "amount": "0.40", "currency": "USD" }, { "amount": "0.02", "currency": "EUR" },
    ]);
    assert_eq!(totals["cost"]["amounts"], amounts);
    assert_eq!(report["days"][0]["figures"], *totals);
    let rows = |table: &str| report[table].as_array().cloned().unwrap_or_default();
    for table in ["batches", "instances"] {
        let counts = rows(table).into_iter();
        let counts = counts.filter_map(|row| row["figures"]["total"].as_u64());
        assert_eq!(counts.sum::<u64>(), sent, "{table}");
    }
    let mut deleted = rows("instances");
    deleted.retain(|row| row["is_deleted"] == true);
    assert_eq!(deleted.len(), 1);
    assert_eq!(deleted[0]["instance"]["name"], "closed");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_0_7_is_restored_completely() -> Result<()> {
    let data = StoredData::of("0.7", &Program::UnderTest, NodeOptions::new())?;
    data.restore().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_0_7_is_imported_completely() -> Result<()> {
    let data = StoredData::of("0.7", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn campaigns_of_0_7_finish_from_each_phase() -> Result<()> {
    let data = StoredData::of("0.7", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.finish_campaigns().await
}

#[tokio::test(flavor = "multi_thread")]
async fn daily_limit_counts_the_block_of_0_7() -> Result<()> {
    let data = StoredData::with_blocks("0.7", &Program::UnderTest)?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn totals_of_0_7_outlive_their_messages() -> Result<()> {
    let data = StoredData::with_kept_days("0.7", &Program::UnderTest)?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_0_8_is_restored_completely() -> Result<()> {
    let data = StoredData::of("0.8", &Program::UnderTest, NodeOptions::new())?;
    data.restore().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_0_8_is_imported_completely() -> Result<()> {
    let data = StoredData::of("0.8", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn data_folder_of_0_8_opens_completely() -> Result<()> {
    let data = StoredData::in_folder("0.8", &Program::UnderTest).await?;
    data.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn campaigns_of_0_8_finish_from_each_phase() -> Result<()> {
    let data = StoredData::of("0.8", &Program::UnderTest, NodeOptions::new())?;
    data.import().await?.finish_campaigns().await
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_and_checks_of_0_8_go_on() -> Result<()> {
    let data = StoredData::with_work_under_way("0.8").await?;
    data.finish_campaigns().await
}

#[tokio::test(flavor = "multi_thread")]
async fn daily_limit_counts_the_block_of_0_8() -> Result<()> {
    let data = StoredData::with_blocks("0.8", &Program::UnderTest)?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn totals_of_0_8_outlive_their_messages() -> Result<()> {
    let data = StoredData::with_kept_days("0.8", &Program::UnderTest)?;
    data.import().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/data with the previous version"]
async fn manual_write_released_files() -> Result<()> {
    let written = StoredData::empty(VERSION, &Program::Previous, NodeOptions::new())?;
    written.fill().await?;
    written.pack().await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/data with the previous version, after the writer of the files"]
async fn manual_write_released_responses() -> Result<()> {
    let data = || StoredData::of(VERSION, &Program::Previous, NodeOptions::new());
    let restored = data()?.restore().await?.read().await?;
    let imported = data()?.import().await?.read().await?;
    data()?.write_responses(vec![restored, imported])?;

    let folder = async || StoredData::in_folder(VERSION, &Program::Previous).await;
    let runs = vec![folder().await?.read().await?, folder().await?.read().await?];
    folder().await?.write_responses(runs)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/data with the previous version"]
async fn manual_write_released_kept_days() -> Result<()> {
    let written = StoredData::fill_kept_days(VERSION).await?;

    let data = || StoredData::with_kept_days(VERSION, &Program::Previous);
    let first = data()?.import().await?.read().await?;
    let second = data()?.import().await?.read().await?;
    written.write_responses(vec![first, second])
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/data with the previous version"]
async fn manual_write_released_work_under_way() -> Result<()> {
    StoredData::fill_work_under_way(VERSION).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/data with the previous version"]
async fn manual_write_released_blocked_contacts() -> Result<()> {
    StoredData::fill_blocked("0.8").await
}
