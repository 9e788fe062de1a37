//! Tests of how an opt-out reaches the other nodes.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use zajil_model::cluster::lease::NodeId;
use zajil_model::instance::Instance;
use zajil_model::message::Purpose;
use zajil_model::message::lifecycle::Status;
use zajil_model::opt_outs::suppression::{Decision, OptOutRequest, OptOutScope, REPLY, Wish};
use zajil_storage::{RowKey, RowWrite, Table};

use super::ANNA;
use crate::support::duties::{damage, report_of, set_aside};
use crate::support::people::{person, report, suppresses, written};
use crate::support::test_cluster::TestCluster;
use crate::support::{opt_out, per_second, text};

/// Three nodes that have the opt-outs of an account in memory, and an instance.
pub(super) struct Fixture {
    pub(super) cluster: TestCluster,
    pub(super) instance: Arc<Instance>,
    /// The owner of the instance first.
    pub(super) nodes: [u64; 3],
}

impl Fixture {
    pub(super) async fn new() -> Self {
        Self::on(TestCluster::new(3).await).await
    }

    pub(super) async fn on(cluster: TestCluster) -> Self {
        let account = cluster.account().await;
        let instance = cluster.instance(account, "shop", per_second(0.05)).await;
        let mut nodes = [1, 2, 3];
        nodes.sort_by_key(|node| *node != cluster.owner(&instance));
        let fixture = Self {
            cluster,
            instance,
            nodes,
        };
        assert_eq!(fixture.stopped_on(&nodes).await, [false; 3]);
        fixture
    }

    async fn stop(&self) {
        let message = written(&person(Some(ANNA), None), "STOP", self.cluster.clock.now());
        let owner = self.cluster.engine(self.nodes[0]);
        report(owner, &self.instance, [message]).await.unwrap();
    }

    /// Anna writes STOP under her user id. The second node is cut off from the owner, and learns
    /// her phone number from another message. Returns the request of the STOP.
    async fn link_while_a_stop_travels(&self) -> OptOutRequest {
        let (cluster, account, nodes) = (&self.cluster, self.instance.account, self.nodes);
        let all = cluster.instances(account, 20, per_second(1.0)).await;
        let elsewhere = all
            .iter()
            .find(|instance| cluster.owner(instance) == nodes[1])
            .unwrap();
        self.cut(nodes[1]);
        let (hidden, now) = (person(None, Some("SA.1")), cluster.clock.now());
        let stop = written(&hidden, "STOP", now);
        let hello = written(&person(Some(ANNA), Some("SA.1")), "Hello", now);

        report(cluster.engine(nodes[0]), &self.instance, [stop])
            .await
            .unwrap();
        report(cluster.engine(nodes[1]), elsewhere, [hello])
            .await
            .unwrap();
        assert_eq!(self.stopped_on(&nodes).await, [false; 3]);
        OptOutRequest::of_person(&hidden, Wish::Stop(OptOutScope::All), REPLY, now).unwrap()
    }

    pub(super) async fn stopped_on(&self, nodes: &[u64]) -> Vec<bool> {
        let mut stopped = Vec::new();
        for node in nodes {
            let engine = self.cluster.engine(*node);
            stopped.push(suppresses(engine, self.instance.account, ANNA).await);
        }
        stopped
    }

    fn cut(&self, to: u64) {
        self.cluster.network.cut(NodeId(self.nodes[0]), NodeId(to));
    }

    fn pending_partition(&self) -> Vec<u8> {
        let shard = self.instance.id.shard().number().to_be_bytes();
        [&b"pending"[..], &shard].concat()
    }

    async fn pending_rows(&self) -> usize {
        let (store, partition) = (&self.cluster.store, self.pending_partition());
        let rows = store.rows(Table::People, &partition, None, 9, false);
        rows.await.unwrap().len()
    }
}

#[tokio::test(start_paused = true)]
async fn unreachable_node_delays_neither_the_stop_nor_the_other_nodes() {
    let fixture = Fixture::new().await;
    let (nodes, clock) = (fixture.nodes, &fixture.cluster.clock);
    fixture.cut(nodes[2]);

    let begun = clock.mono();
    fixture.stop().await;
    assert_eq!(clock.mono(), begun, "the response waits for no other node");
    sleep(Duration::from_secs(1)).await;
    assert_eq!(fixture.stopped_on(&nodes).await, [true, true, false]);

    sleep(Duration::from_secs(4)).await;
    assert_eq!(fixture.stopped_on(&nodes).await, [true; 3]);
    assert_eq!(fixture.pending_rows().await, 1);
    let duty = report_of(fixture.cluster.engine(nodes[0]), "opt_outs");
    assert_eq!((duty.backlog, duty.failing_for.is_some()), (1, true));
    assert!(
        duty.last_error
            .unwrap()
            .1
            .starts_with(&format!("node {}:", nodes[2]))
    );
    sleep(Duration::from_secs(12)).await;
    assert_eq!(fixture.pending_rows().await, 0);
    let duty = report_of(fixture.cluster.engine(nodes[0]), "opt_outs");
    assert_eq!((duty.backlog, duty.failing_for), (0, None));
}

#[tokio::test(start_paused = true)]
async fn damaged_pending_row_hides_no_stop_behind_it() {
    let mut fixture = Fixture::new().await;
    let [owner, others @ ..] = fixture.nodes;
    let first = RowKey::new(
        Table::People,
        fixture.pending_partition(),
        1_u64.to_be_bytes(),
    );
    damage(&*fixture.cluster.store, first).await;
    others.iter().for_each(|node| fixture.cut(*node));
    fixture.stop().await;

    fixture.cluster.kill(owner);
    fixture.cluster.wait_until_balanced().await;
    sleep(Duration::from_secs(1)).await;

    assert_eq!(fixture.stopped_on(&others).await, [true; 2]);
    let next = fixture
        .cluster
        .engine(fixture.cluster.owner(&fixture.instance));
    assert_eq!(report_of(next, "opt_outs").damaged_rows, 1);
    assert_eq!(set_aside(&*fixture.cluster.store).await, 1);
}

#[tokio::test(start_paused = true)]
async fn stop_survives_an_owner_that_told_nobody() {
    let mut fixture = Fixture::new().await;
    let [owner, others @ ..] = fixture.nodes;
    let messages = vec![text("+966509999999", "first"), text(ANNA, "waits")];
    let sent = fixture
        .cluster
        .send(owner, &fixture.instance, messages)
        .await;
    let waiting = sent.unwrap().first.plus(1);
    others.iter().for_each(|node| fixture.cut(*node));
    fixture.stop().await;

    fixture.cluster.kill(owner);
    fixture.cluster.wait_until_balanced().await;
    sleep(Duration::from_secs(1)).await;

    assert_eq!(fixture.stopped_on(&others).await, [true; 2]);
    sleep(Duration::from_secs(60)).await;
    fixture
        .cluster
        .wait_for_status(waiting, Status::Suppressed)
        .await;
    assert!(
        !fixture
            .cluster
            .whatsapp
            .texts()
            .contains(&"waits".to_owned())
    );
}

#[tokio::test(start_paused = true)]
async fn link_that_is_stored_while_a_stop_travels_still_carries_it() {
    for heals in [true, false] {
        let fixture = Fixture::new().await;
        let (cluster, nodes) = (&fixture.cluster, fixture.nodes);
        fixture.link_while_a_stop_travels().await;

        if heals {
            cluster.network.heal(NodeId(nodes[0]), NodeId(nodes[1]));
        }
        sleep(Duration::from_secs(if heals { 10 } else { 20 })).await;

        assert_eq!(fixture.stopped_on(&nodes).await, [true; 3]);
    }
}

#[tokio::test(start_paused = true)]
async fn carried_stop_that_only_the_owner_knows_reaches_all_nodes() {
    let fixture = Fixture::new().await;
    let (cluster, nodes) = (&fixture.cluster, fixture.nodes);
    let stop = fixture.link_while_a_stop_travels().await;
    // An owner has this state after a restart, if it had ended between storing the stop for the
    // phone number and telling the other nodes.
    let carried = OptOutRequest {
        recipient: ANNA.parse().unwrap(),
        is_copy: true,
        ..stop
    };
    let list = cluster.engine(nodes[0]).opt_outs().list();
    let account = fixture.instance.account;
    list.store_requests(account, &[carried]).await.unwrap();

    cluster.network.heal(NodeId(nodes[0]), NodeId(nodes[1]));
    sleep(Duration::from_secs(10)).await;

    assert_eq!(fixture.stopped_on(&nodes).await, [true; 3]);
    assert_eq!(fixture.pending_rows().await, 0);
}

#[tokio::test(start_paused = true)]
async fn node_that_missed_a_barrier_is_told_later() {
    let fixture = Fixture::new().await;
    let (cluster, nodes) = (&fixture.cluster, fixture.nodes);
    fixture.cut(nodes[2]);

    let entry = opt_out(ANNA, cluster.clock.now());
    let opt_outs = cluster.engine(nodes[0]).opt_outs();
    let barrier = opt_outs.suppress(fixture.instance.account, entry).await;

    assert_eq!(barrier.unwrap().missing, [format!("node {}", nodes[2])]);
    cluster.network.heal(NodeId(nodes[0]), NodeId(nodes[2]));
    sleep(Duration::from_secs(10)).await;
    assert_eq!(fixture.stopped_on(&nodes).await, [true; 3]);
}

#[tokio::test(start_paused = true)]
async fn damaged_pending_row_does_not_keep_its_shard_closed() {
    let mut fixture = Fixture::new().await;
    let [owner, other, _] = fixture.nodes;
    let key = RowKey::new(Table::People, fixture.pending_partition(), [1; 8]);
    let damaged = vec![RowWrite::put(key, b"damaged".to_vec())];
    fixture.cluster.store.write(damaged).await.unwrap();

    fixture.cluster.kill(owner);
    fixture.cluster.wait_until_balanced().await;

    let (cluster, message) = (&mut fixture.cluster, vec![text(ANNA, "goes out")]);
    let sent = cluster.send(other, &fixture.instance, message).await;
    cluster
        .wait_for_status(sent.unwrap().first, Status::Sent)
        .await;
    assert_eq!(fixture.pending_rows().await, 0);
}

#[tokio::test(start_paused = true)]
async fn possible_opt_out_and_the_accounts_choice_reach_all_nodes() {
    let Fixture {
        cluster,
        instance,
        nodes,
    } = Fixture::new().await;
    let (account, anna, other) = (
        instance.account,
        ANNA.parse().unwrap(),
        cluster.engine(nodes[1]),
    );
    let assert_stopped = async |expected: bool| {
        for node in nodes {
            let set = cluster.engine(node).opt_outs().list().suppressions(account);
            assert_eq!(
                set.await.unwrap().suppresses(&anna, Purpose::Marketing),
                expected
            );
        }
    };
    sleep(Duration::from_secs(60)).await;
    let reply = written(
        &person(Some(ANNA), Some("SA.1")),
        "wrong number",
        cluster.clock.now(),
    );
    report(other, &instance, [reply]).await.unwrap();
    sleep(Duration::from_secs(1)).await;
    assert_stopped(true).await;

    for sends in [true, false] {
        let changed = other
            .directory()
            .change_account(account, |account| account.sends_while_undecided = sends);
        changed.await.unwrap();
        sleep(Duration::from_secs(6)).await;
        assert_stopped(!sends).await;
    }
    let decided = other
        .opt_outs()
        .decide(account, &anna, Decision::Dismiss, "api");
    assert!(decided.await.unwrap().unwrap().is_confirmed());
    assert_stopped(false).await;
}

#[tokio::test(start_paused = true)]
async fn possible_opt_out_can_be_decided_while_a_later_reply_is_not_stored_yet() {
    let Fixture {
        cluster,
        instance,
        nodes,
    } = Fixture::new().await;
    let (account, anna) = (instance.account, ANNA.parse().unwrap());
    let (engine, sender) = (cluster.engine(nodes[1]), person(Some(ANNA), None));
    sleep(Duration::from_secs(60)).await;
    let first = written(&sender, "wrong number", cluster.clock.now());
    report(engine, &instance, [first]).await.unwrap();
    sleep(Duration::from_secs(5)).await;
    let (opt_outs, wish) = (engine.opt_outs(), Wish::PossibleStop(None));
    let later = OptOutRequest::of_person(&sender, wish, REPLY, cluster.clock.now());
    opt_outs.spread_early(account, Vec::from_iter(later));

    let shown = opt_outs.possible(account, &anna).await.unwrap().unwrap();
    let decided = opt_outs.decide(account, &anna, Decision::Dismiss, "api");

    let text = shown.reply.unwrap().message.text;
    assert_eq!(text.as_deref(), Some("wrong number"));
    assert!(decided.await.unwrap().unwrap().is_confirmed());
    let set = opt_outs.list().suppressions(account).await.unwrap();
    assert!(set.suppresses(&anna, Purpose::Marketing), "the later reply");
}
