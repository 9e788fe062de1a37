//! Operator commands that show and change the level of the log while the node runs.

use axum::extract::{Request, State};
use zajil_contract::operations::NewLevel;
use zajil_contract::operations::{GetLogLevel, LogLevel, SetLogLevel};
use zajil_model::problem;

use super::OpsState;
use crate::auth::Operator;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::WriteRequest;

/// The filter of the log of this process, in the form of the setting `log.level`.
pub trait LogFilter: Send + Sync {
    fn get(&self) -> String;

    /// The error says what a level must be like.
    fn set(&self, level: &str) -> Result<(), String>;
}

pub(super) async fn show(
    State(ops): State<OpsState>,
    _operator: Operator<GetLogLevel>,
) -> HandlerResult<LogLevel> {
    let filter = ops.log_filter.ok_or(ApiError::NOT_FOUND)?;
    envelope::data(LogLevel {
        level: filter.get(),
    })
    .answer()
}

pub(super) async fn set(
    State(ops): State<OpsState>,
    _operator: Operator<SetLogLevel>,
    request: Request,
) -> HandlerResult<LogLevel> {
    let filter = ops.log_filter.as_ref().ok_or(ApiError::NOT_FOUND)?;
    let (body, report) = WriteRequest::json(&ops.api, request, MAX_BODY)
        .await?
        .parse::<NewLevel>()?;
    report.into_warnings()?;
    filter
        .set(&body.level.0)
        .map_err(|valid| ApiError::field("level", problem::not_a_log_level(valid)))?;
    tracing::warn!(to = body.level.0, "an operator changed the log level");
    envelope::data(LogLevel {
        level: filter.get(),
    })
    .answer()
}
