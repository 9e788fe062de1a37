//! Load balancing that avoids unresponsive database servers, which are called silent here.
//!
//! A server that hangs, or that is cut off from the network, closes no connection. The driver
//! notices this only by its keepalive, which takes up to ten seconds. Meanwhile, with ScyllaDB, the
//! driver sends all conditional writes of a partition to the same server. It repeats other requests
//! at another server, but never conditional writes. So a node could not renew its lease and would
//! lose it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use scylla::cluster::{ClusterState, NodeRef};
use scylla::policies::load_balancing::{FallbackPlan, LoadBalancingPolicy, RoutingInfo};
use scylla::routing::Shard;
use tokio::time::Instant;

/// Time without any response after which a server counts as silent. Healthy servers respond in a
/// hundredth of this time. A node may send messages for five seconds after its last lease renewal,
/// so there is time for a second attempt to renew the lease.
const SILENT_AFTER: Duration = Duration::from_secs(1);

/// Interval at which a silent server gets a request, to find out whether it responds again.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// Servers with requests that wait for a response, by host id.
#[derive(Debug, Default)]
pub(super) struct SilentServers(Mutex<FxHashMap<u128, WaitingRequests>>);

#[derive(Debug)]
struct WaitingRequests {
    /// Time of the first request since the last response.
    since: Instant,
    next_probe: Instant,
}

impl SilentServers {
    fn on_request(&self, server: u128, now: Instant) {
        let first = || WaitingRequests {
            since: now,
            next_probe: now + SILENT_AFTER,
        };
        self.0.lock().entry(server).or_insert_with(first);
    }

    fn on_response(&self, server: u128) {
        self.0.lock().remove(&server);
    }

    fn is_silent(&self, server: u128, now: Instant) -> bool {
        let waiting = self.0.lock();
        let since = waiting.get(&server).map(|requests| requests.since);
        since.is_some_and(|since| now.duration_since(since) >= SILENT_AFTER)
    }

    /// Whether a silent server should get a request as a probe. Returns true at most once per
    /// [`PROBE_INTERVAL`].
    fn must_probe(&self, server: u128, now: Instant) -> bool {
        let mut waiting = self.0.lock();
        let due = waiting
            .get_mut(&server)
            .filter(|requests| requests.next_probe <= now);
        let Some(requests) = due else { return false };
        requests.next_probe = now + PROBE_INTERVAL;
        true
    }
}

/// Load-balancing policy that uses the order of another policy, but puts silent servers last.
#[derive(Debug)]
pub(super) struct AvoidSilentServers {
    pub(super) policy: Arc<dyn LoadBalancingPolicy>,
    /// Shared by all kinds of requests.
    pub(super) silent: Arc<SilentServers>,
    /// Whether requests with this policy may probe a silent server. Only true for requests that the
    /// driver repeats at another server if there is no response.
    pub(super) may_probe: bool,
}

impl LoadBalancingPolicy for AvoidSilentServers {
    fn pick<'a>(
        &'a self,
        request: &'a RoutingInfo<'_>,
        cluster: &'a ClusterState,
    ) -> Option<(NodeRef<'a>, Option<Shard>)> {
        let now = Instant::now();
        let is_silent = |server: NodeRef<'_>| self.silent.is_silent(id(server), now);
        let mut target = self.policy.pick(request, cluster)?;
        let server = id(target.0);
        if is_silent(target.0) && !(self.may_probe && self.silent.must_probe(server, now)) {
            let mut others = self.policy.fallback(request, cluster);
            target = others
                .find(|(server, _)| !is_silent(server))
                .unwrap_or(target);
        }
        self.silent.on_request(id(target.0), now);
        Some(target)
    }

    fn fallback<'a>(
        &'a self,
        request: &'a RoutingInfo<'_>,
        cluster: &'a ClusterState,
    ) -> FallbackPlan<'a> {
        let now = Instant::now();
        let all = self.policy.fallback(request, cluster);
        let (silent, others): (Vec<_>, Vec<_>) =
            all.partition(|(server, _)| self.silent.is_silent(id(server), now));
        Box::new(others.into_iter().chain(silent))
    }

    fn on_request_success(&self, _request: &RoutingInfo<'_>, _took: Duration, server: NodeRef<'_>) {
        self.silent.on_response(id(server));
    }

    fn name(&self) -> String {
        "AvoidSilentServers".to_owned()
    }
}

fn id(server: NodeRef<'_>) -> u128 {
    server.host_id.as_u128()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_is_silent_until_it_responds() {
        let (servers, begun) = (SilentServers::default(), Instant::now());
        let at = |millis| begun + Duration::from_millis(millis);

        servers.on_request(1, at(0));
        servers.on_request(1, at(900));
        servers.on_request(2, at(900));

        assert!(!servers.is_silent(1, at(999)));
        assert!(servers.is_silent(1, at(1_000)) && !servers.is_silent(2, at(1_000)));
        servers.on_response(1);
        assert!(!servers.is_silent(1, at(5_000)));
    }

    #[test]
    fn silent_server_is_probed_every_two_seconds() {
        let (servers, begun) = (SilentServers::default(), Instant::now());
        servers.on_request(1, begun);

        let probed: Vec<u64> = (0..60)
            .map(|tick| tick * 100)
            .filter(|millis| servers.must_probe(1, begun + Duration::from_millis(*millis)))
            .collect();

        assert_eq!(probed, [1_000, 3_000, 5_000]);
    }
}
