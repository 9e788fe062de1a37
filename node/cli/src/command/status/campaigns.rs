//! Campaigns in `zajil status`: only those that could not start, that wait for their contacts, or
//! whose messages will expire.

use zajil_contract::batches::{BatchSummary, GetBatch};
use zajil_contract::overview::GetOverview;
use zajil_contract::words::BatchState;

use crate::client::{Client, NodeClient};
use crate::output::{shown, shown_time};

/// Returns a sentence for each such campaign in the overview of the client's account, which has up
/// to ten.
pub(super) async fn problems(client: &NodeClient, account: &str) -> Vec<String> {
    let batches = match client.call(GetOverview::call()).await {
        Ok(overview) => overview.data.batches,
        Err(error) => return vec![format!("cannot read the campaigns of {account}: {error}")],
    };
    let mut lines = Vec::new();
    for batch in batches.iter().map(|counted| &counted.batch) {
        let (id, name) = (batch.id, shown(&batch.name));
        let problem = problem(client, batch).await;
        lines.extend(problem.map(|why| format!("campaign {name} ({id}) of {account}: {why}")));
    }
    lines
}

async fn problem(client: &NodeClient, batch: &BatchSummary) -> Option<String> {
    if let Some(why) = &batch.start_refusal {
        return Some(shown(&why.message));
    }
    let is_scheduled = batch.state == BatchState::Draft && batch.start_at.is_some();
    if batch.state != BatchState::Running && !is_scheduled {
        return None;
    }
    let detail = match client.call(GetBatch::call(batch.id)).await {
        Ok(reply) => reply.data,
        Err(error) => return Some(format!("cannot read its forecast: {error}")),
    };
    if let Some(rows) = detail.waiting.iter().find(|rows| rows.is_for_contacts()) {
        return Some(shown(&rows.wait.message));
    }
    let (rows, expiry) = (detail.expiring, shown_time(detail.expires_at));
    (rows > 0).then(|| format!("about {rows} messages will expire unsent at {expiry}"))
}
