//! Opt-outs: stored first, then applied on every node that may send.

use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;
use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_storage::StoreError;

use crate::directory::{Directory, DirectoryError, to_engine_error};
use crate::runtime::context::NodeContext;
use crate::runtime::{Barrier, EngineError};

pub(crate) mod apply;
mod by_recipient;
mod list;
mod people;
pub mod record;

pub use list::{Lifted, LiftedBy, OptOutList, SuppressionSet};
pub use record::Suppression;

const NOT_CHANGED: &str = "the opt-out was not changed";

/// The running instances of this node.
#[async_trait]
pub(crate) trait Senders: Send + Sync + fmt::Debug {
    /// Waits until each instance of an account has submitted or dropped the messages that it had
    /// checked before. Returns the names of those that have not confirmed this in time.
    async fn confirm(&self, account: AccountId) -> Vec<String>;
}

#[derive(Clone, Debug)]
pub struct OptOuts {
    node: Arc<NodeContext>,
    directory: Directory,
    list: OptOutList,
    senders: Arc<dyn Senders>,
}

impl OptOuts {
    pub(crate) fn new(
        node: Arc<NodeContext>,
        directory: Directory,
        list: OptOutList,
        senders: Arc<dyn Senders>,
    ) -> Self {
        Self {
            node,
            directory,
            list,
            senders,
        }
    }

    pub fn list(&self) -> &OptOutList {
        &self.list
    }

    /// Opts a recipient out under all of their known addresses. When the returned barrier is
    /// confirmed, no message that the scope covers is submitted any more.
    ///
    /// # Errors
    /// The opt-out could not be stored.
    pub async fn suppress(
        &self,
        account: AccountId,
        entry: Suppression,
    ) -> Result<Barrier, EngineError> {
        let given = vec![entry.recipient.clone()];
        let addresses = self.known_addresses(account, given).await?;
        let for_address = move |recipient| Suppression {
            recipient,
            ..entry.clone()
        };
        let entries = addresses.into_iter().map(for_address).collect();
        self.suppress_all(account, entries).await
    }

    async fn suppress_all(
        &self,
        account: AccountId,
        entries: Vec<Suppression>,
    ) -> Result<Barrier, EngineError> {
        let opt_outs = self.clone();
        let suppress = async move {
            let mut missing = Vec::new();
            for entry in entries {
                let recipient = entry.recipient.clone();
                let stored = opt_outs.list.suppress(account, entry).await;
                stored.map_err(|error| to_engine_error(error, NOT_CHANGED))?;
                let barrier = opt_outs.apply_suppression(account, recipient).await?;
                for name in barrier.missing {
                    if !missing.contains(&name) {
                        missing.push(name);
                    }
                }
            }
            Ok::<_, EngineError>(Barrier { missing })
        };
        self.node.run_to_end(suppress).await?
    }

    /// Lifts an opt-out under all known addresses of the recipient, if `by` may do that.
    ///
    /// # Errors
    /// The change could not be stored.
    pub async fn unsuppress(
        &self,
        account: AccountId,
        recipient: &Address,
        by: LiftedBy,
    ) -> Result<Lifted, DirectoryError> {
        let given = vec![recipient.clone()];
        let addresses = self.known_addresses(account, given).await?;
        self.unsuppress_all(account, addresses, by).await
    }

    async fn unsuppress_all(
        &self,
        account: AccountId,
        addresses: Vec<Address>,
        by: LiftedBy,
    ) -> Result<Lifted, DirectoryError> {
        let opt_outs = self.clone();
        let unsuppress = async move {
            let (list, mut result) = (&opt_outs.list, Lifted::NotFound);
            for recipient in addresses {
                let lifted = list.unsuppress(account, &recipient, by).await?;
                // Notify the nodes even if the result is `ByRecipientOnly`. The phone number may
                // have several notations, and the opt-out under another one may have been lifted.
                if lifted != Lifted::NotFound {
                    // Ignore errors. A node that misses the change only holds messages back until
                    // it reads the list again.
                    drop(opt_outs.apply_suppression(account, recipient).await);
                }
                result = result.max(lifted);
            }
            Ok::<_, DirectoryError>(result)
        };
        let unsuppressed = self.node.run_to_end(unsuppress).await;
        unsuppressed.unwrap_or_else(|error| {
            let operation = "lift an opt-out";
            let reason = error.to_string();
            Err(StoreError::Io { operation, reason }.into())
        })
    }

    /// If only one address of a person is given, adds the other one if it is known. Channels may
    /// hide phone numbers and report only the user id.
    async fn known_addresses(
        &self,
        account: AccountId,
        mut given: Vec<Address>,
    ) -> Result<Vec<Address>, StoreError> {
        if let [address] = given.as_slice() {
            let other = self.list.other_address(account, address).await?;
            given.extend(other);
        }
        Ok(given)
    }
}
