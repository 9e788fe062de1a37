//! Operator commands for backups, and for the steps after a restore.

use std::path::PathBuf;

use axum::extract::{Request, State};
use zajil_contract::operations::{
    Backup, CarriedOver, CarryOver, CreateBackup, NoteSource, Noted, PreviewRestore,
    ReleaseRestore, Released, RestorePreview,
};
use zajil_contract::operations::{CarryOverRequests, HeldMessages};
use zajil_contract::operations::{NewBackup, Release, Source};
use zajil_contract::time::optional_time;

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
        return Err(ApiError::field("file", "must be an absolute path."));
    }
    ops.api.engine.backup(&file).await.map_err(|error| {
        tracing::error!(%error, "a backup failed");
        ApiError::WrongState(format!("The backup failed: {error}.").into())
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
    let (api, was_held) = (&ops.api, ops.api.engine.is_held());
    let backup_at = optional_time(api.engine.instances().backup_time().await?);
    let settled = api.engine.instances().release_hold(resend).await?;
    if was_held {
        // Tells auditors why the log has a gap.
        for account in api.engine.directory().accounts().await? {
            let detail = backup_at.map(|at| format!("backup of {at}"));
            operator
                .acting_for(account.id)
                .audit(api, account.id, detail)
                .await;
        }
    }
    envelope::data(Released { settled, resend })
        .message("Released")
        .warnings(warnings)
        .answer()
}

pub(super) async fn preview(
    State(ops): State<OpsState>,
    _operator: Operator<PreviewRestore>,
) -> HandlerResult<RestorePreview> {
    let engine = &ops.api.engine;
    let waiting = if engine.is_held() {
        let waiting = engine.people().waiting().await?;
        HeldMessages {
            messages: waiting.messages,
            people: waiting.people,
        }
    } else {
        HeldMessages::default()
    };
    let backup_at = optional_time(engine.instances().backup_time().await?);
    envelope::data(RestorePreview {
        held: engine.is_held(),
        backup_at,
        waiting,
        carried_over: engine.instances().carried_over().await?,
    })
    .answer()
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
    let (api, request) = (
        &ops.api,
        WriteRequest::json(&ops.api, request, MAX_BODY).await?,
    );
    let CarryOverRequests {
        account_id,
        requests,
    } = serde_json::from_slice(&request.body)
        .map_err(|error| ApiError::Malformed(format!("The body is not valid: {error}.")))?;
    api.engine
        .directory()
        .account(account_id)
        .await?
        .ok_or(ApiError::NotFound)?;
    let carried = api.engine.people().carry_over(account_id, requests).await?;
    let (opt_outs, opt_ins, erasures) = (carried.opt_outs, carried.opt_ins, carried.erasures);
    if opt_outs + opt_ins + erasures > 0 {
        let detail = format!("{opt_outs} opt-outs, {opt_ins} opt-ins, {erasures} erasures");
        operator
            .acting_for(account_id)
            .audit(api, account_id, Some(detail))
            .await;
    }
    envelope::data(CarriedOver {
        opt_outs,
        opt_ins,
        erasures,
    })
    .answer()
}
