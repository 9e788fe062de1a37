//! Operator commands for backups, and for the steps after a restore.

use std::path::PathBuf;
use std::sync::Arc;

use zajil_actors::engine::StoreError;
use zajil_actors::restore::{self, Part, RestoreError};
use zajil_actors::runtime::EngineError;
use zajil_contract::operations::{
    Backup, BatchConfirmation, CarriedOver, CarryOver, CarryOverPart, CarryOverRequests,
    ConfirmRestoredBatch, CreateBackup, HeldMessages, MissingInSnapshot, NoteSource, Noted,
    PreviewRestore, ReleasePlan, ReleaseRestore, Released, RestorePreview, UnconfirmedBatch,
    UnknownLimit,
};
use zajil_contract::route::Route;
use zajil_contract::time::optional_time;
use zajil_model::problem;
use zajil_model::restore::OUTCOMES_SOURCE;

use super::OpsCall;
use super::unknown_limits::unknown_limits;
use crate::auth::Caller;
use crate::edge::body;
use crate::edge::body::MAX_UPLOAD;
use crate::edge::error::{Answer, ApiError};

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
    let (mut callers, mut detail) = (Vec::new(), None);
    if let Some(hold) = call.instances().restore_hold().await? {
        // Tells auditors why the log has a gap.
        detail = optional_time(hold.backup_at).map(|at| format!("backup of {at}"));
        callers = acting_for_all(call).await?;
        // The node must send by what an interrupted carry-over has stored, such as a pause.
        if call.instances().carried_over().await?.get(OUTCOMES_SOURCE) == Some(&false) {
            match Box::pin(call.engine.carry_over(Part::End(None))).await {
                Ok(_) | Err(RestoreError::NotAlone) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    let limits = unknown_limits(&call.engine, resend).await?;
    let plan = show_plan(&call.restore().release(resend).await?, limits);
    for caller in callers {
        caller.changed(caller.account, detail.clone());
    }
    Ok(Released {
        settled: plan.tally.unknown,
        resend,
        plan,
    })
}

pub(super) async fn preview(call: &OpsCall<PreviewRestore>) -> Answer<RestorePreview> {
    let body = call.body()?;
    let engine = &call.engine;
    let hold = engine.instances().restore_hold().await?;
    let resend = body.resend.unwrap_or_default();
    let plan = engine.restore().preview(resend).await?;
    let (messages, people) = (plan.waiting, plan.waiting_people());
    Ok(RestorePreview {
        held: hold.is_some(),
        backup_at: optional_time(hold.and_then(|hold| hold.backup_at)),
        imported: hold.is_some_and(|hold| hold.is_import),
        in_database: engine.restore().is_in_database(),
        waiting: HeldMessages { messages, people },
        carried_over: engine.instances().carried_over().await?,
        plan: show_plan(&plan, unknown_limits(engine, resend).await?),
    })
}

pub(super) async fn confirm(call: &OpsCall<ConfirmRestoredBatch>) -> Answer<Noted> {
    let BatchConfirmation { batch_id, resend } = call.body()?;
    let record = call.batches().record_by_id(batch_id).await?;
    if record.life().doubt.is_some() {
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
    if opt_outs + opt_ins + erasures > 0 {
        let detail = format!("{opt_outs} opt-outs, {opt_ins} opt-ins, {erasures} erasures");
        caller.changed(account_id, Some(detail));
    } else {
        caller.unchanged();
    }
    Ok(carried)
}

pub(super) async fn carry_over_part(call: &OpsCall<CarryOverPart>) -> Answer<CarriedOver> {
    let (head, body) = call.upload().into_parts();
    let bytes = body::read_all(&head.headers, body, MAX_UPLOAD, &call.bodies).await?;
    let part = Part::decode(&bytes).map_err(|_| problem::carry_over_replaced())?;
    // One line for each account stands for the thousands of parts.
    let callers = match part {
        Part::End(_) => acting_for_all(call).await?,
        _ => Vec::new(),
    };
    let carried = Box::pin(call.engine.carry_over(part)).await?;
    for caller in callers {
        caller.changed(caller.account, Some("messages and settings".to_owned()));
    }
    Ok(carried)
}

async fn acting_for_all<R: Route>(call: &OpsCall<R>) -> Answer<Vec<Arc<Caller>>> {
    let mut callers = Vec::new();
    for account in call.directory().accounts().await? {
        callers.push(call.acting_for(account.id).await?);
    }
    Ok(callers)
}

impl From<RestoreError> for ApiError {
    fn from(error: RestoreError) -> Self {
        match error {
            RestoreError::NotAlone => problem::not_alone().into(),
            RestoreError::Refused(why) => why.into(),
            RestoreError::Store(StoreError::Full)
            | RestoreError::Engine(EngineError::Store(StoreError::Full)) => {
                problem::disk_full().into()
            }
            // Each step consists of many writes.
            _ => {
                tracing::error!(?error, "a step after a restore was interrupted; repeat it");
                EngineError::OutcomeUnknown.into()
            }
        }
    }
}

fn show_plan(plan: &restore::ReleasePlan, unknown_limits: Vec<UnknownLimit>) -> ReleasePlan {
    let show = |restore::UnconfirmedBatch { record, due, kept }: &restore::UnconfirmedBatch| {
        UnconfirmedBatch {
            id: record.id,
            account_id: record.account,
            name: record.name.clone(),
            state: record.life().state.into(),
            start_at: optional_time(record.life().started_at.or(record.start_at())),
            due: *due,
            kept: *kept,
            retried: record.life().doubt.is_some_and(|doubt| doubt.is_retried),
        }
    };
    ReleasePlan {
        tally: plan.tally,
        batches: plan.batches.values().map(show).collect(),
        unknown_limits,
        missing: plan.missing.map(|counts| MissingInSnapshot {
            counts,
            warnings: counts.warnings(),
        }),
    }
}
