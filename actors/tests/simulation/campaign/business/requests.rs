//! The requests of the business, with the steps that the HTTP API takes. Each request can be
//! repeated on any node after an error or a lost response.

use zajil_actors::batch::{BatchError, RetryRequest};
use zajil_actors::engine::Engine;
use zajil_model::batch::audience::Audience;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::people::address::Address;

use crate::world::setup::aim_next_id;

/// Seals and starts a batch.
pub(super) async fn start(
    engine: Engine,
    account: AccountId,
    id: BatchId,
) -> Result<(), BatchError> {
    let batches = engine.batches();
    if batches.get(account, id).await?.record.life().state == BatchState::Draft {
        batches.command(account, id, BatchCommand::Seal).await?;
        batches.command(account, id, BatchCommand::Start).await?;
    }
    Ok(())
}

/// A repetition waits for the copy. If that has ended, the batch skips all rows as duplicates.
pub(super) async fn copy_audience(
    engine: Engine,
    account: AccountId,
    id: BatchId,
    audience: Audience,
) -> Result<(), BatchError> {
    let batches = engine.batches();
    let record = batches.record(account, id).await?;
    batches.add_audience(&record, audience).await.map(drop)
}

/// Returns the new retry of a batch, or the retry that an earlier request has begun.
pub(super) async fn begin_retry(
    engine: Engine,
    account: AccountId,
    source: BatchId,
) -> Result<BatchId, BatchError> {
    let (batches, request) = (engine.batches(), RetryRequest::default());
    let plan = batches.plan_retry((account, source), request).await?;
    aim_next_id(&engine, &[]).await?;
    Ok(batches.begin_retry(&plan).await?.id)
}

/// Nobody has given the retry its order, as after a crash of the request's node.
pub(super) async fn await_retry(
    engine: Engine,
    account: AccountId,
    retry: BatchId,
) -> Result<(), BatchError> {
    engine.batches().await_order(account, retry).await.map(drop)
}

/// Succeeds when all steps are done, and all nodes have confirmed the erasure.
pub(super) async fn erase(
    engine: Engine,
    account: AccountId,
    person: Address,
) -> Result<(), String> {
    match engine.people().erase(account, &person, "api", None).await {
        Ok(erased) if erased.barrier.is_confirmed() => Ok(()),
        unfinished => Err(format!("{unfinished:?}")),
    }
}
