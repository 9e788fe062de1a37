//! Compatibility of stored data: a phone that a released version linked stays linked.

use anyhow::Result;
use zajil_tests::linked_phones::{options_for, own_number};
use zajil_tests::previous_version::VERSION;
use zajil_tests::program::Program;
use zajil_tests::released::data::StoredData;
use zajil_web_server::TestServer;

/// Returns the data with the linked phone, and tells the server of its device.
fn stored(version: &str, program: &'static Program, server: &TestServer) -> Result<StoredData> {
    let data = StoredData::of(version, program, options_for(server))?;
    let data = data.with_linked_phone(&server.http_url());
    server.adopt(&data.kept("qr")?, &own_number(0))?;
    Ok(data)
}

#[tokio::test(flavor = "multi_thread")]
async fn session_of_0_3_sends_without_a_new_pairing() -> Result<()> {
    let server = TestServer::start().await?;
    let data = stored("0.3", &Program::UnderTest, &server)?;
    data.unpack().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_and_export_of_0_3_keep_messages_and_votes() -> Result<()> {
    let server = TestServer::start().await?;
    let data = || stored("0.3", &Program::UnderTest, &server);

    data()?.restore().await?.check_lasting().await?;
    data()?.import().await?.check_lasting().await
}

#[tokio::test(flavor = "multi_thread")]
async fn session_of_0_5_sends_without_a_new_pairing() -> Result<()> {
    let server = TestServer::start().await?;
    let data = stored("0.5", &Program::UnderTest, &server)?;
    data.unpack().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_and_export_of_0_5_keep_messages_and_votes() -> Result<()> {
    let server = TestServer::start().await?;
    let data = || stored("0.5", &Program::UnderTest, &server);

    data()?.restore().await?.check_lasting().await?;
    data()?.import().await?.check_lasting().await
}

#[tokio::test(flavor = "multi_thread")]
async fn session_of_0_6_sends_without_a_new_pairing() -> Result<()> {
    let server = TestServer::start().await?;
    let data = stored("0.6", &Program::UnderTest, &server)?;
    data.unpack().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_and_export_of_0_6_keep_messages_and_votes() -> Result<()> {
    let server = TestServer::start().await?;
    let data = || stored("0.6", &Program::UnderTest, &server);

    data()?.restore().await?.check_lasting().await?;
    data()?.import().await?.check_lasting().await
}

#[tokio::test(flavor = "multi_thread")]
async fn session_of_0_7_sends_without_a_new_pairing() -> Result<()> {
    let server = TestServer::start().await?;
    let data = stored("0.7", &Program::UnderTest, &server)?;
    data.unpack().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_and_export_of_0_7_keep_messages_and_votes() -> Result<()> {
    let server = TestServer::start().await?;
    let data = || stored("0.7", &Program::UnderTest, &server);

    data()?.restore().await?.check_lasting().await?;
    data()?.import().await?.check_lasting().await
}

#[tokio::test(flavor = "multi_thread")]
async fn session_of_0_8_sends_without_a_new_pairing() -> Result<()> {
    let server = TestServer::start().await?;
    let data = stored("0.8", &Program::UnderTest, &server)?;
    data.unpack().await?.check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_and_export_of_0_8_keep_messages_and_votes() -> Result<()> {
    let server = TestServer::start().await?;
    let data = || stored("0.8", &Program::UnderTest, &server);

    data()?.restore().await?.check_lasting().await?;
    data()?.import().await?.check_lasting().await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/data with ZAJIL_TEST_PREVIOUS, built with the feature web-test-server"]
async fn manual_write_released_linked_phone() -> Result<()> {
    let server = TestServer::start().await?;
    let written = StoredData::empty(VERSION, &Program::Previous, options_for(&server))?;
    let written = written.with_linked_phone(&server.http_url());
    written.fill().await?;
    written.pack().await?;

    let read = async || {
        let server = TestServer::start().await?;
        let data = stored(VERSION, &Program::Previous, &server)?;
        data.unpack().await?.read().await
    };
    written.write_responses(vec![read().await?, read().await?])
}
