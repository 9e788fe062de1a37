//! Erases one person. Every step can be repeated.
//!
//! The erasure is put in force first, which needs only the store. Some later steps need the owners
//! of shards. They delay no other step, and a [duty](super::unfinished) repeats them if they fail.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout_at};
use zajil_model::contacts::Action;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::message::lifecycle::Status;
use zajil_model::opt_outs::suppression::{OptOutRequest, Wish};
use zajil_model::people::address::Address;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_model::time::clock_watch::MAX_STEP;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::People;
use super::messages::PAGE;
use crate::contacts::ContactError;
use crate::inbound::{self, changes};
use crate::instance::CancelError;
use crate::rows::{read_all, run_all};
use crate::runtime::duties::Duty as _;
use crate::runtime::shard_router::CALL_TIMEOUT;
use crate::runtime::{Barrier, EngineError};

/// The name of the step that deletes contacts.
const CONTACTS: &str = "contacts";

/// How long a node keeps asking for the writer of contacts after it has answered a request. A takeover
/// is much shorter. After that, the erasure is left to the duty.
const WRITER_PATIENCE: Duration = Duration::from_secs(120);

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

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    pub(super) addresses: Vec<Address>,
    pub(super) at: Timestamp,
    source: String,
    /// Whether the links are still to be deleted. Those that are made after that stay.
    #[serde(default)]
    has_links: bool,
    /// Set when all rows are deleted.
    #[serde(default)]
    begun_at: Option<Timestamp>,
    /// Whether `at` is still to be moved behind data that is dated ahead.
    #[serde(default)]
    pub(super) may_move: bool,
    /// Whether waiting messages are still to be found and cancelled.
    #[serde(default)]
    has_waiting: bool,
    /// Whether the person left the addresses at the time `at`, so that they may have a new owner.
    #[serde(default)]
    is_former: bool,
}

/// The request that waits for an erasure.
pub(super) struct Request {
    /// For each address, the first time that no earlier erasure covers.
    pub(super) counts_from: Vec<Option<Timestamp>>,
    /// End of the wait for other nodes.
    deadline: Option<Instant>,
}

impl People {
    /// Erases what is stored about a person, under all their addresses: up to the time `until`, or
    /// all of it. The latter includes the phone numbers that they have left, up to each move.
    /// `source` is that of an opt-out.
    ///
    /// # Errors
    /// The erasure was not recorded. Later failures are in the barrier.
    #[boxed]
    pub async fn erase(
        &self,
        account: AccountId,
        address: &Address,
        source: &str,
        until: Option<Timestamp>,
    ) -> Result<Erased, Problem> {
        let tenures = match until {
            None => self.opt_outs.tenures(account, address).await?,
            Some(_) => Vec::new(),
        };
        // An old user id must not pass the erasure on to a phone number that has a new owner.
        let first = tenures.first().map_or(address, |tenure| &tenure.address);
        let mut present = self.opt_outs.identity.addresses_of(account, first).await?;
        let (mut former, mut parts) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
        for tenure in tenures {
            let addresses = match tenure.until {
                Some(at) if !present.contains(&tenure.address) => former.entry(at).or_default(),
                _ => &mut present,
            };
            if !addresses.contains(&tenure.address) {
                addresses.push(tenure.address);
            }
        }
        // The oldest first: a repetition finds each through the next.
        for (at, addresses) in former {
            parts.push(
                self.begin(account, addresses, source, Some(at), true)
                    .await?,
            );
        }
        let mut erased = self.begin(account, present, source, until, false).await?;
        for part in parts {
            erased.outbound += part.outbound;
            erased.cancelled += part.cancelled;
            erased.inbound += part.inbound;
            erased.contacts += part.contacts;
            erased.barrier.missing.extend(part.barrier.missing);
        }
        Ok(erased)
    }

    /// Stores an erasure, and runs it for the first time.
    #[boxed]
    async fn begin(
        &self,
        account: AccountId,
        addresses: Vec<Address>,
        source: &str,
        until: Option<Timestamp>,
        is_former: bool,
    ) -> Result<Erased, Problem> {
        let set = self.opt_outs.list().suppressions(account).await?;
        let mut erasure = Erasure {
            addresses,
            at: until.unwrap_or_else(|| self.node.clock.now()),
            source: source.to_owned(),
            has_links: true,
            begun_at: None,
            may_move: until.is_none(),
            has_waiting: true,
            is_former,
        };
        // A carry-over cannot go on without the result.
        let has_deadline = (until.is_none() || is_former) && !self.node.ownership.is_alone();
        let request = Request {
            counts_from: erasure
                .addresses
                .iter()
                .map(|address| set.after_erasure(address))
                .collect(),
            deadline: has_deadline.then(|| Instant::now() + CALL_TIMEOUT),
        };
        let people = self.clone();
        let erase = async move {
            let key = (erasure.at, rand::random());
            Self::ROWS
                .row(account, key)
                .set(&*people.node.store, &erasure)
                .await?;
            let work = people.carry_out(account, key, &mut erasure, Some(&request));
            let (erased, _) = Box::pin(work).await;
            if has_deadline && erased.barrier.missing.iter().any(|step| step == CONTACTS) {
                let later = people.clone().delete_contacts_soon(account, erasure);
                people.node.duties.spawn(later);
            }
            Ok(erased)
        };
        self.node.run_to_end(erase).await?
    }

    /// Runs the steps of an erasure, also after one has failed, and stores what is left to do. Also
    /// returns whether the erasure is complete.
    pub(super) async fn carry_out(
        &self,
        account: AccountId,
        key: (Timestamp, u64),
        erasure: &mut Erasure,
        request: Option<&Request>,
    ) -> (Erased, bool) {
        let (store, row) = (&*self.node.store, Self::ROWS.row(account, key));
        let (before, mut erased) = (erasure.clone(), Erased::default());
        let deadline = request.and_then(|request| request.deadline);
        let survey = async {
            if !before.has_waiting {
                return Ok(None);
            }
            within(deadline, Box::pin(self.survey(account, &before, request)))
                .await
                .map(Some)
        };
        let (mut is_complete, survey) =
            tokio::join!(self.remove(account, &before, deadline, &mut erased), survey);
        is_complete &= erased.note("search", survey.as_ref());
        if let Ok(Some(survey)) = survey {
            (erasure.at, erasure.may_move, erased.outbound) = (survey.at, false, survey.outbound);
            if erasure.at != before.at {
                erased.barrier = Barrier::default();
                is_complete = erased.note("search", row.set(store, erasure).await)
                    & self.remove(account, erasure, deadline, &mut erased).await;
            }
            let cancelled = self
                .cancel(account, survey.waiting, deadline, &mut erased.cancelled)
                .await;
            erasure.has_waiting = !erased.note("waiting messages", cancelled);
        }
        if erasure.has_links {
            let step = self.instances.erase_in_devices(account, &erasure.addresses);
            is_complete &= erased.note("linked phones", within(deadline, step).await);
        }
        // The address that was asked for goes last: a repetition finds the others through it.
        for address in erasure.addresses.iter().rev() {
            if is_complete && erasure.has_links {
                let left_at = erasure.is_former.then_some(erasure.at);
                let unlinked = self.opt_outs.identity.unlink(account, address, left_at);
                is_complete = erased.note("links", unlinked.await);
            }
        }
        if is_complete && erasure.has_links {
            (erasure.has_links, erasure.begun_at) = (false, Some(key.0));
        }
        if *erasure != before {
            erased.note("links", row.set(store, erasure).await);
        }
        (erased, is_complete && !erasure.has_waiting)
    }

    /// Puts the erasure in force, and deletes the person's rows. Returns whether all has succeeded.
    async fn remove(
        &self,
        account: AccountId,
        erasure: &Erasure,
        deadline: Option<Instant>,
        erased: &mut Erased,
    ) -> bool {
        let request = |address: &Address| OptOutRequest {
            recipient: address.clone(),
            wish: Wish::Erase,
            at: erasure.at,
            source: erasure.source.clone(),
            reason: None,
            // Only the address that was asked for may pass the erasure on.
            is_copy: erasure.is_former || Some(address) != erasure.addresses.first(),
        };
        let requests = erasure.addresses.iter().map(request).collect();
        let entered = self.opt_outs.enter(account, requests).await;
        erased.at = erasure.at;
        erased
            .barrier
            .missing
            .extend(entered.clone().unwrap_or_default().missing);
        let inbound = self
            .delete_inbound(account, erasure, &mut erased.inbound)
            .await;
        let callbacks = self.delete_changes(account, erasure).await;
        let contacts = self.delete_contacts(account, erasure, &mut erased.contacts);
        let contacts = within(deadline, contacts).await;
        erased.note("outbound", entered)
            & erased.note("inbound", inbound)
            & erased.note("callbacks", callbacks)
            & erased.note(CONTACTS, contacts)
    }

    /// Cancels the waiting messages that the search has found. If it has missed one, the instance
    /// cancels that message when it is due.
    async fn cancel(
        &self,
        account: AccountId,
        waiting: Vec<MessageId>,
        deadline: Option<Instant>,
        count: &mut usize,
    ) -> Result<(), EngineError> {
        let cancel = |id| async move {
            match within(deadline, Box::pin(self.instances.cancel(account, id))).await {
                Ok(_) | Err(CancelError::TooLate(Status::Cancelled)) => Ok(1),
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
    ) -> Result<(), Problem> {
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

    async fn delete_changes(
        &self,
        account: AccountId,
        erasure: &Erasure,
    ) -> Result<(), StoreError> {
        let store = &*self.node.store;
        let delete = |key| async move {
            let mut people = erasure.addresses.clone();
            match changes::find(store, key).await? {
                Some(change) if !erasure.covers(change.received_at) => return Ok(()),
                Some(change) => people.extend(change.people),
                None => {}
            }
            changes::delete(store, account, key, &people).await
        };
        let keys = changes::of_person(store, account, &erasure.addresses).await?;
        read_all(keys.into_iter().map(delete)).await.map(drop)
    }

    /// Deletes the contacts as soon as they have a writer again. The duty may take minutes to find
    /// the erasure, and every reader would see the contacts in that time.
    async fn delete_contacts_soon(self, account: AccountId, erasure: Erasure) {
        let until = Instant::now() + WRITER_PATIENCE;
        while Instant::now() < until
            && self
                .delete_contacts(account, &erasure, &mut 0)
                .await
                .is_err()
        {
            sleep(Duration::from_secs(1)).await;
        }
    }

    async fn delete_contacts(
        &self,
        account: AccountId,
        erasure: &Erasure,
        count: &mut usize,
    ) -> Result<(), ContactError> {
        let mut contacts = self.contacts.of_person(account, &erasure.addresses).await?;
        contacts.retain(|contact| erasure.covers(contact.has_phone_since()));
        let ids = Vec::from_iter(contacts.iter().map(|contact| contact.id));
        // One at a time, which a full disk still allows.
        for id in ids {
            self.contacts
                .change_each(account, Action::Delete, vec![id])
                .await?;
            *count += 1;
        }
        self.contacts.free_phones(account, &erasure.addresses).await
    }
}

impl Erasure {
    /// Whether a row that was stored at this time must be deleted. When a complete erasure runs
    /// again, only the rows that were written during its first run are left to delete. Other rows
    /// are new, even if a wrong clock has dated the erasure after them.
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

async fn within<T, E: From<EngineError>>(
    deadline: Option<Instant>,
    step: impl Future<Output = Result<T, E>> + Send,
) -> Result<T, E> {
    let Some(deadline) = deadline else {
        return step.await;
    };
    let too_late = |_| EngineError::Unavailable(problem::owner_too_slow());
    timeout_at(deadline, step).await.map_err(too_late)?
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
