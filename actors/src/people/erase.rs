//! Erases one person. Every step can be repeated.

use serde::{Deserialize, Serialize};
use zajil_model::address::Address;
use zajil_model::clock_watch::{MAX_STEP, is_ahead};
use zajil_model::id::{AccountId, MessageId};
use zajil_model::suppression::{OptOutRequest, Wish};
use zajil_model::time::Timestamp;
use zajil_storage::{ListFilter, Table};

use super::People;
use super::messages::PAGE;
use crate::directory::DirectoryError;
use crate::inbound;
use crate::instance::{CancelError, ChangeError};
use crate::rows::{SCAN_ROWS, TypedTable, run_all};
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
    /// Also names the steps that have failed.
    pub barrier: Barrier,
}

#[derive(Debug, Serialize, Deserialize)]
struct Erasure {
    addresses: Vec<Address>,
    at: Timestamp,
    source: String,
    /// Whether the links are still to be deleted. Those that are made after that stay.
    #[serde(default)]
    has_links: bool,
    /// Set when all steps have succeeded.
    #[serde(default)]
    begun_at: Option<Timestamp>,
}

impl People {
    /// Erases what is stored about a person, under all their addresses: up to the time `until`, or
    /// all of it. `source` is that of an opt-out.
    ///
    /// # Errors
    /// The erasure was not recorded. Later failures are in the barrier.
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
            has_links: true,
            begun_at: None,
        };
        let people = self.clone();
        let erase = async move {
            let begun_at = Some(erasure.at);
            let (outbound, waiting) = people.survey(account, &mut erasure, until).await?;
            let row = UNCHECKED.row(account, (erasure.at, rand::random()));
            row.set(&*people.node.store, &erasure).await?;
            let (mut erased, is_complete) = people.carry_out(account, &erasure).await;
            erased.outbound = outbound;
            let cancelled = people.cancel(account, waiting, &mut erased.cancelled).await;
            erased.note("waiting messages", cancelled);
            if is_complete {
                (erasure.has_links, erasure.begun_at) = (false, begun_at);
                erased.note("links", row.set(&*people.node.store, &erasure).await);
            }
            Ok(erased)
        };
        self.node.run_to_end(erase).await?
    }

    pub(crate) async fn check_erasures(&self, account: AccountId) -> Result<(), ChangeError> {
        let (store, mut scan) = (&*self.node.store, UNCHECKED.scan(account));
        while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
            for row in rows {
                let erasure = row.value()?;
                let (_, is_complete) = self.carry_out(account, &erasure).await;
                if !is_complete {
                    return Err(EngineError::unavailable("an erasure is unfinished").into());
                }
                // Only now, so that a repeated request still finds the waiting messages.
                for address in erasure.addresses {
                    store.forget_recipient(account, address, erasure.at).await?;
                }
                store.write(vec![row.delete()]).await?;
            }
        }
        Ok(())
    }

    /// Counts the messages to the person, and returns the waiting ones. Moves the erasure behind all
    /// their data, because a clock may be or have been ahead.
    async fn survey(
        &self,
        account: AccountId,
        erasure: &mut Erasure,
        until: Option<Timestamp>,
    ) -> Result<(usize, Vec<MessageId>), ChangeError> {
        let instances = self.batches.instances_with_rows(account).await?;
        let set = self.opt_outs.list().suppressions(account).await?;
        let (mut count, mut waiting, mut newest) = (0, Vec::new(), erasure.at);
        for address in &erasure.addresses {
            let filter = ListFilter {
                to: until,
                ..ListFilter::of_person(account, instances.clone(), address.clone())
            };
            self.visit_messages(filter, |record| {
                newest = newest
                    .max(record.chunk.created_at)
                    .max(record.stored_since());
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
        let contacts = self
            .directory
            .contacts_of(account, &erasure.addresses)
            .await?;
        let refused = self
            .batches
            .refused_since(account, &erasure.addresses, newest)
            .await?;
        let times = replies.iter().map(|record| record.received_at);
        let times = times.chain(contacts.iter().map(|contact| contact.created_at));
        newest = times
            .chain(refused.iter().map(|(_, at, _)| *at))
            .fold(newest, Ord::max);
        if is_ahead(newest, erasure.at) {
            // Stored responses and events are a little younger than their messages.
            newest = newest + MAX_STEP;
        }
        erasure.at = until.unwrap_or(newest);
        Ok((count, waiting))
    }

    /// Goes on after a step has failed. Also returns whether none has.
    async fn carry_out(&self, account: AccountId, erasure: &Erasure) -> (Erased, bool) {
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
        let entered = self.opt_outs.enter(account, requests).await;
        let mut erased = Erased {
            at: erasure.at,
            barrier: entered.clone().unwrap_or_default(),
            ..Erased::default()
        };
        let inbound = self
            .delete_inbound(account, erasure, &mut erased.inbound)
            .await;
        let contacts = self
            .delete_contacts(account, erasure, &mut erased.contacts)
            .await;
        let mut is_complete = erased.note("outbound", entered)
            & erased.note("inbound", inbound)
            & erased.note("contacts", contacts);
        // The address that was asked for goes last: a repetition finds the others through it.
        for address in erasure.addresses.iter().rev() {
            if is_complete && erasure.has_links {
                let unlinked = self.opt_outs.identity.unlink(account, address).await;
                is_complete = erased.note("links", unlinked);
            }
        }
        (erased, is_complete)
    }

    /// An instance cancels the others when their turn comes.
    async fn cancel(
        &self,
        account: AccountId,
        waiting: Vec<MessageId>,
        count: &mut usize,
    ) -> Result<(), EngineError> {
        let cancel = |id| async move {
            match self.instances.cancel(account, id).await {
                Ok(_) => Ok(1),
                Err(CancelError::NotFound | CancelError::TooLate(_)) => Ok(0),
                Err(CancelError::Engine(error)) => Err(error),
            }
        };
        sum_all(waiting.into_iter().map(cancel).collect(), count).await
    }

    async fn delete_inbound(
        &self,
        account: AccountId,
        erasure: &Erasure,
        count: &mut usize,
    ) -> Result<(), ChangeError> {
        let (store, mut before) = (&*self.node.store, None);
        loop {
            let mut page =
                inbound::of_person(store, (account, None), &erasure.addresses, before, PAGE)
                    .await?;
            let Some(last) = page.last() else {
                return Ok(());
            };
            before = Some(last.id);
            page.retain(|record| erasure.covers(record.received_at));
            let delete = |record| async move {
                self.media.delete_inbound(account, &record).await?;
                inbound::delete(store, account, &record).await.map(|()| 1)
            };
            sum_all(page.into_iter().map(delete).collect(), count).await?;
        }
    }

    async fn delete_contacts(
        &self,
        account: AccountId,
        erasure: &Erasure,
        count: &mut usize,
    ) -> Result<(), DirectoryError> {
        let mut contacts = self
            .directory
            .contacts_of(account, &erasure.addresses)
            .await?;
        contacts.retain(|contact| erasure.covers(contact.created_at));
        for contact in &contacts {
            match self.directory.delete_contact(account, contact.id).await {
                Ok(()) | Err(DirectoryError::NotFound(_)) => *count += 1,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

impl Erasure {
    /// A complete erasure has left only what was written while it ran. Other rows are new, even if
    /// it is dated behind them.
    fn covers(&self, stored_at: Timestamp) -> bool {
        let is_concurrent = |begun: Timestamp| (begun - MAX_STEP..=begun).contains(&stored_at);
        self.begun_at.map_or(stored_at <= self.at, is_concurrent)
    }
}

impl Erased {
    /// Returns whether a step has succeeded, and names it as missing if not.
    fn note<T>(&mut self, step: &str, result: Result<T, impl std::fmt::Debug>) -> bool {
        let noted = result.map_err(|error| {
            tracing::warn!(step, ?error, "an erasure is unfinished");
            self.barrier.missing.push(step.to_owned());
        });
        noted.is_ok()
    }
}

/// Runs all steps, also if some fail, and adds their results to `sum`.
async fn sum_all<E: Send>(
    steps: Vec<impl Future<Output = Result<usize, E>> + Send>,
    sum: &mut usize,
) -> Result<(), E> {
    let results = run_all(steps).await;
    *sum += results.iter().flatten().sum::<usize>();
    results.into_iter().try_for_each(|result| result.map(drop))
}
