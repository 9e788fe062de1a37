//! Erasures, and that a restore undoes neither them nor an opt-out.

use anyhow::Result;
use zajil_tests::cloud_api::{CloudScenario, CloudScenarioBuilder};
use zajil_tests::node::NodeOptions;
use zajil_tests::wait::seconds;
use zajil_tests::{erasure, until};

const STOPS: &str = "+966501230001";
const ERASED: &str = "+966501230002";
const STAYS: &str = "+966501230003";

#[tokio::test(flavor = "multi_thread")]
async fn erased_person_is_in_no_response_or_webhook() -> Result<()> {
    let options = NodeOptions::new().with("webhooks.allow_networks", "127.0.0.0/8");
    let scenario = CloudScenarioBuilder::new()
        .node_options(options)
        .start()
        .await?;
    erasure::assert_leaves_nothing(
        std::slice::from_ref(&scenario.customer),
        &scenario.cloud_api,
        scenario.instance,
    )
    .await
}

/// Three people wait for a message in the backup. One writes STOP after it, and one is erased.
async fn restore_by_the_runbook(carry_over: &str) -> Result<()> {
    let mut scenario = CloudScenario::start_default().await?;
    let folder = scenario.folder.path().to_owned();
    scenario.customer.pause(scenario.instance).await;
    for to in [STOPS, ERASED, STAYS, STAYS] {
        scenario
            .run_command(
                "message send --instance cloud-0 --template appointment",
                &["--parameter=1=Noura", "--parameter=2=Monday", to],
            )
            .await?;
    }
    scenario.run_command("backup saved", &[]).await?;
    scenario.cloud_api.receive_text(STOPS, "STOP").await;
    let replies = async || {
        scenario
            .run_command("message replies", &[])
            .await
            .ok()
            .filter(|it| it.contains("STOP"))
    };
    assert!(
        until("STOP is stored", seconds(30), replies)
            .await
            .contains(STOPS)
    );
    scenario.run_command("person erase", &[ERASED]).await?;
    std::fs::write(folder.join("stops.csv"), format!("phone\n{STOPS}\n"))?;
    std::fs::write(
        folder.join("erased.csv"),
        format!("\u{feff}name;Phone\r\nx;{ERASED}\r\n"),
    )?;
    scenario.node.kill().await;

    std::fs::rename(folder.join("data"), folder.join("old"))?;
    let restored = scenario.run_command("restore saved", &[]).await?;
    assert!(
        restored.contains(" UTC (") && restored.contains("opt-outs and erasures"),
        "{restored}"
    );
    std::fs::copy(
        folder.join("old/secrets.key"),
        folder.join("data/secrets.key"),
    )?;
    scenario.node.start_again().await?;
    assert_eq!(scenario.node.metric("zajil_restore_hold").await, Some(1.0));
    let before = scenario
        .run_command("restore release --resend --dry-run", &[])
        .await?;
    std::fs::write(folder.join("wrong.csv"), "phone\n12\n")?;
    scenario
        .run_command("restore carry-over --opt-outs wrong.csv", &[])
        .await
        .expect_err("the number is wrong");
    let refused = scenario
        .run_command("restore release --resend", &[])
        .await
        .expect_err("the list was not read");
    assert!(format!("{refused:#}").contains("opt-outs is incomplete"));
    scenario.run_command(carry_over, &[]).await?;
    let after = scenario
        .run_command("restore release --resend", &[])
        .await?;
    scenario.customer.resume(scenario.instance).await;
    scenario.customer.await_settled(seconds(30)).await;

    assert!(
        before.contains("people   3") && after.contains("people   1"),
        "{before}{after}"
    );
    let frames = scenario.cloud_api.frames();
    assert_eq!(
        Vec::from_iter(frames.iter().map(|it| &it.recipient)),
        [STAYS, STAYS]
    );
    assert!(
        !scenario
            .run_command("message list", &[])
            .await?
            .contains(ERASED)
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn old_folder_keeps_people_safe_after_a_restore() -> Result<()> {
    restore_by_the_runbook("restore carry-over old").await
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_keep_people_safe_after_a_restore() -> Result<()> {
    restore_by_the_runbook("restore carry-over --opt-outs stops.csv --erasures erased.csv").await
}
