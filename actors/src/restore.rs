//! The steps after a restore or an import: carry-over, release and confirmation.
//!
//! A restored store holds back sending until the operator has taken these steps. Each step can be
//! repeated after a crash, because it ends that hold only after its other writes. The rules are in
//! [`zajil_model::restore`].
//!
//! A carry-over brings everything that the old store knows: [`OldStore`] reads it in [`Part`]s, and
//! the engine [stores](crate::engine::Engine::carry_over) them.

mod contacts;
mod messages;
mod old_store;
mod release;
pub(crate) mod rows;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use old_store::{Contacts, OldStore, Part};
pub use release::{ReleasePlan, UnconfirmedBatch};
use zajil_model::id::InstanceId;
use zajil_model::problem::{self, Problem};
use zajil_model::restore::RestoreHold;
use zajil_storage::StoreError;

use crate::batch::{BatchError, Batches};
use crate::contacts::ContactError;
use crate::directory::{DirectoryError, stored_accounts, stored_instances};
use crate::instance::Instances;
use crate::opt_outs::OptOuts;
use crate::runtime::EngineError;
use crate::runtime::context::NodeContext;

#[derive(Clone, Debug)]
pub struct Restore {
    pub(crate) node: Arc<NodeContext>,
    pub(crate) batches: Batches,
    pub(crate) contacts: crate::contacts::Contacts,
    pub(crate) instances: Instances,
    pub(crate) opt_outs: OptOuts,
}

/// Why a step has failed. `NotAlone` and `Refused` leave the store unchanged. After the other
/// errors, a part of the step may be stored, and the operator can repeat it.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    #[error("{}", problem::not_alone())]
    NotAlone,
    #[error("{0}")]
    Refused(Problem),
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Contacts(#[from] ContactError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Engine(#[from] EngineError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl Restore {
    /// Whether the store is a database, which has no copy of its backup to merge rows with.
    pub fn is_in_database(&self) -> bool {
        self.node.store.contents().is_none()
    }

    pub(crate) async fn hold_to_carry_over(&self) -> Result<RestoreHold, RestoreError> {
        self.require_alone()?;
        let hold = self.instances.restore_hold().await?;
        hold.ok_or(RestoreError::Refused(problem::hold_ended()))
    }

    /// Refuses a step unless this node owns all shards.
    fn require_alone(&self) -> Result<(), RestoreError> {
        self.instances
            .owns_every_shard()
            .then_some(())
            .ok_or(RestoreError::NotAlone)
    }

    /// Returns the instances that may have unsettled messages, also deleted ones. The store knows
    /// the backlogs only of this node's shards, so in a cluster all stored instances are added.
    pub(crate) async fn senders(&self) -> Result<BTreeSet<InstanceId>, StoreError> {
        if self.instances.owns_every_shard() {
            self.instances_with_backlogs().await
        } else {
            self.all_instances().await
        }
    }

    /// Returns the instances of all accounts, and the deleted ones that still have a backlog.
    async fn all_instances(&self) -> Result<BTreeSet<InstanceId>, StoreError> {
        let store = self.node.store.as_ref();
        let mut all = self.instances_with_backlogs().await?;
        for account in stored_accounts(store).await? {
            let instances = stored_instances(store, account.id).await?;
            all.extend(instances.iter().map(|instance| instance.id));
        }
        Ok(all)
    }

    async fn instances_with_backlogs(&self) -> Result<BTreeSet<InstanceId>, StoreError> {
        let backlogs = self.node.store.backlogs().await?;
        Ok(backlogs.iter().map(|work| work.instance).collect())
    }
}
