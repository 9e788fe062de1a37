//! Webhook delivery: one attempt to send an event to an endpoint, and its outcome.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// An attempt to send an event. The caller must always end it with [`DeliveryQueue::finish`].
/// Otherwise, later events of the same chat are never sent.
///
/// [`DeliveryQueue::finish`]: super::DeliveryQueue::finish
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery<E> {
    pub id: DeliveryId,
    pub event: E,
}

/// Identifies a delivery until it is finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DeliveryId(pub(super) Source);

impl DeliveryId {
    /// Returns whether the event comes from the feed. If so, this is the first attempt to send it,
    /// unless the node was restarted.
    pub const fn is_new(self) -> bool {
        matches!(self.0, Source::Feed(_))
    }
}

/// Location of an event in the queue: the list that contains it (new events of the feed, or
/// retries), and its number in that list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Source {
    Feed(u64),
    Retry(u64),
}

/// Response of the receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReceiverResponse {
    /// Status 2xx.
    Delivered,
    /// Another status, or no response at all.
    Failed {
        /// Value of the header `Retry-After`, for status 429 and 503 only.
        retry_after: Option<Duration>,
    },
    /// Status 410: the endpoint no longer exists.
    Gone,
}

/// Consequence of a [`ReceiverResponse`] for the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeliveryOutcome {
    Delivered,
    /// The event is sent again, probably at this time.
    RetryAt(Timestamp),
    /// The event failed too often while others succeeded. It is not sent again.
    GivenUp,
    /// The endpoint must be disabled. The event is kept, because the endpoint may be enabled again.
    Gone,
}
