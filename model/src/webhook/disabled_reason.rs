//! Reasons for which a webhook is disabled.

use serde::{Deserialize, Serialize};

/// Why an endpoint gets no events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DisabledReason {
    /// A user disabled the endpoint.
    Requested,
    /// The endpoint answered with status 410.
    Gone,
    /// All deliveries failed for five days.
    Failing,
}

impl DisabledReason {
    /// Value in the API.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Requested => "requested",
            Self::Gone => "gone",
            Self::Failing => "failing",
        }
    }
}
