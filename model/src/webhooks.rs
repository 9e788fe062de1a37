//! Webhook endpoints of accounts: which events each endpoint receives, and when they are sent.
//!
//! An endpoint reads the change feed of its account and selects events by [`Selection`]. Its
//! [`DeliveryQueue`] decides when each event is sent, and at which position in the feed to continue
//! after a restart.

mod chats;
mod concurrency;
mod delivery;
mod delivery_queue;
mod disabled_reason;
mod event_kind;
mod feed_part;
mod feed_window;
mod format;
mod gap;
mod health;
mod parking;
mod retry_policy;
mod retry_queue;
mod selection;

pub use concurrency::{DEFAULT_MAX_IN_FLIGHT, MIN_IN_FLIGHT};
pub use delivery::{Delivery, DeliveryId, DeliveryOutcome, ReceiverResponse};
pub use delivery_queue::{
    DeliveryLimits, DeliveryProgress, DeliveryQueue, MAX_EVENTS_PER_POST, MAX_RETRIES,
};
pub use disabled_reason::DisabledReason;
pub use event_kind::EventKind;
pub use feed_part::{FeedItem, FeedPart, FeedPosition};
pub use feed_window::{MAX_NEW_EVENTS, MAX_PAGE, QueuedEvent};
pub use format::WebhookFormat;
pub use gap::Gap;
pub use health::{
    DISABLED_AFTER, EndpointHealth, MAX_PROBE_WAIT, MAX_RETRY_AFTER, MIN_PROBE_WAIT, OUTAGE_AFTER,
};
pub use parking::{BlockKey, ParkedBlock, Parking, RECALLED_BLOCKS, Recall};
pub use retry_policy::{KEPT_FOR, Retry};
pub use selection::{Selection, StatusEvents};
