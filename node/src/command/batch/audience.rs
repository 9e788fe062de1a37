//! `zajil batch send --group`: has the node copy a group of contacts, and shows its progress.

use std::time::Duration;

use anyhow::Result;
use zajil_contract::batches::{AddBatchAudience, Audience, GetBatch};
use zajil_contract::lists::RefusedRowBody;

use super::upload::SHOWN_REFUSALS;
use crate::client::{Client, NodeClient};
use crate::output;
use crate::progress::Progress;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the first refused rows.
pub(super) async fn copy(client: &NodeClient, id: u64, group: i64) -> Result<Vec<RefusedRowBody>> {
    let call = AddBatchAudience::call(id, Audience::fields().group_id(group));
    let mut copying = Box::pin(client.call(call));
    let mut progress = Progress::new(None, "contacts copied");
    let mut copied = loop {
        if let Ok(copied) = tokio::time::timeout(POLL_INTERVAL, &mut copying).await {
            break copied?;
        }
        if let Ok(batch) = client.call(GetBatch::call(id)).await {
            progress.set(batch.data.rows_received, "");
        }
    };
    progress.set(copied.data.rows_received, "");
    progress.finish();
    output::warnings(&copied);
    copied.data.first_refusals.truncate(SHOWN_REFUSALS);
    Ok(copied.data.first_refusals)
}
