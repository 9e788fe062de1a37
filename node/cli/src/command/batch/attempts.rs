//! Shows, pauses, resumes and cancels a campaign together with its retries.

use anyhow::Result;
use zajil_contract::batches::{BatchDetail, CancelBatch, GetBatch, PauseBatch, ResumeBatch};
use zajil_contract::words::BatchState;

use super::screen;
use crate::client::{Client, NodeClient};
use crate::command::lookup::Campaign;
use crate::output::{self, shown};

/// To include the attempts, a node reads all rows. Nobody should wait for more without asking.
const MAX_MERGED_ROWS: u64 = 100_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Control {
    Pause,
    Resume,
    Cancel,
}

pub(super) async fn show(
    client: &NodeClient,
    campaign: &Campaign,
    with_attempts: bool,
    json: bool,
) -> Result<()> {
    let call =
        |is_merged: bool| GetBatch::call(campaign.first).with_attempts(is_merged.then_some(true));
    let is_for_script = json || !output::is_terminal();
    let mut is_merged = with_attempts || (is_for_script && campaign.has_retries());
    if json {
        return super::show(client, call(is_merged), json).await;
    }
    let mut batch = client.call(call(is_merged)).await?;
    // An API key may not be allowed to read all attempts. The screen then names them.
    if !is_merged
        && !is_for_script
        && !batch.data.attempts.is_empty()
        && batch.data.taken <= MAX_MERGED_ROWS
        && let Ok(merged) = client.call(call(true)).await
    {
        (batch, is_merged) = (merged, true);
    }
    output::warnings(&batch);
    let mut note = None;
    if is_merged && let Some(latest) = batch.data.attempts.last() {
        let latest = client.call(GetBatch::call(*latest)).await?.data;
        note = Some(merged_note(&latest));
    }
    Ok(output::print(&screen::text_with_note(&batch.data, note))?)
}

/// Changes every attempt to which the command applies, and prints the last one.
pub(super) async fn control(
    client: &NodeClient,
    campaign: &Campaign,
    control: Control,
    json: bool,
) -> Result<()> {
    let mut ids = match control {
        Control::Pause => campaign.in_state(&[BatchState::Running]),
        Control::Resume => campaign.in_state(&[BatchState::Paused]),
        Control::Cancel => campaign.open(),
    };
    let change = async |id: u64| {
        let batch = match control {
            Control::Pause => client.call(PauseBatch::call(id)).await,
            Control::Resume => client.call(ResumeBatch::call(id)).await,
            Control::Cancel => client.call(CancelBatch::call(id)).await,
        };
        batch.inspect(output::warnings)
    };
    let last = ids.pop().map_or_else(|| campaign.current(), Ok)?;
    for id in ids {
        eprintln!(
            "retry {id} is {}",
            shown(&change(id).await?.data.batch.state)
        );
    }
    output::print_reply(&change(last).await?, json, screen::text)?;
    for id in campaign.in_state(&[BatchState::Draft]) {
        if control == Control::Pause && id != last {
            output::warning(&format!("retry {id} is a draft, and can still start"));
        }
    }
    Ok(())
}

fn merged_note(latest: &BatchDetail) -> String {
    let (id, state) = (latest.batch.id, shown(&latest.batch.state));
    format!(
        "These figures include the retries and follow-ups.\n\
         To see the latest one ({state}): zajil campaign show {id}\n"
    )
}
