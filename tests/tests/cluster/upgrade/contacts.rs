//! Changes contacts before and after an upgrade. No confirmed change may be lost.

use anyhow::Result;
use zajil_tests::cluster::Cluster;

use crate::contacts::change::Change;
use crate::contacts::ledger::Ledger;

/// Contacts that one round of changes imports.
const ROUND: u32 = 12;

/// The groups. Every import fills the first one.
const CUSTOMERS: i64 = 1;
const OFFER: i64 = 2;
const LEAVERS: i64 = 3;

/// The contacts of a scenario, whose rounds of changes overlap.
#[derive(Debug, Default)]
pub(super) struct Contacts {
    ledger: Ledger,
    rounds: u32,
}

impl Contacts {
    /// Makes a round of changes through each running node, and compares the result.
    pub(super) async fn change_through_each_node(&mut self, cluster: &Cluster) -> Result<()> {
        for node in cluster.running() {
            self.change_through(cluster, node).await?;
        }
        self.ledger.check(cluster).await
    }

    /// Changes the contacts of the last rounds in every way, and adds new ones. The deleted contacts
    /// return in the next round, and so do the members of [`OFFER`].
    async fn change_through(&mut self, cluster: &Cluster, node: u8) -> Result<()> {
        self.rounds += 1;
        let (first, customer) = (self.rounds * ROUND / 4, cluster.customer_at(node));
        let (middle, end) = (first + ROUND / 2, first + ROUND);
        let import = Change::Import {
            people: (first..end).collect(),
            blocked: first + 2..middle,
            group: CUSTOMERS,
            balance: self.rounds,
        };
        for change in [
            import,
            Change::Clear(OFFER),
            Change::Join(first..end, OFFER),
            Change::Leave(first..first + 2, CUSTOMERS),
            Change::Join(end - 2..end, LEAVERS),
            Change::DeleteMembers(LEAVERS, 2),
        ] {
            self.ledger.change(&customer, &change).await?;
        }
        Ok(())
    }
}
