//! Shows, pauses, resumes and cancels a campaign together with its retries.

use anyhow::{Result, ensure};
use zajil_contract::batches::{BatchDetail, CancelBatch, GetBatch, PauseBatch, ResumeBatch};
use zajil_contract::overview::{CampaignDetail, GetCampaign};
use zajil_contract::words::BatchState;

use super::{list, progress, screen};
use crate::client::{Client, NodeClient, RequestError};
use crate::command::lookup::Campaign;
use crate::exit::{Failure, UsageError};
use crate::output::{self, shown};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Control {
    Pause,
    Resume,
    Cancel,
}

/// The attempts of a campaign that a result counts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// One batch.
    Alone,
    /// The campaign with its retries and without its follow-ups, as the console shows it.
    Retries,
    /// The campaign with its retries and its follow-ups.
    Attempts,
}

impl Scope {
    /// Without `--with-attempts`, JSON follows the API: an id means one batch, and the name of a
    /// retried campaign means all its attempts.
    pub(super) fn of(campaign: &Campaign, with_attempts: Option<bool>, json: bool) -> Self {
        match with_attempts {
            Some(true) => Self::Attempts,
            Some(false) => Self::Alone,
            None if !json => Self::Retries,
            None if campaign.has_retries() => Self::Attempts,
            None => Self::Alone,
        }
    }
}

pub(super) async fn show(
    client: &NodeClient,
    campaign: &Campaign,
    with_attempts: Option<bool>,
    json: bool,
) -> Result<()> {
    let scope = Scope::of(campaign, with_attempts, json);
    let is_merged = scope == Scope::Attempts;
    let call = GetBatch::call(campaign.first).with_attempts(is_merged.then_some(true));
    if json {
        return super::show(client, call, json).await;
    }
    let batch = client.call(call).await?;
    output::warnings(&batch);
    if !is_merged {
        let printed = print_result(client, &batch.data, scope).await?;
        return print_related(client, &printed).await;
    }
    let mut note = None;
    if let Some(latest) = batch.data.attempts.last() {
        let latest = client.call(GetBatch::call(*latest)).await?.data;
        note = Some(merged_note(&latest));
    }
    output::print(&screen::text_with_note(&batch.data, note))?;
    print_related(client, &batch.data).await
}

/// Prints the follow-ups of a campaign, and warns if somebody is editing it.
async fn print_related(client: &NodeClient, batch: &BatchDetail) -> Result<()> {
    let has_follow_ups = !batch.reminders.is_empty() || batch.attempts != batch.retries;
    let is_draft = batch.batch.state == BatchState::Draft;
    if (has_follow_ups || is_draft)
        && let Some(found) = if_found(client.call(GetCampaign::call(batch.batch.id)).await)?
    {
        if is_draft && found.data.edited_in.is_some() {
            output::warning(
                "this campaign is being edited in the console, so a start sends its old version",
            );
        }
        if !found.data.follow_ups.is_empty() {
            output::print(&list::follow_ups(found.data.follow_ups))?;
        }
    }
    Ok(())
}

/// Prints a batch alone, or its campaign with the retries. Returns the batch whose figures it has
/// printed.
pub(super) async fn print_result(
    client: &NodeClient,
    batch: &BatchDetail,
    scope: Scope,
) -> Result<BatchDetail> {
    let campaign = match scope {
        Scope::Retries => merged(client, batch).await?,
        Scope::Alone | Scope::Attempts => None,
    };
    let Some(campaign) = campaign else {
        output::print(&screen::text(batch))?;
        return Ok(batch.clone());
    };
    let named = batch.batch.retry_of.map(|_| batch.batch.id);
    let latest = campaign.retries.last().map(|retry| retry.batch.id);
    let id = named.or(campaign.open_retry_id).or(latest);
    let retry = client.call(GetBatch::call(id.unwrap_or(batch.batch.id)));
    output::print(&screen::text_with_retry(&campaign, &retry.await?.data))?;
    Ok(campaign.batch)
}

pub(super) async fn follow(
    client: &NodeClient,
    campaign: &Campaign,
    with_attempts: Option<bool>,
    json: bool,
) -> Result<()> {
    ensure!(
        with_attempts != Some(true),
        UsageError("--follow cannot include the follow-ups: leave out --with-attempts".to_owned())
    );
    let scope = Scope::of(campaign, with_attempts, json);
    let id = match scope {
        Scope::Alone => campaign.first,
        Scope::Retries => open_attempt(client, campaign.current()?).await?,
        Scope::Attempts => campaign.current()?,
    };
    progress::follow(client, id, scope, json).await
}

/// A batch that has ended stands for the retry of its campaign that has not ended.
async fn open_attempt(client: &NodeClient, id: u64) -> Result<u64> {
    let batch = progress::read(client, id).await?.data;
    if batch.batch.ended_at.is_none() {
        return Ok(id);
    }
    let campaign = merged(client, &batch).await?;
    Ok(campaign.and_then(|all| all.open_retry_id).unwrap_or(id))
}

/// An API key finds no campaign if it may not use all its numbers.
pub(super) fn if_found<T>(reply: Result<T, RequestError>) -> Result<Option<T>, RequestError> {
    match reply {
        Err(error) if error.failure() == Failure::NotFound => Ok(None),
        reply => reply.map(Some),
    }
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
        Control::Cancel => [campaign.open(), campaign.planning_retry()].concat(),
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
        match change(id).await?.data.batch.state {
            BatchState::Finished => eprintln!("the planned retry of campaign {id} is cancelled"),
            state => eprintln!("retry {id} is {}", shown(&state)),
        }
    }
    output::print_reply(&change(last).await?, json, screen::text)?;
    for id in campaign.in_state(&[BatchState::Draft]) {
        if control == Control::Pause && id != last {
            output::warning(&format!("retry {id} is a draft, and can still start"));
        }
    }
    Ok(())
}

/// Returns `None` if the batch is shown with its own figures.
async fn merged(client: &NodeClient, batch: &BatchDetail) -> Result<Option<CampaignDetail>> {
    if batch.retries.is_empty() && batch.batch.retry_of.is_none() {
        return Ok(None);
    }
    let found = if_found(client.call(GetCampaign::call(batch.batch.id)).await)?;
    Ok(found.map(|reply| reply.data).filter(|all| all.is_merged))
}

fn merged_note(latest: &BatchDetail) -> String {
    let (id, state) = (latest.batch.id, shown(&latest.batch.state));
    format!(
        "These figures include the retries and follow-ups.\n\
         To see the latest one ({state}): zajil campaign show {id}\n"
    )
}
