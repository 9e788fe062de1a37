//! Reads all data of a CQL store for an export.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::task::JoinSet;
use zajil_model::cluster::shard_group::GROUP_SHARDS;
use zajil_model::id::Shard;
use zajil_storage::transfer::unfinished_row_key;
use zajil_storage::{Result, Row, RowStore as _, StoreError, idempotency};

use super::db::CqlDatabase;
use super::{CqlInner, CqlStore, datacenter, dated, intents, read_view, row_table};
use crate::transfer::{ExportPart, ExportSource, RowSource};

/// Maximum number of shards that are read at the same time.
const MAX_CONCURRENT_READS: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyspaceContents {
    Empty,
    /// An import did not finish.
    PartialImport,
    Data,
}

impl CqlStore {
    /// Returns the contents of the keyspace for an export. All nodes must be stopped. Interrupted
    /// writes are completed first.
    ///
    /// # Errors
    /// The database does not respond.
    pub async fn source(&self) -> Result<ExportSource> {
        let shared = Arc::clone(&self.shared);
        self.run(async move { source(&shared).await }).await
    }

    /// Returns whether the keyspace contains data.
    ///
    /// # Errors
    /// The database does not respond.
    pub async fn contents(&self) -> Result<KeyspaceContents> {
        if self.row(&unfinished_row_key()).await?.is_some() {
            return Ok(KeyspaceContents::PartialImport);
        }
        let db = Arc::clone(&self.shared.db);
        self.run(async move {
            let mut contents = KeyspaceContents::Empty;
            let visit = |row: Row| {
                if row.key == datacenter::row_key() {
                    return ControlFlow::Continue(());
                }
                contents = KeyspaceContents::Data;
                ControlFlow::Break(Ok(()))
            };
            row_table::each_row(&db, visit).await?;
            Ok(contents)
        })
        .await
    }
}

async fn source(shared: &Arc<CqlInner>) -> Result<ExportSource> {
    intents::finish_all(&shared.db).await?;
    let mut reading = JoinSet::new();
    let mut projections = Vec::new();
    // Shards that are read together are of different groups, because reads of one head compete.
    let mut shards = Vec::from_iter(Shard::all());
    shards.sort_by_key(|shard| shard.number() % GROUP_SHARDS);
    for shard in shards {
        if reading.len() >= MAX_CONCURRENT_READS
            && let Some(read) = reading.join_next().await
        {
            projections.push(read.unwrap_or(Err(StoreError::Closed))?);
        }
        let shared = Arc::clone(shared);
        reading.spawn(async move { Ok((shard, read_view::read_final(&shared, shard).await?)) });
    }
    while let Some(read) = reading.join_next().await {
        projections.push(read.unwrap_or(Err(StoreError::Closed))?);
    }
    let (mut parts, mut ceilings) = (Vec::new(), BTreeMap::new());
    for (shard, read) in projections {
        if let Some((projection, ids)) = read {
            let part: Arc<dyn ExportPart> = Arc::new(projection);
            parts.push(part);
            ceilings.insert(shard, ids);
        }
    }
    Ok(ExportSource {
        kind: "cql",
        parts,
        rows: Arc::new(CqlRows {
            db: Arc::clone(&shared.db),
            handle: shared.open_context.handle.clone(),
        }),
        ceilings,
    })
}

#[derive(Debug)]
struct CqlRows {
    db: Arc<CqlDatabase>,
    handle: Handle,
}

impl RowSource for CqlRows {
    fn each(&self, visit: &mut dyn FnMut(Row) -> Result<()>) -> Result<()> {
        let today = self.db.clock.now().day();
        let mut take = |Row { key, value }: Row| {
            if dated::is_of_list(&key) {
                return Ok(());
            }
            if idempotency::is_owner_row(&key) {
                // A CQL database deletes this row automatically. Other stores find expired rows in
                // lists by day, so add the row to the list of today.
                let key = idempotency::day_entry(today, &key.partition);
                let value = Vec::new();
                visit(Row { key, value })?;
            }
            visit(Row { key, value })
        };
        let each = |row| match take(row) {
            Ok(()) => ControlFlow::Continue(()),
            failed => ControlFlow::Break(failed),
        };
        self.handle.block_on(row_table::each_row(&self.db, each))
    }
}
