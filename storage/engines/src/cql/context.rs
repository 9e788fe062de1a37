//! Contexts for database requests: the connection and other resources of a node, group or shard.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use tokio::runtime::Handle;
use zajil_model::id::Shard;
use zajil_storage::FeedSignals;

use super::db::CqlDatabase;
use super::group::StoredGroup;
use super::lifetime::GroupLifetime;
use super::shared_requests::SharedRequests;
use crate::projection::Budgets;

/// Resources for opening a group.
#[derive(Clone, Debug)]
pub(super) struct OpenContext {
    pub(super) db: Arc<CqlDatabase>,
    pub(super) handle: Handle,
    pub(super) budgets: Budgets,
    /// Highest tick (the time part of a log position) of an item of the change feed that a reader
    /// has asked for. New log records get later positions.
    pub(super) seen_tick: Arc<AtomicU64>,
    pub(super) feed_signals: Arc<FeedSignals>,
    requests: SharedRequests,
}

#[derive(Clone, derive_more::Debug)]
#[debug("GroupContext({group})")]
pub(super) struct GroupContext {
    pub(super) group: StoredGroup,
    pub(super) db: Arc<CqlDatabase>,
    pub(super) handle: Handle,
    pub(super) lifetime: Arc<GroupLifetime>,
    pub(super) requests: SharedRequests,
    pub(super) feed_signals: Arc<FeedSignals>,
}

#[derive(Clone, derive_more::Debug)]
#[debug("ShardContext({shard})")]
pub(super) struct ShardContext {
    pub(super) shard: Shard,
    pub(super) db: Arc<CqlDatabase>,
    pub(super) handle: Handle,
    pub(super) lifetime: Arc<GroupLifetime>,
}

impl OpenContext {
    pub(super) fn new(db: Arc<CqlDatabase>, handle: Handle, budgets: Budgets) -> Self {
        Self {
            requests: SharedRequests::start(Arc::clone(&db), &handle),
            db,
            handle,
            budgets,
            seen_tick: Arc::default(),
            feed_signals: Arc::default(),
        }
    }

    pub(super) fn of(&self, group: StoredGroup, lifetime: Arc<GroupLifetime>) -> GroupContext {
        GroupContext {
            group,
            db: Arc::clone(&self.db),
            handle: self.handle.clone(),
            lifetime,
            requests: self.requests.clone(),
            feed_signals: Arc::clone(&self.feed_signals),
        }
    }
}

impl GroupContext {
    pub(super) fn of(&self, shard: Shard) -> ShardContext {
        ShardContext {
            shard,
            db: Arc::clone(&self.db),
            handle: self.handle.clone(),
            lifetime: Arc::clone(&self.lifetime),
        }
    }
}

impl ShardContext {
    /// Blocks until a read of a projection has its response. If the writer has applied a record
    /// itself, another thread takes over the other tasks of its thread.
    pub(super) fn wait_for<T>(&self, read: impl Future<Output = T>) -> T {
        tokio::task::block_in_place(|| self.handle.block_on(read))
    }
}
