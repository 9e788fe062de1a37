//! Operator commands for backups, and for the steps after a restore.

use std::path::PathBuf;

use axum::extract::{Request, State};
use serde::Deserialize;
use serde_json::json;
use zajil_actors::people::{CarriedOver, Waiting};
use zajil_model::id::AccountId;
use zajil_model::suppression::OptOutRequest;

use super::{OperatorAuth, OpsState};
use crate::api_time::optional_time;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::WriteRequest;
use crate::validate::typed::request_body;
use crate::validate::values::Text;

const MAX_FILE_NAME: usize = 4_096;
const MAX_SOURCE: usize = "opt-outs".len();

request_body! {
    struct NewBackup {
        /// Absolute path of a new file.
        file: Text<1, MAX_FILE_NAME>,
    }
}

/// Writes a consistent copy of the store to a new file.
pub(super) async fn backup(
    State(ops): State<OpsState>,
    _operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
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
    envelope::data(json!({ "file": file }))
        .message("Backup written")
        .warnings(warnings)
        .answer()
}

request_body! {
    struct Release {
        /// Whether to send unsettled messages. Otherwise they get the status `unknown`.
        resend: Option<bool>,
    }
}

/// Ends the restore hold. After a restore or import, the node sends no messages until this request.
pub(super) async fn release(
    State(ops): State<OpsState>,
    operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::empty(&ops.api, request).await?;
    let (body, report) = if request.body.is_empty() {
        Default::default()
    } else {
        request.parse::<Release>()?
    };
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
                .audit(api, "restore.released", account.id, detail)
                .await;
        }
    }
    envelope::data(json!({ "settled": settled, "resend": resend }))
        .message("Released")
        .warnings(warnings)
        .answer()
}

/// Shows what a release with `resend` would send.
pub(super) async fn preview(State(ops): State<OpsState>, _operator: OperatorAuth) -> HandlerResult {
    let engine = &ops.api.engine;
    let waiting = if engine.is_held() {
        engine.people().waiting().await?
    } else {
        Waiting::default()
    };
    let backup_at = optional_time(engine.instances().backup_time().await?);
    envelope::data(json!({
        "held": engine.is_held(),
        "backup_at": backup_at,
        "waiting": waiting,
        "carried_over": engine.instances().carried_over().await?,
    }))
    .answer()
}

request_body! {
    struct Source {
        /// `folder`, `opt-outs` or `erasures`.
        name: Text<1, MAX_SOURCE>,
        /// Whether all of it is carried over.
        complete: bool,
    }
}

/// Notes how far a carry-over has got, for the preview.
pub(super) async fn note_source(
    State(ops): State<OpsState>,
    _operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&ops.api, request, MAX_BODY).await?;
    let (source, report) = request.parse::<Source>()?;
    let warnings = report.into_warnings()?;
    ops.api
        .engine
        .instances()
        .note_carry_over(&source.name.0, source.complete)
        .await?;
    envelope::data(json!({})).warnings(warnings).answer()
}

/// Written by `zajil restore carry-over`, in the stored form of the requests.
#[derive(Deserialize)]
struct CarryOver {
    account_id: AccountId,
    requests: Vec<OptOutRequest>,
}

/// Adds the opt-outs, opt-ins and erasures of the store that the restore has replaced.
pub(super) async fn carry_over(
    State(ops): State<OpsState>,
    operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
    let (api, request) = (
        &ops.api,
        WriteRequest::json(&ops.api, request, MAX_BODY).await?,
    );
    let CarryOver {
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
    let CarriedOver {
        opt_outs,
        opt_ins,
        erasures,
    } = carried;
    if opt_outs + opt_ins + erasures > 0 {
        let detail = format!("{opt_outs} opt-outs, {opt_ins} opt-ins, {erasures} erasures");
        operator
            .acting_for(account_id)
            .audit(api, "restore.carried_over", account_id, Some(detail))
            .await;
    }
    envelope::data(carried).answer()
}
