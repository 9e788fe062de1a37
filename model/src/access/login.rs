//! Waits after failed logins: for one email address from one client, and for a client as a whole.
//!
//! An attempt counts before its password is checked. Otherwise, concurrent ones would not wait.

use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

use crate::time::Mono;

/// Failures for one email address from which on the next login waits, because people mistype.
const FREE_FAILURES: u32 = 3;

/// Longest wait for one email address: about a hundred guesses a day.
const MAX_WAIT: Duration = Duration::from_secs(900);

/// Failures that a client may have at once: an office that mistypes on a Monday morning.
const CLIENT_BURST: u32 = 20;

/// Time after which a client may fail once more: short enough for a person to wait.
const CLIENT_INTERVAL: Duration = Duration::from_secs(30);

/// Failures for one email address from one client. Each doubles the wait.
#[derive(Clone, Copy, Debug, Default)]
pub struct EmailFailures {
    count: u32,
    next_attempt_at: Mono,
}

/// Failures of one client. Only time removes them, so a login of its own gains a guesser nothing.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClientFailures {
    forgotten_at: Mono,
}

impl EmailFailures {
    /// Counts an attempt as failed, or refuses it with the seconds to wait.
    pub fn attempt(&mut self, now: Mono) -> Result<(), u64> {
        refuse_for(self.next_attempt_at.since(now))?;
        self.count = self.count.saturating_add(1);
        if let Some(excess) = self.count.checked_sub(FREE_FAILURES) {
            let wait = Duration::from_secs(2_u64.saturating_pow(excess));
            self.next_attempt_at = now + wait.min(MAX_WAIT);
        }
        Ok(())
    }
}

impl ClientFailures {
    /// Counts an attempt as failed, or refuses it with the seconds to wait.
    pub fn attempt(&mut self, now: Mono) -> Result<(), u64> {
        let forgotten_at = self.forgotten_at.max(now) + CLIENT_INTERVAL;
        refuse_for(forgotten_at.since(now + CLIENT_INTERVAL * CLIENT_BURST))?;
        self.forgotten_at = forgotten_at;
        Ok(())
    }

    /// Takes back an attempt that was not a wrong guess.
    pub fn refund(&mut self) {
        self.forgotten_at = self.forgotten_at - CLIENT_INTERVAL;
    }
}

/// Returns the address under which failures are counted. In IPv6, this is the /64 network, because
/// a single client usually has all of it.
pub fn client_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) => Ipv6Addr::from_bits(v6.to_bits() & !u128::from(u64::MAX)).into(),
        v4 @ IpAddr::V4(_) => v4,
    }
}

fn refuse_for(wait: Duration) -> Result<(), u64> {
    wait.is_zero().then_some(()).ok_or(wait.as_secs() + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_fails_twenty_times_and_then_twice_a_minute() {
        let mut failures = ClientFailures::default();
        let mut admitted_at = |seconds| {
            let now = Mono::default() + Duration::from_secs(seconds);
            (0..100).filter(|_| failures.attempt(now).is_ok()).count()
        };

        assert_eq!([0, 29, 60, 86_400].map(&mut admitted_at), [20, 0, 2, 20]);
    }

    #[test]
    fn client_is_an_ipv4_address_or_an_ipv6_network() {
        let client = |address: &str| client_of(address.parse().unwrap()).to_string();

        assert_eq!(client("2001:db8:0:1:a:b:c:d"), "2001:db8:0:1::");
        assert_eq!(client("::ffff:192.0.2.7"), "192.0.2.7");
    }
}
