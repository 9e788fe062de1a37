//! Tells a restored node what the store knows that the restore has replaced.

use std::error::Error;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use parking_lot::Mutex;
use zajil_actors::batch::former_batches;
use zajil_actors::directory::{stored_accounts, stored_instances};
use zajil_actors::opt_outs::OptOutList;
use zajil_contract::operations::{
    CarriedOver, CarryOver, CarryOverOutcomes, CarryOverRequests, FormerStates, ListAccounts,
    ListWaiting, NoteSource, PreviewRestore, Release, Source, WaitingQuery,
};
use zajil_contract::route::Fields;
use zajil_contract::time::ApiTime;
use zajil_model::id::AccountId;
use zajil_model::restore::OUTCOMES_SOURCE;
use zajil_model::time::Timestamp;
use zajil_storage::Store;
use zajil_storage::transfer::held_row_key;

use crate::client::Client;
use crate::output::{self, shown, shown_time};
use crate::progress::Progress;

/// Requests in one call. With the longest reasons, they stay below the limit of 1 MiB for a body.
const REQUESTS_AT_ONCE: usize = 500;

/// The same for batches, with the longest sending hours.
const BATCHES_AT_ONCE: usize = 100;

const INTERRUPTED: &str = "interrupted: run the command again";

/// `last_backup` is when the old store was last backed up, if it knows.
pub async fn carry_over(
    client: &impl Client<Error: Error + Sync + 'static>,
    old: Arc<dyn Store>,
    last_backup: Option<Timestamp>,
) -> Result<CarriedOver> {
    note(client, "folder", false).await?;
    let state = client
        .call(PreviewRestore::call(Release::fields()))
        .await?
        .data;
    let accounts = common_accounts(client, &*old).await?;
    let mut changed = 0;
    let times = last_backup.zip(state.backup_at);
    let obstacle = if !state.held || state.plan.is_none() {
        Some("the hold has ended, or the node has an earlier version")
    } else if times.is_some_and(|(last, backup)| last.as_seconds() < backup.0.as_seconds()) {
        Some("the folder is older than the backup")
    } else {
        old.row(&held_row_key())
            .await?
            .map(|_| "the folder is itself a restore that was not released")
    };
    if let Some(why) = obstacle {
        output::warning(&format!(
            "{why}: only opt-outs and erasures are carried over"
        ));
    } else {
        // Outcomes come first, because a batch that is carried over may send its waiting rows.
        changed = outcomes(client, &*old).await.context(INTERRUPTED)?;
        for &account in &accounts {
            batches_and_pauses(client, &*old, account).await?;
        }
        note(client, OUTCOMES_SOURCE, true).await?;
    }
    // An erasure before the outcomes would make the waiting messages of its person `unknown`.
    let total = requests(client, OptOutList::new(old), &accounts).await?;
    note(client, "folder", true).await?;
    Ok(CarriedOver {
        outcomes: changed,
        ..total
    })
}

pub(super) async fn note(
    client: &impl Client<Error: Error + Sync + 'static>,
    name: &str,
    complete: bool,
) -> Result<()> {
    let source = Source::fields().name(name).complete(complete);
    Ok(client.call(NoteSource::call(source)).await.map(drop)?)
}

async fn common_accounts(
    client: &impl Client<Error: Error + Sync + 'static>,
    old: &dyn Store,
) -> Result<Vec<AccountId>> {
    let (restored, mut common) = (client.call(ListAccounts::call()).await?.data, Vec::new());
    for account in stored_accounts(old).await? {
        if restored.iter().any(|kept| kept.id == account.id.get()) {
            common.push(account.id);
        } else {
            output::warning(&format!("the backup lacks the account {}", account.name));
        }
    }
    ensure!(
        !common.is_empty(),
        "the folder has none of this node's accounts: name the one that the restore has replaced"
    );
    Ok(common)
}

/// Sends all requests, because a late callback can make one look older than the backup.
async fn requests(
    client: &impl Client<Error: Error + Sync + 'static>,
    list: OptOutList,
    accounts: &[AccountId],
) -> Result<CarriedOver> {
    let (mut total, mut done) = (CarriedOver::default(), 0);
    let mut progress = Progress::new(None, "requests compared");
    for account in accounts {
        let requests = Mutex::new(Vec::new());
        list.visit_stored(*account, &|request| requests.lock().push(request))
            .await?;
        // An early request also has the row of its owner.
        let mut requests = requests.into_inner();
        requests.sort();
        requests.dedup();
        for some in requests.chunks(REQUESTS_AT_ONCE) {
            let counts = send(client, *account, |body| body.requests = some.to_vec()).await?;
            total.opt_outs += counts.opt_outs;
            total.opt_ins += counts.opt_ins;
            total.erasures += counts.erasures;
            done += some.len() as u64;
            progress.set(done, "");
        }
    }
    progress.finish();
    Ok(total)
}

async fn outcomes(
    client: &impl Client<Error: Error + Sync + 'static>,
    old: &dyn Store,
) -> Result<usize> {
    let list = |page| ListWaiting::call(Fields::of_body(&WaitingQuery { page }));
    let mut pages = client.call(list(None)).await?.data.next;
    let mut progress = Progress::new(None, "messages compared");
    let (mut compared, mut settled) = (0, 0);
    let (mut last_attempt, mut unsent) = (None, 0_u64);
    while let Some(page) = pages.pop() {
        let waiting = client.call(list(Some(page))).await?.data;
        pages.extend(waiting.next);
        if waiting.messages.is_empty() {
            continue;
        }
        let ids = Vec::from_iter(waiting.messages.iter().map(|(id, _)| *id));
        let (records, mut states) = (old.messages(&ids).await?, Vec::new());
        for ((id, at), record) in waiting.messages.into_iter().zip(records) {
            // Both stores may have given the same id to different messages after the backup.
            let same = record.filter(|record| record.chunk.created_at == at);
            if let Some(record) = &same {
                last_attempt = last_attempt.max(record.state.first_attempt_at);
                unsent += u64::from(!record.state.status.is_settled());
            }
            states.push((id, at, same.map(|record| record.state)));
        }
        let body = Fields::of_body(&FormerStates {
            instance_id: page.instance,
            states,
        });
        settled += client
            .call(CarryOverOutcomes::call(body))
            .await?
            .data
            .outcomes;
        compared += ids.len() as u64;
        progress.set(compared, "");
    }
    progress.finish();
    // Only the operator can tell an earlier copy from the folder on which the node ran last.
    if let Some(at) = last_attempt.filter(|_| unsent > 0) {
        output::warning(&format!(
            "messages of the backup that still wait in this folder: {unsent}; the last one left at {}; \
             if it is an earlier copy, restore again without it, or they may arrive twice",
            shown_time(ApiTime(at))
        ));
    }
    Ok(settled)
}

async fn batches_and_pauses(
    client: &impl Client<Error: Error + Sync + 'static>,
    old: &dyn Store,
    account: AccountId,
) -> Result<()> {
    let instances = stored_instances(old, account).await?.into_iter();
    let paused = Vec::from_iter(
        instances
            .filter(|instance| instance.paused)
            .map(|instance| instance.id),
    );
    send(client, account, |body| body.paused = paused).await?;
    for some in former_batches(old, account).await?.chunks(BATCHES_AT_ONCE) {
        let carried = send(client, account, |body| body.batches = some.to_vec()).await?;
        for (batch, rows) in some
            .iter()
            .zip(carried.lost_rows)
            .filter(|(_, rows)| *rows > 0)
        {
            let (id, name, state) = (batch.id, shown(&batch.name), batch.life.state);
            output::warning(&format!(
                "the backup lacks {rows} rows of the {state} batch {id}, {name}"
            ));
        }
    }
    Ok(())
}

async fn send(
    client: &impl Client<Error: Error + Sync + 'static>,
    account_id: AccountId,
    fill: impl FnOnce(&mut CarryOverRequests),
) -> Result<CarriedOver> {
    let mut body = CarryOverRequests {
        account_id,
        requests: Vec::new(),
        batches: Vec::new(),
        paused: Vec::new(),
    };
    fill(&mut body);
    let reply = client.call(CarryOver::call(Fields::of_body(&body))).await;
    Ok(reply.context(INTERRUPTED)?.data)
}
