//! `zajil campaign start`: starts a draft, and waits while the node counts its people.

use anyhow::{Context, Result, bail, ensure};
use tokio::time::{Instant, sleep};
use zajil_client::Reply;
use zajil_contract::batches::{
    BatchDetail, BatchStart, BatchSummary, GetBatch, SealBatch, StartBatch,
};
use zajil_contract::words::BatchState;

use super::{progress, screen};
use crate::client::{Client, NodeClient};
use crate::output::{self, shown};
use crate::progress::Progress;

pub(super) async fn run(
    client: &NodeClient,
    id: u64,
    max_people: Option<u64>,
    json: bool,
) -> Result<()> {
    let started = start(client, id, max_people).await?;
    output::print_reply(&started, json, screen::text)?;
    ensure!(
        started.data.batch.state != BatchState::Paused,
        "campaign {id} is paused, and sends nothing"
    );
    Ok(())
}

/// Starts the batch of `zajil campaign send`. If it has too many people, seals it all the same, so
/// that it finishes after a later start.
pub(super) async fn after_upload(client: &NodeClient, id: u64) -> Result<()> {
    let Err(error) = start(client, id, None).await else {
        return Ok(());
    };
    let batch = client.call(GetBatch::call(id)).await;
    if !batch.is_ok_and(|batch| batch.data.batch.start_refusal.is_some()) {
        return Err(error);
    }
    client.call(SealBatch::call(id)).await?;
    Err(error).with_context(|| {
        format!("campaign {id} stays a draft. To start it, run `zajil campaign start {id}`")
    })
}

async fn start(
    client: &NodeClient,
    id: u64,
    max_people: Option<u64>,
) -> Result<Reply<BatchDetail>> {
    let body = BatchStart::fields().max_people(max_people);
    let mut reply = client.call(StartBatch::call(id, body)).await?;
    output::warnings(&reply);
    if reply.data.batch.state != BatchState::Draft {
        return Ok(reply);
    }
    client
        .changes
        .continue_with(format!("zajil campaign show {id}"));
    let (mut checked, began) = (Progress::new(None, "rows checked"), Instant::now());
    while reply.data.batch.state == BatchState::Draft
        && let Some(check) = &reply.data.audience_check
    {
        checked.set(check.rows_processed, &shown(&check.error));
        sleep(client.poll_delay(began.elapsed())).await;
        reply = progress::read(client, id).await?;
    }
    checked.finish();
    match &reply.data.batch {
        batch if batch.started_at.is_some() => Ok(reply),
        BatchSummary {
            start_refusal: Some(cause),
            ..
        } => bail!("{}", cause.message),
        _ => bail!("another request has stopped the start of campaign {id}"),
    }
}
