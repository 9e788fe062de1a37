//! The rules that a sender sets for a batch, or for all new batches of an account.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::audience::AudienceMode;
use super::auto_pause::AutoPause;
use super::hours::SendingHours;
use super::rate::BatchRate;
use crate::time::Timestamp;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct BatchRules {
    pub hours: Option<Arc<SendingHours>>,
    /// Unsent rows expire at this time, even during a pause.
    pub end_at: Option<Timestamp>,
    pub rate: Option<BatchRate>,
    pub auto_pause: AutoPause,
    /// The batch does not start if it has more people than this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_people: Option<u64>,
    pub audience_mode: AudienceMode,
    /// Whether the batch [retries by itself](super::auto_retry).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub retry_declined: bool,
}

impl BatchRules {
    /// Whether rows have to be queued by the zones of their recipients.
    pub fn needs_zones(&self) -> bool {
        self.hours.as_ref().is_some_and(|hours| hours.by_recipient)
    }
}
