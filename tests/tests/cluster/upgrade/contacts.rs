//! Contacts during an upgrade: both versions change them with conditional writes, and afterwards the
//! owner of the account writes them through its log. No confirmed change may be lost.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::json;
use tokio::time::sleep;
use zajil_tests::clock::Stopwatch;
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::operator::Pace;
use zajil_tests::previous_version;
use zajil_tests::program::Program;
use zajil_tests::wait::{await_with_progress, seconds};

use super::{await_upgrade, stop};
use crate::contacts::change::Change;
use crate::contacts::ledger::{Ledger, await_other_size, size_of};
use crate::contacts::{AFTERMATH, stored};

/// What a node logs when it has switched the cluster to one writer.
const SWITCHED: &str = "the contacts of each account now have one writer";

/// How far the clocks of the nodes are behind that of the database.
const LAG: Duration = seconds(120);

/// Contacts that one round of changes imports. They are few, because 0.7 stores 40 in a second.
const ROUND: u32 = 12;

/// The groups. Every import fills the first one.
const CUSTOMERS: i64 = 1;
const OFFER: i64 = 2;
const LEAVERS: i64 = 3;
const INTERRUPTED: i64 = 4;

/// The contacts of a scenario, whose rounds of changes overlap.
#[derive(Debug, Default)]
pub(super) struct Contacts {
    ledger: Ledger,
    rounds: u32,
}

/// An import whose node was killed.
pub(super) struct Interrupted {
    import: Change,
    since_kill: Stopwatch,
}

impl Contacts {
    /// Lets the previous version store some contacts, and makes their counts wrong.
    pub(super) async fn with_wrong_counts(cluster: &Cluster) -> Result<Self> {
        let mut contacts = Self::default();
        let import = Change::import(0..ROUND, CUSTOMERS, 0);
        contacts.ledger.change(&cluster.customer, &import).await?;
        contacts.ledger.check(cluster).await?;
        stored::spoil_counts(cluster).await?;
        let checked = contacts.ledger.check_counts(&cluster.customer).await;
        ensure!(checked.is_err(), "the counts are still right");
        Ok(contacts)
    }

    /// Makes a round of changes through each running node, and lets each node show the result.
    pub(super) async fn change_through_each_node(&mut self, cluster: &Cluster) -> Result<()> {
        for node in cluster.running() {
            self.change_through(cluster, node).await?;
        }
        for node in cluster.running() {
            let customer = cluster.customer_at(node);
            self.ledger.check_contacts(&customer).await?;
        }
        Ok(())
    }

    /// Kills a node in the middle of an import of new contacts.
    pub(super) async fn kill_during_import(
        &mut self,
        cluster: &mut Cluster,
        node: u8,
    ) -> Result<Interrupted> {
        let (import, customer) = (
            Change::import(5_000..5_400, INTERRUPTED, 1),
            &cluster.customer,
        );
        self.ledger.name_group(customer, INTERRUPTED).await?;
        let attempt = import.start(cluster.customer_at(node));
        await_other_size(customer, INTERRUPTED, 0).await;
        cluster.kill(node).await;
        ensure!(
            attempt.outcome().await.is_err(),
            "the import ended before the kill"
        );
        let size = size_of(&cluster.customer, INTERRUPTED).await?;
        println!("the kill met the import at {size} contacts");
        let since_kill = Stopwatch::start();
        Ok(Interrupted { import, since_kill })
    }

    /// Repeats the interrupted import in the upgraded cluster. The counts must become right by
    /// themselves.
    pub(super) async fn repeat_import(
        &mut self,
        cluster: &Cluster,
        interrupted: &Interrupted,
    ) -> Result<()> {
        self.ledger
            .change(&cluster.customer, &interrupted.import)
            .await?;
        ensure!(has_switched(cluster), "contacts are written in the old way");
        self.change_through_each_node(cluster).await?;
        await_with_progress("the counts are corrected", seconds(90), async || {
            let checked = self.ledger.check_counts(&cluster.customer).await;
            checked.map_err(|error| error.to_string())
        })
        .await;
        self.change_through_each_node(cluster).await
    }

    /// Waits until nothing can finish the interrupted writes any more, and compares everything.
    pub(super) async fn check_later(
        &self,
        cluster: &Cluster,
        interrupted: &Interrupted,
    ) -> Result<()> {
        sleep(AFTERMATH.saturating_sub(interrupted.since_kill.elapsed())).await;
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

fn has_switched(cluster: &Cluster) -> bool {
    (1..=3).any(|node| cluster.node(node).log().contains(SWITCHED))
}

const fn behind(of: &'static Program) -> Program {
    let seconds = -LAG.as_secs().cast_signed();
    Program::Shifted { of, seconds }
}

async fn start_upgraded(cluster: &mut Cluster, node: u8) -> Result<()> {
    cluster.run_next(node, behind(&Program::UnderTest));
    cluster.start(node).await?;
    cluster.await_balanced(seconds(60)).await;
    Ok(())
}

/// The database gives a conditional write its own time. A later row with the time of a node would
/// look older, and the database would drop it without an error.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn no_change_is_lost_while_the_nodes_clocks_are_behind() -> Result<()> {
    previous_version::provide().await?;
    let builder = ClusterBuilder::new().paces(vec![Pace::new(1_000.0, 1_000)]);
    let builder = builder.run_as(behind(&Program::Previous));
    let mut cluster = builder.start("upgrade clocks").await?;
    let mut contacts = Contacts::default();
    for node in [1, 2] {
        stop(&mut cluster, node).await?;
        start_upgraded(&mut cluster, node).await?;
    }
    contacts.change_through_each_node(&cluster).await?;
    stop(&mut cluster, 3).await?;
    let since_old_write = Stopwatch::start();
    contacts.change_through(&cluster, 1).await?;
    ensure!(!has_switched(&cluster), "the switch has come too early");

    start_upgraded(&mut cluster, 3).await?;
    await_upgrade(&cluster, json!([])).await;
    contacts.change_through_each_node(&cluster).await?;
    ensure!(
        has_switched(&cluster),
        "contacts are written in the old way"
    );

    let owner = stored::owner_of(&cluster, cluster.account.id).await?;
    stop(&mut cluster, owner).await?;
    contacts.change_through_each_node(&cluster).await?;
    // The owner's successor is killed before the owner is back, and the third node takes over.
    let successor = stored::owner_of(&cluster, cluster.account.id).await?;
    cluster.kill(successor).await;
    cluster.await_owned(seconds(60)).await;
    contacts.change_through_each_node(&cluster).await?;
    // A node that has just started knows only what the database says about the switch.
    start_upgraded(&mut cluster, owner).await?;
    contacts.change_through_each_node(&cluster).await?;

    let took = since_old_write.elapsed();
    println!("the last change came {took:.1?} after the last conditional write");
    ensure!(
        took < LAG,
        "the nodes' clocks have caught up, which proves nothing"
    );
    contacts.ledger.check(&cluster).await?;
    let groups = [CUSTOMERS, OFFER];
    contacts.ledger.check_campaign(&cluster, &groups).await
}
