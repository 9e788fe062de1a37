//! Report of the first start on an empty store: the account, login, API key and instance that it
//! created.

use std::io::{self, IsTerminal};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::{env, fs};

use zajil_actors::directory::{Bootstrap, Directory};
use zajil_node_host::data_dir;

/// Recipient of the example message. The simulated WhatsApp accepts any number.
const EXAMPLE_RECIPIENT: &str = "+966501234567";

/// Logs how to create an account if the store has none. Called on nodes that do not create a first
/// account automatically.
pub async fn log_missing_account(directory: &Directory) {
    // If the accounts cannot be read now, the node still starts.
    if matches!(directory.accounts().await, Ok(accounts) if accounts.is_empty()) {
        tracing::warn!(
            "the store has no account yet; create one with `zajil account create NAME`, \
             then a WhatsApp number with `zajil number create NAME` \
             and an API key with `zajil key create NAME`"
        );
    }
}

/// Report of the first start. Its `Debug` output contains no secrets.
#[derive(Clone, Debug)]
pub struct FirstRunReport {
    bootstrap: Bootstrap,
    api: SocketAddr,
    has_console: bool,
}

impl FirstRunReport {
    pub fn new(bootstrap: Bootstrap, api: SocketAddr, has_console: bool) -> Self {
        Self {
            bootstrap,
            api: data_dir::reachable(api),
            has_console,
        }
    }

    /// Returns the secret of the API key.
    pub fn key(&self) -> &str {
        self.bootstrap.key_text.reveal()
    }

    /// Returns the file in the data folder that stores the report.
    pub fn path(data_dir: &Path) -> PathBuf {
        data_dir.join("first-run.txt")
    }

    /// Returns a shell command that sends a first message.
    pub fn curl(&self) -> String {
        format!(
            "curl -X POST http://{}/integration/v1/messages/send \\\n  \
             -H 'X-API-Key: {}' \\\n  \
             -H 'Content-Type: application/json' \\\n  \
             -d '{{\"instance\": \"{}\", \"recipient\": \"{EXAMPLE_RECIPIENT}\", \
             \"content\": \"Hello from Zajil!\"}}'",
            self.api,
            self.key(),
            self.bootstrap.instance.name,
        )
    }

    pub fn text(&self) -> String {
        let console = if self.has_console {
            format!("Sign in with a browser: http://{}/console/\n\n", self.api)
        } else {
            String::new()
        };
        format!(
            "The store was empty, so Zajil created a first account (shown only once):\n\n\
             \x20 account   {}\n\
             \x20 login     {}\n\
             \x20 password  {}\n\
             \x20 API key   {}\n\
             \x20 number    {} (a simulated WhatsApp)\n\n\
             {console}Run commands in this folder, such as: {} message list\n\n\
             Send a first message:\n\n{}\n",
            self.bootstrap.account.name,
            self.bootstrap.user.email,
            self.bootstrap.password,
            self.key(),
            self.bootstrap.instance.name,
            program(),
            self.curl(),
        )
    }

    /// Stores the report in a file that only its owner can read. Call this before the account is
    /// created. Otherwise, a crash between the two steps would lose the password.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save(&self, data_dir: &Path) -> io::Result<()> {
        data_dir::write_private(&Self::path(data_dir), &self.text())
    }

    /// Deletes the stored report.
    pub fn delete_saved(data_dir: &Path) {
        let path = Self::path(data_dir);
        if let Err(error) = fs::remove_file(&path) {
            tracing::warn!(%error, path = %path.display(), "cannot delete the report of the first start");
        }
    }

    /// Returns the report for a person at a terminal, and deletes the file. Elsewhere it names only
    /// the file, because output is often stored in logs.
    pub fn announcement(&self, data_dir: &Path, is_for_people: bool) -> String {
        if is_for_people && io::stdout().is_terminal() {
            Self::delete_saved(data_dir);
            return format!(
                "
{}",
                self.text()
            );
        }
        format!(
            "first start: the login, the API key and a first request are in {}",
            Self::path(data_dir).display()
        )
    }
}

/// Returns the command that runs this program again, and compiles nothing.
fn program() -> String {
    let is_quick_build = !cfg!(any(feature = "cluster", feature = "web"));
    // Cargo sets this variable for the programs that it runs.
    let is_run_by_cargo = env::var_os("CARGO").is_some();
    if is_quick_build && is_run_by_cargo && cfg!(feature = "test-util") {
        return "cargo zajil".to_owned();
    }
    let path = env::args_os().next().unwrap_or_else(|| "zajil".into());
    path.display().to_string()
}
