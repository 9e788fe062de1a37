//! Compatibility of stored data: a node with a database reads what released versions stored.
//!
//! `tables.cql` has the tables of a keyspace into which a version imported its own export. Up to
//! 0.5, these tables have singles, so the responses also show that a merge into groups loses nothing.

use anyhow::Result;
use zajil_tests::cluster::ClusterConfig;
use zajil_tests::cql::Cql;
use zajil_tests::previous_version::VERSION;
use zajil_tests::program::Program;
use zajil_tests::released::data::StoredData;
use zajil_tests::released::{data_folder, read_text};

pub(crate) mod tables;

async fn check_tables(version: &str) -> Result<()> {
    let cql = Cql::shared(&format!("tables of {version}")).await;
    let config = ClusterConfig::new(cql, "released tables");
    let statements = read_text(&data_folder(version).join("tables.cql"))?;
    tables::load(&config, &statements).await?;

    let data = StoredData::of(version, &Program::UnderTest, config.node_options(1))?;
    data.check_lasting().await
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_of_0_2_are_read() -> Result<()> {
    check_tables("0.2").await
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_of_0_3_are_read() -> Result<()> {
    check_tables("0.3").await
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_of_0_4_are_read() -> Result<()> {
    check_tables("0.4").await
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_of_0_5_are_read() -> Result<()> {
    check_tables("0.5").await
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_of_0_6_are_read() -> Result<()> {
    check_tables("0.6").await
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_of_0_7_are_read() -> Result<()> {
    check_tables("0.7").await
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_of_0_8_are_read() -> Result<()> {
    check_tables("0.8").await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/data with the previous version, after the writer for a single node"]
async fn manual_write_released_tables() -> Result<()> {
    let cql = Cql::shared("released tables").await;
    let config = ClusterConfig::new(cql, "released tables");
    let data = StoredData::of(VERSION, &Program::Previous, config.node_options(1))?;
    data.import().await?;
    let statements = tables::save(&config).await?;
    Ok(std::fs::write(
        data_folder(VERSION).join("tables.cql"),
        statements,
    )?)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/data with the previous version"]
async fn manual_write_released_blocks() -> Result<()> {
    let cql = Cql::shared("released blocks").await;
    let config = ClusterConfig::new(cql, "released blocks");
    let written = StoredData::fill_blocks(VERSION, config.node_options(1)).await?;

    let data = || StoredData::with_blocks(VERSION, &Program::Previous);
    let first = data()?.import().await?.read().await?;
    let second = data()?.import().await?.read().await?;
    written.write_responses(vec![first, second])
}
