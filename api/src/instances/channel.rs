//! Routes that ask the channel of an instance: to check it, and to register its number.

use std::time::Duration;

use tokio::time::timeout;
use zajil_contract::causes::Cause;
use zajil_contract::instances::{
    CheckInstance, InstanceCheck, InstanceChecks, InstanceDetail, RegisterInstance,
};
use zajil_contract::words::CheckState;
use zajil_model::instance::Instance;
use zajil_model::problem::{self, Problem, code};
use zajil_transport::Check;

use super::lookup::find;
use super::show_instance;
use crate::call::Call;
use crate::error::Answer;
use crate::state::ApiState;

/// Time limit for checking new secrets. They are stored already, so the request must not time out.
const SECRETS_CHECK_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn check_instance(call: &Call<CheckInstance>) -> Answer<InstanceChecks> {
    let instance = find(call, &call.id).await?;
    let checks = call.channel_management().check_instance(&instance).await?;
    let holds = Box::pin(super::hold_checks::verify(call, &instance)).await;
    let checks = Box::pin(super::faults::add_checks(call, &instance, checks)).await;
    let results = checks.into_iter().chain(holds).map(|check| InstanceCheck {
        state: Some(state_of(&check)),
        name: check.name,
        ok: check.ok,
        message: check.finding.to_string(),
        cause: Some(Cause::from(&check.finding)),
        remedy: check.remedy.as_ref().map(Problem::to_string),
        remedy_cause: check.remedy.as_ref().map(Cause::from),
    });
    Ok(InstanceChecks {
        checks: results.collect(),
    })
}

pub(super) async fn register_instance(call: &Call<RegisterInstance>) -> Answer<InstanceDetail> {
    let instance = find(call, &call.id).await?;
    let body = call.body()?;
    let registered = call.instances().register(&instance, &body.pin.0);
    let barrier = registered.await.map_err(|error| call.doubting(error))?;
    Ok(show_instance(call, &instance, barrier).await)
}

/// A check that passes is doubtful if it has advice, or if it rests on no evidence: Meta has not shown
/// the callback URL of the app, or no callback has ever arrived.
fn state_of(check: &Check) -> CheckState {
    let lacks_evidence = [code::SUBSCRIBED, code::CALLBACK_NEVER].contains(&check.finding.code());
    match (check.ok, check.remedy.is_some() || lacks_evidence) {
        (false, _) => CheckState::Open,
        (true, true) => CheckState::Doubtful,
        (true, false) => CheckState::Done,
    }
}

/// Checks an instance whose secrets were just replaced. Returns a warning for each problem.
pub(super) async fn secret_warnings(api: &ApiState, instance: &Instance) -> Vec<Problem> {
    let management = api.channel_management();
    let checks = async {
        // The first secrets may have been refused. If these are too, the check says why.
        management.subscribe(instance).await.ok();
        management.check_instance(instance).await
    };
    let Ok(checks) = timeout(SECRETS_CHECK_TIMEOUT, checks).await else {
        return vec![problem::secrets_unchecked()];
    };
    // A channel without checks has nothing to warn about.
    let failed = checks.into_iter().flatten().filter(|check| !check.ok);
    let warning = |check: Check| {
        let finding = check.finding.into_sentence();
        check.remedy.into_iter().fold(finding, problem::followed_by)
    };
    failed.map(warning).collect()
}
