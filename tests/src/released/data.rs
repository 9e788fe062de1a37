//! Reads all data that a released version stored, through the API of another one.
//!
//! | file in `tests/data/VERSION` | content |
//! |---|---|
//! | `fill.txt` | requests that store every kind of row |
//! | `backup`, `export`, `secrets.key` | what the version stored for them |
//! | `folder.tar.gz` | its whole data folder |
//! | `tables.cql` | a keyspace into which the version has imported its export |
//! | `names.json` | ids and secrets in its responses |
//! | `read_lasting.txt` | requests that read the rows which do not age |
//! | `read.txt` | requests that read all other rows |
//! | `finish.txt` | requests that take a campaign of each phase to its end |
//! | `next_day.txt` | requests that send a stored campaign a day later, and read the bills of both days |
//! | `report.txt` | the request for the report of the month, which the version itself lacks |
//! | `responses.ndjson` | the responses of the version |
//! | `folder_responses.ndjson` | its responses with the data folder, where nothing waits for a release |
//! | `linked_phone/` | the same files for a store with a linked phone, which only a full build opens |
//! | `linked_phone/folder.tar.gz` | its data folder, because a restore or an import ends the session |
//! | `blocks/` | an export with a block of the daily limit, which only a node with a database reserves |
//! | `blocks/written_at` | the Unix time at which that node ran, with the real clock |
//! | `kept_days/` | an export with the totals of a day whose messages the version has deleted |
//! | `kept_days/later.txt` | the requests that wait for that deletion |
//! | `blocked/` | an export with blocked contacts, which `api/tests/api/every_route/upgrade.rs` reads |
//! | `under_way/` | the folder of a node that was killed while campaigns were copied and checked |
//!
//! Sessions, idempotency keys, files and waiting messages end within hours or days. So all
//! processes run with a clock that is set back to the day on which the data was written. A node
//! with a database needs the same time as the database, so it reads only the rows that do not age.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use super::responses::differences;
use super::script::{Names, ScriptRunner};
use super::{data_folder, deleted_number, read_text, waiting};
use crate::clock::wall_micros;
use crate::cloud_api::CloudApi;
use crate::cluster::SHARDS;
use crate::node::{Node, NodeOptions};
use crate::program::Program;
use crate::test_run::temp_folder;
use crate::wait::{await_with_progress, seconds};
use crate::webhook_receiver::WebhookReceiver;

mod write;

/// Unix time at which the data is written: 2026-06-01 09:00 UTC, far from the end of a day.
const WRITTEN_AT: i64 = 1_780_304_400;

/// Seconds after which the data is read: after it was written, and before a quota's hour ends.
const READ_AFTER: i64 = 600;

/// Seconds after which the month of the data is over, and so is the next one.
const REPORT_AFTER: i64 = 70 * 86_400;

/// Seconds after which the default retention has deleted the week of the data.
const DELETED_AFTER: i64 = 120 * 86_400;

const BLOCKS: &str = "blocks";

const KEPT_DAYS: &str = "kept_days";

const UNDER_WAY: &str = "under_way";

const TIME_FILE: &str = "written_at";

const LASTING: &str = "read_lasting.txt";

const PACKED_FOLDER: &str = "folder.tar.gz";

const RESPONSES: &str = "responses.ndjson";

const FOLDER_RESPONSES: &str = "folder_responses.ndjson";

/// The versions for which the two changes below are excused. Later versions have them already.
const EXCUSED_VERSIONS: [&str; 3] = ["0.2", "0.3", "0.4"];

/// A corrected result: the button of an authentication template needs no value of its own.
const CORRECTED: &str = r#"/parameters: ["1","button.0"] → ["1"]"#;

/// An account that has not chosen what words such as "cancel" stop takes today's default.
const NEW_DEFAULT: &str = r#"/ambiguous_words_stop: "all" → "marketing""#;

/// A field that is gone, and said nothing about stored data.
const REMOVED: &str = "/upgrading: false → null";

/// A status such as `Blocked` now outlives its contact.
const LASTING_MARK: &str = "/stops_without_opt_out: true → null";

/// Time limit for a node to stop, and for a node with a database to acquire the next shard.
const NODE_TIMEOUT: Duration = seconds(60);

/// The data of a version, and a program with a store of its own that works on it.
#[derive(Debug)]
pub struct StoredData {
    files: PathBuf,
    /// Name of the file with the responses of the version.
    responses: &'static str,
    options: NodeOptions,
    /// The script with which the Graph API simulator starts.
    meta_script: Value,
    home: TempDir,
    /// Address of the test server for linked phones.
    whatsapp: Option<String>,
    version: String,
}

impl StoredData {
    /// Prepares to read the data of a version. `options` select the store.
    ///
    /// # Errors
    /// A temporary folder cannot be created.
    pub fn of(version: &str, program: &'static Program, options: NodeOptions) -> Result<Self> {
        Self::at(WRITTEN_AT + READ_AFTER, version, program, options)
    }

    /// Puts the whole data folder of a version in place, as for the upgrade of a single node.
    ///
    /// # Errors
    /// The version has no such folder, or a temporary folder cannot be created.
    pub async fn in_folder(version: &str, program: &'static Program) -> Result<Self> {
        let mut data = Self::of(version, program, NodeOptions::new())?;
        data.responses = FOLDER_RESPONSES;
        // No restore holds the numbers back, so they ask for their limit before `read.txt` sets it.
        data.meta_script = json!({ "limits": { "people_a_day": 250 } });
        data.unpack().await
    }

    /// Prepares to read the data two months after it was written, with a single node.
    ///
    /// # Errors
    /// A temporary folder cannot be created.
    pub fn months_later(version: &str) -> Result<Self> {
        let now = WRITTEN_AT + REPORT_AFTER;
        Self::at(now, version, &Program::UnderTest, NodeOptions::new())
    }

    /// Sends a stored campaign on the day after the data was written. Returns the usage of the first
    /// day before that, and then that of each day.
    ///
    /// # Errors
    /// The data cannot be restored, or the campaign is not delivered.
    pub async fn bills_after_a_day(version: &str) -> Result<Vec<Value>> {
        let data = Self::at(
            WRITTEN_AT + 86_400,
            version,
            &Program::UnderTest,
            NodeOptions::new(),
        )?;
        let mut responses = data.restore().await?.read_with(&["next_day.txt"]).await?;
        responses.retain(|response| response["request"].to_string().contains("/usage"));
        Ok(responses
            .iter()
            .map(|usage| usage["content"]["accounts"][0].clone())
            .collect())
    }

    /// Prepares to read the data with a block of the daily limit, with a single node.
    ///
    /// # Errors
    /// The version has no such data, or a temporary folder cannot be created.
    pub fn with_blocks(version: &str, program: &'static Program) -> Result<Self> {
        let files = data_folder(version).join(BLOCKS);
        let written_at: i64 = read_text(&files.join(TIME_FILE))?.trim().parse()?;
        let mut data = Self::at(
            written_at + READ_AFTER,
            version,
            program,
            NodeOptions::new(),
        )?;
        data.files = files;
        Ok(data)
    }

    /// Prepares to read the totals of deleted messages, with a single node.
    ///
    /// # Errors
    /// A temporary folder cannot be created.
    pub fn with_kept_days(version: &str, program: &'static Program) -> Result<Self> {
        let now = WRITTEN_AT + DELETED_AFTER + READ_AFTER;
        let mut data = Self::at(now, version, program, NodeOptions::new())?;
        data.files.push(KEPT_DAYS);
        Ok(data)
    }

    /// Puts the data folder in place in which campaigns are being copied and checked.
    ///
    /// # Errors
    /// The version has no such folder, or a temporary folder cannot be created.
    pub async fn with_work_under_way(version: &str) -> Result<Self> {
        let mut data = Self::of(version, &Program::UnderTest, NodeOptions::new())?;
        data.files.push(UNDER_WAY);
        data.unpack().await
    }

    /// Selects the data with the linked phone. `whatsapp` is the HTTP URL of its test server.
    #[must_use]
    pub fn with_linked_phone(mut self, whatsapp: &str) -> Self {
        self.files.push("linked_phone");
        self.whatsapp = Some(whatsapp.trim_start_matches("http://").to_owned());
        self
    }

    /// Returns a value that `fill.txt` has kept.
    ///
    /// # Errors
    /// There is none with this name.
    pub fn kept(&self, name: &str) -> Result<String> {
        let value = self.names()?.remove(name);
        value.with_context(|| format!("names.json has no {name}"))
    }

    /// Puts the data folder in place, as the version left it.
    ///
    /// # Errors
    /// `tar` fails.
    pub async fn unpack(self) -> Result<Self> {
        self.tar(&["--extract"]).await?;
        Ok(self)
    }

    /// Fills the store from the backup.
    ///
    /// # Errors
    /// The command fails.
    pub async fn restore(self) -> Result<Self> {
        let file = self.files.join("backup");
        self.command(&["restore", &file.to_string_lossy()]).await?;
        Ok(self)
    }

    /// Fills the store from the export.
    ///
    /// # Errors
    /// The command fails.
    pub async fn import(self) -> Result<Self> {
        let file = self.files.join("export");
        self.command(&["import", &file.to_string_lossy()]).await?;
        Ok(self)
    }

    /// Starts a node, and returns its responses to all requests that read the data.
    ///
    /// # Errors
    /// The node does not start, or an awaited value does not appear.
    pub async fn read(self) -> Result<Vec<Value>> {
        self.read_with(&[LASTING, "read.txt"]).await
    }

    /// Starts a node, and returns its report of the month in which the data was written.
    ///
    /// # Errors
    /// The node does not start.
    pub async fn report(self) -> Result<Value> {
        let response = self.read_with(&["report.txt"]).await?.pop();
        Ok(response.context("report.txt has no request")?["content"].clone())
    }

    /// Starts a node, and lets the stored campaigns finish.
    ///
    /// # Errors
    /// The node does not start, or a campaign does not reach its next phase.
    pub async fn finish_campaigns(self) -> Result<()> {
        self.read_with(&["finish.txt"]).await.map(drop)
    }

    /// Reads the data, and compares the responses with those of the version that wrote it.
    ///
    /// # Errors
    /// See [`Self::read`]. Or a response differs.
    pub async fn check(self) -> Result<()> {
        let released = read_text(&self.files.join(self.responses))?;
        let version = self.version.clone();
        let responses = self.read().await?;
        let is_complete = released.lines().count() == responses.len();
        ensure!(is_complete, "read.txt has changed: write the data again");
        compare(&released, &responses, &version)
    }

    /// Like [`Self::check`], for the rows that do not age, with the real clock.
    ///
    /// # Errors
    /// See [`Self::check`].
    pub async fn check_lasting(mut self) -> Result<()> {
        let options = self.options.run_as(Program::UnderTest);
        self.options = options.with("storage.retention", "3650d");
        let released = read_text(&self.files.join(self.responses))?;
        let version = self.version.clone();
        compare(&released, &self.read_with(&[LASTING]).await?, &version)
    }

    fn with_stored_key(mut self) -> Result<Self> {
        let key = self.home.path().join("secrets.key");
        copy_secret(&self.files.join("secrets.key"), &key)?;
        self.options = self.options.with("secrets.keys", key.to_string_lossy());
        Ok(self)
    }

    async fn read_with(self, scripts: &[&str]) -> Result<Vec<Value>> {
        let data = self.with_stored_key()?;
        let mut responses = data.run(scripts, data.names()?).await?.0;
        // Reading the reports adds entries to the audit log, and so does the new default.
        for lines in responses
            .iter_mut()
            .filter_map(|response| response.pointer_mut("/content/lines")?.as_array_mut())
        {
            lines.retain(|line| line["action"] != "batch.downloaded");
            lines.retain(|line| line["action"] != "account.updated" || line["actor"] != "system");
        }
        Ok(responses)
    }

    fn at(now: i64, version: &str, of: &'static Program, options: NodeOptions) -> Result<Self> {
        let seconds = now - wall_micros() / 1_000_000;
        Ok(Self {
            files: data_folder(version),
            responses: RESPONSES,
            options: options.run_as(Program::Shifted { of, seconds }),
            meta_script: json!({}),
            home: temp_folder()?,
            whatsapp: None,
            version: version.to_owned(),
        })
    }

    fn names(&self) -> Result<Names> {
        let text = read_text(&self.files.join("names.json"))?;
        Ok(serde_json::from_str(&text)?)
    }

    async fn tar(&self, arguments: &[&str]) -> Result<()> {
        let mut tar = Command::new("tar");
        tar.current_dir(self.home.path()).arg("--gzip");
        tar.arg("--file").arg(self.files.join(PACKED_FOLDER));
        let ended = tar.args(arguments).status().await?;
        ensure!(ended.success(), "{tar:?} ended with {ended}");
        Ok(())
    }

    async fn command(&self, words: &[&str]) -> Result<String> {
        let words = [words, &["--data-dir", "data"]].concat();
        self.options.run(&words, self.home.path()).await
    }

    /// Runs scripts on a node that stops afterwards. Returns the responses and all names.
    async fn run(&self, scripts: &[&str], names: Names) -> Result<(Vec<Value>, Names)> {
        let stop = async |node: &mut Node| node.stop(NODE_TIMEOUT).await.map(drop);
        self.run_and_end(scripts, names, stop).await
    }

    async fn run_and_end(
        &self,
        scripts: &[&str],
        mut names: Names,
        end: impl AsyncFnOnce(&mut Node) -> Result<()>,
    ) -> Result<(Vec<Value>, Names)> {
        let (home, options) = (self.home.path(), self.options.clone());
        let mut cloud_api =
            CloudApi::start_as(options.program, home, &self.meta_script, CloudApi::NUMBERS).await?;
        if scripts.contains(&LASTING) {
            // A new simulator has paused no template, so a read of them would end the stored hold.
            let setup = json!({ "is_call_limit_reached": true });
            cloud_api.command(Method::PUT, "setup", &setup).await;
        }
        let receiver = WebhookReceiver::start().await?;
        names.insert("receiver".to_owned(), receiver.webhook()["url"].to_string());
        let options = options
            .with("node.first_run", "never")
            .with("api.public_url", "https://zajil.example")
            .with("cloud.base_url", cloud_api.base_url())
            .with("webhooks.allow_networks", "127.0.0.1");
        let mut node = Node::start(&home.join("data"), options).await?;
        cloud_api.send_webhooks_to(node.addresses());
        await_all_shards(&node).await;

        let mut runner = ScriptRunner {
            node: &node,
            cloud_api: &mut cloud_api,
            receiver: &receiver,
            whatsapp: self.whatsapp.as_deref(),
            names,
        };
        let mut responses = Vec::new();
        for script in scripts {
            responses.extend(runner.run(&read_text(&self.files.join(script))?).await?);
        }
        let names = runner.names;
        end(&mut node).await?;
        Ok((responses, names))
    }
}

fn compare(released: &str, responses: &[Value], version: &str) -> Result<()> {
    let mut changes = Vec::new();
    for (released, today) in released.lines().zip(responses) {
        let request = format!("{} ", today["request"]);
        let mut released = serde_json::from_str(released)?;
        if waiting::VERSIONS.contains(&version) {
            waiting::leave_out(&mut released);
        }
        let mut today = today.clone();
        if deleted_number::VERSIONS.contains(&version) {
            deleted_number::leave_out(&mut today);
        }
        changes.extend(differences(&request, &released, &today));
    }
    changes.retain(|change| !change.ends_with(REMOVED) && !change.ends_with(LASTING_MARK));
    if EXCUSED_VERSIONS.contains(&version) {
        changes.retain(|change| !change.ends_with(CORRECTED) && !change.ends_with(NEW_DEFAULT));
    }
    ensure!(changes.is_empty(), "\n{}", changes.join("\n"));
    Ok(())
}

/// Copies a file so that only its owner may read the copy, which git cannot record.
fn copy_secret(from: &Path, to: &Path) -> Result<()> {
    use std::os::unix::fs::PermissionsExt as _;
    fs::copy(from, to)?;
    Ok(fs::set_permissions(to, fs::Permissions::from_mode(0o600))?)
}

async fn await_all_shards(node: &Node) {
    await_with_progress("all owned", NODE_TIMEOUT, async || {
        match node.metric("zajil_shards_owned").await {
            Some(owned) if (owned as u64) < SHARDS => Err(owned),
            _ => Ok(()),
        }
    })
    .await;
}
