//! Limits how many files accounts transfer at once, because each takes memory.

use std::sync::Arc;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use zajil_model::id::AccountId;

/// Slots for transfers in one direction. One account can use three quarters of them, so that its
/// slow clients leave some for other accounts.
#[derive(Clone, Debug)]
pub(super) struct TransferSlots {
    max: usize,
    used: Arc<Mutex<FxHashMap<AccountId, usize>>>,
}

/// Slot of a running transfer. It is free again when this is dropped.
#[derive(Debug)]
pub(super) struct TransferSlot {
    slots: TransferSlots,
    account: AccountId,
}

impl TransferSlots {
    pub(super) fn new(max: usize) -> Self {
        Self {
            max,
            used: Arc::default(),
        }
    }

    /// Returns `None` if no slot is free, or if the account has used its share.
    pub(super) fn acquire(&self, account: AccountId) -> Option<TransferSlot> {
        let mut used = self.used.lock();
        let all: usize = used.values().sum();
        let own = used.get(&account).copied().unwrap_or(0);
        if all >= self.max || own >= self.max * 3 / 4 {
            return None;
        }
        used.insert(account, own + 1);
        Some(TransferSlot {
            slots: self.clone(),
            account,
        })
    }
}

impl Drop for TransferSlot {
    fn drop(&mut self) {
        let mut used = self.slots.used.lock();
        let left = used.get(&self.account).map_or(0, |own| own - 1);
        if left == 0 {
            used.remove(&self.account);
        } else {
            used.insert(self.account, left);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_account_leaves_slots_for_others() {
        let slots = TransferSlots::new(8);
        let [one, other] = [1, 2].map(|id| AccountId::new(id).unwrap());
        let acquire = |account, count: usize| -> Vec<_> {
            let acquired = (0..count).map(|_| slots.acquire(account));
            acquired.flatten().collect()
        };

        let mut running = acquire(one, 100);
        assert_eq!(running.len(), 6);
        assert_eq!(acquire(other, 100).len(), 2);

        running.truncate(3);
        assert_eq!(acquire(other, 100).len(), 5);
        drop(running);
        assert!(slots.used.lock().is_empty());
    }
}
