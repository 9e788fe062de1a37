//! Campaigns in `zajil status`: only those that were meant to start, and could not.

use zajil_contract::batches::BatchSummary;
use zajil_contract::overview::GetOverview;

use crate::client::{Client, NodeClient};
use crate::output::shown;

/// Returns a sentence for each such campaign of the client's account.
pub(super) async fn not_started(client: &NodeClient, account: &str) -> Vec<String> {
    let line = |batch: &BatchSummary| {
        let why = shown(&batch.start_refusal.as_ref()?.message);
        let (id, name) = (batch.id, shown(&batch.name));
        Some(format!("campaign {name} ({id}) of {account}: {why}"))
    };
    match client.call(GetOverview::call()).await {
        Ok(overview) => {
            let batches = overview.data.batches.iter();
            batches.filter_map(|counted| line(&counted.batch)).collect()
        }
        Err(error) => vec![format!("cannot read the campaigns of {account}: {error}")],
    }
}
