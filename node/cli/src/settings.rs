//! The options of every command that set or override settings.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Args;
use zajil_node_host::settings::{ConfigErrors, DEFAULT_FILE, Layers, PACKAGE_FILE, ValueSource};

use crate::client::ClientConfig;
use crate::input;

/// Path that opens standard input as a file.
const STDIN_FILE: &str = "/dev/stdin";

/// Returns the environment variables of this process. Replaces bytes that are not UTF-8: variables
/// of other programs may have them.
pub fn environment() -> impl Iterator<Item = (String, String)> {
    let text = |value: OsString| value.to_string_lossy().into_owned();
    std::env::vars_os().map(move |(name, value)| (text(name), text(value)))
}

/// Options that set or override settings.
#[derive(Args, Clone, Debug, Default)]
pub struct Settings {
    /// Configuration file, or `-` for standard input [default: ./zajil.toml, if it exists].
    #[arg(long, global = true, value_name = "FILE", help_heading = "Settings")]
    pub config: Option<PathBuf>,
    /// Data folder [default: ./zajil-data].
    #[arg(long, global = true, value_name = "FOLDER", help_heading = "Settings")]
    pub data_dir: Option<String>,
    /// Log level: error, warn, info, debug or trace. To set the level for one part of Zajil, add
    /// PART=LEVEL after a comma. For example, `info,access=info` also logs every HTTP request.
    #[arg(long, global = true, value_name = "LEVEL", help_heading = "Settings")]
    pub log_level: Option<String>,
    /// Override any setting, such as `log.level=debug`. Can be repeated.
    #[arg(
        long,
        global = true,
        value_name = "KEY=VALUE",
        help_heading = "Settings"
    )]
    pub set: Vec<String>,
    /// What the command has changed so far. Every command that calls a node gets the settings.
    #[arg(skip)]
    pub changes: crate::client::Changes,
}

impl Settings {
    /// Reads the settings. Later layers override earlier ones: defaults, file, environment, flags.
    pub fn layers(&self, environment: impl IntoIterator<Item = (String, String)>) -> Layers {
        let mut layers = Layers::defaults();
        match &self.config {
            Some(file) if input::is_stdin(file) => layers.file(STDIN_FILE.as_ref()),
            Some(file) => layers.file(file),
            None if PathBuf::from(DEFAULT_FILE).exists() => layers.file(DEFAULT_FILE.as_ref()),
            None => {}
        }
        layers.environment(environment);
        for pair in &self.set {
            layers.set_pair(pair, ValueSource::Flag("--set"));
        }
        if let Some(folder) = &self.data_dir {
            layers.set(
                "node.data_dir",
                folder.clone(),
                ValueSource::Flag("--data-dir"),
            );
        }
        if let Some(level) = &self.log_level {
            layers.set("log.level", level.clone(), ValueSource::Flag("--log-level"));
        }
        layers
    }

    /// Reads the settings of a command that calls a node. If nothing points to another one, that is
    /// the node of the package.
    ///
    /// # Errors
    /// Lists all invalid settings at once.
    pub fn read_for_client(&self) -> Result<ClientConfig, ConfigErrors> {
        let config = self.read_own()?;
        let has_own = self.config.is_some()
            || PathBuf::from(DEFAULT_FILE).exists()
            || config.data_dir.exists()
            || config.data_dir != *Layers::defaults().text("node.data_dir");
        let names_node = config.url.is_some() || config.operations_url.is_some();
        if has_own || names_node {
            return Ok(config);
        }
        let packaged = Self {
            config: Some(PACKAGE_FILE.into()),
            ..self.clone()
        };
        // Only its folder: a token in the file must not go to a node that --url names.
        Ok(match packaged.read_own() {
            Ok(ClientConfig { data_dir, .. }) => ClientConfig { data_dir, ..config },
            Err(_) => config,
        })
    }

    fn read_own(&self) -> Result<ClientConfig, ConfigErrors> {
        ClientConfig::from_layers(&self.layers(environment()))
    }
}
