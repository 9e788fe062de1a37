//! Opt-outs: stored first, then applied on every node that may send.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::inbound::{InboundMessage, Sender};
use zajil_model::instance::Instance;
use zajil_model::lease::{LeaseRow, NodeId};
use zajil_model::opt_out::{self, Request};
use zajil_model::suppression::OptOutScope;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;

use crate::directory::records::BY_RECIPIENT;
use crate::directory::{DirectoryError, Lifted, LiftedBy, Suppression};
use crate::engine::Engine;
use crate::events::{self, AccountEvent};
use crate::requests::{Barrier, EngineError};

pub(crate) mod apply;

const NOT_CHANGED: &str = "the opt-out was not changed";

impl Engine {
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
        let engine = self.clone();
        let suppress = async move {
            let mut missing = Vec::new();
            for entry in entries {
                let recipient = entry.recipient.clone();
                let stored = engine.directory().suppress(account, entry).await;
                stored.map_err(|error| to_engine_error(error, NOT_CHANGED))?;
                let barrier = engine.apply_suppression(account, recipient).await?;
                for name in barrier.missing {
                    if !missing.contains(&name) {
                        missing.push(name);
                    }
                }
            }
            Ok::<_, EngineError>(Barrier { missing })
        };
        self.run_to_end(suppress).await?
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
        let engine = self.clone();
        let unsuppress = async move {
            let (directory, mut result) = (engine.directory(), Lifted::NotFound);
            for recipient in addresses {
                let lifted = directory.unsuppress(account, &recipient, by).await?;
                // Notify the nodes even if the result is `ByRecipientOnly`. The phone number may
                // have several notations, and the opt-out under another one may have been lifted.
                if lifted != Lifted::NotFound {
                    // Ignore errors. A node that misses the change only holds messages back until
                    // it reads the list again.
                    drop(engine.apply_suppression(account, recipient).await);
                }
                result = result.max(lifted);
            }
            Ok::<_, DirectoryError>(result)
        };
        let unsuppressed = self.run_to_end(unsuppress).await;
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
            let other = self.directory().other_address(account, address).await?;
            given.extend(other);
        }
        Ok(given)
    }

    /// Reads the lease rows of all nodes, also of one that has just joined. Returns none if this
    /// node is not part of a cluster.
    pub(super) async fn lease_rows(&self) -> Result<BTreeMap<NodeId, LeaseRow>, EngineError> {
        let Some(cluster) = self.cluster() else {
            return Ok(BTreeMap::new());
        };
        let unreadable = |_| EngineError::Unavailable("the leases of the nodes cannot be read");
        cluster.lease_rows().await.map_err(unreadable)
    }
}

/// Source of opt-outs that a reply asked for.
const REPLY: &str = BY_RECIPIENT[0];

/// Source of opt-outs that a person chose in the settings of the channel.
const CHANNEL: &str = BY_RECIPIENT[1];

impl Engine {
    /// Applies the stop word, stop button or start word of a reply.
    pub(super) async fn apply_reply(
        &self,
        instance: &Instance,
        message: &InboundMessage,
    ) -> Result<(), EngineError> {
        let account = instance.account;
        let added = self.directory().stop_words(account).await?;
        let request = match (message.template_button(), &message.selected, &message.text) {
            (Some(label), ..) => opt_out::read_button(label, &added),
            (None, None, Some(text)) => opt_out::read_text(text, &added),
            _ => None,
        };
        let (person, at) = (&message.sender, message.at);
        match request {
            Some(Request::Stop(scope)) => {
                self.stop_person(account, person, scope, (REPLY, at)).await
            }
            Some(Request::Start) => {
                self.resume_person(account, person, OptOutScope::All, at)
                    .await
            }
            None => Ok(()),
        }
    }

    /// Applies the opt-outs of a person to their new phone number and user id.
    pub(super) async fn keep_opt_outs(
        &self,
        instance: &Instance,
        notice: &InboundMessage,
    ) -> Result<(), EngineError> {
        let Some(new) = &notice.moved_to else {
            return Ok(());
        };
        let account = instance.account;
        for old in notice.sender.addresses() {
            for spelling in old.opt_out_spellings() {
                let stored = self.directory().suppression(account, &spelling).await;
                let stored = stored.map_err(|error| to_engine_error(error, NOT_CHANGED))?;
                if let Some(entry) = stored {
                    self.copy_opt_out(account, &entry, new).await?;
                }
            }
        }
        Ok(())
    }

    async fn copy_opt_out(
        &self,
        account: AccountId,
        entry: &Suppression,
        person: &Sender,
    ) -> Result<(), EngineError> {
        for recipient in person.addresses() {
            let event = AccountEvent::OptedOut {
                recipient: recipient.clone(),
                scope: entry.scope,
            };
            let copy = Suppression {
                recipient,
                ..entry.clone()
            };
            self.suppress(account, copy).await?;
            self.notify_account(account, &event).await?;
        }
        Ok(())
    }

    /// Applies what a person chose in the settings of the channel.
    pub(super) async fn apply_preference(
        &self,
        instance: &Instance,
        person: &Sender,
        stop: bool,
        at: Timestamp,
    ) -> Result<(), EngineError> {
        let (account, scope) = (instance.account, OptOutScope::Marketing);
        if stop {
            self.stop_person(account, person, scope, (CHANNEL, at))
                .await
        } else {
            self.resume_person(account, person, scope, at).await
        }
    }

    /// Opts a person out under all of their known addresses. Does nothing if the person has opted
    /// in again since `at`: channels repeat events for days, so an old opt-out can arrive after a
    /// newer opt-in.
    async fn stop_person(
        &self,
        account: AccountId,
        person: &Sender,
        scope: OptOutScope,
        (source, at): (&str, Timestamp),
    ) -> Result<(), EngineError> {
        let (directory, given) = (self.directory(), person.addresses().collect());
        let addresses = self.known_addresses(account, given).await?;
        let is_outdated = directory.has_opted_in_after(account, &addresses, scope, at);
        if is_outdated.await? {
            return Ok(());
        }
        let created_at = at.min(self.clock().now());
        let entry = |recipient| Suppression {
            recipient,
            scope,
            reason: None,
            source: source.to_owned(),
            created_at,
        };
        let entries = addresses.into_iter().map(entry).collect();
        self.opt_out(account, entries).await
    }

    /// Stores opt-outs, and writes an event for each one that the recipient chose.
    async fn opt_out(
        &self,
        account: AccountId,
        entries: Vec<Suppression>,
    ) -> Result<(), EngineError> {
        self.suppress_all(account, entries.clone()).await?;
        for entry in entries {
            if entry.is_by_recipient() {
                let event = AccountEvent::OptedOut {
                    recipient: entry.recipient,
                    scope: entry.scope,
                };
                self.notify_account(account, &event).await?;
            }
        }
        Ok(())
    }

    async fn notify_account(
        &self,
        account: AccountId,
        event: &AccountEvent,
    ) -> Result<(), EngineError> {
        let store = self.0.context.store.as_ref();
        Ok(events::write(store, self.clock().as_ref(), account, event).await?)
    }

    async fn resume_person(
        &self,
        account: AccountId,
        person: &Sender,
        scope: OptOutScope,
        at: Timestamp,
    ) -> Result<(), EngineError> {
        let (directory, given) = (self.directory(), person.addresses().collect());
        let addresses = self.known_addresses(account, given).await?;
        let opted_in_at = at.min(self.clock().now());
        directory
            .opt_in(account, &addresses, scope, opted_in_at)
            .await?;
        let lifted = self.unsuppress_all(account, addresses, LiftedBy::Recipient(scope, at));
        lifted
            .await
            .map_err(|error| to_engine_error(error, NOT_CHANGED))?;
        Ok(())
    }

    /// Stores that a phone number and a user id belong to one person. An opt-out of one address
    /// applies to both from then on.
    pub(super) async fn link_addresses(
        &self,
        account: AccountId,
        person: &Sender,
    ) -> Result<(), EngineError> {
        let (Some(phone), Some(user)) = (person.phone, person.user.clone()) else {
            return Ok(());
        };
        let (directory, phone, user) =
            (self.directory(), Address::Phone(phone), Address::User(user));
        if directory.are_linked(account, &phone, &user).await? {
            return Ok(());
        }
        let of_phone = self.opt_out_of(account, &phone).await?;
        let of_user = self.opt_out_of(account, &user).await?;
        let [phone_scope, user_scope] =
            [&of_phone, &of_user].map(|entry| entry.as_ref().map(|entry| entry.scope));
        let (entry, recipient) = match phone_scope.cmp(&user_scope) {
            Ordering::Greater => (of_phone, user.clone()),
            Ordering::Less => (of_user, phone.clone()),
            Ordering::Equal => (None, phone.clone()),
        };
        if let Some(entry) = entry {
            let copy = Suppression { recipient, ..entry };
            self.opt_out(account, vec![copy]).await?;
        }
        Ok(directory.link(account, &phone, &user).await?)
    }

    async fn opt_out_of(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Option<Suppression>, EngineError> {
        for spelling in address.opt_out_spellings() {
            let stored = self.directory().suppression(account, &spelling).await;
            let stored = stored.map_err(|error| to_engine_error(error, NOT_CHANGED))?;
            if stored.is_some() {
                return Ok(stored);
            }
        }
        Ok(None)
    }
}

/// Converts an error of the directory. `unavailable` is the text for errors that the store did not
/// cause.
pub(super) fn to_engine_error(error: DirectoryError, unavailable: &'static str) -> EngineError {
    match error {
        DirectoryError::Store(error) => EngineError::Store(error),
        _ => EngineError::Unavailable(unavailable),
    }
}
