//! Erases one person. Every step can be repeated.

use serde::{Deserialize, Serialize};
use zajil_model::address::Address;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::suppression::{OptOutRequest, Wish};
use zajil_model::time::Timestamp;
use zajil_storage::{ListFilter, Table};

use super::People;
use super::messages::PAGE;
use crate::directory::DirectoryError;
use crate::inbound;
use crate::instance::{CancelError, ChangeError};
use crate::rows::{SCAN_ROWS, TypedTable, read_all};
use crate::runtime::{Barrier, EngineError};

/// Erasures that retention carries out once more, by their time and a random number. That completes
/// one whose node has ended, and deletes what was being written at the same moment.
const UNCHECKED: TypedTable<AccountId, (Timestamp, u64), Erasure> =
    TypedTable::new(Table::People, "erasure").prefixed("erasures");

/// What an erasure has removed.
#[derive(Debug, Default)]
pub struct Erased {
    pub at: Timestamp,
    pub outbound: usize,
    /// Those of the outbound messages that were waiting.
    pub cancelled: usize,
    pub inbound: usize,
    pub contacts: usize,
    pub barrier: Barrier,
}

#[derive(Debug, Serialize, Deserialize)]
struct Erasure {
    addresses: Vec<Address>,
    at: Timestamp,
    source: String,
}

impl People {
    /// Erases what is stored about a person, under all their addresses: up to the time `until`, or
    /// all of it. `source` is that of an opt-out.
    pub async fn erase(
        &self,
        account: AccountId,
        address: &Address,
        source: &str,
        until: Option<Timestamp>,
    ) -> Result<Erased, ChangeError> {
        self.ensure_indexed(account).await?;
        let mut erasure = Erasure {
            addresses: self
                .opt_outs
                .identity
                .addresses_of(account, address)
                .await?,
            at: until.unwrap_or_else(|| self.node.clock.now()),
            source: source.to_owned(),
        };
        let people = self.clone();
        let erase = async move {
            let (outbound, waiting) = people.survey(account, &mut erasure, until).await?;
            let row = UNCHECKED.row(account, (erasure.at, rand::random()));
            row.set(&*people.node.store, &erasure).await?;
            let erased = people.carry_out(account, &erasure).await?;
            let cancelled = people.cancel(account, waiting).await?;
            // The address that was asked for goes last: a repetition finds the others through it.
            for address in erasure.addresses.iter().rev() {
                people.opt_outs.identity.unlink(account, address).await?;
            }
            Ok(Erased {
                outbound,
                cancelled,
                ..erased
            })
        };
        self.node.run_to_end(erase).await?
    }

    pub(crate) async fn check_erasures(&self, account: AccountId) -> Result<(), ChangeError> {
        let (store, mut scan) = (&*self.node.store, UNCHECKED.scan(account));
        while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
            for row in rows {
                self.carry_out(account, &row.value()?).await?;
                self.schedule_scrubs().await?;
                store.write(vec![row.delete()]).await?;
            }
        }
        Ok(())
    }

    /// Counts the messages to the person, and returns the waiting ones. Moves the erasure behind all
    /// messages, because the clock of another node may be ahead.
    async fn survey(
        &self,
        account: AccountId,
        erasure: &mut Erasure,
        until: Option<Timestamp>,
    ) -> Result<(usize, Vec<MessageId>), ChangeError> {
        let instances = self.directory.instance_ids(account).await?;
        let set = self.opt_outs.list().suppressions(account).await?;
        let (mut count, mut waiting, mut newest) = (0, Vec::new(), erasure.at);
        for address in &erasure.addresses {
            let filter = ListFilter {
                instances: instances.clone(),
                recipient: Some(address.clone()),
                to: until,
                ..ListFilter::default()
            };
            self.visit_messages(filter, |record| {
                newest = newest.max(record.chunk.created_at);
                count += usize::from(!set.is_erased(address, record.stored_since()));
                waiting.extend((!record.state.status.is_settled()).then(|| record.id()));
            })
            .await?;
        }
        let replies = inbound::of_person(
            &*self.node.store,
            (account, None),
            &erasure.addresses,
            None,
            PAGE,
        )
        .await?;
        erasure.at = until.unwrap_or_else(|| {
            replies
                .iter()
                .map(|record| record.received_at)
                .fold(newest, Ord::max)
        });
        Ok((count, waiting))
    }

    async fn carry_out(
        &self,
        account: AccountId,
        erasure: &Erasure,
    ) -> Result<Erased, ChangeError> {
        let request = |address: &Address| OptOutRequest {
            recipient: address.clone(),
            wish: Wish::Erase,
            at: erasure.at,
            source: erasure.source.clone(),
            reason: None,
            // Only the address that was asked for may pass the erasure on.
            is_copy: Some(address) != erasure.addresses.first(),
        };
        let requests = erasure.addresses.iter().map(request).collect();
        Ok(Erased {
            at: erasure.at,
            barrier: self.opt_outs.enter(account, requests).await?,
            inbound: self.delete_inbound(account, erasure).await?,
            contacts: self.delete_contacts(account, erasure).await?,
            ..Erased::default()
        })
    }

    /// An instance cancels the others when their turn comes.
    async fn cancel(
        &self,
        account: AccountId,
        waiting: Vec<MessageId>,
    ) -> Result<usize, EngineError> {
        let cancel = |id| async move {
            match self.instances.cancel(account, id).await {
                Ok(_) => Ok(1),
                Err(CancelError::NotFound | CancelError::TooLate(_)) => Ok(0),
                Err(CancelError::Engine(error)) => Err(error),
            }
        };
        Ok(read_all(waiting.into_iter().map(cancel))
            .await?
            .into_iter()
            .sum())
    }

    async fn delete_inbound(
        &self,
        account: AccountId,
        erasure: &Erasure,
    ) -> Result<usize, ChangeError> {
        let (store, mut before, mut count) = (&*self.node.store, None, 0);
        loop {
            let mut page =
                inbound::of_person(store, (account, None), &erasure.addresses, before, PAGE)
                    .await?;
            let Some(last) = page.last() else {
                return Ok(count);
            };
            before = Some(last.id);
            page.retain(|record| record.received_at <= erasure.at);
            let delete = |record| async move {
                self.media.delete_inbound(account, &record).await?;
                inbound::delete(store, account, &record).await
            };
            count += read_all(page.into_iter().map(delete)).await?.len();
        }
    }

    async fn delete_contacts(
        &self,
        account: AccountId,
        erasure: &Erasure,
    ) -> Result<usize, DirectoryError> {
        let mut contacts = self
            .directory
            .contacts_of(account, &erasure.addresses)
            .await?;
        contacts.retain(|contact| contact.created_at <= erasure.at);
        for contact in &contacts {
            match self.directory.delete_contact(account, contact.id).await {
                Ok(()) | Err(DirectoryError::NotFound(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(contacts.len())
    }
}
