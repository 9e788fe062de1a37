//! Diagnosis from Meta's `health_status`: whether the number, its business and the app may send.

use std::ops::Range;

use serde::Deserialize;
use zajil_transport::Check;

use super::diagnosis::{bad, good};
use crate::json::{Items, Scalar};

const CHECK: &str = "health";

/// Codes of errors about calls. Meta lists them for every number that takes no calls over SIP.
const CALLING: Range<u32> = 138_000..139_000;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Health<'a> {
    #[serde(borrow)]
    entities: Items<Entity<'a>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Entity<'a> {
    #[serde(borrow)]
    entity_type: Scalar<'a>,
    #[serde(borrow)]
    can_send_message: Scalar<'a>,
    #[serde(borrow)]
    errors: Items<Problem<'a>>,
    #[serde(borrow)]
    additional_info: Items<Scalar<'a>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Problem<'a> {
    #[serde(borrow)]
    error_code: Scalar<'a>,
    #[serde(borrow)]
    error_description: Scalar<'a>,
    #[serde(borrow)]
    possible_solution: Scalar<'a>,
}

impl Health<'_> {
    pub(super) fn checks(&self) -> Vec<Check> {
        let mut checks: Vec<Check> = self.entities.items().flat_map(Entity::checks).collect();
        if checks.is_empty() {
            let message = "Meta reports no problem with the account or its payment.";
            checks.push(good(CHECK, message));
        }
        checks
    }
}

impl Entity<'_> {
    /// A limit does not fail a check, because the number can send.
    fn checks(&self) -> Vec<Check> {
        let (ok, verb) = match self.can_send_message.text() {
            "AVAILABLE" => return Vec::new(),
            "LIMITED" => (true, "limits"),
            _ => (false, "blocks"),
        };
        let check = |reason: &str, remedy: &str| Check {
            ok,
            ..bad(CHECK, format!("Meta {verb} sending: {reason}"), remedy)
        };
        let problems = self.errors.items().filter(|error| !error.is_about_calls());
        let problems = problems.map(|error| {
            check(
                error.error_description.text(),
                error.possible_solution.text(),
            )
        });
        let infos = self
            .additional_info
            .items()
            .map(|info| check(info.text(), ""));
        let mut checks: Vec<Check> = problems.chain(infos).collect();
        if checks.is_empty() && self.can_send_message.get().is_some() {
            let reason = format!("it names no reason, only {}.", self.entity_type.text());
            checks.push(check(&reason, "Look for a notice in WhatsApp Manager."));
        }
        checks
    }
}

impl Problem<'_> {
    fn is_about_calls(&self) -> bool {
        let code = self.error_code.number::<u32>();
        code.is_some_and(|code| CALLING.contains(&code))
    }
}
