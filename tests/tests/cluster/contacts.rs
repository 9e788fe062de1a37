//! Changes of contacts are interrupted by faults and then repeated. What was confirmed must stay.
//!
//! The owner of the account's shard gets a slow database, so that a change takes several seconds. A
//! second node has the request, and the third one watches the size of the group. So the scenario
//! knows that each fault has met a change which was partly stored.

pub(crate) mod change;
pub(crate) mod ledger;
pub(crate) mod stored;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::time::sleep;
use zajil_tests::clock::Stopwatch;
use zajil_tests::cluster::{Cluster, ClusterBuilder, CqlProxy};
use zajil_tests::cql::Cql;
use zajil_tests::operator::Pace;
use zajil_tests::wait::{millis, seconds};

use change::Change;
use ledger::{Ledger, await_other_size, size_of};

const NODES: [u8; 3] = [1, 2, 3];

/// Time from the repair of a fault until the repeated change must have succeeded.
const REPETITION_TIME: Duration = seconds(20);

/// Version 0.7 took back parts of an interrupted change after one to two minutes.
const AFTERMATH: Duration = seconds(180);

/// Longer than a lease, and than a request waits for the owner.
const STALL: Duration = seconds(15);

/// Time without progress after which a wait fails. It is generous, because the machine may be busy.
const PATIENCE: Duration = seconds(60);

/// Contacts that an interrupted import changes. It creates as many, which makes seven blocks.
const CHANGED: u32 = 400;

/// Contacts that are not in the interrupted import, and so get every campaign.
const BYSTANDERS: u32 = 50;

#[derive(Clone, Copy, Debug)]
enum Fault {
    KillOwner,
    KillRequestNode,
    StopOwner,
    StopRequestNode,
    StallDatabase,
}

/// The fields are dropped in this order, so that the nodes end first.
struct Shop {
    cluster: Cluster,
    proxies: Vec<CqlProxy>,
    ledger: Ledger,
}

#[tokio::test(flavor = "multi_thread")]
async fn import_is_repeated_after_the_kill_of_the_owner() -> Result<()> {
    let mut shop = Shop::open("contacts kill").await?;
    let (import, groups) = shop.prepare_import(0).await?;

    shop.interrupt_and_repeat(&import, Fault::KillOwner).await?;

    shop.check(&groups).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has ten faults, and then waits for three minutes"]
async fn repeated_changes_stay_after_every_fault() -> Result<()> {
    let mut shop = Shop::open("contacts faults").await?;
    let faults = [
        Fault::KillOwner,
        Fault::KillRequestNode,
        Fault::StopOwner,
        Fault::StopRequestNode,
        Fault::StallDatabase,
    ];
    let (mut filled_groups, mut cleared_groups) = (Vec::new(), Vec::new());
    let mut since_repair = Stopwatch::start();
    for (round, fault) in (0..).zip(faults) {
        let (import, groups) = shop.prepare_import(round).await?;
        shop.interrupt_and_repeat(&import, fault).await?;
        shop.check(&groups).await?;
        shop.make_whole().await?;

        // Clearing the import's own group would hide a member that the import loses later.
        let [first, second] = groups;
        let cleared = second + 1;
        let people = first_person(round)..first_person(round) + 2 * CHANGED;
        shop.change(&Change::Join(people, cleared)).await?;
        shop.interrupt_and_repeat(&Change::Clear(cleared), fault)
            .await?;
        since_repair = Stopwatch::start();
        shop.check(&[first, cleared]).await?;
        shop.make_whole().await?;
        filled_groups.extend([first, second]);
        cleared_groups.extend([first, cleared]);
    }

    sleep(AFTERMATH.saturating_sub(since_repair.elapsed())).await;

    shop.check(&filled_groups).await?;
    let cluster = &shop.cluster;
    shop.ledger.check_campaign(cluster, &cleared_groups).await
}

/// Each round has its own people.
const fn first_person(round: u32) -> u32 {
    round * 1_000
}

impl Shop {
    async fn open(test: &str) -> Result<Self> {
        let cql = Cql::shared(test).await;
        let mut builder = ClusterBuilder::new().paces(vec![Pace::new(1_000.0, 1_000)]);
        let mut proxies = Vec::new();
        for node in NODES {
            let proxy = CqlProxy::open(&cql).await?;
            builder = builder.database_address(node, proxy.address());
            proxies.push(proxy);
        }
        let cluster = builder.start_on(cql, test).await?;
        Ok(Self {
            cluster,
            proxies,
            ledger: Ledger::default(),
        })
    }

    fn proxy(&self, node: u8) -> &CqlProxy {
        &self.proxies[usize::from(node) - 1]
    }

    async fn change(&mut self, change: &Change) -> Result<()> {
        self.ledger.change(&self.cluster.customer, change).await
    }

    /// Fills a first group. Returns it with a second group, and an import into that one which blocks
    /// most of these contacts and has a new contact in every other row.
    async fn prepare_import(&mut self, round: u32) -> Result<(Change, [i64; 2])> {
        let (first, group) = (first_person(round), i64::from(round) * 10 + 1);
        let known = first..first + CHANGED + BYSTANDERS;
        self.change(&Change::import(known.clone(), group, 100))
            .await?;
        let import = Change::Import {
            people: Vec::from_iter((0..CHANGED).flat_map(|n| [first + n, known.end + n])),
            blocked: known,
            group: group + 1,
            balance: 0,
        };
        Ok((import, [group, group + 1]))
    }

    async fn interrupt_and_repeat(&mut self, change: &Change, fault: Fault) -> Result<()> {
        let owner = stored::owner_of(&self.cluster, self.cluster.account.id).await?;
        let [request_node, witness] = [owner % 3 + 1, (owner + 1) % 3 + 1];
        let [customer, witness] =
            [request_node, witness].map(|node| self.cluster.customer_at(node));
        let group = change.group();
        self.ledger.name_group(&customer, group).await?;
        let before = size_of(&witness, group).await?;
        self.ledger.record(change);
        let after = self.ledger.size(group);

        self.proxy(owner).delay_responses(fault.delay());
        let first_attempt = change.start(customer);
        await_other_size(&witness, group, before).await;
        let watching = async {
            // By now, the owner has noticed the fault or has ended.
            sleep(millis(100)).await;
            size_of(&witness, group).await
        };
        let ((), size) = tokio::try_join!(self.strike(fault, owner, request_node), watching)?;
        ensure!(
            before.min(after) < size && size < before.max(after),
            "{fault:?} has missed {change}: the group had {size} members, from {before} to {after}"
        );

        let since_repair = Stopwatch::start();
        let outcome = first_attempt.outcome().await;
        let repeating = change.repeat(&self.cluster.customer, REPETITION_TIME);
        repeating
            .await
            .with_context(|| format!("after {fault:?}"))?;
        let took = since_repair.elapsed();
        println!("{fault:?} met {change} at {size} members: {outcome:?}, repeated in {took:.1?}");
        ensure!(took <= REPETITION_TIME, "the repetition came too late");
        Ok(())
    }

    /// Causes a fault, and returns when it is repaired. For a node that has ended, the repair is that
    /// the other nodes have its shards.
    async fn strike(&mut self, fault: Fault, owner: u8, request_node: u8) -> Result<()> {
        match fault {
            Fault::KillOwner => drop(self.cluster.kill(owner).await),
            Fault::KillRequestNode => drop(self.cluster.kill(request_node).await),
            Fault::StopOwner => drop(self.cluster.stop(owner).await?),
            Fault::StopRequestNode => drop(self.cluster.stop(request_node).await?),
            Fault::StallDatabase => {
                // The witness needs a moment for its last read.
                self.proxy(owner).hold();
                sleep(seconds(1)).await;
                self.proxies.iter().for_each(CqlProxy::hold);
                sleep(STALL).await;
                self.proxies.iter().for_each(CqlProxy::release);
            }
        }
        self.proxy(owner).delay_responses(Duration::ZERO);
        if self.cluster.running().len() < NODES.len() {
            self.cluster.await_owned(PATIENCE).await;
        }
        Ok(())
    }

    async fn make_whole(&mut self) -> Result<()> {
        for node in NODES {
            if !self.cluster.running().contains(&node) {
                self.cluster.start(node).await?;
            }
        }
        self.cluster.await_whole(PATIENCE).await;
        Ok(())
    }

    async fn check(&self, groups: &[i64]) -> Result<()> {
        self.ledger.check(&self.cluster).await?;
        self.ledger.check_campaign(&self.cluster, groups).await
    }
}

impl Fault {
    /// Returns the delay of the owner's database responses.
    const fn delay(self) -> Duration {
        match self {
            // The node waits 20 seconds for its requests, and the change must outlast that.
            Self::StopRequestNode => millis(1_000),
            _ => millis(200),
        }
    }
}
