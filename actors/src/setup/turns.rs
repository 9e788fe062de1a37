//! Limits how many new numbers are checked, so that a script which creates thousands of them does
//! not use up Meta's limit for calls. A whole setup takes about eight requests.

use std::time::Duration;

use zajil_model::id::AccountId;
use zajil_model::time::Mono;

use crate::runtime::cache::Cache;

pub(super) const PERIOD: Duration = Duration::from_secs(60);

/// Turns of an account on one node in each period. Few business accounts have more numbers.
const TURNS: u8 = 20;

/// Enough for 500 accounts that create numbers in the same period.
const CACHE_CAPACITY: usize = 20_000;

/// When each turn of an account was last taken.
#[derive(Debug)]
pub(crate) struct Turns(Cache<(AccountId, u8), Mono>);

impl Default for Turns {
    fn default() -> Self {
        Self(Cache::new(CACHE_CAPACITY))
    }
}

impl Turns {
    /// Returns whether the account had a turn left.
    pub(super) fn take(&self, account: AccountId, now: Mono) -> bool {
        (0..TURNS).any(|turn| self.0.is_due((account, turn), now, PERIOD))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_account_has_twenty_turns_a_minute() {
        let (turns, start) = (Turns::default(), Mono::from_nanos(0));
        let taken = |account, now| {
            let account = AccountId::new(account).unwrap();
            (0..5_000).filter(|_| turns.take(account, now)).count()
        };

        let first = [taken(1, start), taken(1, start), taken(2, start)];

        assert_eq!((first, taken(1, start + PERIOD)), ([20, 0, 20], 20));
    }
}
