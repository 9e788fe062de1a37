//! Opt-outs of recipients: stored as rows, and cached as one set per account.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use rustc_hash::FxHashMap;
use tokio::sync::OnceCell;
use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::message::Purpose;
use zajil_model::suppression::{Cleared, OptOutScope, Suppressions};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, Table, WriteResult};

use super::record::{BY_RECIPIENT, Suppression};
use crate::directory::{DirectoryError, Page, PageRequest, check_at_most, check_length};
use crate::rows::{Change, MAX_UPDATE_ATTEMPTS, SCAN_ROWS, TypedTable, UpdateError};

/// Number of cached sets above which unused ones are dropped. They are read again when needed.
const KEPT_ACCOUNTS: usize = 10_000;

/// Maximum length of a reason, in characters.
const MAX_REASON: usize = 1_000;

/// Maximum length of a source, in characters.
const MAX_SOURCE: usize = 100;

/// Maximum difference between the clocks of a channel and a node. Opt-ins have the time of the
/// channel. An opt-out that has the time of a node counts as later than an opt-in only if it is
/// later by more than this.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(60);

/// The opt-outs of one account. A change applies at once for all holders of the set.
#[derive(Debug, Default)]
pub struct SuppressionSet(RwLock<Suppressions>);

impl SuppressionSet {
    /// Whether a recipient gets no messages with this purpose.
    pub fn suppresses(&self, recipient: &Address, purpose: Purpose) -> bool {
        self.0.read().suppresses(recipient, purpose)
    }

    /// Wraps a message as [`Cleared`], the proof that its recipient has not opted out.
    ///
    /// # Errors
    /// The message itself, if its recipient opted out.
    pub fn clear<T>(
        &self,
        recipient: &Address,
        purpose: Purpose,
        message: T,
    ) -> Result<Cleared<T>, T> {
        self.0.read().clear(recipient, purpose, message)
    }

    pub fn len(&self) -> usize {
        self.0.read().len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// Cached sets of all accounts. A set that is in use stays cached. Otherwise its account would get
/// a second set, and changes would reach only the second one.
#[derive(Debug, Default)]
struct SuppressionCache {
    sets: Mutex<FxHashMap<AccountId, Arc<SuppressionSlot>>>,
}

/// The set of an account, and a lock that keeps its changes in the order of the store.
#[derive(Debug, Default)]
struct SuppressionSlot {
    set: OnceCell<Arc<SuppressionSet>>,
    update_lock: tokio::sync::Mutex<()>,
}

impl SuppressionSlot {
    fn is_held(self: &Arc<Self>) -> bool {
        Arc::strong_count(self) > 1 || self.set.get().is_some_and(|set| Arc::strong_count(set) > 1)
    }
}

impl SuppressionCache {
    fn slot(&self, account: AccountId) -> Arc<SuppressionSlot> {
        let mut sets = self.sets.lock();
        if sets.len() > KEPT_ACCOUNTS && !sets.contains_key(&account) {
            sets.retain(|_, slot| slot.is_held());
        }
        Arc::clone(sets.entry(account).or_default())
    }
}

const OPT_OUTS: TypedTable<AccountId, Address, Suppression> =
    TypedTable::new(Table::Suppressions, "suppression");

/// Result of lifting an opt-out.
///
/// A phone number can have several notations, and each can have its own opt-out. If these opt-outs
/// have different results, the last of the variants below is returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lifted {
    /// The recipient had not opted out.
    NotFound,
    /// The recipient is not opted out any more.
    Yes,
    /// The recipient chose to opt out, and only they can lift that.
    ByRecipientOnly,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LiftedBy {
    /// The account can lift the opt-outs that it entered.
    Account,
    /// The recipient can lift their own opt-outs, up to this scope. Contains the time of the
    /// opt-in. The channel may report an opt-in late, and a late one must not lift a newer opt-out.
    Recipient(OptOutScope, Timestamp),
}

impl LiftedBy {
    fn may_lift(self, entry: &Suppression) -> bool {
        match self {
            Self::Account => !entry.is_by_recipient(),
            Self::Recipient(scope, at) => {
                // Opt-outs by reply have the time of the channel, like `at`. Others may have the
                // time of a node, so allow for a difference between the clocks.
                let is_reply = entry.source == BY_RECIPIENT[0];
                let begin = if is_reply { at } else { at + CLOCK_TOLERANCE };
                let is_later = entry.created_at > begin;
                entry.is_by_recipient() && entry.scope <= scope && !is_later
            }
        }
    }
}

/// The stored opt-outs of all accounts. A change here reaches only this node: use
/// [`OptOuts`](super::OptOuts) to apply it everywhere.
#[derive(Clone, Debug)]
pub struct OptOutList {
    store: Arc<dyn RowStore>,
    cache: Arc<SuppressionCache>,
}

impl OptOutList {
    pub fn new(store: Arc<dyn RowStore>) -> Self {
        let cache = Arc::default();
        Self { store, cache }
    }

    /// Drops all sets. Callers that still hold a set must get a new one before they check more
    /// messages.
    pub fn forget_all(&self) {
        self.cache.sets.lock().clear();
    }

    pub(super) fn store(&self) -> &dyn RowStore {
        &*self.store
    }

    /// Returns the opt-outs of an account, as a set that all callers share.
    ///
    /// # Errors
    /// The opt-outs cannot be read. Nothing may be sent then.
    pub async fn suppressions(
        &self,
        account: AccountId,
    ) -> Result<Arc<SuppressionSet>, DirectoryError> {
        let slot = self.cache.slot(account);
        self.set_of(&slot, account).await
    }

    /// Stores an opt-out, which applies to every later check on this node. An existing one is
    /// [merged](Suppression::merged) with it. Returns the stored opt-out, and whether it changed.
    ///
    /// # Errors
    /// `Field` if the reason or source has an invalid length.
    pub async fn suppress(
        &self,
        account: AccountId,
        entry: Suppression,
    ) -> Result<(Suppression, bool), DirectoryError> {
        check_at_most(
            "reason",
            entry.reason.as_deref().unwrap_or_default(),
            MAX_REASON,
        )?;
        check_length("source", &entry.source, 1, MAX_SOURCE)?;
        let slot = self.cache.slot(account);
        let _update_lock = slot.update_lock.lock().await;
        let set = self.set_of(&slot, account).await?;
        let row = OPT_OUTS.row(account, entry.recipient.clone());
        let (mut merged, mut version) = (entry.clone(), None);
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let write = row.replace(version, &merged);
            let current = match self.store().write(vec![write]).await? {
                WriteResult::Applied => {
                    set.0.write().insert(merged.recipient.clone(), merged.scope);
                    return Ok((merged, true));
                }
                WriteResult::Conflict { current, .. } => current,
            };
            let Some(existing) = row.decode(&current)? else {
                // The opt-out was lifted meanwhile. Do not merge the new one with it.
                (merged, version) = (entry.clone(), None);
                continue;
            };
            merged = existing.clone().merged(entry.clone());
            if merged == existing {
                set.0
                    .write()
                    .insert(existing.recipient.clone(), existing.scope);
                return Ok((existing, false));
            }
            version = current;
        }
        Err(DirectoryError::Busy)
    }

    /// Lifts the opt-outs of a recipient in all notations of the address, if `by` may lift them.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn unsuppress(
        &self,
        account: AccountId,
        recipient: &Address,
        by: LiftedBy,
    ) -> Result<Lifted, DirectoryError> {
        let slot = self.cache.slot(account);
        let _update_lock = slot.update_lock.lock().await;
        let set = self.set_of(&slot, account).await?;
        let mut lifted = Lifted::NotFound;
        for spelling in recipient.opt_out_spellings() {
            lifted = lifted.max(self.lift(account, &set, &spelling, by).await?);
        }
        Ok(lifted)
    }

    /// Lifts the opt-out of a single address.
    async fn lift(
        &self,
        account: AccountId,
        set: &SuppressionSet,
        recipient: &Address,
        by: LiftedBy,
    ) -> Result<Lifted, DirectoryError> {
        let delete = |entry: &mut Suppression| {
            let delete = by.may_lift(entry).then(|| Change::Delete(Vec::new()));
            delete.ok_or(Lifted::ByRecipientOnly)
        };
        let row = OPT_OUTS.row(account, recipient.clone());
        let lifted = match row.update(self.store(), delete).await {
            Ok(_) => Lifted::Yes,
            Err(UpdateError::Missing(_)) => Lifted::NotFound,
            Err(UpdateError::Refused(refused)) => return Ok(refused),
            Err(UpdateError::Conflict(_) | UpdateError::Busy) => return Err(DirectoryError::Busy),
            Err(UpdateError::Store(error)) => return Err(error.into()),
        };
        set.0.write().remove(recipient);
        Ok(lifted)
    }

    /// # Errors
    /// An error of the store.
    pub async fn suppression(
        &self,
        account: AccountId,
        recipient: &Address,
    ) -> Result<Option<Suppression>, DirectoryError> {
        let row = OPT_OUTS.row(account, recipient.clone());
        Ok(row.get(self.store()).await?)
    }

    /// Returns a page of the opt-outs of an account, and how many there are in total. User ids come
    /// first, then phone numbers in descending order.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn list_suppressions(
        &self,
        account: AccountId,
        page: PageRequest,
    ) -> Result<Page<Suppression>, DirectoryError> {
        let total = self.suppressions(account).await?.len() as u64;
        let scan = OPT_OUTS.scan(account).reversed();
        let items = scan.page_at(self.store(), page.skip, page.limit).await?;
        Ok(Page { items, total })
    }

    /// Applies an opt-out or opt-in that another node stored. Reads the row instead of trusting the
    /// notification, because a newer change may already be stored.
    ///
    /// # Errors
    /// The opt-outs of the account cannot be read.
    pub async fn on_suppression_changed(
        &self,
        account: AccountId,
        recipient: &Address,
    ) -> Result<(), DirectoryError> {
        let slot = self.cache.sets.lock().get(&account).cloned();
        // Without a cached set, there is nothing to update: the next read finds the row, which is
        // durable.
        let Some(slot) = slot else { return Ok(()) };
        let _update_lock = slot.update_lock.lock().await;
        let set = self.set_of(&slot, account).await?;
        for spelling in recipient.opt_out_spellings() {
            match self.suppression(account, &spelling).await? {
                Some(entry) => drop(set.0.write().insert(spelling, entry.scope)),
                None => drop(set.0.write().remove(&spelling)),
            }
        }
        Ok(())
    }

    async fn set_of(
        &self,
        slot: &SuppressionSlot,
        account: AccountId,
    ) -> Result<Arc<SuppressionSet>, DirectoryError> {
        slot.set
            .get_or_try_init(|| self.read_suppressions(account))
            .await
            .cloned()
    }

    async fn read_suppressions(
        &self,
        account: AccountId,
    ) -> Result<Arc<SuppressionSet>, DirectoryError> {
        let (mut scan, mut set) = (OPT_OUTS.scan(account), Suppressions::new());
        while let Some(rows) = scan.next(self.store(), SCAN_ROWS).await? {
            for row in rows {
                let entry = row.value()?;
                set.insert(entry.recipient, entry.scope);
            }
        }
        Ok(Arc::new(SuppressionSet(RwLock::new(set))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let opt_out = OPT_OUTS.row(id(1), "+966501234567".parse().unwrap());
        let digits = 966_501_234_567_u64.to_be_bytes();
        assert_key(&opt_out.key, Table::Suppressions, &[ONE], &[&digits]);
    }
}
