//! Reads the table `rows` directly, for what the API does not show.

use anyhow::{Context, Result};
use scylla::client::session::Session;
use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Shard;
use zajil_tests::Cluster;

use crate::released_data::tables::connect;

/// The number of a `zajil_storage::Table`.
const SHARD_OWNERS: i8 = 21;

/// Returns the node that owns the shard of an id, such as that of an account or a campaign.
pub(crate) async fn owner_of(cluster: &Cluster, id: u64) -> Result<u8> {
    let group = ShardGroup::of(Shard::of(id)).number();
    let query = format!(
        "SELECT value FROM rows WHERE tab = {SHARD_OWNERS} AND part = 0x{group:04x} AND \
         sort = textAsBlob('group')"
    );
    let rows = open(cluster).await?.query_unpaged(query, ()).await?;
    let (value,): (Vec<u8>,) = rows.into_rows_result()?.first_row()?;
    let row: ShardRow = zajil_msgpack::from_slice(&value)?;
    let owner = row.owner.context("the shard has no owner")?;
    Ok(owner.node.0.try_into()?)
}

async fn open(cluster: &Cluster) -> Result<Session> {
    let session = Box::pin(connect(cluster.config())).await?;
    session.use_keyspace(cluster.keyspace(), false).await?;
    Ok(session)
}
