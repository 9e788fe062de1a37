//! Postpones the end of the holds that [await evidence](Hold::awaits_evidence).
//!
//! Such a hold ends at its time only if the health shows no problem and the number has no messages.
//! Otherwise, an idle number would show a problem long after somebody has fixed it.

use std::time::Duration;

use super::HoldHistory;
use crate::hold::{Hold, HoldScope, Holds, REPAIR_INTERVAL};
use crate::time::Timestamp;

/// A hold is renewed this long before its end, so that it never looks like one of the holds of a
/// minute, which pass by themselves.
const RENEWED_AHEAD: Duration = Duration::from_secs(90);

impl HoldHistory {
    /// Renews the holds that are about to end, or have ended while no actor ran. Removes those that
    /// are over. Returns whether anything has changed.
    pub fn renew(&mut self, holds: &mut Holds, has_messages: bool, now: Timestamp) -> bool {
        // Marketing is no fit trial under two holds, so only the wider one may outlast its time.
        let has_wider = holds.has_wide_review(now);
        let mut has_changed = false;
        holds.0.retain_mut(|hold| {
            if !is_due(hold, now) {
                return true;
            }
            let is_active = hold.until > now;
            let is_renewed = (has_messages || self.blocks(hold, now))
                && (is_active || self.removes_ended)
                && (hold.scope != HoldScope::Marketing || !has_wider);
            if is_renewed {
                hold.until = now + REPAIR_INTERVAL;
            }
            has_changed |= is_renewed || !is_active;
            is_renewed || is_active
        });
        self.removes_ended |= has_changed;
        has_changed
    }
}

impl Holds {
    pub fn needs_renewal(&self, now: Timestamp) -> bool {
        self.0.iter().any(|hold| is_due(hold, now))
    }

    /// Returns when [`HoldHistory::renew`] has its next decision to make.
    pub fn renews_at(&self, now: Timestamp) -> Option<Timestamp> {
        let holds = self.active(now).filter(|hold| hold.awaits_evidence());
        let times = holds.flat_map(|hold| [hold.until - RENEWED_AHEAD, hold.until]);
        times.filter(|at| *at > now).min()
    }
}

fn is_due(hold: &Hold, now: Timestamp) -> bool {
    hold.awaits_evidence() && hold.until <= now + RENEWED_AHEAD
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::refusal::{Failure, Reason};

    const START: Timestamp = Timestamp::from_seconds(1_800_000_000);
    const NEXT_DAY: Timestamp = Timestamp::from_seconds(1_800_086_400);

    fn hold(scope: HoldScope, reason: Reason) -> Hold {
        Hold {
            scope,
            template: None,
            failure: Failure { reason, code: 7 },
            until: START + REPAIR_INTERVAL,
        }
    }

    #[test]
    fn only_holds_that_await_evidence_outlast_their_time() {
        for (reason, has_messages, expected) in [
            (Reason::PaymentRequired, true, 1),
            (Reason::Restricted, true, 1),
            (Reason::PaymentRequired, false, 0),
            (Reason::Throttled, true, 0),
            (Reason::InvalidToken, true, 0),
        ] {
            let mut history = HoldHistory::default();
            history.on_restricted(&Holds::default(), START);
            let mut holds = Holds::from(vec![hold(HoldScope::Account, reason)]);

            history.renew(&mut holds, has_messages, NEXT_DAY);

            assert_eq!(holds.active(NEXT_DAY).count(), expected, "{reason:?}");
        }
    }

    #[test]
    fn ended_hold_of_an_earlier_version_stays_ended() {
        let mut holds = Holds::from(vec![hold(HoldScope::Account, Reason::PaymentRequired)]);

        HoldHistory::default().renew(&mut holds, true, NEXT_DAY);

        assert!(holds.is_empty());
    }

    #[test]
    fn marketing_hold_is_not_renewed_under_a_wider_one() {
        let mut holds = Holds::from(vec![
            hold(HoldScope::Marketing, Reason::Restricted),
            hold(HoldScope::FirstContacts, Reason::PaymentRequired),
        ]);
        let renews_at = holds.renews_at(START).unwrap();

        HoldHistory::default().renew(&mut holds, true, renews_at);

        let left = holds.active(START + REPAIR_INTERVAL).map(|hold| hold.scope);
        assert_eq!(Vec::from_iter(left), [HoldScope::FirstContacts]);
    }

    #[test]
    fn daily_limit_does_not_replace_a_payment_problem() {
        let unpaid = hold(HoldScope::FirstContacts, Reason::PaymentRequired);

        assert!(Holds::from(vec![unpaid]).outlast(&Hold::own_limit(NEXT_DAY), START));
    }
}
