//! `zajil campaign list`: campaigns with their retries, or each batch as JSON.

use anyhow::Result;
use zajil_contract::batches::{BatchSummary, GetBatch, ListBatches};
use zajil_contract::overview::{CountedBatch, ListBatchProgress};
use zajil_contract::stats::Counts;
use zajil_contract::words::{BatchPhase, BatchState};

use super::attempts::if_found;
use super::screen;
use crate::client::{Client, NodeClient};
use crate::output::{self, Column, columns, shown, shown_time};

/// One page of the API.
const LISTED: usize = 50;

/// Number of batches whose counts [`batches`] reads. Each takes a request from the quota of a key.
const COUNTED: usize = 10;

/// Requests that one search may take from the quota of a key. Each looks at 1,000 batches.
const SEARCH_REQUESTS: usize = 20;

const COLUMNS: &[Column<Listed>] = columns! { |row|
    "id" => row.batch.id,
    "name" => row.batch.name,
    "state" => match &row.open_retry {
        Some(retry) => format!("retry {}", state(retry)),
        None => state(&row.batch),
    },
    "created" => shown_time(row.batch.created_at),
    "messages" => row.counts,
};

struct Listed {
    batch: BatchSummary,
    open_retry: Option<BatchSummary>,
    counts: Option<Counts>,
}

pub(super) async fn run(client: &NodeClient, search: Option<&str>, json: bool) -> Result<()> {
    let rows = match search {
        Some(text) => found(client, text, !json).await?,
        None if json => {
            let batches = client.list(ListBatches::call(), LISTED).await?;
            return output::print_json(&batches.json());
        }
        None => campaigns(client).await?,
    };
    if json {
        let batches = Vec::from_iter(rows.iter().map(|row| &row.batch));
        return output::print_json(&serde_json::to_value(batches)?);
    }
    let mut columns = COLUMNS.to_vec();
    if rows.iter().any(|row| !note(row).is_empty()) {
        columns.push(("note", note));
    }
    output::print(&output::table(&rows, &columns))
}

/// Returns the table of the campaigns that follow another one.
pub(super) fn follow_ups(campaigns: Vec<CountedBatch>) -> String {
    let rows = Vec::from_iter(campaigns.into_iter().map(listed));
    format!(
        "\nReminders and follow-ups:\n{}",
        output::table(&rows, COLUMNS)
    )
}

async fn campaigns(client: &NodeClient) -> Result<Vec<Listed>> {
    let call = ListBatchProgress::call()
        .as_campaigns(true)
        .per_page(LISTED);
    let Some(page) = if_found(client.call(call).await)? else {
        return batches(client).await;
    };
    Ok(page.data.data.into_iter().map(listed).collect())
}

/// Returns the newest matches, and warns if older campaigns were not searched.
async fn found(client: &NodeClient, text: &str, as_campaigns: bool) -> Result<Vec<Listed>> {
    let (mut rows, mut cursor) = (Vec::new(), None);
    for _ in 0..SEARCH_REQUESTS {
        let call = ListBatchProgress::call()
            .search(text)
            .as_campaigns(as_campaigns);
        let call = call.page_after(cursor, LISTED - rows.len());
        let page = client.call(call).await?.data;
        let current = page
            .data
            .into_iter()
            .filter(|one| one.batch.replaced_by.is_none());
        rows.extend(current.map(listed));
        cursor = page.next_cursor;
        if cursor.is_none() || rows.len() >= LISTED {
            break;
        }
    }
    if cursor.is_some() {
        output::warning(
            "older campaigns may match, too: search for more of the name, or use the console",
        );
    }
    Ok(rows)
}

fn listed(campaign: CountedBatch) -> Listed {
    Listed {
        counts: Some(campaign.shown_counts()),
        batch: campaign.batch,
        open_retry: campaign.open_retry,
    }
}

/// Lists each batch by itself, for an API key that may not read the overview of campaigns.
async fn batches(client: &NodeClient) -> Result<Vec<Listed>> {
    let mut batches = client.list(ListBatches::call(), LISTED).await?.data;
    batches.retain(|batch| batch.replaced_by.is_none());
    let mut rows = Vec::from_iter(batches.into_iter().map(|batch| Listed {
        batch,
        open_retry: None,
        counts: None,
    }));
    for row in rows.iter_mut().take(COUNTED) {
        if let Ok(reply) = client.call(GetBatch::call(row.batch.id)).await {
            row.counts = Some(reply.data.shown_counts());
            row.batch = reply.data.batch;
        }
    }
    Ok(rows)
}

fn state(batch: &BatchSummary) -> String {
    match (&batch.state, batch.start_at) {
        (state, _) if batch.unconfirmed.is_some() => format!("{}, unconfirmed", shown(state)),
        (BatchState::Draft, Some(at)) => format!("draft, starts {}", shown_time(at)),
        (state, _) => shown(state),
    }
}

fn note(row: &Listed) -> String {
    let current = row.open_retry.as_ref().unwrap_or(&row.batch);
    // The column `state` says these already.
    let is_named = matches!(
        current.phase,
        Some(BatchPhase::Scheduled | BatchPhase::Unconfirmed)
    );
    let phase = Some(screen::phase(current)).filter(|phase| !phase.is_empty() && !is_named);
    let retry = row.batch.retry_of.map(|id| format!("retry of {id}"));
    let open = screen::awaits_rows(current) && retry.is_none();
    let words = match current.phase {
        None | Some(BatchPhase::NotStarted) if current.start_refusal.is_some() => {
            Some("could not start".to_owned())
        }
        _ => phase.or_else(|| open.then(|| "waits for more rows".to_owned())),
    };
    Vec::from_iter(retry.into_iter().chain(words)).join(", ")
}
