//! Warnings of a channel, as instances and webhooks show them.

use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::channel_warning::ChannelWarning;
use zajil_model::instance::Instance;

use crate::api_time::ApiTime;
use crate::state::ApiState;

/// A warning that the channel may restrict or ban the sender.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ChannelWarning)]
pub(crate) struct WarningShown {
    /// Stable code of the warning.
    #[schema(format = "WarningKind")]
    kind: &'static str,
    /// What has happened, as a sentence for people.
    message: Box<str>,
    /// What you can do.
    remedy: &'static str,
    /// Time at which the channel gave the warning.
    #[schema(value_type = String, format = DateTime)]
    at: ApiTime,
}

impl From<&ChannelWarning> for WarningShown {
    fn from(warning: &ChannelWarning) -> Self {
        Self {
            kind: warning.kind.label(),
            message: warning.text.clone(),
            remedy: warning.kind.remedy(),
            at: ApiTime(warning.at),
        }
    }
}

/// Returns `None` if the warnings cannot be read. The response may report a change that was made, and
/// must not fail then.
pub(super) async fn of(api: &ApiState, instance: &Instance) -> Option<Vec<WarningShown>> {
    let warnings = api.engine.directory().channel_warnings(instance).await;
    Some(warnings.ok()?.iter().map(WarningShown::from).collect())
}
