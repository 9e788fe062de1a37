//! Opt-outs of all accounts: stored as requests, and kept in memory as one set for each account.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::sync::OnceCell;
use zajil_actors_records::directory::{PageRequest, sends_while_undecided};
use zajil_actors_runtime::rows::read_all;
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutState};
use zajil_model::people::address::Address;
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::boxed;

use super::load::Progress;
use super::{Suppression, SuppressionSet, requests};

/// Number of sets in memory above which small and unused ones are dropped.
const KEPT_ACCOUNTS: usize = 10_000;

/// Size up to which a set is read again in a few milliseconds.
const SMALL_SET: usize = 100;

/// A change here reaches only this node: use [`OptOuts`](super::OptOuts) to apply it everywhere.
#[derive(Clone, Debug)]
pub struct OptOutList {
    store: Arc<dyn RowStore>,
    slots: Arc<Mutex<FxHashMap<AccountId, Arc<Slot>>>>,
    pub(super) loading: Arc<AtomicBool>,
}

/// Changes are merged into the set even while it is read, so none falls between the two.
#[derive(Debug, Default)]
pub(super) struct Slot {
    set: Arc<SuppressionSet>,
    loaded: OnceCell<()>,
    pub(super) progress: Progress,
}

#[derive(Debug)]
pub struct OptOutPage<T = Suppression> {
    pub entries: Vec<T>,
    pub total: u64,
    /// The next page begins below this address. `None` on the last page.
    pub next: Option<Address>,
}

impl OptOutList {
    pub fn new(store: Arc<dyn RowStore>) -> Self {
        Self {
            store,
            slots: Arc::default(),
            loading: Arc::default(),
        }
    }

    /// Has all sets read from the store again when they are next needed, because this node may have
    /// missed changes. The sets keep their entries: a STOP may not be stored yet.
    pub fn read_again(&self) {
        for slot in self.slots.lock().values_mut() {
            slot.set.forget_choice();
            *slot = Arc::new(Slot {
                set: Arc::clone(&slot.set),
                ..Slot::default()
            });
        }
    }

    /// Drops the set of a deleted account from memory.
    pub fn forget(&self, account: AccountId) {
        self.slots.lock().remove(&account);
    }

    /// Returns the opt-outs of an account, as a set that all callers share.
    ///
    /// # Errors
    /// The opt-outs cannot be read. Nothing may be sent then.
    #[boxed]
    pub async fn suppressions(
        &self,
        account: AccountId,
    ) -> Result<Arc<SuppressionSet>, StoreError> {
        let slot = self.slot(account);
        let load = || {
            // Boxed, because every send awaits this function, and nearly none loads.
            Box::pin(async {
                let stored = sends_while_undecided(self.store(), account).await?;
                slot.set.change_choice(|newer| newer.unwrap_or(stored));
                // Before the requests, so that those include all that the migration has entered.
                let awaits_marks = self.awaits_marks(account).await?;
                slot.set.change_wait(|newer| newer.unwrap_or(awaits_marks));
                self.visit_rest(account, &slot.progress, &|request| slot.set.add(&request))
                    .await
                    .map(|()| slot.progress.clear())
            })
        };
        slot.loaded.get_or_try_init(load).await?;
        Ok(Arc::clone(&slot.set))
    }

    /// Passes every stored request of an account to `visit`, in no order.
    #[boxed]
    pub async fn visit_stored(
        &self,
        account: AccountId,
        visit: &(dyn Fn(OptOutRequest) + Sync),
    ) -> Result<(), StoreError> {
        self.visit_rest(account, &Progress::default(), visit).await
    }

    async fn visit_rest(
        &self,
        account: AccountId,
        progress: &Progress,
        visit: &(dyn Fn(OptOutRequest) + Sync),
    ) -> Result<(), StoreError> {
        requests::load(self.store(), account, progress, visit).await
    }

    /// Returns all requests about an address, also those that later ones have replaced.
    #[boxed]
    pub async fn history(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Vec<OptOutRequest>, StoreError> {
        let (_, mut requests) = self.read(account, address).await?;
        // The number before a renumbering is an address of its own, with its own history.
        requests.retain(|request| request.recipient.opt_out_key() == address.opt_out_key());
        Ok(requests)
    }

    /// Whether this node is still reading the opt-outs after its start.
    pub fn is_loading(&self) -> bool {
        self.loading.load(Ordering::Acquire)
    }

    /// Stores requests, which apply to every later check on this node.
    #[boxed]
    pub async fn store_requests(
        &self,
        account: AccountId,
        requests: &[OptOutRequest],
    ) -> Result<(), StoreError> {
        self.store
            .write(requests::rows_of(account, requests))
            .await?;
        self.add(account, requests);
        Ok(())
    }

    /// Returns the opt-outs of an address that are in force: that of the person, that of the
    /// account, or both. The wider one comes first.
    #[boxed]
    pub async fn entries(
        &self,
        account: AccountId,
        recipient: &Address,
    ) -> Result<Vec<Suppression>, StoreError> {
        let (consent, requests) = self.read(account, recipient).await?;
        Ok(Suppression::in_force(consent, &requests))
    }

    /// Returns a page of the opt-outs of an account. User ids come first, then phone numbers in
    /// descending order.
    #[boxed]
    pub async fn page(
        &self,
        account: AccountId,
        below: Option<&Address>,
        page: PageRequest,
    ) -> Result<OptOutPage, StoreError> {
        let OptOutPage {
            entries,
            total,
            next,
        } = self.page_by_address(account, below, page).await?;
        let widest = entries.into_iter().filter_map(|all| all.into_iter().next());
        Ok(OptOutPage {
            entries: widest.collect(),
            total,
            next,
        })
    }

    /// Like [`Self::page`], with all [entries](Self::entries) of each address.
    #[boxed]
    pub async fn page_by_address(
        &self,
        account: AccountId,
        below: Option<&Address>,
        page: PageRequest,
    ) -> Result<OptOutPage<Vec<Suppression>>, StoreError> {
        let set = self.suppressions(account).await?;
        let skip = usize::try_from(page.skip).unwrap_or(usize::MAX);
        let mut addresses = set.page(below, skip, page.limit + 1);
        let has_more = addresses.len() > page.limit;
        addresses.truncate(page.limit);
        let entries = read_all(
            addresses
                .iter()
                .map(|address| self.entries(account, address)),
        )
        .await?;
        Ok(OptOutPage {
            entries,
            total: set.len() as u64,
            next: addresses.pop().filter(|_| has_more),
        })
    }

    /// Returns the stored requests about an address, and what they and the set amount to.
    #[boxed]
    pub async fn read(
        &self,
        account: AccountId,
        recipient: &Address,
    ) -> Result<(OptOutState, Vec<OptOutRequest>), StoreError> {
        let set = self.suppressions(account).await?;
        let (stored, mut found) = requests::read(self.store(), account, recipient).await?;
        found.extend(stored);
        found.sort_by_key(|request| std::cmp::Reverse(request.at));
        let stored = OptOutState::of_all(&found);
        set.merge(recipient, stored);
        Ok((set.consent(recipient), found))
    }

    /// Returns what the durable requests for an address say, without early ones. The opt-outs in
    /// memory also have stops whose replies are not stored yet.
    #[boxed]
    pub async fn stored_consent(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<OptOutState, StoreError> {
        let (stored, _early) = requests::read(self.store(), account, address).await?;
        Ok(OptOutState::of_all(&stored))
    }

    /// Applies what another node has learned about a person.
    pub fn merge(&self, account: AccountId, person: &Address, consent: OptOutState) {
        self.set_of(account).merge(person, consent);
    }

    pub(super) fn add(&self, account: AccountId, requests: &[OptOutRequest]) {
        let set = self.set_of(account);
        requests.iter().for_each(|request| set.add(request));
    }

    /// Returns the set of an account for a change, even if nothing of it is read yet.
    pub(super) fn set_of(&self, account: AccountId) -> Arc<SuppressionSet> {
        Arc::clone(&self.slot(account).set)
    }

    /// Returns what this node has of the set of an account, without a read.
    pub fn in_memory(&self, account: AccountId) -> Option<Arc<SuppressionSet>> {
        let slots = self.slots.lock();
        slots.get(&account).map(|slot| Arc::clone(&slot.set))
    }

    pub(super) fn all_in_memory(&self) -> Vec<(AccountId, Arc<SuppressionSet>)> {
        let slots = self.slots.lock();
        let set = |(account, slot): (&AccountId, &Arc<Slot>)| (*account, Arc::clone(&slot.set));
        slots.iter().map(set).collect()
    }

    pub(super) fn store(&self) -> &dyn RowStore {
        &*self.store
    }

    pub(super) fn slot(&self, account: AccountId) -> Arc<Slot> {
        let mut slots = self.slots.lock();
        if slots.len() > KEPT_ACCOUNTS && !slots.contains_key(&account) {
            // A set that is in use must stay. Otherwise its account would get a second one, and
            // changes would reach only that.
            slots.retain(|_, slot| {
                let is_used = Arc::strong_count(slot) > 1 || Arc::strong_count(&slot.set) > 1;
                is_used || slot.set.len() > SMALL_SET || slot.set.has_guesses()
            });
        }
        Arc::clone(slots.entry(account).or_default())
    }
}
