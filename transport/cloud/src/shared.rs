//! State of the Cloud API client that all instances of the process share.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use zajil_egress::Egress;
use zajil_model::time::Clock;
use zajil_tasks::Tasks;
use zajil_transport::metrics::TransportMetrics;
use zajil_transport::polling::PollingThreads;

use crate::accounts::AccountHolds;
use crate::graph::Graph;
use crate::metrics::UnreadNames;
use crate::numbers::Numbers;
use crate::outage::Outage;
use crate::slots::Slots;
use crate::versions::VersionEnd;

#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) graph: Graph,
    /// Day on which Meta ends the version that `graph` uses, if it is known.
    pub(crate) version_end: Option<VersionEnd>,
    /// HTTP client for files whose address is outside of the Graph API.
    pub(crate) egress: Egress,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) tasks: Tasks,
    /// The threads on which messages are sent.
    pub(crate) polling: PollingThreads,
    /// Number of the messages that were given to these threads. It spreads them evenly.
    pub(crate) polled_messages: AtomicUsize,
    pub(crate) metrics: TransportMetrics,
    pub(crate) holds: AccountHolds,
    pub(crate) numbers: Numbers,
    pub(crate) outage: Outage,
    pub(crate) unread: UnreadNames,
    /// Limits the concurrent requests of all instances together.
    pub(crate) slots: Slots,
}
