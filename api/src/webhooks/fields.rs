//! Checks of the URL and the headers of a webhook that need the engine.

use zajil_actors::webhooks::read_headers;
use zajil_contract::validate::ValidationReport;
use zajil_contract::webhooks::{Headers, ReceiverUrl};
use zajil_transport::Secrets;

use crate::state::ApiState;

/// If `report` already has errors, also checks whether this node may post to the URL, so that
/// the response lists all errors at once.
///
/// If `report` has no errors, the URL is checked later, when the webhook is stored. A repeated
/// request with an `Idempotency-Key` gets the stored response before that check, so it succeeds
/// even if the host can no longer be resolved.
pub(super) async fn check_url(url: &ReceiverUrl, api: &ApiState, report: &mut ValidationReport) {
    if report.is_clean() {
        return;
    }
    let checked = api.webhooks().check_url(&url.0).await;
    if let Err(problem) = checked
        && problem.field().is_some()
    {
        report.add(problem);
    }
}

/// Reports the first header that cannot be used.
pub(super) fn check_headers(headers: Headers, report: &mut ValidationReport) -> Secrets {
    report.add_all(read_headers(&headers.0).err());
    headers.0
}
