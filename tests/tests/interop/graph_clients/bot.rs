//! Runs a program of `tests/bots`, and reads the events that it prints.

use std::path::Path;

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use tokio::process::Command;
use zajil_graph_simulator::credentials::{
    ACCESS_TOKEN, APP_SECRET, VERIFY_TOKEN, WABA_ID, phone_number_id,
};
use zajil_tests::cloud_api::{CloudApi, CloudScenario};
use zajil_tests::http::RequestOptions;
use zajil_tests::program::RunningProcess;
use zajil_tests::until;
use zajil_tests::wait::seconds;

/// First bytes of a PNG picture, in base64.
const OWN_PICTURE: &str = "iVBORw0KGgoA";

#[derive(Clone, Copy)]
pub(super) enum Library {
    Pywa,
    Kapso,
    /// The bot for login codes.
    PywaLogin,
    /// The name of the package in `package.json`. This program only sends.
    WhatsappApiJs(&'static str),
}

pub(super) struct Bot(RunningProcess);

impl Bot {
    /// Starts a bot that talks to the Graph API simulator.
    pub(super) async fn direct(library: Library, meta: &CloudApi, folder: &Path) -> Result<Self> {
        let bot = Self::start(library, folder, &meta.base_url(), ACCESS_TOKEN, APP_SECRET)?;
        let url = bot.url().await;
        let webhook = json!({ "override_callback_uri": url, "verify_token": VERIFY_TOKEN });
        let path = format!("{WABA_ID}/subscribed_apps");
        meta.call(Method::POST, &path, &webhook).await;
        Ok(bot)
    }

    pub(super) async fn behind_zajil(library: Library, scenario: &CloudScenario) -> Result<Self> {
        let base_url = base_url_of(scenario);
        // The bot needs the secret before it has a URL.
        let webhook = json!({ "url": base_url, "format": "meta" });
        let created = scenario.customer.post("/webhooks", &webhook).await;
        let created = created.expect_status(201).data();
        let secret = created["secret"].as_str().expect("it is shown once");
        let key = &scenario.account.key;
        let bot = Self::start(library, scenario.folder.path(), &base_url, key, secret)?;
        let url = bot.url().await;
        let change = RequestOptions::json(&json!({ "url": url, "verify_token": VERIFY_TOKEN }));
        let path = format!("/webhooks/{}", created["id"]);
        let changed = scenario.customer.call(Method::PATCH, &path, change).await?;
        changed.expect_status(200);
        Ok(bot)
    }

    /// Starts a program that needs no webhook.
    pub(super) fn sender(library: Library, scenario: &CloudScenario) -> Result<Self> {
        let (folder, key) = (scenario.folder.path(), &scenario.account.key);
        Self::start(library, folder, &base_url_of(scenario), key, "")
    }

    /// Waits for `count` events of a kind, and returns all of that kind.
    pub(super) async fn events(&self, kind: &str, count: usize) -> Vec<Value> {
        let what = format!("the bot prints {count} of {kind}");
        until(&what, seconds(60), async || {
            let log = self.0.log();
            let events = log.lines().flat_map(serde_json::from_str::<Value>);
            let events: Vec<Value> = events.filter(|event| event["event"] == kind).collect();
            (events.len() >= count).then_some(events)
        })
        .await
    }

    async fn url(&self) -> Value {
        self.events("listening", 1).await[0]["url"].take()
    }

    fn start(
        library: Library,
        folder: &Path,
        base_url: &str,
        token: &str,
        secret: &str,
    ) -> Result<Self> {
        let python = std::env::var_os("ZAJIL_TEST_PYWA").unwrap_or_else(|| "python3".into());
        let (mut command, arguments) = match library {
            Library::Pywa => (Command::new(python), vec!["bots/pywa_bot.py"]),
            Library::PywaLogin => (Command::new(python), vec!["bots/pywa_login_bot.py"]),
            Library::Kapso => (Command::new("node"), vec!["bots/kapso_bot.js"]),
            Library::WhatsappApiJs(package) => {
                (Command::new("node"), vec!["bots/every_type.mjs", package])
            }
        };
        command
            .args(arguments)
            .env("BASE_URL", base_url)
            .env("TOKEN", token)
            .env("APP_SECRET", secret)
            .env("VERIFY_TOKEN", VERIFY_TOKEN)
            .env("PHONE_NUMBER_ID", phone_number_id(0))
            .env("WABA_ID", WABA_ID)
            .env("PICTURE", OWN_PICTURE)
            .kill_on_drop(true);
        RunningProcess::start(command, &folder.join("bot.log")).map(Self)
    }
}

/// This address stays when the node restarts.
fn base_url_of(scenario: &CloudScenario) -> String {
    let address = scenario.cloud_api.webhook_proxy.address();
    format!("http://{address}/graph")
}
