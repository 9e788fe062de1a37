//! Waits for the nodes of an earlier format to stop, and then shuts them out of the cluster.
//!
//! [`zajil_model::cluster::fence`] has the steps, and says why they are safe.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use zajil_cluster::Member;
use zajil_model::cluster::fence::{FenceWatch, Stage, Step};
use zajil_model::cluster::lease::NodeId;
use zajil_model::time::{Clock, Mono};
use zajil_storage::{RowStore, Store, StoreError};
use zajil_tasks::boxed;

pub mod earlier;
#[cfg(test)]
mod tests;

pub use earlier::EarlierNodes;

/// Interval between reads of the leases. The nodes of a cluster read a suspect lease as often.
const READ_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between lines of the log during the wait, so that its last lines always explain it.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// Number of failures in a row after which the database counts as down. Fewer are expected while
/// several nodes write the fence at once, or while a server restarts.
const MAX_FAILURES: u32 = 10;

/// Receives a sentence about what the node waits for.
pub type Report<'a> = &'a (dyn Fn(&str) + Send + Sync);

/// Its methods share what they have seen, so a lease has to expire only once. Their futures may be
/// dropped at any time.
#[derive(Debug)]
pub struct Fence {
    clock: Arc<dyn Clock>,
    watch: FenceWatch,
    failures: u32,
    logged_at: Option<Mono>,
}

impl Fence {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            clock,
            watch: FenceWatch::default(),
            failures: 0,
            logged_at: None,
        }
    }

    /// Waits until [`Self::close`] would have something to write. Only reads.
    ///
    /// # Errors
    /// The store keeps failing.
    #[boxed]
    pub async fn await_stop(
        &mut self,
        rows: &dyn RowStore,
        report: Report<'_>,
    ) -> Result<(), StoreError> {
        while let Some((nodes, Step::Wait(live))) = self.look(rows).await? {
            self.wait(&nodes, &live, report).await;
        }
        Ok(())
    }

    /// Returns an earlier node that is running. A crashed node leaves its lease behind, so this
    /// takes until a lease is renewed, or until all have expired. Only reads.
    ///
    /// # Errors
    /// The store keeps failing.
    #[boxed]
    pub async fn find_running(
        &mut self,
        rows: &dyn RowStore,
    ) -> Result<Option<Member>, StoreError> {
        while let Some((nodes, Step::Wait(_))) = self.look(rows).await? {
            if let Some(node) = self.watch.renewing() {
                return Ok(nodes.members().find(|member| member.node == node).cloned());
            }
            sleep(READ_INTERVAL).await;
        }
        Ok(None)
    }

    /// Returns when no node of an earlier format can ever send again. Takes one read if that was so
    /// before.
    ///
    /// # Errors
    /// The store keeps failing.
    #[boxed]
    pub async fn close(&mut self, store: &dyn Store, report: Report<'_>) -> Result<(), StoreError> {
        while let Some((nodes, step)) = self.look(store).await? {
            // After a conflict, the next look finds what another node has written.
            let written = match step {
                Step::Wait(live) => {
                    self.wait(&nodes, &live, report).await;
                    Ok(())
                }
                Step::Fence(leases) => store.write(nodes.fence(&leases)).await.map(drop),
                Step::Finish => finish(store, &nodes).await,
            };
            if let Err(error) = written {
                self.pause_after(error).await?;
            }
        }
        Ok(())
    }

    /// Returns `None` if the fence is finished.
    async fn look(
        &mut self,
        rows: &dyn RowStore,
    ) -> Result<Option<(EarlierNodes, Step)>, StoreError> {
        let nodes = loop {
            match EarlierNodes::read(rows).await {
                Ok(nodes) => break nodes,
                Err(error) => {
                    // The earlier nodes may have been unable to renew their leases.
                    self.watch = FenceWatch::default();
                    self.pause_after(error).await?;
                }
            }
        };
        Ok(nodes.map(|nodes| {
            let (has_begun, now) = (nodes.stage == Some(Stage::Begun), self.clock.mono());
            let step = self.watch.next_step(has_begun, &nodes.leases(), now);
            if matches!(step, Step::Wait(_)) {
                self.failures = 0;
            }
            (nodes, step)
        }))
    }

    async fn wait(&mut self, nodes: &EarlierNodes, live: &[NodeId], report: Report<'_>) {
        let live = name_nodes(nodes.members().filter(|one| live.contains(&one.node)));
        let sentence = format!(
            "waiting for the nodes of an earlier version to stop: {live}. This version cannot run \
             beside them. Stop them all, and this node continues by itself"
        );
        let now = self.clock.mono();
        if self
            .logged_at
            .is_none_or(|at| now.since(at) >= LOG_INTERVAL)
        {
            self.logged_at = Some(now);
            tracing::warn!("{sentence}");
        }
        report(&sentence);
        sleep(READ_INTERVAL).await;
    }

    async fn pause_after(&mut self, error: StoreError) -> Result<(), StoreError> {
        self.failures += 1;
        if self.failures >= MAX_FAILURES || matches!(error, StoreError::Corrupt { .. }) {
            return Err(error);
        }
        tracing::warn!(%error, "cannot check for nodes of an earlier version; retrying");
        sleep(READ_INTERVAL).await;
        Ok(())
    }
}

/// Names nodes for an operator, who finds their machines by the addresses.
pub fn name_nodes<'a>(members: impl Iterator<Item = &'a Member>) -> String {
    let name = |member: &Member| format!("node {} (link {})", member.node.0, member.link);
    Vec::from_iter(members.map(name)).join(", ")
}

async fn finish(store: &dyn Store, nodes: &EarlierNodes) -> Result<(), StoreError> {
    store.raise_format().await?;
    store.write(vec![earlier::finished()]).await?;
    if nodes.members().next().is_some() {
        tracing::info!("the keyspace has the new format: earlier versions can no longer use it");
    }
    Ok(())
}
