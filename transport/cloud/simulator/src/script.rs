//! JSON script of the Graph API simulator: limits, delays of statuses, and faults.
//!
//! All fields are optional. Unknown fields and invalid values are errors: otherwise a test with a
//! misspelled fault would pass without that fault.
//!
//! In JSON, the names of faults are in snake case. For example:
//!
//! ```text
//! {"limits": {"per_second": 20, "window": false}, "statuses": {"read_share": 0.5}}
//! {"faults": [{"fault": "statuses_reversed", "probability": 0.1}]}
//! {"faults": [{"fault": {"answer_slow": {"min_ms": 5000, "max_ms": 9000}}, "first_attempts": 1}]}
//! {"faults": [{"fault": {"error": {"code": 131000, "retry_after_s": 5}}, "every": 100}]}
//! {"outage": "messages"}
//! {"cost": {"amount": 0.02, "currency": "USD"}}
//! ```

use std::time::Duration;

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GraphScript {
    pub limits: Limits,
    pub statuses: StatusTimes,
    /// All rules that match a send apply to it. Of several errors, the first in the list counts.
    pub faults: Vec<Rule>,
    /// Requests that a gateway answers with 502, before they reach Meta. They are not in the
    /// ledger.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<Outage>,
    /// What `delivered` and `read` report in `pricing.cost`, for every message that is sent under
    /// this script. Meta reports an amount only for a template with a maximum price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cost: Option<ReportedCost>,
    /// Whether the ledger has the body of each request.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub record_bodies: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outage {
    /// Every route.
    All,
    /// Only `POST /{phone}/messages`.
    Messages,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportedCost {
    /// In whole units of the currency, such as dollars.
    pub amount: f64,
    pub currency: String,
}

/// Limits that Meta enforces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// Maximum number of messages per second and phone number; error 130429 above it. From
    /// 1,000 on, the numbers report the throughput level `HIGH`.
    pub per_second: u32,
    /// Once a number has sent `pair_burst` messages to a person, it may send one more after each
    /// interval of this length.
    pub pair_interval_ms: u32,
    /// Number of messages that a number may send to one person at once, before `pair_interval_ms`
    /// applies; error 131056 above it.
    pub pair_burst: u32,
    /// Whether free-form messages need an inbound message in the last 24 hours (error 131047).
    pub window: bool,
    /// Maximum number of people that all numbers together may write to in 24 hours, outside of open
    /// windows (error 131048; Meta does not document its code). Failed messages do not count.
    pub people_a_day: Option<u32>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            per_second: 80,
            pair_interval_ms: 6_000,
            pair_burst: 45,
            window: true,
            people_a_day: None,
        }
    }
}

/// Times between the statuses of a message.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StatusTimes {
    /// Counted from the acceptance of the message.
    pub sent: Wait,
    /// Counted from `sent`.
    pub delivered: Wait,
    /// Counted from `delivered`.
    pub read: Wait,
    /// Share of messages that get the status `read`.
    pub read_share: f64,
}

impl Default for StatusTimes {
    fn default() -> Self {
        Self {
            sent: Wait::between(20, 100),
            delivered: Wait::between(50, 300),
            read: Wait::between(500, 1_500),
            read_share: 1.0,
        }
    }
}

/// Range of a random time, uniformly distributed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Wait {
    pub min_ms: u32,
    pub max_ms: u32,
}

impl Wait {
    pub const fn between(min_ms: u32, max_ms: u32) -> Self {
        Self { min_ms, max_ms }
    }

    /// Returns the time for `draw`, which is 64 random bits.
    pub(crate) fn at(self, draw: u64) -> Duration {
        let span = u64::from(self.max_ms.saturating_sub(self.min_ms)) * 1_000 + 1;
        Duration::from_micros(u64::from(self.min_ms) * 1_000 + draw % span)
    }
}

/// A fault and its conditions. At least one condition is needed, and all given conditions must
/// match.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    pub fault: Fault,
    /// Matches this share of the sends, from 0 to 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub probability: Option<f64>,
    /// Matches each n-th send of a phone number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<u32>,
    /// Matches if the recipient's number or user id ends with one of these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recipients: Vec<String>,
    /// Matches the first attempts to send a message, up to this number. Requests with the same
    /// `biz_opaque_callback_data` are attempts to send the same message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_attempts: Option<u32>,
}

/// Simulated problem with a request to send a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Fault {
    /// The message is accepted, and the connection closes without a response.
    AnswerLost,
    /// The message is accepted, and the response is late.
    AnswerSlow(Wait),
    /// The message is refused.
    Error {
        /// Error code in the response.
        code: u32,
        /// HTTP status. Default: the one that Meta uses for the code.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        status: Option<u16>,
        /// Value of the header `Retry-After`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        retry_after_s: Option<u32>,
    },
    /// The response waits until the callback with `sent` was accepted.
    StatusFirst,
    /// Each status arrives twice.
    StatusesDoubled,
    /// The statuses arrive in reverse order.
    StatusesReversed,
    /// `read` arrives without `delivered`.
    ReadWithoutDelivered,
    /// `failed` arrives instead of `sent`, and the recipient gets nothing.
    Failed {
        /// Error code in the status.
        code: u32,
    },
    /// `failed` arrives after `delivered`.
    FailedAfterDelivered {
        /// Error code in the status.
        code: u32,
    },
    /// The response says `held_for_quality_assessment`. Then the message fails with 132015.
    HeldThenDropped,
    /// Response and statuses contain the user id of the recipient, but not the phone number.
    NumberHidden,
    /// The recipient gets the message, but no status arrives.
    StatusesLost,
}

/// Error in a script.
#[derive(Debug, thiserror::Error)]
pub enum ScriptError {
    /// Invalid JSON, an unknown field, or a value of the wrong type.
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    /// A value out of range.
    #[error("{0}")]
    Value(&'static str),
}

impl GraphScript {
    /// Parses a script from JSON.
    ///
    /// # Errors
    /// A field is unknown or has an invalid value.
    pub fn parse(json: &str) -> Result<Self, ScriptError> {
        let script: Self = serde_json::from_str(json)?;
        script.limits.check()?;
        script.statuses.check()?;
        check_rules(&script.faults)?;
        Ok(script)
    }
}

impl Limits {
    pub(crate) const fn check(self) -> Result<(), ScriptError> {
        if self.per_second == 0 || self.pair_burst == 0 {
            return Err(ScriptError::Value(
                "per_second and pair_burst must be at least 1",
            ));
        }
        Ok(())
    }
}

impl StatusTimes {
    fn check(&self) -> Result<(), ScriptError> {
        share("read_share must be from 0 to 1", self.read_share)?;
        [self.sent, self.delivered, self.read]
            .into_iter()
            .try_for_each(Wait::check)
    }
}

impl Wait {
    const fn check(self) -> Result<(), ScriptError> {
        if self.min_ms > self.max_ms {
            return Err(ScriptError::Value("min_ms must not be greater than max_ms"));
        }
        Ok(())
    }
}

/// Checks the conditions and values of fault rules.
pub(crate) fn check_rules(rules: &[Rule]) -> Result<(), ScriptError> {
    rules.iter().try_for_each(|rule| {
        let conditions = rule.probability.is_some()
            || rule.every.is_some()
            || rule.first_attempts.is_some()
            || !rule.recipients.is_empty();
        if !conditions {
            return Err(ScriptError::Value(
                "a fault needs one of probability, every, recipients and first_attempts",
            ));
        }
        if rule.every == Some(0) {
            return Err(ScriptError::Value("every must be at least 1"));
        }
        match rule.fault {
            Fault::AnswerSlow(wait) => wait.check()?,
            Fault::Error {
                status: Some(status),
                ..
            } if !(400..=599).contains(&status) => {
                return Err(ScriptError::Value("status must be from 400 to 599"));
            }
            _ => {}
        }
        share(
            "probability must be from 0 to 1",
            rule.probability.unwrap_or(1.0),
        )
    })
}

fn share(fault: &'static str, share: f64) -> Result<(), ScriptError> {
    if (0.0..=1.0).contains(&share) {
        Ok(())
    } else {
        Err(ScriptError::Value(fault))
    }
}
