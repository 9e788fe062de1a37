//! Reads the clocks of all database servers. Each stamps the conditional writes that it coordinates.

use std::sync::Arc;

use scylla::policies::load_balancing::{NodeIdentifier, SingleTargetLoadBalancingPolicy};
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::join_all;

use super::db::CqlDatabase;

/// Returns a time above the clocks of all servers that respond.
pub(super) async fn latest(db: &CqlDatabase) -> Result<Timestamp, StoreError> {
    let (state, mut reads) = (db.session.get_cluster_state(), Vec::new());
    for server in state
        .get_nodes_info()
        .iter()
        .filter(|one| one.is_connected())
    {
        let target = NodeIdentifier::Node(Arc::clone(server));
        let mut time = db.statements.time.clone();
        let policy = SingleTargetLoadBalancingPolicy::new(target, None);
        time.statement.set_load_balancing_policy(Some(policy));
        reads.push(async move { db.read_first::<(i64,)>(&time, ()).await });
    }
    let millis = join_all(reads).await.into_iter().flatten().flatten().max();
    let silent = || StoreError::io("read the clocks of the database", "no server responds");
    // The servers round down.
    Ok(Timestamp::from_millis(millis.ok_or_else(silent)?.0 + 1))
}
