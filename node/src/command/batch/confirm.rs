//! Shows a large batch to the person at the terminal, and asks before it is started.

use std::io::{self, IsTerminal};

use anyhow::Result;
use serde_json::Value;

use super::send::SendArgs;
use super::{preview, screen};
use crate::client::Client;
use crate::output;

/// Number of messages from which a mistake is costly.
const ASK_FROM: u64 = 100;

/// `request` has created the batch. A script is never asked: it has no terminal, or wants JSON.
pub(super) async fn is_wanted(
    client: &Client,
    args: &SendArgs,
    (request, batch): (Option<&Value>, &Value),
    json: bool,
) -> Result<bool> {
    let rows = batch["taken"].as_u64().unwrap_or(0);
    let has_person =
        io::stdin().is_terminal() && io::stdout().is_terminal() && io::stderr().is_terminal();
    if args.yes || json || !has_person || rows < ASK_FROM {
        return Ok(true);
    }
    // A pipe cannot be read again, and a list may be too large for a preview.
    let preview = match args
        .file
        .as_deref()
        .filter(|file| file.is_file())
        .zip(request)
    {
        Some((file, request)) => preview::fetch(client, file, args, request).await.ok(),
        None => None,
    };
    match preview {
        Some(preview) => preview::print(preview)?,
        None => screen::print(batch, false)?,
    }
    output::print(&format!("\nSend {rows} messages? [y/N] "))?;
    io::Write::flush(&mut io::stdout())?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}
