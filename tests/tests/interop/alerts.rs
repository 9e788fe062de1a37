//! Prometheus scrapes a node through faults, with the shipped rules and in real time. The commands of
//! each alert's runbook name the cause.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_model::time::Timestamp;
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::{CloudScenario, CloudScenarioBuilder};
use zajil_tests::eventually;
use zajil_tests::operator::Pace;
use zajil_tests::prometheus::Prometheus;
use zajil_tests::wait::seconds;

struct Watched {
    prometheus: Prometheus,
    scenario: CloudScenario,
}

impl Watched {
    async fn start(script: Value) -> Result<Self> {
        let scenario = CloudScenarioBuilder::new().script(script).start().await?;
        let prometheus = Prometheus::start(scenario.folder.path(), &[&scenario.node]).await?;
        Ok(Self {
            prometheus,
            scenario,
        })
    }

    async fn add_number(&mut self, rate: f64) {
        let CloudScenario {
            cloud_api,
            operator,
            account,
            ..
        } = &mut self.scenario;
        cloud_api
            .create_instance(operator, account.id, Pace::new(rate, 1))
            .await;
    }

    /// The last digit of each recipient is that of the instance. Returns the id of the batch.
    async fn campaign(&self, number: u32, rows: u32, options: &[&str]) -> Result<String> {
        let rows = Vec::from_iter((0..rows).map(|row| format!("+96650{row:06}{number}")));
        std::fs::write(
            self.scenario.folder.path().join("list.csv"),
            format!("phone\n{}", rows.join("\n")),
        )?;
        let send = format!(
            "batch send list.csv --instance cloud-{number} --template autumn_offer \
             --parameter 1=Sara --parameter 2=20 --no-follow --json"
        );
        let batch: Value = serde_json::from_str(&self.scenario.run_command(&send, options).await?)?;
        Ok(batch["id"].to_string())
    }

    async fn has(&self, query: &str) -> bool {
        !self
            .prometheus
            .query(query)
            .await
            .expect("Prometheus responds")
            .is_empty()
    }

    async fn fires(&self, alert: &str) -> bool {
        self.has(&format!(
            r#"ALERTS{{alertname="{alert}",alertstate="firing"}}"#
        ))
        .await
    }

    async fn assert_line(&self, command: &str, parts: [&str; 2]) -> Result<()> {
        let text = self.scenario.run_command(command, &[]).await?;
        assert!(
            text.lines()
                .any(|line| parts.iter().all(|part| line.contains(part))),
            "{parts:?}: {text}"
        );
        Ok(())
    }

    async fn failed_checks(&self, name: &str) -> Vec<Value> {
        let CloudScenario {
            operator, account, ..
        } = &self.scenario;
        let path = format!("/instances/{name}/check");
        let checks = operator
            .dashboard(account.id, Method::POST, &path, Some(json!({})))
            .await
            .data();
        let checks = checks["checks"].as_array().into_iter().flatten();
        checks
            .filter(|check| check["ok"] == false)
            .map(|check| check["name"].clone())
            .collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: alerts take minutes to fire"]
async fn stopped_callbacks_page_and_hold_marketing_until_they_return() -> Result<()> {
    let mut watched = Watched::start(json!({ "limits": { "per_second": 200 } })).await?;
    watched.add_number(80.0).await;
    let batch = watched.campaign(1, 15_000, &[]).await?;
    sleep(seconds(10)).await;

    watched.scenario.cloud_api.webhook_proxy.disconnect().await;
    sleep(seconds(120)).await;
    let sent = watched.scenario.cloud_api.request_count();
    eventually(seconds(300), true, async || {
        watched.fires("ZajilCallbacksStopped").await
    })
    .await;

    let trials = watched.scenario.cloud_api.request_count() - sent;
    assert!((1..=5).contains(&trials), "{trials}");
    assert!(watched.has("zajil_queue_late_messages > 5000").await);
    watched
        .assert_line("status", ["cloud-1", "callbacks have stopped"])
        .await?;
    watched
        .assert_line(
            &format!("batch show {batch}"),
            ["cloud-1", "Marketing waits"],
        )
        .await?;
    assert_eq!(watched.failed_checks("cloud-1").await, ["last_webhook"]);

    watched.scenario.cloud_api.webhook_proxy.reconnect().await?;
    eventually(seconds(180), false, async || {
        watched.fires("ZajilCallbacksStopped").await
    })
    .await;
    assert!(watched.has("zajil_instances_awaiting_repeats == 1").await);
    assert!(watched.scenario.cloud_api.request_count() < sent + 10);

    let skip = "instance skip-wait cloud-1";
    watched.scenario.run_command(skip, &[]).await?;
    eventually(seconds(120), true, async || {
        watched.scenario.cloud_api.request_count() > sent + 200
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: alerts take minutes to fire"]
async fn faults_of_single_numbers_alert_among_ten_busy_ones() -> Result<()> {
    let faults = json!([
        { "fault": { "failed": { "code": 130_497 } }, "recipients": ["0"] },
        { "fault": { "error": { "code": 2, "status": 502 } }, "recipients": ["1"] },
        { "fault": "answer_lost", "recipients": ["2"] },
        { "fault": "statuses_lost", "recipients": ["2", "3"] },
    ]);
    let mut watched = Watched::start(json!({ "faults": faults })).await?;
    for number in 1..10 {
        watched.add_number(2.0).await;
        watched.campaign(number, 1_500, &[]).await?;
    }
    let code = json!({ "name": "login_code", "parameters": { "1": "4711" } });
    for person in 0..180 {
        watched
            .scenario
            .send_template(&format!("+96650{person:06}0"), &code)
            .await
            .expect_status(201);
        sleep(seconds(2)).await;
    }

    for alert in ["ZajilOutage", "ZajilMessagesFail", "ZajilNoCallbacks"] {
        eventually(seconds(180), (alert, true), async || {
            (alert, watched.fires(alert).await)
        })
        .await;
    }
    assert!(
        watched
            .has(r#"min_over_time(zajil_instances_faulty{cause="outage"}[3m]) == 2"#)
            .await
    );
    assert!(watched.has("sum(zajil_instances_faulty) == 4").await);
    for line in [
        ["cloud-0", "fail"],
        ["cloud-1", "outage"],
        ["cloud-2", "outage"],
        ["cloud-3", "never had"],
    ] {
        watched.assert_line("status", line).await?;
    }
    watched
        .assert_line("instance show cloud-0", ["Nearly all", "130497"])
        .await?;
    assert_eq!(watched.failed_checks("cloud-2").await, ["delivery"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: alerts take minutes to fire"]
async fn slowed_number_pages_before_the_first_row_expires() -> Result<()> {
    let mut watched = Watched::start(json!({})).await?;
    watched.add_number(10.0).await;
    let end = Timestamp::from_micros(wall_micros()) + seconds(300);
    let batch = watched
        .campaign(1, 2_000, &["--end-at", &end.to_string()])
        .await?;
    let is_in_time = "zajil_batch_expiring_messages == 0
        and zajil_batch_finish_time_seconds < zajil_batch_expiry_time_seconds";
    eventually(seconds(30), true, async || watched.has(is_in_time).await).await;

    let slow_down = "number update cloud-1 --rate 2/s";
    watched.scenario.run_command(slow_down, &[]).await?;
    let fires = async || watched.fires("ZajilBatchExpiresSoon").await;
    eventually(seconds(240), true, fires).await;

    let expired = r#"zajil_batch_messages{status="expired"}"#;
    assert!(watched.has(&format!("{expired} == 0")).await);
    for command in ["status", &format!("campaign show {batch}")] {
        let line = ["about 1", "messages will expire unsent"];
        watched.assert_line(command, line).await?;
    }

    // What was foretold then happens, to within 5 %, and ends the alert.
    let foretold = "max_over_time(zajil_batch_expiring_messages[10m])";
    let came_true = format!("abs({expired} / ignoring (status) {foretold} - 1) < 0.05");
    eventually(seconds(240), true, async || watched.has(&came_true).await).await;
    eventually(seconds(60), false, fires).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: alerts take minutes to fire"]
async fn slow_closed_and_scheduled_batches_with_late_callbacks_raise_nothing() -> Result<()> {
    let late = json!({ "statuses": { "sent": { "min_ms": 30_000, "max_ms": 30_000 } } });
    let watched = Watched::start(late).await?;
    let tomorrow = Timestamp::from_micros(wall_micros()) + seconds(86_400);
    // Riyadh is three hours ahead of UTC, so these hours begin in about nine.
    let hour = (tomorrow.as_seconds() / 3_600 + 12) % 24;
    watched
        .campaign(
            0,
            200,
            &["--hours", &format!("mon-sun {hour:02}:00-{hour:02}:30")],
        )
        .await?;
    watched
        .campaign(0, 200, &["--start-at", &tomorrow.to_string()])
        .await?;
    watched.campaign(0, 200, &["--rate", "2/min"]).await?;
    watched.campaign(0, 3_000, &[]).await?;

    sleep(seconds(330)).await;

    let raised = r#"max_over_time(ALERTS{alertname!~"Zajil(AlarmsWork|BackupOld|DiskFull|GraphVersionEnds)",alertstate="firing"}[10m])
        or max_over_time(zajil_instances_faulty[10m]) > 0 or max_over_time(zajil_queue_late_messages[10m]) > 0"#;
    assert_eq!(watched.prometheus.query(raised).await?, Vec::<Value>::new());
    assert!(
        watched
            .has(r#"zajil_acks_total{level="delivered"} > 3000"#)
            .await
    );
    let status = watched.scenario.run_command("status", &[]).await?;
    assert!(!status.contains("campaign"), "{status}");
    Ok(())
}
