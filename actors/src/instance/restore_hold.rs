//! Hold on sending after a restore or import.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use zajil_cluster::ShardLocation;
use zajil_model::id::Shard;
use zajil_model::lifecycle::MessageEvent;
use zajil_model::time::Timestamp;
use zajil_storage::transfer::{
    backup_time_row_key, held_row_key, time_of_mark, unfinished_row_key,
};
use zajil_storage::{RowKey, RowStore, RowWrite, StoreError, Table};

use crate::instance::Instances;
use crate::instance::actor::InstanceMsg;
use crate::rows::TypedTable;
use crate::runtime::EngineError;

const NOT_ALL: &str =
    "other nodes own some shards: stop them until the release is done, or use --resend";

async fn read_time(store: &dyn RowStore, mark: RowKey) -> Result<Option<Timestamp>, StoreError> {
    let row = store.row(&mark).await?;
    row.map(|row| time_of_mark(&row.value)).transpose()
}

/// Whether an import into the store was interrupted.
pub(crate) async fn is_unfinished(store: &dyn RowStore) -> Result<bool, StoreError> {
    Ok(store.row(&unfinished_row_key()).await?.is_some())
}

/// Whether the store puts sending on hold, after a restore or an import.
pub(crate) async fn is_restored(store: &dyn RowStore) -> Result<bool, StoreError> {
    Ok(store.row(&held_row_key()).await?.is_some())
}

/// The sources of a carry-over, and whether each was read completely.
type Sources = BTreeMap<String, bool>;

/// Has the start of the hold, because a backup may contain the row of an earlier restore.
const CARRIED_OVER: TypedTable<(), (), (Option<Timestamp>, Sources)> =
    TypedTable::new(Table::Meta, "sources of a carry-over").prefixed("carried");

impl Instances {
    /// Returns the sources of opt-outs and erasures that were read during this hold.
    pub async fn carried_over(&self) -> Result<Sources, StoreError> {
        let store = self.node.store.as_ref();
        let held = read_time(store, held_row_key()).await?;
        let noted = CARRIED_OVER.row((), ()).get(store).await?;
        Ok(noted.filter(|note| note.0 == held).unwrap_or_default().1)
    }

    /// Notes that the reading of a source has begun or ended.
    pub async fn note_carry_over(&self, source: &str, is_complete: bool) -> Result<(), StoreError> {
        let (store, mut sources) = (self.node.store.as_ref(), self.carried_over().await?);
        sources.insert(source.to_owned(), is_complete);
        let held = read_time(store, held_row_key()).await?;
        CARRIED_OVER.row((), ()).set(store, &(held, sources)).await
    }

    /// Returns the time of the backup from which a held store comes, if it is known.
    pub async fn backup_time(&self) -> Result<Option<Timestamp>, StoreError> {
        read_time(self.node.store.as_ref(), backup_time_row_key()).await
    }

    /// Ends the hold after a restore or an import. Unsettled messages from before the restore get
    /// the status `unknown`, or are sent if `resend` is set. Returns how many were settled.
    ///
    /// # Errors
    /// The store failed, or messages must be settled and other nodes own some of them. The hold
    /// stays, and the call can be repeated.
    pub async fn release_hold(&self, resend: bool) -> Result<u64, EngineError> {
        let instances = self.clone();
        let release = async move { instances.end_hold(resend).await };
        self.node.run_to_end(release).await?
    }

    async fn end_hold(&self, resend: bool) -> Result<u64, EngineError> {
        if !self.node.is_sending_held() {
            return Ok(0);
        }
        if !resend && !self.owns_every_shard() {
            return Err(EngineError::unavailable(NOT_ALL));
        }
        let settled = match read_time(self.node.store.as_ref(), held_row_key()).await? {
            // Only messages from before the restore may already have been sent, by the installation
            // from which the data comes.
            Some(restored) if !resend => {
                self.settle_all(None, restored, |_| MessageEvent::Unknown)
                    .await?
            }
            _ => 0,
        };
        // If a shard left this node meanwhile, its next owner may ignore the outcomes that were
        // written here.
        if !resend && !Shard::all().all(|shard| self.node.may_answer(shard)) {
            return Err(EngineError::unavailable(NOT_ALL));
        }
        self.node
            .store
            .write(
                [backup_time_row_key(), held_row_key()]
                    .map(RowWrite::delete)
                    .into(),
            )
            .await?;
        self.resume_sending().await?;
        Ok(settled)
    }

    fn owns_every_shard(&self) -> bool {
        let ownership = &self.node.ownership;
        let here = |shard| matches!(ownership.locate(shard), ShardLocation::Local(_));
        ownership.is_alone() || Shard::all().all(here)
    }

    async fn resume_sending(&self) -> Result<(), EngineError> {
        self.node.sending_held.store(false, Ordering::Release);
        for handle in self.registry.all() {
            handle.send(InstanceMsg::Reload);
        }
        self.wake_all(|_| true).await
    }

    /// Resumes sending if another node ended the hold.
    pub(crate) async fn check_hold(&self) {
        if !self.node.is_sending_held() {
            return;
        }
        let resumed = match is_restored(self.node.store.as_ref()).await {
            Ok(true) => return,
            Ok(false) => self.resume_sending().await,
            Err(error) => Err(error.into()),
        };
        if let Err(error) = resumed {
            tracing::warn!(%error, "cannot resume sending after the hold was released");
        }
    }
}
