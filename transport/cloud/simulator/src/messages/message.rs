//! Accepted messages and their statuses.

use std::sync::atomic::AtomicBool;

use tokio_util::sync::CancellationToken;
use zajil_model::time::Timestamp;

use super::person::Person;
use crate::script::ReportedCost;

#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) wamid: Box<str>,
    /// Index of the phone number that sent the message.
    pub(crate) number: u32,
    pub(crate) person: Person,
    /// `biz_opaque_callback_data` of the request.
    pub(crate) callback: Option<Box<str>>,
    /// Price category, such as `marketing`.
    pub(crate) category: &'static str,
    pub(crate) shows_pricing: bool,
    pub(crate) cost: Option<ReportedCost>,
    pub(crate) steps: Box<[Step]>,
    /// Cancelled when the receiver accepts a callback about the message. Only set if the response
    /// has to wait for the callback.
    pub(crate) reported: Option<CancellationToken>,
}

#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) status: Status,
    pub(crate) at: Timestamp,
    /// Error code, if the status is `failed`.
    pub(crate) code: u32,
    /// Whether the receiver accepted the callback.
    pub(crate) reported: AtomicBool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Sent,
    Delivered,
    Read,
    Failed,
}

impl Status {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Sent => "sent",
            Self::Delivered => "delivered",
            Self::Read => "read",
            Self::Failed => "failed",
        }
    }
}
