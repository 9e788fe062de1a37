//! Webhook endpoints of accounts: which events each endpoint receives, and when they are sent.
//!
//! An endpoint reads the change feed of its account and selects events by [`Selection`]. Its
//! [`DeliveryQueue`] decides when each event is sent, and at which position in the feed to continue
//! after a restart.

mod delivery;
mod delivery_queue;
mod disabled_reason;
mod event_kind;
mod feed_window;
mod health;
mod retry;
mod selection;

pub use delivery::{Delivery, DeliveryId, DeliveryOutcome, ReceiverResponse};
pub use delivery_queue::{DeliveryProgress, DeliveryQueue, MAX_RETRIES, RESEND_LIMIT};
pub use disabled_reason::DisabledReason;
pub use event_kind::EventKind;
pub use feed_window::{MAX_NEW_EVENTS, PAGE_SIZE, QueuedEvent};
pub use health::{
    DISABLED_AFTER, EndpointHealth, MAX_IN_FLIGHT, MAX_PROBE_WAIT, MAX_RETRY_AFTER, MIN_IN_FLIGHT,
    MIN_PROBE_WAIT, OUTAGE_AFTER,
};
pub use retry::{MAX_FAILURES, MAX_FAILURES_IF_FULL, Retry, retry_wait};
pub use selection::{Selection, StatusEvents};
