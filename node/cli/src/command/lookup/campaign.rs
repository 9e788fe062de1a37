//! Finds the batches that a command acts on. A name means a campaign with its retries, and an id
//! exactly one of them. This reads no rows, so that a pause by name does not wait for figures.

use anyhow::{Result, bail};
use zajil_contract::batches::{BatchSummary, ListBatches};
use zajil_contract::causes::code;
use zajil_contract::words::BatchState;

use super::{SEARCHED, only_one};
use crate::client::{Client, NodeClient};
use crate::exit::UsageError;
use crate::output::{shown, shown_time};

pub(crate) struct Campaign {
    /// The batch with the list, or the one whose id was given.
    pub(crate) first: u64,
    /// That batch and its retries, newest first. Empty if an id was given.
    attempts: Vec<BatchSummary>,
}

/// A whole number is an id, and needs no request.
pub(crate) async fn campaign(client: &NodeClient, named: &str) -> Result<Campaign> {
    if let Ok(first) = named.parse() {
        return Ok(Campaign {
            first,
            attempts: Vec::new(),
        });
    }
    let batches = read_until_found(client, named).await?;
    let is_named = |batch: &&BatchSummary| batch.name == named && !is_void(batch);
    let is_first = |batch: &&BatchSummary| lineage(&batches, batch).filter(is_named).count() == 1;
    let firsts = batches.iter().filter(is_named).filter(is_first);
    let found = Vec::from_iter(firsts.map(|batch| {
        let (state, created) = (shown(&batch.state), shown_time(batch.created_at));
        (batch.id, format!("{state}, created {created}"))
    }));
    let first = only_one(&found, "campaign", named, "zajil campaign list")?;
    let belongs = |batch: &&BatchSummary| {
        !is_void(batch) && lineage(&batches, batch).any(|earlier| earlier.id == first)
    };
    let attempts = Vec::from_iter(batches.iter().filter(belongs).cloned());
    Ok(Campaign { first, attempts })
}

impl Campaign {
    /// Returns the ids of the retries, newest first.
    pub(crate) fn retries(&self) -> impl Iterator<Item = u64> {
        let ids = self.attempts.iter().map(|batch| batch.id);
        ids.filter(|id| *id != self.first)
    }

    pub(crate) fn has_retries(&self) -> bool {
        self.retries().next().is_some()
    }

    /// Returns the attempts in one of these states.
    pub(crate) fn in_state(&self, states: &[BatchState]) -> Vec<u64> {
        let found = self
            .attempts
            .iter()
            .filter(|batch| states.contains(&batch.state));
        found.map(|batch| batch.id).collect()
    }

    /// Returns the attempts that have not ended.
    pub(crate) fn open(&self) -> Vec<u64> {
        self.in_state(&[BatchState::Draft, BatchState::Running, BatchState::Paused])
    }

    /// Returns the finished attempts that are going to retry by themselves.
    pub(crate) fn planning_retry(&self) -> Vec<u64> {
        let plans = |batch: &&BatchSummary| {
            let planned = batch.planned_retry.as_ref();
            planned.is_some_and(|retry| retry.at.is_some())
        };
        let found = self.attempts.iter().filter(plans);
        found.map(|batch| batch.id).collect()
    }

    /// Returns the attempt that has not ended, or else the newest one.
    pub(crate) fn current(&self) -> Result<u64> {
        match &self.open()[..] {
            [] => Ok(self.retries().next().unwrap_or(self.first)),
            [id] => Ok(*id),
            ids => bail!(UsageError(format!(
                "the campaign has several unfinished retries. Give one of these ids instead: {}",
                shown(ids)
            ))),
        }
    }
}

/// Reads the newest batches, and older ones until the name has been found with its first attempt.
/// So a name can be used again once its earlier campaign is long past.
async fn read_until_found(client: &NodeClient, named: &str) -> Result<Vec<BatchSummary>> {
    let (mut batches, mut cursor) = (Vec::<BatchSummary>::new(), None);
    loop {
        let page = client
            .call(ListBatches::call().page_after(cursor, SEARCHED))
            .await?
            .data;
        batches.extend(page.data);
        cursor = page.next_cursor;
        if cursor.is_none() || (batches.len() >= SEARCHED && has_whole(&batches, named)) {
            return Ok(batches);
        }
    }
}

fn has_whole(batches: &[BatchSummary], named: &str) -> bool {
    let mut found = batches
        .iter()
        .filter(|batch| batch.name == named && !is_void(batch))
        .peekable();
    found.peek().is_some()
        && found.all(|batch| lineage(batches, batch).any(|earlier| earlier.retry_of.is_none()))
}

/// Returns a batch, the batch that it retries, and so on.
fn lineage<'b>(
    batches: &'b [BatchSummary],
    batch: &'b BatchSummary,
) -> impl Iterator<Item = &'b BatchSummary> {
    std::iter::successors(Some(batch), move |batch| {
        let id = batch.retry_of?;
        batches.iter().find(|earlier| earlier.id == id)
    })
}

/// Whether an edit of a draft has left this batch behind, and another one stands for it.
fn is_void(batch: &BatchSummary) -> bool {
    let refusal = batch.start_refusal.as_ref();
    batch.replaced_by.is_some()
        || refusal.is_some_and(|cause| cause.code == code::REPLACEMENT_UNFINISHED)
}
