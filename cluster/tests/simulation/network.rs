//! Simulated link between the nodes, for handovers and probes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rand::RngExt as _;
use rand::rngs::SmallRng;
use tokio::time::{Instant, sleep};
use zajil_cluster::Cluster;
use zajil_cluster::link::DEAD_AFTER;
use zajil_model::cluster::lease::NodeId;

use crate::pause::Switch;

/// Interval in which a lost packet is sent again.
const RESEND_AFTER: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Network {
    pub(crate) nodes: Mutex<BTreeMap<NodeId, Endpoint>>,
    pub(crate) cuts: Mutex<Cuts>,
    /// Whether every probe runs into its time limit, although the connections work.
    pub(crate) is_busy: AtomicBool,
    pub(crate) loses_offers: AtomicBool,
    /// Source of increasing ids for all nodes.
    pub(crate) ticks: AtomicU64,
}

/// The process that listens at the address of a node.
#[derive(Clone, Debug)]
pub(crate) struct Endpoint {
    pub(crate) cluster: Cluster,
    pub(crate) switch: Arc<Switch>,
    pub(crate) over: Arc<AtomicBool>,
}

/// Pairs of nodes of which the first cannot reach the second.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cuts {
    link: BTreeSet<(u64, u64)>,
    gossip: BTreeSet<(u64, u64)>,
}

impl Network {
    /// Returns whether a node responds before the connection to it counts as dead.
    pub(crate) async fn probe(&self, from: NodeId, to: NodeId) -> bool {
        let until = Instant::now() + DEAD_AFTER;
        while Instant::now() < until {
            let Some(endpoint) = self.nodes.lock().get(&to).cloned() else {
                return false;
            };
            if self.cuts.lock().has_link(from, to) && !endpoint.switch.is_paused() {
                return !endpoint.over.load(Ordering::Relaxed);
            }
            sleep(RESEND_AFTER).await;
        }
        false
    }
}

impl Cuts {
    pub(crate) fn one_way(from: u64, to: u64) -> Self {
        Self::of_link([(from, to)])
    }

    pub(crate) fn between(one: u64, other: u64) -> Self {
        Self::of_link([(one, other), (other, one)])
    }

    /// Cuts one of the nodes 1 to `count` from all others.
    pub(crate) fn around(node: u64, count: u64) -> Self {
        let others = (1..=count).filter(|other| *other != node);
        Self::of_link(others.flat_map(|other| [(node, other), (other, node)]))
    }

    /// Returns any kind of cut between the nodes 1 to `count`.
    pub(crate) fn random(random: &mut SmallRng, count: u64) -> Self {
        let one = random.random_range(1..=count);
        let other = (one + random.random_range(0..count - 1)) % count + 1;
        let cuts = match random.random_range(0..4) {
            0 => Self::around(one, count),
            1 => Self::between(one, other),
            2 => Self::one_way(one, other),
            _ => {
                let pairs = (1..=count).flat_map(|from| (1..=count).map(move |to| (from, to)));
                Self::of_link(pairs.filter(|(from, to)| from != to && random.random_bool(0.3)))
            }
        };
        match random.random_range(0..5) {
            0 => cuts.only_gossip(),
            1 | 2 => cuts.with_gossip(),
            _ => cuts,
        }
    }

    /// Cuts gossip wherever the link is cut.
    pub(crate) fn with_gossip(self) -> Self {
        let gossip = self.link.clone();
        Self { gossip, ..self }
    }

    /// Cuts gossip instead of the link.
    pub(crate) fn only_gossip(self) -> Self {
        Self {
            link: BTreeSet::new(),
            gossip: self.link,
        }
    }

    pub(crate) fn has_link(&self, from: NodeId, to: NodeId) -> bool {
        !self.link.contains(&(from.0, to.0))
    }

    pub(crate) fn has_gossip(&self, from: NodeId, to: NodeId) -> bool {
        !self.gossip.contains(&(from.0, to.0))
    }

    fn of_link(pairs: impl IntoIterator<Item = (u64, u64)>) -> Self {
        Self {
            link: pairs.into_iter().collect(),
            gossip: BTreeSet::new(),
        }
    }
}
