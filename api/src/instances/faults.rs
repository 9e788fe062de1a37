//! Words for the faults in the delivery of an instance, and their lines in its check.

use std::sync::Arc;

use zajil_contract::instances::DeliveryFault;
use zajil_contract::time::ApiTime;
use zajil_model::advice::Advice;
use zajil_model::fault::{Fault, FaultCause};
use zajil_model::instance::Instance;
use zajil_model::refusal::{Failure, Reason};
use zajil_transport::Check;

use crate::state::ApiState;

pub(super) const MARKETING_WAITS: &str = "Callbacks have stopped, so no STOP is heard. Marketing waits \
     until one arrives, except for one trial message a minute.";

pub(super) const REPAIR_CALLBACKS: &str = "First pause the batches, because missed STOPs arrive only some \
     time after the repair. Then check the certificate, the proxy and the firewall of the callback \
     URL, the app secret and the subscription, and write to the number.";

/// The line of the channel about callbacks. It knows only when the last one arrived.
const CALLBACK_CHECK: &str = "last_webhook";

pub(crate) fn show_faults(
    faults: &[Fault],
    advice: impl Fn(Failure) -> Advice,
) -> Vec<DeliveryFault> {
    faults
        .iter()
        .map(|fault| show_fault(fault, &advice))
        .collect()
}

/// Adds a line for each fault and each warning to the checks of the channel.
pub(super) async fn add_checks(
    api: &ApiState,
    instance: &Arc<Instance>,
    mut checks: Vec<Check>,
) -> Vec<Check> {
    let advice = |failure| api.engine.channels().advice(instance.transport, failure);
    for fault in api.engine.instances().session_status(instance).await.faults {
        let shown = show_fault(&fault, advice);
        let name = match fault.cause {
            FaultCause::CallbacksStopped | FaultCause::NoCallbacks => CALLBACK_CHECK,
            FaultCause::Outage | FaultCause::Failing => "delivery",
            // Its hold has a line.
            FaultCause::TemplateHeld => continue,
        };
        let minutes = api.now().since(fault.since).as_secs() / 60;
        checks.retain(|check| &*check.name != name);
        checks.push(Check {
            name: name.into(),
            // A number may be meant only to send, so this is a warning.
            ok: fault.cause == FaultCause::NoCallbacks,
            message: format!("{} This began {minutes} min ago.", shown.message),
            remedy: Some(shown.remedy.replace("NAME", &instance.name)),
        });
    }
    for warning in super::view::of(api, instance).await.unwrap_or_default() {
        checks.push(Check {
            name: "notice".into(),
            ok: true,
            message: warning.message.into(),
            remedy: Some(warning.remedy),
        });
    }
    checks
}

fn show_fault(fault: &Fault, advice: impl Fn(Failure) -> Advice) -> DeliveryFault {
    let (message, remedy) = match fault.cause {
        FaultCause::Outage => (
            "Messages are due, but WhatsApp cannot be reached, or it or a gateway takes none.",
            "Check the way from the node to WhatsApp (DNS, firewall, proxy), and metastatus.com. \
             Sending continues by itself.",
        ),
        FaultCause::TemplateHeld => (
            "Messages are due, but WhatsApp does not send their template.",
            Advice::of(Reason::TemplateUnavailable).remedy,
        ),
        FaultCause::CallbacksStopped if fault.delays => (MARKETING_WAITS, REPAIR_CALLBACKS),
        FaultCause::CallbacksStopped => (
            "Callbacks have stopped, so no STOP is heard. Marketing goes on.",
            REPAIR_CALLBACKS,
        ),
        FaultCause::NoCallbacks => (
            "Messages were sent, but no callback has ever arrived, so no STOP is heard.",
            REPAIR_CALLBACKS,
        ),
        FaultCause::Failing => (
            "Nearly all messages fail, or nearly all with one template.",
            fault.failure.map_or("", |last| advice(last).remedy),
        ),
    };
    let last = fault.failure.map(|Failure { reason, code }| match code {
        0 => format!(" The last one: {}", reason.message()),
        _ => format!(" The last one, with code {code}: {}", reason.message()),
    });
    DeliveryFault {
        cause: fault.cause.into(),
        message: format!("{message}{}", last.unwrap_or_default()),
        remedy: remedy.to_owned(),
        since: ApiTime(fault.since),
    }
}
