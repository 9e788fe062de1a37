//! One campaign in two languages from the command line, while Meta pauses one of them.

use anyhow::Result;
use serde_json::json;
use zajil_model::lifecycle::Status;
use zajil_tests::cloud_api::CloudScenario;
use zajil_tests::load::phone_number;
use zajil_tests::wait::seconds;
use zajil_tests::{eventually, until};

use crate::cloud_templates::change;

const SEND: &str = "campaign send list.csv --name winter --number cloud-0 --template winter_offer \
    --language en_US --language-column language --parameter 1=you --parameter 2=20%";

#[tokio::test(flavor = "multi_thread")]
async fn paused_translation_waits_alone_and_resumes() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let cells = ["ar", "عربي", "Arabic", "English", "Urdu"];
    let rows = (0..)
        .zip(cells)
        .map(|(row, cell)| format!("{},{cell}\n", phone_number(row)));
    let list = format!("phone,language\n{}", String::from_iter(rows));
    std::fs::write(scenario.folder.path().join("list.csv"), list)?;
    let arabic = |status| json!({ "name": "winter_offer", "language": "ar", "status": status });
    let read = async || scenario.customer.count(Status::Read).await;

    let preview = scenario.run_command(SEND, &["--dry-run"]).await?;
    for part in ["Messages in ar: 3", "As the fallback: 1 (1 \"Urdu\")"] {
        assert!(preview.contains(part), "{preview}");
    }
    change(&scenario, arabic("PAUSED")).await;
    scenario.run_command(SEND, &["--no-follow"]).await?;

    eventually(seconds(30), 2, read).await;
    until("the campaign says why it waits", seconds(30), async || {
        let screen = scenario
            .run_command("campaign show winter", &[])
            .await
            .ok()?;
        screen
            .contains("3 rows of cloud-0 in ar wait")
            .then_some(())
    })
    .await;
    change(&scenario, arabic("APPROVED")).await;
    eventually(seconds(60), 5, read).await;
    Ok(())
}
