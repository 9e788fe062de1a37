//! Send holds of Meta business accounts. After Meta refused a message because of the account, all
//! its instances on this node wait, if they belong to the same account of Zajil.

use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use zajil_model::id::AccountId;
use zajil_model::time::Mono;

/// A business account as one account of Zajil has entered it. Its id is no secret, so the id alone
/// must never select state: another account could enter it, too.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Business {
    pub(crate) owner: AccountId,
    pub(crate) id: Box<str>,
}

#[derive(Debug, Default)]
pub(crate) struct AccountHolds(Mutex<FxHashMap<Business, AccountHold>>);

/// The hold of an account. If it has several, this is the one that ends last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AccountHold {
    pub(crate) code: u32,
    pub(crate) until: Mono,
}

impl AccountHolds {
    /// Adds a hold, unless the account has one that ends later.
    pub(crate) fn add(&self, account: &Business, code: u32, until: Mono) {
        let mut holds = self.0.lock();
        let has_later = holds.get(account).is_some_and(|hold| hold.until >= until);
        if !has_later {
            holds.insert(account.clone(), AccountHold { code, until });
        }
    }

    /// Returns the error code and the remaining seconds (at least 1) of an account's hold.
    pub(crate) fn of(&self, account: &Business, now: Mono) -> Option<(u32, u32)> {
        let mut holds = self.0.lock();
        let hold = *holds.get(account)?;
        let rest = hold.until.since(now);
        if rest.is_zero() {
            holds.remove(account);
            return None;
        }
        let seconds = rest.saturating_add(Duration::from_millis(999)).as_secs();
        Some((hold.code, u32::try_from(seconds).unwrap_or(u32::MAX)))
    }

    pub(crate) fn lift(&self, account: &Business) {
        self.0.lock().remove(account);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn second(seconds: u64) -> Mono {
        Mono::from_nanos(seconds * 1_000_000_000)
    }

    #[test]
    fn account_is_held_until_time_or_lift() {
        let [own, other, foreign] = [(1, "7"), (1, "8"), (2, "7")].map(|(owner, id)| Business {
            owner: AccountId::new(owner).unwrap(),
            id: id.into(),
        });
        let holds = AccountHolds::default();
        holds.add(&own, 4, second(60));
        holds.add(&own, 131_042, second(30));
        holds.lift(&foreign);

        assert_eq!(holds.of(&own, second(1)), Some((4, 59)));
        assert_eq!(holds.of(&other, second(1)), None);
        assert_eq!(holds.of(&foreign, second(1)), None);
        assert_eq!(holds.of(&own, second(60)), None);

        holds.add(&own, 4, second(90));
        holds.lift(&own);
        assert_eq!(holds.of(&own, second(61)), None);
    }
}
