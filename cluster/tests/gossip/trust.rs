//! Rejected gossip: other clusters, wrong keys or clocks, and forged or repeated datagrams.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use zajil_cluster::membership::Membership;
use zajil_cluster::membership::encryption::OVERHEAD;
use zajil_cluster::membership::gossip::Gossip;
use zajil_cluster::metrics::gossip::DropReason;

use crate::support::{Start, hear, node, rounds, sees, tap, until};

/// Starts two valid nodes. A third node contacts the first one, with settings that `change` has
/// made invalid.
async fn with_a_stranger(change: impl FnOnce(&mut Start)) -> ([Arc<Gossip>; 2], Arc<Gossip>) {
    let one = node(1, &[]).go().await;
    let two = node(2, &[one.address()]).go().await;
    let mut stranger = node(3, &[one.address()]);
    change(&mut stranger);
    let stranger = stranger.go().await;
    until("the valid nodes see each other", || {
        sees(&one, 2) && sees(&two, 1)
    })
    .await;
    ([one, two], stranger)
}

async fn assert_rejected(why: DropReason, change: impl FnOnce(&mut Start)) {
    let ([one, two], stranger) = with_a_stranger(change).await;

    until("its datagrams are counted", || one.drops(why) > 2).await;

    assert!(!sees(&one, 3) && !sees(&two, 3) && stranger.peers().is_empty());
    assert!(sees(&one, 2) && sees(&two, 1));
    for other in DropReason::ALL.into_iter().filter(|other| *other != why) {
        assert_eq!(one.drops(other), 0, "{}", other.label());
    }
    assert!(DropReason::ALL.iter().all(|why| two.drops(*why) == 0));
}

#[tokio::test]
async fn node_of_another_cluster_is_rejected() {
    assert_rejected(DropReason::Cluster, |stranger| stranger.cluster = "away").await;
}

#[tokio::test]
async fn node_with_another_key_is_rejected() {
    assert_rejected(DropReason::Key, |stranger| stranger.keys = vec![2]).await;
}

#[tokio::test]
async fn node_with_a_wrong_clock_is_rejected() {
    assert_rejected(DropReason::Untimely, |stranger| {
        stranger.clock.wrong_by.store(-3_600, Ordering::Relaxed);
    })
    .await;
}

#[tokio::test]
async fn duplicate_node_is_rejected_by_the_original() {
    assert_rejected(DropReason::Own, |stranger| {
        stranger.node = 1;
    })
    .await;
}

#[tokio::test]
async fn restarted_node_does_not_take_itself_for_a_copy() {
    let two = node(2, &[]).go().await;
    let mut start = node(1, &[two.address()]);
    let one = start.go().await;
    until("two sees one", || sees(&two, 1)).await;
    one.stop().await;
    (start.listen, start.incarnation) = (one.address(), 2);

    let again = start.go().await;
    until("it sees its peer", || sees(&again, 2)).await;
    rounds(4).await;

    assert_eq!(again.drops(DropReason::Own), 0);
}

#[tokio::test]
async fn replayed_and_forged_datagrams_are_dropped() {
    let (tap, tapped) = tap().await;
    let one = node(1, &[]).go().await;
    let two = node(2, &[one.address(), tapped]).go().await;
    until("nodes see each other", || sees(&one, 2) && sees(&two, 1)).await;
    let captured = hear(&tap).await;
    let mut forged = hear(&tap).await;
    *forged.last_mut().unwrap() ^= 1;
    let send = async |datagram: &[u8]| tap.send_to(datagram, one.address()).await.unwrap();

    // Node 1 accepts the first copy, because it never received the original: node 2 sent that to
    // the tap.
    send(&captured).await;
    rounds(1).await;
    assert_eq!(one.drops(DropReason::Repeated), 0);
    for _ in 0..5 {
        send(&captured).await;
        send(&forged).await;
        send(b"junk").await;
        send(&forged[..OVERHEAD - 1]).await;
    }

    until("all dropped datagrams are counted", || {
        let drops = [DropReason::Repeated, DropReason::Forged, DropReason::Length];
        drops.map(|why| one.drops(why)) == [5, 5, 10]
    })
    .await;
    assert!(sees(&one, 2) && sees(&two, 1));
}

#[tokio::test]
async fn reflected_datagram_is_dropped() {
    let (tap, tapped) = tap().await;
    let two = node(2, &[tapped]).go().await;

    let captured = hear(&tap).await;
    tap.send_to(&captured, two.address()).await.unwrap();

    until("the datagram is counted", || {
        two.drops(DropReason::Own) == 1
    })
    .await;
    assert!(two.peers().is_empty());
}

#[tokio::test]
async fn flood_of_forged_datagrams_does_not_separate_nodes() {
    let (tap, tapped) = tap().await;
    let one = node(1, &[]).go().await;
    let two = node(2, &[one.address(), tapped]).go().await;
    until("nodes see each other", || sees(&one, 2) && sees(&two, 1)).await;
    let mut forged = hear(&tap).await;
    *forged.last_mut().unwrap() ^= 1;
    let mut views = one.changed();
    views.mark_unchanged();

    for _ in 0..200 {
        for _ in 0..100 {
            tap.send_to(&forged, one.address()).await.unwrap();
        }
        tokio::task::yield_now().await;
    }
    rounds(4).await;

    assert!(one.drops(DropReason::Forged) > 1_000);
    assert!(!views.has_changed().unwrap() && sees(&one, 2) && sees(&two, 1));
}
