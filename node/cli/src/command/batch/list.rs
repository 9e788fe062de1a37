//! `zajil campaign list`: campaigns with their retries on a terminal, and each batch elsewhere.

use anyhow::Result;
use zajil_contract::batches::{BatchSummary, GetBatch, ListBatches};
use zajil_contract::overview::{CountedBatch, ListBatchProgress};
use zajil_contract::stats::Counts;
use zajil_contract::words::BatchState;

use super::attempts::if_found;
use super::screen;
use crate::client::{Client, NodeClient};
use crate::output::{self, Column, shown, shown_time};

/// One page of the API.
const LISTED: usize = 50;

/// Number of batches whose counts a pipe gets. Each takes a request from the quota of a key.
const COUNTED: usize = 10;

const COLUMNS: &[Column<Listed>] = &[
    ("id", |row| shown(&row.batch.id)),
    ("name", |row| shown(&row.batch.name)),
    ("state", |row| match &row.open_retry {
        Some(retry) => format!("retry {}", state(retry)),
        None => state(&row.batch),
    }),
    ("sealed", |row| shown(&row.batch.sealed)),
    ("created", |row| shown_time(row.batch.created_at)),
    ("rows", |row| shown(&row.taken)),
    ("messages", |row| shown(&row.counts)),
];

struct Listed {
    batch: BatchSummary,
    open_retry: Option<BatchSummary>,
    taken: Option<u64>,
    counts: Option<Counts>,
}

pub(super) async fn run(client: &NodeClient, json: bool) -> Result<()> {
    if json {
        let batches = client.list(ListBatches::call(), LISTED).await?;
        return Ok(output::print_json(&batches.json())?);
    }
    if !output::is_terminal() {
        return Ok(output::print(&output::table(
            &batches(client).await?,
            COLUMNS,
        ))?);
    }
    let (rows, mut columns) = (campaigns(client).await?, COLUMNS.to_vec());
    // The column `messages` has the same sum, and `rows` means the whole list elsewhere.
    columns.retain(|(title, _)| !["sealed", "rows"].contains(title));
    if rows.iter().any(|row| !note(row).is_empty()) {
        columns.push(("note", note));
    }
    Ok(output::print(&output::table(&rows, &columns))?)
}

async fn campaigns(client: &NodeClient) -> Result<Vec<Listed>> {
    let call = ListBatchProgress::call()
        .as_campaigns(true)
        .per_page(LISTED);
    let Some(page) = if_found(client.call(call).await)? else {
        return batches(client).await;
    };
    let listed = |campaign: CountedBatch| Listed {
        counts: Some(campaign.shown_counts()),
        batch: campaign.batch,
        open_retry: campaign.open_retry,
        taken: None,
    };
    Ok(page.data.data.into_iter().map(listed).collect())
}

async fn batches(client: &NodeClient) -> Result<Vec<Listed>> {
    let mut batches = client.list(ListBatches::call(), LISTED).await?.data;
    batches.retain(|batch| batch.replaced_by.is_none());
    let mut rows = Vec::from_iter(batches.into_iter().map(|batch| Listed {
        batch,
        open_retry: None,
        taken: None,
        counts: None,
    }));
    for row in rows.iter_mut().take(COUNTED) {
        if let Ok(reply) = client.call(GetBatch::call(row.batch.id)).await {
            (row.taken, row.counts) = (Some(reply.data.taken), Some(reply.data.shown_counts()));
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
    match row.batch.retry_of {
        _ if current.start_refusal.is_some() => "could not start".to_owned(),
        Some(id) => format!("retry of {id}"),
        None if screen::awaits_rows(current) => "waits for more rows".to_owned(),
        None => String::new(),
    }
}
