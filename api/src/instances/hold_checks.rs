//! The lines of an instance's check that name its holds.

use std::sync::Arc;

use zajil_model::hold::review::Verdict;
use zajil_model::hold::{Hold, HoldScope};
use zajil_model::instance::Instance;
use zajil_model::refusal::Reason;
use zajil_model::time::Timestamp;
use zajil_transport::Check;

use crate::state::ApiState;

/// Verifies the holds, and returns a check for each that remains.
pub(super) async fn verify(api: &ApiState, instance: &Arc<Instance>) -> Vec<Check> {
    let (instances, now) = (api.engine.instances(), api.now());
    let verdict = instances.review_holds(instance).await;
    let mut holds = instances.instance_view(instance).await.holds;
    if holds.iter().any(|hold| hold.is_of_stopped_template(now))
        && api.engine.channel_templates().sync(instance).await.is_ok()
    {
        holds = instances.instance_view(instance).await.holds;
    }
    let check = |hold: &Hold| {
        let advice = |failure| api.engine.channels().advice(instance.transport, failure);
        let is_passing = matches!(hold.failure.reason, Reason::Throttled | Reason::Temporary);
        Check {
            name: "hold".into(),
            ok: is_passing || hold.scope == HoldScope::Template,
            message: sentence(hold),
            remedy: if hold.is_restriction() {
                Some(next_step(verdict))
            } else {
                super::waits::remedy_of_hold(hold, advice).map(str::to_owned)
            },
        }
    };
    holds.iter().map(check).collect()
}

fn sentence(hold: &Hold) -> String {
    let held = match (&hold.template, hold.scope) {
        (Some((name, language)), _) => &format!("Messages with the template {name} ({language})"),
        _ if hold.is_own_limit() => "Templates to people beyond the daily limit",
        (_, HoldScope::FirstContacts) => "All templates",
        (_, HoldScope::Marketing) => "Marketing messages",
        _ => "All messages",
    };
    let code = (!hold.is_announced()).then(|| format!(", code {}", hold.failure.code));
    let (scope, reason) = (hold.scope.label(), hold.failure.reason.label());
    let (until, code) = (to_second(hold.until), code.unwrap_or_default());
    format!("{held} wait until {until} ({scope}: {reason}{code}).")
}

fn next_step(verdict: Option<Verdict>) -> String {
    let step = match verdict {
        Some(Verdict::Confirmed) => "Meta confirms the hold, which ends when Meta lifts it.",
        Some(Verdict::Trial) => {
            "Meta does not say whether the hold still applies. One waiting message is tried, and \
             the hold ends if Meta sends it."
        }
        Some(Verdict::TrialAt(at)) => &format!(
            "Meta does not say whether the hold still applies. One message was tried, and the next \
             follows after {}.",
            to_second(at)
        ),
        None => "The hold was not verified, because its node does not respond.",
    };
    format!("{step} Read the notices and the quality of the number in WhatsApp Manager.")
}

const fn to_second(time: Timestamp) -> Timestamp {
    Timestamp::from_seconds(time.as_seconds())
}
