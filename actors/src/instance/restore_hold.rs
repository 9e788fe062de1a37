//! Hold on sending after a restore or import, and start of all instances with unsettled messages.

use std::sync::atomic::Ordering;

use rustc_hash::FxHashMap;
use zajil_cluster::ShardLocation;
use zajil_model::id::{BatchId, InstanceId, Shard};
use zajil_model::lifecycle::MessageEvent;
use zajil_model::message::Queue;
use zajil_model::time::Timestamp;
use zajil_storage::transfer::{held_row_key, unfinished_row_key};
use zajil_storage::{RowWrite, Store, StoreError};

use crate::engine::Engine;
use crate::instance::InstanceMsg;
use crate::requests::EngineError;

const NOT_ALL: &str =
    "other nodes own some shards: stop them until the release is done, or use --resend";

/// Returns when the store was restored or imported. `None` if sending is not on hold.
async fn restored_at(store: &dyn Store) -> Result<Option<Timestamp>, StoreError> {
    let Some(row) = store.row(&held_row_key()).await? else {
        return Ok(None);
    };
    let micros = std::str::from_utf8(&row.value)
        .ok()
        .and_then(|text| text.parse().ok());
    let corrupt = || StoreError::Corrupt {
        what: "time of the restore",
        detail: String::from_utf8_lossy(&row.value).into_owned(),
    };
    Ok(Some(Timestamp::from_micros(micros.ok_or_else(corrupt)?)))
}

/// Whether an import into the store was interrupted.
pub(super) async fn is_unfinished(store: &dyn Store) -> Result<bool, StoreError> {
    Ok(store.row(&unfinished_row_key()).await?.is_some())
}

/// Whether the store puts sending on hold, after a restore or an import.
pub(super) async fn is_restored(store: &dyn Store) -> Result<bool, StoreError> {
    Ok(store.row(&held_row_key()).await?.is_some())
}

impl Engine {
    /// Starts every instance of the selected shards that has unsettled messages, with its batch
    /// parts. Does nothing while sending is on hold.
    ///
    /// # Errors
    /// The last error. The other instances were started in spite of it.
    pub(super) async fn wake_all(&self, of: impl Fn(Shard) -> bool) -> Result<(), EngineError> {
        if self.is_held() {
            return Ok(());
        }
        let mut parts: FxHashMap<InstanceId, Vec<BatchId>> = FxHashMap::default();
        for work in self.store().backlogs().await? {
            if of(work.instance.shard()) {
                let parts = parts.entry(work.instance).or_default();
                if let Queue::Part(batch) = work.queue {
                    parts.push(batch);
                }
            }
        }
        let count = parts.len();
        let mut woken = Ok(());
        for (id, parts) in parts {
            if let Err(error) = self.wake_one(id, parts).await {
                tracing::warn!(instance = %id, %error, "cannot start an instance that has work");
                woken = Err(error);
            }
        }
        if count > 0 && woken.is_ok() {
            tracing::info!(instances = count, "started the instances that have work");
        }
        woken
    }

    async fn wake_one(&self, id: InstanceId, parts: Vec<BatchId>) -> Result<(), EngineError> {
        let Some(instance) = self.instance(id).await? else {
            self.settle_deleted_instance(id).await?;
            return Ok(());
        };
        let (_, started) = self.0.registry.wake(&instance, parts.clone());
        if !started {
            // The instance was already running, so its actor did not get these parts.
            parts
                .into_iter()
                .for_each(|batch| self.0.instances.notify_in_background(instance.id, batch));
        }
        Ok(())
    }

    /// Ends the hold after a restore or an import. Unsettled messages from before the restore get
    /// the status `unknown`, or are sent if `resend` is set. Returns how many were settled.
    ///
    /// # Errors
    /// The store failed, or messages must be settled and other nodes own some of them. The hold
    /// stays, and the call can be repeated.
    pub async fn release(&self, resend: bool) -> Result<u64, EngineError> {
        let engine = self.clone();
        let release = async move { engine.release_hold(resend).await };
        self.run_to_end(release).await?
    }

    async fn release_hold(&self, resend: bool) -> Result<u64, EngineError> {
        if !self.is_held() {
            return Ok(0);
        }
        if !resend && !self.owns_every_shard() {
            return Err(EngineError::Unavailable(NOT_ALL));
        }
        let settled = match restored_at(self.store().as_ref()).await? {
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
        if !resend && !Shard::all().all(|shard| self.may_answer_now(shard)) {
            return Err(EngineError::Unavailable(NOT_ALL));
        }
        self.store()
            .write(vec![RowWrite::delete(held_row_key())])
            .await?;
        self.resume_sending().await?;
        Ok(settled)
    }

    fn owns_every_shard(&self) -> bool {
        let ownership = self.ownership();
        let here = |shard| matches!(ownership.locate(shard), ShardLocation::Local(_));
        ownership.is_alone() || Shard::all().all(here)
    }

    async fn resume_sending(&self) -> Result<(), EngineError> {
        self.0.context.sending_held.store(false, Ordering::Release);
        for handle in self.0.registry.all() {
            handle.send(InstanceMsg::Reload);
        }
        self.wake_all(|_| true).await
    }

    /// Resumes sending if another node ended the hold.
    pub(super) async fn check_hold(&self) {
        if !self.is_held() {
            return;
        }
        let resumed = match is_restored(self.store().as_ref()).await {
            Ok(true) => return,
            Ok(false) => self.resume_sending().await,
            Err(error) => Err(error.into()),
        };
        if let Err(error) = resumed {
            tracing::warn!(%error, "cannot resume sending after the hold was released");
        }
    }
}
