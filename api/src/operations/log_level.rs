//! Operator commands that show and change the level of the log while the node runs.

use axum::extract::{Request, State};
use serde_json::json;

use super::{OperatorAuth, OpsState};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::WriteRequest;
use crate::validate::typed::request_body;
use crate::validate::values::Text;

/// Room for dozens of targets.
const MAX_LEVEL: usize = 2_000;

/// The filter of the log of this process, in the form of the setting `log.level`.
pub trait LogFilter: Send + Sync {
    fn get(&self) -> String;

    /// The error says what a level must be like.
    fn set(&self, level: &str) -> Result<(), String>;
}

request_body! {
    struct NewLevel {
        level: Text<1, MAX_LEVEL>,
    }
}

pub(super) async fn show(State(ops): State<OpsState>, _operator: OperatorAuth) -> HandlerResult {
    let filter = ops.log_filter.ok_or(ApiError::NotFound)?;
    envelope::data(json!({ "level": filter.get() })).answer()
}

pub(super) async fn set(
    State(ops): State<OpsState>,
    operator: OperatorAuth,
    request: Request,
) -> HandlerResult {
    let filter = ops.log_filter.as_ref().ok_or(ApiError::NotFound)?;
    let (body, report) = WriteRequest::json(&ops.api, request, MAX_BODY)
        .await?
        .parse::<NewLevel>()?;
    report.into_warnings()?;
    filter
        .set(&body.level.0)
        .map_err(|valid| ApiError::field("level", format!("must be {valid}.")))?;
    tracing::warn!(to = body.level.0, "an operator changed the log level");
    show(State(ops), operator).await
}
