//! Writes the files in `tests/data`, with the program of a released version.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::{BLOCKS, DELETED_AFTER, KEPT_DAYS, StoredData, TIME_FILE, UNDER_WAY, WRITTEN_AT};
use crate::clock::wall_micros;
use crate::node::{Node, NodeOptions};
use crate::program::Program;
use crate::released::responses::common;
use crate::released::script::Names;

/// Ten minutes before the time at which the clock of `api/tests` begins.
const BLOCKED_WRITTEN_AT: i64 = 1_800_000_000 - 600;

impl StoredData {
    /// Prepares to write the data of a version, with a single node.
    ///
    /// # Errors
    /// A temporary folder cannot be created.
    pub fn empty(version: &str, program: &'static Program, options: NodeOptions) -> Result<Self> {
        Self::at(WRITTEN_AT, version, program, options)
    }

    /// Sends the requests of `fill.txt`, and replaces the files that the node stores.
    ///
    /// # Errors
    /// A request or a command fails.
    pub async fn fill(&self) -> Result<()> {
        let (home, files) = (self.home.path(), &self.files);
        self.fill_and_export().await?;
        fs::copy(home.join("backup"), files.join("backup"))?;
        fs::copy(home.join("data/secrets.key"), files.join("secrets.key"))?;
        Ok(())
    }

    /// Replaces the data that [`Self::with_blocks`] reads. `options` select a database, which needs
    /// the real clock. Such a node creates no `secrets.key`, so the file must exist.
    ///
    /// # Errors
    /// A request or a command fails.
    pub async fn fill_blocks(version: &str, options: NodeOptions) -> Result<Self> {
        let now = wall_micros() / 1_000_000;
        let mut data = Self::at(now, version, &Program::Previous, options)?;
        data.files.push(BLOCKS);
        let data = data.with_stored_key()?;
        data.fill_and_export().await?;
        fs::write(data.files.join(TIME_FILE), format!("{now}\n"))?;
        Ok(data)
    }

    /// Replaces the data that [`Self::with_kept_days`] reads. Its `secrets.key` must exist.
    ///
    /// # Errors
    /// A request or a command fails.
    pub async fn fill_kept_days(version: &str) -> Result<Self> {
        let options = NodeOptions::new().with("storage.retention_pause", "0ms");
        let mut data = Self::empty(version, &Program::Previous, options)?;
        data.files.push(KEPT_DAYS);
        let mut data = data.with_stored_key()?;
        data.fill_and_export().await?;
        data.options = data.options.run_as(Program::Shifted {
            of: &Program::Previous,
            seconds: WRITTEN_AT + DELETED_AFTER - wall_micros() / 1_000_000,
        });
        data.run(&["later.txt"], data.names()?).await?;
        data.command(&["export", "--out", "later"]).await?;
        fs::copy(data.home.path().join("later"), data.files.join("export"))?;
        Ok(data)
    }

    /// Replaces the data that [`Self::with_work_under_way`] reads. Its `secrets.key` must exist.
    ///
    /// # Errors
    /// A request fails, or a campaign has left its phase too early.
    pub async fn fill_work_under_way(version: &str) -> Result<()> {
        let mut data = Self::empty(version, &Program::Previous, NodeOptions::new())?;
        data.files.push(UNDER_WAY);
        let data = data.with_stored_key()?;
        let kill = async |node: &mut Node| {
            node.kill().await;
            Ok(())
        };
        let (responses, names) = data.run_and_end(&["fill.txt"], Names::new(), kill).await?;
        data.write_names(&responses, names)?;
        data.pack().await
    }

    /// Replaces the export with blocked contacts.
    ///
    /// # Errors
    /// A request or a command fails.
    pub async fn fill_blocked(version: &str) -> Result<()> {
        let options = NodeOptions::new();
        let mut data = Self::at(BLOCKED_WRITTEN_AT, version, &Program::Previous, options)?;
        data.files.push("blocked");
        data.fill_and_export().await
    }

    /// Replaces the archive that [`Self::unpack`] reads.
    ///
    /// # Errors
    /// `tar` fails.
    pub async fn pack(&self) -> Result<()> {
        self.tar(&["--create", "--sparse", "data"]).await
    }

    /// Replaces the saved responses with what several results of [`Self::read`] have in common.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_responses(&self, runs: Vec<Vec<Value>>) -> Result<()> {
        let both = |one: Vec<Value>, other: Vec<Value>| {
            let pairs = one.iter().zip(&other);
            pairs.map(|(one, other)| common(one, other)).collect()
        };
        let responses = runs.into_iter().reduce(both).unwrap_or_default();
        let lines: Vec<_> = responses.iter().map(Value::to_string).collect();
        let file = self.files.join(self.responses);
        Ok(fs::write(file, lines.join("\n") + "\n")?)
    }

    async fn fill_and_export(&self) -> Result<()> {
        let (home, files) = (self.home.path(), &self.files);
        let names = Names::from([("home".to_owned(), home.display().to_string())]);
        let (responses, names) = self.run(&["fill.txt"], names).await?;
        self.write_names(&responses, names)?;
        self.command(&["export", "--out", "export"]).await?;
        fs::copy(home.join("export"), files.join("export"))?;
        Ok(())
    }

    fn write_names(&self, responses: &[Value], mut names: Names) -> Result<()> {
        let is_refused = |response: &&Value| response["status"].as_u64() >= Some(300);
        let refused: Value = responses.iter().filter(is_refused).cloned().collect();
        ensure!(refused == json!([]), "refused: {refused:#}");
        names.retain(|name, _| !["home", "receiver"].contains(&name.as_str()));
        let file = self.files.join("names.json");
        Ok(fs::write(file, format!("{:#}\n", json!(names)))?)
    }
}
