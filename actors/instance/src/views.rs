//! What an instance reports about itself: its state, its figures, and why a message waits.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::fault::Fault;
use zajil_model::instance::first_contacts::FirstContactUsage;
use zajil_model::instance::hold::Hold;
use zajil_model::instance::pace::CapUsage;
use zajil_model::instance::wait::WaitStatus;
use zajil_model::instance::{Ban, SessionState};
use zajil_model::message::refusal::ChannelError;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_transport::Quality;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct InstanceView {
    pub session: SessionState,
    /// Start of the current session state.
    pub since: Timestamp,
    pub restricted_until: Option<Timestamp>,
    #[serde(default)]
    pub holds: Vec<Hold>,
    #[serde(default)]
    pub faults: Vec<Fault>,
    /// The end of marketing's wait for repeated callbacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats_until: Option<Timestamp>,
    #[serde(default)]
    pub quality: Quality,
    /// `None` until the channel reports it.
    pub phone: Option<Phone>,
    /// Unsettled messages by lane: high, normal, bulk.
    pub depth: [u64; 3],
    pub in_flight: u32,
    /// Messages per second that pacing allows now. Throttling lowers it.
    pub rate: f64,
    /// What keeps the instance from sending any message.
    #[serde(default)]
    pub waiting: Option<WaitStatus>,
    /// The channel's latest words for the error codes of `holds`.
    #[serde(default)]
    pub errors: Vec<ChannelError>,
    #[serde(default)]
    pub first_contacts: Option<FirstContactUsage>,
    #[serde(default)]
    pub device: Option<DeviceView>,
}

/// What WhatsApp has said about the session of a linked device.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DeviceView {
    /// Why the session is closed, or a warning about an open one.
    pub detail: Option<String>,
    pub ban: Option<Box<Ban>>,
    #[serde(default)]
    pub first_sync: Option<zajil_model::instance::pairing::FirstSync>,
}

/// Figures of an instance for the metrics.
#[derive(Clone, Debug)]
pub struct InstanceFigures {
    pub account: AccountId,
    pub instance: InstanceId,
    pub name: String,
    /// Session state. If no actor runs, this is the last known state.
    pub session: SessionState,
    /// Whether the actor was stopped because the instance had nothing to do for a while.
    pub is_asleep: bool,
    /// Messages per second that pacing allows.
    pub rate: f64,
    pub in_flight: u32,
    /// Number of unsettled messages.
    pub depth: u64,
    /// Waiting time of the oldest message that is due, not counting batches that were not started.
    /// Only set for the instances whose messages have waited longest.
    pub oldest_age: Option<Duration>,
    /// Acked messages since the node started.
    pub sent: u64,
    /// Messages that failed, expired or settled as unknown since the node started.
    pub failed: u64,
    /// `None` for an instance without a daily cap.
    pub daily_cap: Option<CapUsage>,
    /// Paused by its account, or suspended by the operator.
    pub is_paused: bool,
    /// The labels of all that keeps messages back, or loses callbacks.
    pub troubles: Vec<&'static str>,
}

impl InstanceFigures {
    /// Returns `asleep`, or the label of the session state.
    pub const fn state(&self) -> &'static str {
        if self.is_asleep {
            "asleep"
        } else {
            self.session.label()
        }
    }
}
