//! Routes that ask the channel of an instance: to check it, and to register its number.

use zajil_contract::causes::Cause;
use zajil_contract::instances::{
    CheckInstance, InstanceCheck, InstanceChecks, InstanceDetail, RegisterInstance,
};
use zajil_contract::words::CheckState;
use zajil_model::problem::{Problem, code};
use zajil_transport::Check;

use super::lookup::find;
use super::show_instance;
use crate::call::Call;
use crate::error::Answer;

pub(super) async fn check_instance(call: &Call<CheckInstance>) -> Answer<InstanceChecks> {
    let instance = find(call, &call.id).await?;
    let checks = call.setups().check(&instance).await?;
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
