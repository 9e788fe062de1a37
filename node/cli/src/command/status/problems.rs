//! Why an instance sends nothing or little, in a few words for `zajil status`.

use zajil_contract::batches::BatchSummary;
use zajil_contract::instances::{HoldShown, InstanceDetail, InstanceSummary};
use zajil_contract::words::{
    BatchState, ConnectionStatus, FailureReason, FaultCause, HoldScope, PauseCause, WaitCause,
    WaitReason, WarningKind,
};

use crate::output::{shown, shown_time};

/// The channel of linked phones. The node may have it even if this program does not.
const LINKED_PHONE: &str = "web";

/// Hours and a rate are no problems: such a batch ends by itself.
pub(super) fn of_batch(batch: &BatchSummary) -> Option<String> {
    (batch.state == BatchState::Paused).then(|| format!("campaign {} is paused", batch.id))
}

/// Returns what is known of every instance, and brings it to the top of the list.
pub(super) fn of_summary(instance: &InstanceSummary) -> Vec<String> {
    let faults =
        instance
            .problems
            .iter()
            .filter_map(|problem| match FaultCause::from(problem.as_str()) {
                FaultCause::Outage => Some("outage: nothing is sent"),
                FaultCause::TemplateHeld => Some("messages wait for their template"),
                FaultCause::CallbacksStopped => Some(
                    "callbacks have stopped: STOP replies are \
                missed",
                ),
                FaultCause::NoCallbacks => Some("never had a callback: STOP replies are missed"),
                FaultCause::Failing => Some("nearly all messages fail, or all with one template"),
                FaultCause::Newer(_) if problem == WaitCause::CallbackRepeats.as_str() => {
                    Some("marketing waits for repeated callbacks")
                }
                FaultCause::Newer(_) if problem == WaitReason::Cap.as_str() => {
                    Some("daily cap reached")
                }
                FaultCause::Newer(_) => of_pause(problem),
            });
    faults
        .map(str::to_owned)
        .chain(blocks_among(&instance.problems))
        .chain(instance.warning_kinds.iter().map(of_warning))
        .collect()
}

/// Returns the reasons of the holds that do not pass by themselves, each once.
fn blocks_among(problems: &[String]) -> Vec<String> {
    let blocks = [
        FailureReason::InvalidToken,
        FailureReason::MissingPermission,
        FailureReason::PaymentRequired,
        FailureReason::Restricted,
    ];
    let words = blocks.iter().map(|reason| reason.as_str());
    let named = words.filter(|word| problems.iter().any(|problem| problem == *word));
    named.map(spaced).collect()
}

fn of_pause(problem: &str) -> Option<&'static str> {
    match PauseCause::from(problem) {
        PauseCause::AwaitsHistory => Some("waits for the phone's history, which may have a STOP"),
        PauseCause::OtherNumber => Some("another number was linked"),
        PauseCause::UnconfirmedNumber => Some("the linked number is not confirmed"),
        PauseCause::Newer(_) => None,
    }
}

fn of_warning(kind: &WarningKind) -> String {
    match kind {
        WarningKind::CallbacksMissing => {
            "callbacks cannot arrive: STOP replies are missed".to_owned()
        }
        WarningKind::TokenEnds => "the access token ends soon".to_owned(),
        _ => format!("WhatsApp warns: {}", spaced(kind.as_str())),
    }
}

pub(super) fn of_instance(instance: &InstanceDetail) -> Vec<String> {
    let mut problems = Vec::from_iter(instance.reason.iter().map(|why| spaced(why.as_str())));
    problems.extend(instance.paused.then(|| "paused".to_owned()));
    problems.extend(instance.held.then(|| "account suspended".to_owned()));
    let holds = instance.holds.iter();
    problems.extend(holds.map(|hold| of_hold(hold, instance.transport == LINKED_PHONE)));
    let is_open = instance.connection_status == ConnectionStatus::Open;
    match &instance.waiting {
        Some(wait) if wait.stalled => problems.push(format!("stalled: {}", wait.message)),
        Some(wait) if wait.reason == WaitReason::Offline && is_open => {
            problems.push(wait.message.clone());
        }
        _ => {}
    }
    problems
}

fn of_hold(hold: &HoldShown, is_linked_phone: bool) -> String {
    let what = match hold.reason {
        FailureReason::InvalidToken
        | FailureReason::MissingPermission
        | FailureReason::PaymentRequired => hold.reason.as_str(),
        FailureReason::Throttled if is_linked_phone => "budget used",
        FailureReason::Throttled if hold.scope == HoldScope::FirstContacts => "daily limit",
        FailureReason::Throttled => "rate limit",
        FailureReason::Temporary => "fault or maintenance at WhatsApp",
        _ => "restricted",
    };
    let until = hold
        .next_attempt()
        .map(|at| format!(" until {}", shown_time(at)));
    let (scope, until) = (shown(&hold.scope), until.unwrap_or_default());
    format!("{} ({scope}){until}", spaced(what))
}

fn spaced(word: &str) -> String {
    shown(word).replace('_', " ")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use zajil_model::problem;

    use super::*;
    use crate::command::sample;

    const TIME: &str = "2027-01-15T08:00:00.000000Z";

    /// Returns an open instance without problems, with these fields replaced.
    fn instance(fields: &Value) -> InstanceDetail {
        let pacing = json!({
            "rate": { "count": 1, "per": "second" }, "burst": 1, "jitter": 0,
            "follows_channel": false, "singles_percent": 0,
        });
        let mut instance = json!({
            "id": 1, "instance_name": "shop", "connection_status": "open", "transport": "cloud",
            "transport_settings": {}, "pacing": pacing, "queue_while_disconnected": false,
            "depth": { "high": 0, "normal": 0, "bulk": 0 }, "in_flight": 0, "rate_now": 0,
            "created_at": TIME, "paused": false, "held": false, "holds": [],
        });
        for (name, value) in fields.as_object().unwrap() {
            instance[name] = value.clone();
        }
        sample(instance)
    }

    #[test]
    fn problems_tell_why_an_instance_sends_nothing() {
        let instance = instance(&json!({
            "connection_status": "close", "reason": "logged_out", "paused": true,
            "holds": [{ "scope": "marketing", "reason": "newer", "channel_code": 0, "until": TIME }],
        }));

        let problems = of_instance(&instance);

        assert_eq!(problems[..2], ["logged out", "paused"]);
        assert!(problems[2].starts_with("restricted (marketing) until 2027-01-15 08:00:00 UTC ("));
    }

    #[test]
    fn payment_problem_is_named_behind_holds_that_pass() {
        let problems = [
            "throttled",
            "temporary",
            "payment_required",
            "payment_required",
        ];

        assert_eq!(
            blocks_among(&problems.map(str::to_owned)),
            ["payment required"]
        );
    }

    #[test]
    fn payment_problem_is_shown_without_an_end() {
        let hold = json!({
            "scope": "account", "reason": "payment_required", "channel_code": 7, "until": TIME,
            "is_open_ended": true,
        });

        let problems = of_instance(&instance(&json!({ "holds": [hold] })));

        assert_eq!(problems, ["payment required (account)"]);
    }

    #[test]
    fn wait_is_shown_in_the_words_of_the_node() {
        let message = problem::cap_unread().to_string();
        let waiting = json!({ "reason": "offline", "message": message, "stalled": false });

        let problems = of_instance(&instance(&json!({ "waiting": waiting })));

        assert_eq!(problems, [message]);
    }
}
