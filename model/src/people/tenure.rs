//! The times in which addresses have belonged to one person, because a phone number can pass from
//! one person to the next.

use crate::opt_outs::suppression::{OptOutRequest, OptOutState, Wish};
use crate::people::address::Address;
use crate::time::Timestamp;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tenure {
    pub address: Address,
    /// When the previous owner left, if there was one.
    pub after: Option<Timestamp>,
    /// When the person left, if they have.
    pub until: Option<Timestamp>,
}

impl Tenure {
    /// Returns the tenure of whoever had an address just before `moved_at`, or has it now.
    /// `history` has the requests about the address.
    pub fn of(address: Address, history: &[OptOutRequest], moved_at: Option<Timestamp>) -> Self {
        let is_later = |request: &&OptOutRequest| moved_at.is_some_and(|at| request.at >= at);
        let (later, earlier): (Vec<_>, Vec<_>) = history.iter().partition(is_later);
        let ends = later.iter().filter(|request| request.wish == Wish::Leave);
        Self {
            address,
            after: OptOutState::of_all(earlier).left_at(),
            until: ends.map(|request| request.at).min(),
        }
    }

    /// Whether the address has had no other owner.
    pub const fn is_whole(&self) -> bool {
        self.after.is_none() && self.until.is_none()
    }

    /// Whether what was stored about an address at this time is the person's.
    pub fn covers(&self, address: &Address, stored_at: Timestamp) -> bool {
        self.address.opt_out_key() == address.opt_out_key()
            && self.after < Some(stored_at)
            && self.until.is_none_or(|until| stored_at <= until)
    }
}
