//! Finds out what the nodes of a cluster do: which one serves, sends for a number or posts events.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::json;
use zajil_model::cluster::shard_group::GROUP_SHARDS;

use super::{Cluster, SHARDS};
use crate::operator::Pace;
use crate::wait::await_with_progress;

/// Maximum number of instances that are created until each node owns one. Their owners are random,
/// and six instances are usually enough.
const MAX_INSTANCES: usize = 50;

impl Cluster {
    /// Waits until every running node is ready, owns its share of the shards, and can read messages.
    ///
    /// # Panics
    /// That is not the case, and nothing has changed for `timeout`.
    pub async fn await_whole(&self, timeout: Duration) {
        for node in self.running() {
            let what = format!("node {node} is ready and reads");
            await_with_progress(&what, timeout, async || {
                let ready = self.node(node).get("/readyz").await;
                let read = self.customer_at(node).get("/stats").await;
                let statuses = [ready.status, read.status];
                (statuses == [200; 2]).then_some(()).ok_or(statuses)
            })
            .await;
        }
        self.await_balanced(timeout).await;
    }

    /// Waits until a running node is unready, and the other nodes own all shards.
    ///
    /// # Panics
    /// That is not the case, and nothing has changed for `timeout`.
    pub async fn await_aside(&self, node: u8, timeout: Duration) {
        let what = format!("node {node} has stepped aside");
        await_with_progress(&what, timeout, async || {
            let owned = self.owned_shards().await;
            let is_ready = self.node(node).get("/readyz").await.is_success();
            let is_replaced = owned[&node] == 0 && owned.values().sum::<u64>() == SHARDS;
            let is_aside = is_replaced && !is_ready;
            is_aside.then_some(()).ok_or((owned, is_ready))
        })
        .await;
    }

    /// Waits until the nodes other than `aside` own even shares of all shards. After a takeover,
    /// that can take a further handover.
    ///
    /// # Panics
    /// That is not the case, and nothing has changed for `timeout`.
    pub async fn await_even_without(&self, aside: u8, timeout: Duration) {
        await_with_progress("the shares are even", timeout, async || {
            let mut owned = self.owned_shards().await;
            owned.remove(&aside);
            let (fewest, most) = (owned.values().min(), owned.values().max());
            let spread = most.zip(fewest).map_or(0, |(most, fewest)| most - fewest);
            let is_whole = owned.values().sum::<u64>() == SHARDS;
            let is_even = is_whole && spread <= u64::from(GROUP_SHARDS);
            is_even.then_some(()).ok_or(owned)
        })
        .await;
    }

    /// Waits until a running node posts events to a webhook. Returns its number.
    ///
    /// # Panics
    /// No node posts an event within `timeout`.
    pub async fn await_poster(&self, timeout: Duration) -> u8 {
        let before = self.posts().await;
        await_with_progress("a node posts events", timeout, async || {
            let now = self.posts().await;
            let poster = now.keys().copied().find(|node| now[node] > before[node]);
            poster.ok_or(now)
        })
        .await
    }

    /// Creates instances of the simulated WhatsApp until each running node owns one. Returns an
    /// instance of each node.
    ///
    /// # Panics
    /// Some node gets no instance.
    pub async fn instance_of_each_node(&self, pace: Pace) -> BTreeMap<u8, u64> {
        let settings = json!({ "address": self.whatsapp.address().to_string() });
        let (nodes, mut by_owner) = (self.running(), BTreeMap::new());
        for (number, node) in (0..MAX_INSTANCES).zip(nodes.iter().cycle()) {
            let (operator, name) = (self.node(*node).operator(), format!("placed-{number}"));
            let id = operator
                .create_simulator_instance(self.account.id, &name, pace, settings.clone())
                .await;
            by_owner.insert(self.owner(id).await, id);
            if by_owner.len() == nodes.len() {
                return by_owner;
            }
        }
        panic!("only the nodes {:?} own an instance", by_owner.keys());
    }

    /// Returns how many events each running node has posted.
    async fn posts(&self) -> BTreeMap<u8, u64> {
        let mut posts = BTreeMap::new();
        for number in self.running() {
            let node = self.node(number);
            let count = node.metric("zajil_webhook_deliveries_total").await;
            posts.insert(number, count.unwrap_or(0.0) as u64);
        }
        posts
    }
}
