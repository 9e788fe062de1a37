//! Diagnosis from Meta's `health_status`: whether the number, its business and the app may send.

use std::ops::Range;

use serde::Deserialize;
use zajil_model::instance::hold::review;
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::problem;
use zajil_transport::Check;

use super::diagnosis::{bad, good};
use super::get;
use crate::fields::Access;
use crate::graph::{Graph, MAX_ANSWER};
use crate::json::{Items, Scalar, meta_objects};

const CHECK: &str = "health";

/// Codes of errors about calls. Meta lists them for every number that takes no calls over SIP.
const CALLING: Range<u32> = 138_000..139_000;

/// The account has no valid payment method, which stops only templates.
const NO_PAYMENT: u32 = 141_006;

/// The failure of a message under that problem.
const UNPAID: Failure = Failure {
    reason: Reason::PaymentRequired,
    code: 131_042,
};

meta_objects! {
    pub(super) struct Health<'a> {
        can_send_message: Scalar<'a>,
        entities: Items<Entity<'a>>,
    }

    struct Entity<'a> {
        entity_type: Scalar<'a>,
        can_send_message: Scalar<'a>,
        errors: Items<Problem<'a>>,
        additional_info: Items<Scalar<'a>>,
    }

    struct Problem<'a> {
        error_code: Scalar<'a>,
        error_description: Scalar<'a>,
        possible_solution: Scalar<'a>,
    }
}

/// From best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Status {
    Available,
    Limited,
    Unknown,
    Blocked,
}

#[derive(Debug, Deserialize)]
struct Answer<'a> {
    #[serde(borrow)]
    health_status: Health<'a>,
}

pub(super) async fn read(graph: &Graph, access: &Access) -> Option<review::Health> {
    let path = format!("{}?fields=health_status", access.number);
    let body = get(graph, access, &path, MAX_ANSWER).await.ok()?;
    let answer: Answer<'_> = serde_json::from_slice(&body).ok()?;
    answer.health_status.status()
}

impl Health<'_> {
    pub(super) fn checks(&self) -> Vec<Check> {
        let mut checks: Vec<Check> = self.entities.items().flat_map(Entity::checks).collect();
        if checks.is_empty() {
            checks.push(good(CHECK, problem::account_healthy()));
        }
        checks
    }

    /// Returns the worst status of the number, its account, business and app. Meta's own summary
    /// can be `BLOCKED` only because of calls, so it counts only if no entity has a status.
    fn status(&self) -> Option<review::Health> {
        let entities = self
            .entities
            .items()
            .filter_map(|own| own.can_send_message.get());
        let worst = entities.map(Status::of).max();
        Some(
            match worst.or(self.can_send_message.get().map(Status::of))? {
                Status::Available => review::Health::Available,
                Status::Limited => review::Health::Limited,
                Status::Unknown => return None,
                Status::Blocked => review::Health::Blocked(self.block()),
            },
        )
    }

    /// Returns why sending is blocked. Any other cause stops more than a payment problem does.
    fn block(&self) -> Failure {
        let entities = self.entities.items();
        let errors = entities
            .filter(|entity| Status::of(entity.can_send_message.text()) == Status::Blocked)
            .flat_map(|entity| entity.errors.items())
            .filter(|error| !error.is_about_calls());
        let codes = errors.filter_map(|error| error.error_code.number::<u32>());
        match codes.min_by_key(|code| *code == NO_PAYMENT) {
            Some(NO_PAYMENT) => UNPAID,
            code => Failure {
                reason: Reason::Restricted,
                code: code.unwrap_or(0),
            },
        }
    }
}

impl Entity<'_> {
    /// A limit does not fail a check, because the number can send.
    fn checks(&self) -> Vec<Check> {
        let ok = match Status::of(self.can_send_message.text()) {
            Status::Available => return Vec::new(),
            Status::Limited => true,
            Status::Unknown | Status::Blocked => false,
        };
        let check = |reason: &str, remedy| {
            let finding = if ok {
                problem::sending_limited(reason)
            } else {
                problem::sending_blocked(reason)
            };
            Check {
                ok,
                ..bad(CHECK, finding, remedy)
            }
        };
        let problems = self.errors.items().filter(|error| !error.is_about_calls());
        let problems = problems.map(|error| {
            let solution = error
                .possible_solution
                .get()
                .filter(|text| !text.is_empty());
            check(
                error.error_description.text(),
                solution.map(problem::quoted),
            )
        });
        // Meta gives these notes neither a code nor a solution.
        let infos = self.additional_info.items().map(|info| {
            let is_about_name = info.text().contains("display name");
            check(
                info.text(),
                is_about_name.then(problem::get_display_name_approved),
            )
        });
        let mut checks: Vec<Check> = problems.chain(infos).collect();
        if checks.is_empty() && self.can_send_message.get().is_some() {
            let reason = format!("it names no reason, only {}.", self.entity_type.text());
            checks.push(check(&reason, Some(problem::look_for_notice())));
        }
        checks
    }
}

impl Status {
    fn of(can_send_message: &str) -> Self {
        match can_send_message {
            "AVAILABLE" => Self::Available,
            "LIMITED" => Self::Limited,
            "BLOCKED" => Self::Blocked,
            _ => Self::Unknown,
        }
    }
}

impl Problem<'_> {
    fn is_about_calls(&self) -> bool {
        let code = self.error_code.number::<u32>();
        code.is_some_and(|code| CALLING.contains(&code))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_errors_of_blocked_entities_name_the_block() {
        let block = |number: &str| {
            let entity = |state: &str, codes: [u32; 2]| {
                let errors = codes.map(|code| json!({ "error_code": code }));
                json!({ "can_send_message": state, "errors": errors })
            };
            let entities = [
                entity("BLOCKED", [138_024, NO_PAYMENT]),
                entity(number, [138_025, 141_000]),
            ];
            let text = json!({ "entities": entities }).to_string();
            let health: Health<'_> = serde_json::from_str(&text).unwrap();
            health.block()
        };

        assert_eq!(block("LIMITED"), UNPAID);
        assert_eq!(block("BLOCKED").code, 141_000);
    }
}
