//! Shows a large batch to the person at the terminal, and asks before it is started.

use anyhow::Result;
use zajil_contract::batches::{BatchDetail, NewBatch};
use zajil_contract::route::Fields;

use super::send::SendArgs;
use super::{preview, screen};
use crate::client::NodeClient;
use crate::{input, output};

/// Number of messages from which a mistake is costly.
const ASK_FROM: u64 = 100;

/// A script is never asked: it has no terminal, or wants JSON.
pub(super) fn may_ask(args: &SendArgs, json: bool) -> bool {
    !args.yes && !json && input::has_person()
}

/// `request` has created the batch.
pub(super) async fn is_wanted(
    client: &NodeClient,
    args: &SendArgs,
    request: Option<Fields<NewBatch>>,
    batch: &BatchDetail,
    json: bool,
) -> Result<bool> {
    let rows = batch.taken;
    if !may_ask(args, json) || rows < ASK_FROM {
        return Ok(true);
    }
    // A pipe cannot be read again, and a list may be too large for a preview.
    let is_readable = args.file.as_deref().is_none_or(|file| file.is_file());
    let preview = match request.filter(|_| is_readable) {
        Some(request) => preview::fetch(client, args, request)
            .await
            .ok()
            .inspect(output::warnings),
        None => None,
    };
    output::print(&match preview {
        Some(preview) => preview::text(&preview.data),
        None => screen::text(batch),
    })?;
    input::confirm(&format!("\nSend {rows} messages?"))
}
