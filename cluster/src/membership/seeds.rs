//! Resolves the names of seeds, and decides when to log seed nodes that do not respond.
//!
//! The gossip library sends datagrams to the seeds in every round, and gets no error if an address
//! is wrong. A mistyped address should appear in the log, but not four times a second.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::lookup_host;
use tokio::sync::watch;
use zajil_model::time::Mono;

/// Delay between two lookups of a name. Nodes that start together may not be in DNS yet, and stay
/// apart until the next lookup. The gossip library would wait a minute for it.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(3);

/// Delay before the first warning about a silent seed. If all nodes of a cluster start at the same
/// time, the seeds respond only after a moment.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval between the first two warnings about the same seed. It doubles up to
/// [`MAX_WARNING_INTERVAL`].
pub(super) const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Maximum interval between warnings about the same seed. Long, because nodes that were removed for
/// good often stay in the settings of other nodes.
const MAX_WARNING_INTERVAL: Duration = Duration::from_secs(3_600);

/// Keeps `addresses` equal to what the names (`host:port`) resolve to. Never returns.
pub(super) async fn follow_names(
    names: Vec<String>,
    addresses: watch::Sender<BTreeSet<SocketAddr>>,
) {
    let mut has_failed = vec![false; names.len()];
    loop {
        let mut found = BTreeSet::new();
        for (seed, has_failed) in names.iter().zip(&mut has_failed) {
            let resolved = lookup_host(seed.as_str()).await;
            let is_logged = std::mem::replace(has_failed, resolved.is_err());
            match resolved {
                Ok(resolved) => found.extend(resolved),
                Err(_) if is_logged => {}
                Err(error) => {
                    tracing::warn!(%seed, %error, "cannot resolve a name in cluster.seeds; retrying");
                }
            }
        }
        addresses.send_replace(found);
        tokio::time::sleep(LOOKUP_INTERVAL).await;
    }
}

#[derive(Debug, Default)]
pub(super) struct SilentSeeds {
    next: BTreeMap<SocketAddr, NextWarning>,
}

#[derive(Debug)]
struct NextWarning {
    at: Mono,
    /// Interval between this warning and the one after it.
    interval: Duration,
}

impl SilentSeeds {
    /// Returns the silent seeds for which a warning is due.
    pub(super) fn due(&mut self, silent: &BTreeSet<SocketAddr>, now: Mono) -> Vec<SocketAddr> {
        self.next.retain(|seed, _| silent.contains(seed));
        let mut warnings = Vec::new();
        for seed in silent {
            let next = self.next.entry(*seed).or_insert(NextWarning {
                at: now + RESPONSE_TIMEOUT,
                interval: WARNING_INTERVAL,
            });
            if next.at <= now {
                next.at = now + next.interval;
                next.interval = (next.interval * 2).min(MAX_WARNING_INTERVAL);
                warnings.push(*seed);
            }
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seeds<const COUNT: usize>(ports: [u16; COUNT]) -> BTreeSet<SocketAddr> {
        ports
            .map(|port| SocketAddr::from(([10, 0, 0, 1], port)))
            .into()
    }

    fn at(seconds: u64) -> Mono {
        Mono::from_nanos(seconds * 1_000_000_000)
    }

    #[test]
    fn silent_seed_is_reported_less_and_less_often() {
        let mut silent = SilentSeeds::default();
        let seed = seeds([1]);

        let warnings: Vec<u64> = (0..12_000)
            .filter(|second| !silent.due(&seed, at(*second)).is_empty())
            .collect();

        assert_eq!(
            warnings,
            [5, 65, 185, 425, 905, 1_865, 3_785, 7_385, 10_985]
        );
    }

    #[test]
    fn seed_that_responded_gets_the_initial_delay_again() {
        let mut silent = SilentSeeds::default();

        assert_eq!(silent.due(&seeds([1, 2]), at(0)), []);
        assert_eq!(silent.due(&seeds([1]), at(5)).len(), 1);
        assert_eq!(silent.due(&seeds([1, 2]), at(6)), []);
        assert_eq!(
            silent.due(&seeds([1, 2]), at(11)),
            Vec::from_iter(seeds([2]))
        );
    }
}
