//! The panel of the objective for delay agrees with Meta's ledger, during an outage and after it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::Result;
use http::Method;
use serde_json::json;
use tokio::time::sleep;
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::{CloudScenario, appointment_template, instance_request};
use zajil_tests::eventually;
use zajil_tests::prometheus::Prometheus;
use zajil_tests::tcp_proxy::{ProxyTarget, TcpProxy};
use zajil_tests::wait::seconds;

const CAMPAIGN_ROWS: usize = 200;

struct Shop {
    scenario: CloudScenario,
    servers: Vec<Prometheus>,
    /// When each single message was due, in microseconds, by its recipient.
    due: BTreeMap<String, i64>,
}

impl Shop {
    async fn send_campaign(&self) -> Result<()> {
        let rows = Vec::from_iter((0..CAMPAIGN_ROWS).map(|row| format!("+96655{row:07}")));
        let list = self.scenario.folder.path().join("list.csv");
        std::fs::write(list, format!("phone\n{}", rows.join("\n")))?;
        let send = "batch send list.csv --instance cloud-0 --template autumn_offer \
                    --parameter 1=Sara --parameter 2=20 --no-follow";
        self.scenario.run_command(send, &[]).await.map(drop)
    }

    async fn send(&mut self, count: usize) {
        for _ in 0..count {
            let digits = format!("96650{:07}", self.due.len());
            let (recipient, template) = (format!("+{digits}"), appointment_template());
            self.due.insert(digits, wall_micros());
            let sent = self.scenario.send_template(&recipient, &template).await;
            sent.expect_status(201);
        }
    }

    /// Lets Meta refuse the access token, sends 30 messages, and waits for 50 seconds.
    async fn suffer_outage(&mut self) {
        let refused = json!([{ "fault": { "error": { "code": 190 } }, "probability": 1 }]);
        self.scenario.cloud_api.set_faults(refused).await;
        self.send(30).await;
        sleep(seconds(50)).await;
    }

    /// Replaces the access token, and waits until Meta has all messages.
    async fn end_outage(&self) {
        let CloudScenario {
            cloud_api,
            operator,
            account,
            ..
        } = &self.scenario;
        cloud_api.set_faults(json!([])).await;
        let change = json!({ "secrets": instance_request("", "")["secrets"] });
        let path = "/instances/cloud-0";
        let changed = operator.dashboard(account.id, Method::PATCH, path, Some(change));
        changed.await.expect_status(200);
        let shown = async || {
            cloud_api
                .frames()
                .iter()
                .filter(|frame| frame.shown)
                .count()
        };
        eventually(seconds(120), CAMPAIGN_ROWS + self.due.len(), shown).await;
    }

    fn share_in_ledger(&self) -> f64 {
        let frames = self.scenario.cloud_api.frames();
        let in_time = frames.iter().filter(|frame| {
            let due = self.due.get(frame.recipient.trim_start_matches('+'));
            frame.shown && due.is_some_and(|due| frame.received_at - due <= 30_000_000)
        });
        in_time.count() as f64 / self.due.len() as f64
    }

    /// Waits until each server has seen `overdue` waiting messages, and then compares the panel
    /// with the ledger. Whole percents are compared, because `increase` extrapolates a little.
    async fn assert_panel(&self, when: &str, overdue: u32) -> Result<()> {
        let panel = super::queries("overview", "Messages sent in time")?.remove(0);
        let panel = panel.replace("$__range", "6h");
        let (gauge, ledger) = ("sum(zajil_single_messages_overdue)", self.share_in_ledger());
        let percent = |share: f64| (share * 100.0).round();
        for server in &self.servers {
            let value = async |query: &str| super::value(server.query(query).await.ok()?.first()?);
            let shown = async || (value(gauge).await, value(&panel).await.map(percent));
            let expected = (Some(f64::from(overdue)), Some(percent(ledger)));
            eventually(seconds(180), expected, shown).await;
            println!(
                "{when}: ledger {ledger:.4}, panel {:.4?}",
                value(&panel).await
            );
        }
        Ok(())
    }
}

/// Starts the installed Prometheus, and the one in the folder `ZAJIL_TEST_PROMETHEUS` if that is set.
async fn start_servers(home: &Path, target: SocketAddr) -> Result<Vec<Prometheus>> {
    let other = std::env::var_os("ZAJIL_TEST_PROMETHEUS").map(PathBuf::from);
    let mut servers = Vec::new();
    for programs in std::iter::once(PathBuf::new()).chain(other) {
        let folder = home.join(format!("server-{}", servers.len()));
        std::fs::create_dir(&folder)?;
        let program = programs.join("prometheus");
        servers.push(Prometheus::start_program(program, &folder, &[target]).await?);
    }
    Ok(servers)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: two outages take four minutes of real time"]
async fn share_sent_in_time_matches_the_ledger_through_outages() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let node = ProxyTarget::Operations(scenario.node.addresses().clone());
    let mut scrapes = TcpProxy::to(node).await?;
    let mut shop = Shop {
        servers: start_servers(scenario.folder.path(), scrapes.address()).await?,
        scenario,
        due: BTreeMap::new(),
    };
    shop.send_campaign().await?;
    shop.send(10).await;
    eventually(seconds(30), 1.0, async || shop.share_in_ledger()).await;
    shop.assert_panel("before the outage", 0).await?;

    shop.suffer_outage().await;
    shop.assert_panel("during the outage", 30).await?;
    shop.end_outage().await;
    shop.assert_panel("after the outage", 0).await?;
    assert_eq!(shop.share_in_ledger(), 0.25);

    // By its first scrape, the new process has sent as many late messages as the old one had.
    shop.suffer_outage().await;
    scrapes.disconnect().await;
    shop.scenario.node.kill().await;
    shop.scenario.node.start_again().await?;
    shop.end_outage().await;
    scrapes.reconnect().await?;
    shop.assert_panel("after an outage with a restart", 0).await
}
