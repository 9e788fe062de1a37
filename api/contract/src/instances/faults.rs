//! Faults in the delivery of an instance.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::time::ApiTime;
use crate::words::FaultCause;

/// Nothing leaves, nothing comes back, or nearly everything fails.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct DeliveryFault {
    /// Stable code of the cause.
    pub cause: FaultCause,
    /// The cause as a sentence for people.
    pub message: String,
    /// What you can do.
    pub remedy: String,
    /// When the fault began.
    pub since: ApiTime,
}
