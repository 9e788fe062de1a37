//! Operator commands for backups, and for the steps after a restore.

use std::path::PathBuf;

use axum::extract::{Request, State};
use serde::de::DeserializeOwned;
use zajil_actors::restore::{self, RestoreError};
use zajil_actors::runtime::EngineError;
use zajil_contract::operations::{
    Backup, BatchConfirmation, CarriedOver, CarryOver, CarryOverOutcomes, CarryOverRequests,
    ConfirmRestoredBatch, CreateBackup, FormerStates, HeldMessages, ListWaiting, NewBackup,
    NoteSource, Noted, PreviewRestore, Release, ReleasePlan, ReleaseRestore, Released,
    RestorePreview, Source, UnconfirmedBatch, WaitingQuery,
};
use zajil_contract::time::optional_time;
use zajil_model::problem;
use zajil_model::restore::Waiting;

use super::OpsState;
use crate::auth::Operator;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::WriteRequest;

pub(super) async fn backup(
    State(ops): State<OpsState>,
    _operator: Operator<CreateBackup>,
    request: Request,
) -> HandlerResult<Backup> {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<NewBackup>()?;
    let warnings = report.into_warnings()?;
    let file = PathBuf::from(body.file.0);
    if !file.is_absolute() {
        return Err(ApiError::field("file", problem::path_not_absolute()));
    }
    ops.api.engine.backup(&file).await.map_err(|error| {
        tracing::error!(%error, "a backup failed");
        ApiError::from(problem::backup_failed(error))
    })?;
    envelope::data(Backup { file })
        .message("Backup written")
        .warnings(warnings)
        .answer()
}

pub(super) async fn release(
    State(ops): State<OpsState>,
    operator: Operator<ReleaseRestore>,
    request: Request,
) -> HandlerResult<Released> {
    let request = WriteRequest::empty(&ops.api, request).await?;
    let (body, report) = request.parse_or_default::<Release>()?;
    let warnings = report.into_warnings()?;
    let resend = body.resend.unwrap_or_default();
    let (api, mut callers) = (&ops.api, Vec::new());
    if let Some(hold) = api.engine.instances().restore_hold().await? {
        // Tells auditors why the log has a gap.
        let detail = optional_time(hold.backup_at).map(|at| format!("backup of {at}"));
        for account in api.engine.directory().accounts().await? {
            callers.push((
                operator.acting_for(api, account.id).await?,
                account.id,
                detail.clone(),
            ));
        }
    }
    let plan = show_plan(&api.engine.restore().release(resend).await?);
    for (caller, account, detail) in callers {
        caller.changed(account, detail);
    }
    let (settled, plan) = (plan.tally.unknown, Some(plan));
    envelope::data(Released {
        settled,
        resend,
        plan,
    })
    .message("Released")
    .warnings(warnings)
    .answer()
}

pub(super) async fn preview(
    State(ops): State<OpsState>,
    _operator: Operator<PreviewRestore>,
    request: Request,
) -> HandlerResult<RestorePreview> {
    let request = WriteRequest::empty(&ops.api, request).await?;
    let (body, report) = request.parse_or_default::<Release>()?;
    let (engine, warnings) = (&ops.api.engine, report.into_warnings()?);
    let hold = engine.instances().restore_hold().await?;
    let plan = engine
        .restore()
        .preview(body.resend.unwrap_or_default())
        .await?;
    let (messages, people) = (plan.waiting, plan.waiting_people());
    envelope::data(RestorePreview {
        held: hold.is_some(),
        backup_at: optional_time(hold.and_then(|hold| hold.backup_at)),
        waiting: HeldMessages { messages, people },
        carried_over: engine.instances().carried_over().await?,
        plan: Some(show_plan(&plan)),
    })
    .warnings(warnings)
    .answer()
}

pub(super) async fn confirm(
    State(ops): State<OpsState>,
    operator: Operator<ConfirmRestoredBatch>,
    request: Request,
) -> HandlerResult<Noted> {
    let BatchConfirmation { batch_id, resend } = plain_body(&ops, request).await?;
    let record = ops.api.engine.batches().record_by_id(batch_id).await?;
    if record.life.doubt.is_some() {
        let caller = operator.acting_for(&ops.api, record.account).await?;
        ops.api.engine.restore().confirm(&record, resend).await?;
        caller.changed(batch_id, resend.then(|| "resend".to_owned()));
    }
    envelope::data(Noted {}).message("Confirmed").answer()
}

pub(super) async fn note_source(
    State(ops): State<OpsState>,
    _operator: Operator<NoteSource>,
    request: Request,
) -> HandlerResult<Noted> {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (source, report) = request.parse::<Source>()?;
    let warnings = report.into_warnings()?;
    ops.api
        .engine
        .instances()
        .note_carry_over(&source.name.0, source.complete)
        .await?;
    envelope::data(Noted {}).warnings(warnings).answer()
}

pub(super) async fn carry_over(
    State(ops): State<OpsState>,
    operator: Operator<CarryOver>,
    request: Request,
) -> HandlerResult<CarriedOver> {
    let CarryOverRequests {
        account_id,
        requests,
        batches,
        paused,
    } = plain_body(&ops, request).await?;
    let (engine, directory) = (&ops.api.engine, ops.api.engine.directory());
    directory
        .account(account_id)
        .await?
        .ok_or(ApiError::NOT_FOUND)?;
    let caller = operator.acting_for(&ops.api, account_id).await?;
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
    envelope::data(CarriedOver {
        opt_outs,
        opt_ins,
        erasures,
        outcomes: 0,
        lost_rows,
    })
    .answer()
}

pub(super) async fn waiting(
    State(ops): State<OpsState>,
    _operator: Operator<ListWaiting>,
    request: Request,
) -> HandlerResult<Waiting> {
    let WaitingQuery { page } = plain_body(&ops, request).await?;
    envelope::data(ops.api.engine.restore().waiting(page).await?).answer()
}

pub(super) async fn carry_over_outcomes(
    State(ops): State<OpsState>,
    _operator: Operator<CarryOverOutcomes>,
    request: Request,
) -> HandlerResult<CarriedOver> {
    let body: FormerStates = plain_body(&ops, request).await?;
    let outcomes = ops
        .api
        .engine
        .restore()
        .carry_over(body.instance_id, &body.states)
        .await?;
    envelope::data(CarriedOver {
        outcomes,
        ..CarriedOver::default()
    })
    .answer()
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

async fn plain_body<T: DeserializeOwned>(ops: &OpsState, request: Request) -> Result<T, ApiError> {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    serde_json::from_slice(&request.body)
        .map_err(|error| ApiError::from(problem::body_not_valid(error)))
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
