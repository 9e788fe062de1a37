//! Operator commands for backups, and for the steps after a restore.

use std::path::PathBuf;

use zajil_actors::restore::{self, RestoreError};
use zajil_actors::runtime::EngineError;
use zajil_contract::operations::{
    Backup, BatchConfirmation, CarriedOver, CarryOver, CarryOverOutcomes, CarryOverRequests,
    ConfirmRestoredBatch, CreateBackup, HeldMessages, ListWaiting, NoteSource, Noted,
    PreviewRestore, ReleasePlan, ReleaseRestore, Released, RestorePreview, UnconfirmedBatch,
    WaitingQuery,
};
use zajil_contract::time::optional_time;
use zajil_model::problem;
use zajil_model::restore::Waiting;

use super::OpsCall;
use crate::error::{Answer, ApiError};

pub(super) async fn backup(call: &OpsCall<CreateBackup>) -> Answer<Backup> {
    let body = call.body()?;
    let file = PathBuf::from(body.file.0);
    if !file.is_absolute() {
        return Err(ApiError::field("file", problem::path_not_absolute()));
    }
    call.backup(&file).await.map_err(|error| {
        tracing::error!(%error, "a backup failed");
        ApiError::from(problem::backup_failed(error))
    })?;
    Ok(Backup { file })
}

pub(super) async fn release(call: &OpsCall<ReleaseRestore>) -> Answer<Released> {
    let body = call.body()?;
    let resend = body.resend.unwrap_or_default();
    let mut callers = Vec::new();
    if let Some(hold) = call.instances().restore_hold().await? {
        // Tells auditors why the log has a gap.
        let detail = optional_time(hold.backup_at).map(|at| format!("backup of {at}"));
        for account in call.directory().accounts().await? {
            callers.push((
                call.acting_for(account.id).await?,
                account.id,
                detail.clone(),
            ));
        }
    }
    let plan = show_plan(&call.restore().release(resend).await?);
    for (caller, account, detail) in callers {
        caller.changed(account, detail);
    }
    let (settled, plan) = (plan.tally.unknown, Some(plan));
    Ok(Released {
        settled,
        resend,
        plan,
    })
}

pub(super) async fn preview(call: &OpsCall<PreviewRestore>) -> Answer<RestorePreview> {
    let body = call.body()?;
    let engine = &call.engine;
    let hold = engine.instances().restore_hold().await?;
    let plan = engine
        .restore()
        .preview(body.resend.unwrap_or_default())
        .await?;
    let (messages, people) = (plan.waiting, plan.waiting_people());
    Ok(RestorePreview {
        held: hold.is_some(),
        backup_at: optional_time(hold.and_then(|hold| hold.backup_at)),
        waiting: HeldMessages { messages, people },
        carried_over: engine.instances().carried_over().await?,
        plan: Some(show_plan(&plan)),
    })
}

pub(super) async fn confirm(call: &OpsCall<ConfirmRestoredBatch>) -> Answer<Noted> {
    let BatchConfirmation { batch_id, resend } = call.body()?;
    let record = call.batches().record_by_id(batch_id).await?;
    if record.life.doubt.is_some() {
        let caller = call.acting_for(record.account).await?;
        call.restore().confirm(&record, resend).await?;
        caller.changed(batch_id, resend.then(|| "resend".to_owned()));
    }
    Ok(Noted {})
}

pub(super) async fn note_source(call: &OpsCall<NoteSource>) -> Answer<Noted> {
    let source = call.body()?;
    call.instances()
        .note_carry_over(&source.name.0, source.complete)
        .await?;
    Ok(Noted {})
}

pub(super) async fn carry_over(call: &OpsCall<CarryOver>) -> Answer<CarriedOver> {
    let CarryOverRequests {
        account_id,
        requests,
        batches,
        paused,
    } = call.body()?;
    let (engine, directory) = (&call.engine, call.directory());
    directory
        .account(account_id)
        .await?
        .ok_or(ApiError::NOT_FOUND)?;
    let caller = call.acting_for(account_id).await?;
    let carried = engine.people().carry_over(account_id, requests).await;
    let carried = carried.inspect_err(|_| caller.may_have_changed())?;
    let (opt_outs, opt_ins, erasures) = (carried.opt_outs, carried.opt_ins, carried.erasures);
    let detail = if batches.is_empty() && paused.is_empty() {
        format!("{opt_outs} opt-outs, {opt_ins} opt-ins, {erasures} erasures")
    } else {
        format!(
            "{} batches, {} paused instances",
            batches.len(),
            paused.len()
        )
    };
    if opt_outs + opt_ins + erasures + batches.len() + paused.len() > 0 {
        caller.changed(account_id, Some(detail));
    } else {
        caller.unchanged();
    }
    for id in paused {
        if directory.instance_of(account_id, id).await?.is_some() {
            engine
                .instances()
                .change_instance(account_id, id, |instance| instance.set_paused(true))
                .await?;
        }
    }
    let mut lost_rows = Vec::new();
    for former in batches {
        lost_rows.push(engine.batches().carry_over(account_id, former).await?);
    }
    Ok(CarriedOver {
        opt_outs,
        opt_ins,
        erasures,
        outcomes: 0,
        lost_rows,
    })
}

pub(super) async fn waiting(call: &OpsCall<ListWaiting>) -> Answer<Waiting> {
    let WaitingQuery { page } = call.body()?;
    Ok(call.restore().waiting(page).await?)
}

pub(super) async fn carry_over_outcomes(call: &OpsCall<CarryOverOutcomes>) -> Answer<CarriedOver> {
    let body = call.body()?;
    let outcomes = call
        .restore()
        .carry_over(body.instance_id, &body.states)
        .await?;
    Ok(CarriedOver {
        outcomes,
        ..CarriedOver::default()
    })
}

impl From<RestoreError> for ApiError {
    fn from(error: RestoreError) -> Self {
        match error {
            RestoreError::NotAlone => problem::not_alone().into(),
            RestoreError::Refused(why) => why.into(),
            // Each step consists of many writes.
            RestoreError::Batch(_) | RestoreError::Engine(_) | RestoreError::Store(_) => {
                tracing::error!(?error, "a step after a restore was interrupted; repeat it");
                EngineError::OutcomeUnknown.into()
            }
        }
    }
}

fn show_plan(plan: &restore::ReleasePlan) -> ReleasePlan {
    let show = |restore::UnconfirmedBatch { record, due, kept }: &restore::UnconfirmedBatch| {
        UnconfirmedBatch {
            id: record.id,
            account_id: record.account,
            name: record.name.clone(),
            state: record.life.state.into(),
            start_at: optional_time(record.life.started_at.or(record.start_at)),
            due: *due,
            kept: *kept,
            retried: record.life.doubt.is_some_and(|doubt| doubt.is_retried),
        }
    };
    ReleasePlan {
        tally: plan.tally,
        batches: plan.batches.values().map(show).collect(),
    }
}
