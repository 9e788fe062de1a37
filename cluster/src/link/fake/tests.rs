//! Tests of the simulated link, with a paused clock.

use std::sync::atomic::{AtomicU32, Ordering};

use tokio::time::Instant;

use super::super::{Header, IncomingCall, Method, TrafficClass};
use super::*;

const HERE: NodeId = NodeId(1);
const THERE: NodeId = NodeId(2);

/// Returns the request body after one second, and counts started and finished requests.
#[derive(Debug, Default)]
struct Echo {
    began: AtomicU32,
    ended: AtomicU32,
}

#[boxed]
impl CallHandler for Echo {
    async fn serve(&self, _: NodeId, call: IncomingCall) -> Reply {
        self.began.fetch_add(1, Ordering::Relaxed);
        sleep(Duration::from_secs(1)).await;
        self.ended.fetch_add(1, Ordering::Relaxed);
        Reply::Ok(call.body)
    }
}

fn two_nodes() -> (FakeNetwork, FakeLink, Arc<Echo>) {
    let network = FakeNetwork::new(7);
    let echo = Arc::new(Echo::default());
    let link = network.join(HERE, Arc::new(Echo::default()));
    network.join(THERE, echo.clone());
    (network, link, echo)
}

fn within(seconds: u64) -> Call {
    Call {
        header: Header::default(),
        method: Method(1),
        body: Bytes::from_static(b"salam"),
        timeout: Duration::from_secs(seconds),
        traffic_class: TrafficClass::Control,
    }
}

#[tokio::test(start_paused = true)]
async fn call_takes_both_delays_and_the_serving_time() {
    let (_network, link, _) = two_nodes();
    let start = Instant::now();

    let answer = link.call(THERE, within(5)).await;

    assert_eq!(answer, Ok(Bytes::from_static(b"salam")));
    assert_eq!(start.elapsed().as_millis(), 1_002);
}

#[tokio::test(start_paused = true)]
async fn call_to_unknown_node_is_not_sent() {
    let (_network, link, _) = two_nodes();

    let refused = link.call(NodeId(3), within(5)).await.unwrap_err();

    assert_eq!(refused.outcome(), RequestOutcome::NotExecuted);
}

#[tokio::test(start_paused = true)]
async fn callers_cannot_tell_lost_requests_from_lost_replies() {
    let (network, link, echo) = two_nodes();

    network.set_conditions(NetworkConditions {
        request_loss: 1.0,
        ..NetworkConditions::default()
    });
    let request = link.call(THERE, within(10)).await.unwrap_err();
    assert_eq!(echo.ended.load(Ordering::Relaxed), 0);
    network.set_conditions(NetworkConditions {
        reply_loss: 1.0,
        ..NetworkConditions::default()
    });
    let reply = link.call(THERE, within(10)).await.unwrap_err();

    assert_eq!(echo.ended.load(Ordering::Relaxed), 1);
    assert_eq!(request, reply);
    assert_eq!(reply.outcome(), RequestOutcome::Unknown);
}

#[tokio::test(start_paused = true)]
async fn cut_affects_one_direction_only() {
    let (network, link, echo) = two_nodes();
    let back = network.join(THERE, echo);

    network.cut(HERE, THERE);
    let there = link.send_one_way(THERE, within(5)).await;
    let here = back.call(HERE, within(5)).await.unwrap_err();

    assert_eq!(there, Ok(()));
    // The request arrived, but its reply was lost.
    assert_eq!(here.outcome(), RequestOutcome::Unknown);
    network.heal(HERE, THERE);
    assert!(back.call(HERE, within(5)).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn cancellation_stops_the_server_unless_the_link_is_cut() {
    let (network, link, echo) = two_nodes();

    let expired = timeout(Duration::from_millis(500), link.call(THERE, within(5)));
    expired.await.unwrap_err();
    sleep(Duration::from_secs(2)).await;
    assert_eq!(echo.began.load(Ordering::Relaxed), 1);
    assert_eq!(echo.ended.load(Ordering::Relaxed), 0);

    let cut = async {
        sleep(Duration::from_millis(400)).await;
        network.cut(HERE, THERE);
        std::future::pending::<()>().await;
    };
    let call = timeout(Duration::from_millis(500), link.call(THERE, within(5)));
    tokio::select! {
        () = cut => {}
        end = call => { end.unwrap_err(); }
    }
    sleep(Duration::from_secs(2)).await;
    assert_eq!(echo.ended.load(Ordering::Relaxed), 1);
}

#[tokio::test(start_paused = true)]
async fn paused_node_continues_where_it_stopped() {
    let (network, link, echo) = two_nodes();
    let start = Instant::now();

    let meanwhile = async {
        sleep(Duration::from_millis(500)).await;
        network.pause(THERE);
        sleep(Duration::from_secs(3)).await;
        assert_eq!(echo.ended.load(Ordering::Relaxed), 0);
        network.resume(THERE);
    };
    let (answer, ()) = tokio::join!(link.call(THERE, within(9)), meanwhile);

    assert!(answer.is_ok());
    assert!(start.elapsed() >= Duration::from_millis(3_500));
}

#[tokio::test(start_paused = true)]
async fn crash_during_a_call_leaves_the_outcome_unknown() {
    let (network, link, echo) = two_nodes();

    let crash = async {
        sleep(Duration::from_millis(500)).await;
        network.crash(THERE);
    };
    let (answer, ()) = tokio::join!(link.call(THERE, within(9)), crash);

    assert_eq!(answer.unwrap_err().outcome(), RequestOutcome::Unknown);
    let next = link.call(THERE, within(9)).await.unwrap_err();
    assert_eq!(next.outcome(), RequestOutcome::NotExecuted);
    assert_eq!(echo.ended.load(Ordering::Relaxed), 0);
}

#[tokio::test(start_paused = true)]
async fn same_seed_loses_the_same_messages() {
    async fn losses(seed: u64) -> Vec<bool> {
        let network = FakeNetwork::new(seed);
        let link = network.join(HERE, Arc::new(Echo::default()));
        network.join(THERE, Arc::new(Echo::default()));
        network.set_conditions(NetworkConditions {
            request_loss: 0.5,
            ..NetworkConditions::default()
        });
        let mut lost = Vec::new();
        for _ in 0..32 {
            lost.push(link.call(THERE, within(9)).await.is_err());
        }
        lost
    }

    assert_eq!(losses(1).await, losses(1).await);
    assert_ne!(losses(1).await, losses(2).await);
}
