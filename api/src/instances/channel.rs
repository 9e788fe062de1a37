//! Routes that ask a channel: to list its numbers, to check an instance, and to register its number.

use zajil_contract::causes::Cause;
use zajil_contract::instances::{
    CheckInstance, DiscoverNumbers, DiscoveredNumber, InstanceCheck, InstanceChecks,
    InstanceDetail, RegisterInstance,
};
use zajil_contract::words::CheckState;
use zajil_model::instance::Instance;
use zajil_model::problem::{self, Problem, code};
use zajil_transport::{Check, Field, FoundNumber};

use super::body::check_credentials;
use super::lookup::find;
use super::show_instance;
use super::waits::remedy_for;
use crate::call::{Call, Context};
use crate::edge::error::{Answer, ApiError};

/// Name of the check that appears if several accounts have connected a number.
const OTHER_ACCOUNTS: &str = "other_accounts";

pub(super) async fn discover_numbers(
    call: &Call<DiscoverNumbers>,
) -> Answer<Vec<DiscoveredNumber>> {
    let (body, mut report) = call.body_and_report()?;
    let left_out = &call.config.left_out_channels;
    let given = check_credentials(body, call.channels(), left_out, &mut report);
    call.validate(report)?;
    let given = given.ok_or(ApiError::INTERNAL)?;
    let (kind, fields) = (given.channel.kind(), given.channel.fields());
    let discovery = call
        .channel_management()
        .discover(kind, &given.settings, &given.secrets)
        .await?;
    call.warn(discovery.warnings);
    let numbers = discovery.numbers.into_iter();
    Ok(numbers.map(|number| show_found(number, fields)).collect())
}

pub(super) async fn check_instance(call: &Call<CheckInstance>) -> Answer<InstanceChecks> {
    let instance = find(call, &call.id).await?;
    let checks = call.setups().check(&instance).await?;
    let holds = Box::pin(super::hold_checks::verify(call, &instance, &checks)).await;
    let mut checks = Box::pin(super::faults::add_checks(call, &instance, checks)).await;
    checks.extend(shared_number(call, &instance).await.map(|finding| Check {
        name: OTHER_ACCOUNTS.into(),
        ok: true,
        finding,
        remedy: None,
    }));
    let results = checks.into_iter().chain(holds).map(|check| InstanceCheck {
        state: state_of(&check),
        name: check.name,
        ok: check.ok,
        message: check.finding.to_string(),
        cause: Some(Cause::from(&check.finding)),
        remedy: remedy_for(check.remedy.clone(), &instance.name),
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

/// Warns if other accounts get the replies to a number, too. Only the operator learns their names.
pub(super) async fn shared_number(call: &Context, instance: &Instance) -> Option<Problem> {
    match &call.setups().sharing_accounts(instance).await[..] {
        [] => None,
        names if call.is_operator() => Some(problem::number_shared_with(names.join(", "))),
        _ => Some(problem::number_shared()),
    }
}

fn show_found(number: FoundNumber, fields: &[Field]) -> DiscoveredNumber {
    let setting = |field: &Field| {
        let value = number.settings.get(field.name)?;
        Some((field.name.to_owned(), value.to_owned()))
    };
    DiscoveredNumber {
        transport_settings: fields.iter().filter_map(setting).collect(),
        phone_number: number.phone,
        display_name: number.name,
        account_name: number.account_name,
    }
}

/// A check that passes is doubtful if it has advice, or if it rests on no evidence: Meta has not shown
/// the callback URL of the app, or no callback has ever arrived.
fn state_of(check: &Check) -> CheckState {
    let lacks_evidence = [code::SUBSCRIBED, code::CALLBACK_NEVER].contains(&check.finding.code());
    let is_shared = *check.name == *OTHER_ACCOUNTS;
    match (
        check.ok,
        check.remedy.is_some() || lacks_evidence || is_shared,
    ) {
        (false, _) => CheckState::Open,
        (true, true) => CheckState::Doubtful,
        (true, false) => CheckState::Done,
    }
}
