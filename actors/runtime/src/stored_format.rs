//! Finds out whether all nodes read the newest stored format.
//!
//! Whatever a node of an earlier format would misread waits for [`NodeContext::is_upgraded`]. That
//! is the only way to ask, because asking the running nodes would overlook a frozen one.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use zajil_model::lease::NodeState;
use zajil_model::time::{Clock, Mono};
use zajil_storage::Table;
use zajil_tasks::Tasks;

use super::EngineError;
use super::context::NodeContext;
use super::read_cache::{Lifetime, ReadCache};
use super::shard_router::owner_request;
use crate::rows::{Kept, Personal, TypedTable, read_all};

/// Number of the newest stored format that this version reads.
const NEWEST_FORMAT: u32 = 7;

/// A node that needs longer is asked again at the next check.
const TIMEOUT: Duration = Duration::from_millis(500);

/// An older node that has crashed or is frozen joins again by itself. After this time, it is taken
/// to be removed.
const ABSENT_FOR_GOOD: Duration = Duration::from_secs(3_600);

/// Says that [`UpgradeCheck`] has passed, so that a node which fails later does not delay it again.
pub const UPGRADED: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the upgrade from 0.6",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("format_7");

owner_request!(
    /// Asks a node for the newest stored format that it reads.
    pub struct GetStoredFormat {}

    #[number(113)]
    #[retry(Always)]
    async fn execute(self, _node: &NodeContext) -> u32 {
        NEWEST_FORMAT
    }
);

/// The state behind [`NodeContext::is_upgraded`].
#[derive(Debug)]
pub(crate) struct UpgradeCheck {
    has_passed: ReadCache<(), bool>,
    /// When this node has first found that only nodes without a lease may still be older.
    awaits_absent_since: OnceLock<Mono>,
}

impl UpgradeCheck {
    pub(crate) fn new(clock: &Arc<dyn Clock>, tasks: &Tasks) -> Self {
        Self {
            has_passed: ReadCache::new(1, Lifetime::SETTINGS, clock, tasks),
            awaits_absent_since: OnceLock::new(),
        }
    }
}

impl NodeContext {
    /// Whether the nodes of earlier formats have left for good. A node that does not respond may be
    /// one of them. Once the result is `true`, it stays so, because a cluster cannot go back.
    pub async fn is_upgraded(self: &Arc<Self>) -> bool {
        let check = || {
            let node = Arc::clone(self);
            async move { Ok(check(&node).await == Ok(true)) }
        };
        let has_passed = &self.upgrade.has_passed;
        has_passed.peek(&()) == Some(true) || has_passed.get(&(), check).await == Ok(true)
    }
}

async fn check(node: &NodeContext) -> Result<bool, EngineError> {
    let mark = UPGRADED.row((), ());
    if node.ownership.is_alone() || mark.get(&*node.store).await?.is_some() {
        return Ok(true);
    }
    if !live_nodes_read_newest(node).await? {
        return Ok(false);
    }
    let (leases, now) = (node.lease_rows().await?, node.clock.mono());
    if leases.values().any(|lease| lease.state == NodeState::Dead)
        && now.since(*node.upgrade.awaits_absent_since.get_or_init(|| now)) < ABSENT_FOR_GOOD
    {
        return Ok(false);
    }
    mark.set(&*node.store, &()).await?;
    Ok(true)
}

async fn live_nodes_read_newest(node: &NodeContext) -> Result<bool, EngineError> {
    let mut calls = Vec::new();
    for other in node.other_live_nodes().await? {
        calls.push(
            node.shard_router
                .call_node(other, &GetStoredFormat {}, TIMEOUT),
        );
    }
    let formats = read_all(calls).await?;
    Ok(formats.into_iter().all(|format| format >= NEWEST_FORMAT))
}
