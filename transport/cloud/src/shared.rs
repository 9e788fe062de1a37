//! State of the Cloud API client that all instances of the process share.

use std::sync::Arc;

use tokio_util::task::TaskTracker;
use zajil_egress::Egress;
use zajil_model::time::Clock;
use zajil_transport::metrics::TransportMetrics;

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
    pub(crate) tasks: TaskTracker,
    pub(crate) metrics: TransportMetrics,
    pub(crate) holds: AccountHolds,
    pub(crate) numbers: Numbers,
    pub(crate) outage: Outage,
    pub(crate) unread: UnreadNames,
    /// Limits the concurrent requests of all instances together.
    pub(crate) slots: Slots,
}
