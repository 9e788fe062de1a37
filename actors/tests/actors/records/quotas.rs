//! Tests of API key quotas (requests per hour): no key gets more requests than its quota allows,
//! even if the node restarts or crashes.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use zajil_actors::directory::{ApiKey, NewKey};
use zajil_actors::key_quota::{KeyQuotas, Quota, QuotaError};
use zajil_actors::runtime::shard_router::{ClusterAccess, ShardRouter};
use zajil_model::time::{Clock, Mono, Timestamp};

use crate::records::support::{Node, TestClock, new_key, seconds};

fn key_quotas(node: &Node) -> KeyQuotas {
    KeyQuotas::start(
        node.store.clone(),
        node.as_clock(),
        node.tracker.clone(),
        ShardRouter::new(ClusterAccess::alone()),
    )
}

async fn key(node: &Node, rate_limit: u64) -> Arc<ApiKey> {
    let account = node.account("acme").await;
    let new = NewKey {
        rate_limit,
        ..new_key("shop")
    };
    node.directory.create_key(account.id, new).await.unwrap().0
}

/// Returns how many of `n` requests are allowed.
async fn passing(key_quotas: &KeyQuotas, key: &ApiKey, n: usize) -> usize {
    let mut passed = 0;
    for _ in 0..n {
        passed += usize::from(key_quotas.take(key).await.unwrap().allowed);
    }
    passed
}

#[tokio::test]
async fn quota_allows_its_limit_and_reports_the_rest() {
    let node = Node::new();
    let key = key(&node, 120).await;
    let key_quotas = key_quotas(&node);
    let begin = node.clock.now();

    for left in (0..120).rev() {
        let quota = key_quotas.take(&key).await.unwrap();
        assert_eq!(
            (quota.allowed, quota.limit, quota.remaining),
            (true, 120, left)
        );
    }
    let refused = key_quotas.take(&key).await.unwrap();

    assert_eq!(
        refused,
        Quota {
            allowed: false,
            limit: 120,
            remaining: 0,
            reset: begin + seconds(3_600),
            retry_at: Some(begin + seconds(30)),
        }
    );
    assert_eq!(key_quotas.take(&key).await.unwrap(), refused);
    node.clock.pass(seconds(30));
    assert!(key_quotas.take(&key).await.unwrap().allowed);
}

#[tokio::test]
async fn reading_a_quota_uses_no_request() {
    let node = Node::new();
    let key = key(&node, 3).await;
    let key_quotas = key_quotas(&node);

    let before = key_quotas.peek(&key).await.unwrap();
    key_quotas.take(&key).await.unwrap();
    let after = key_quotas.peek(&key).await.unwrap();

    assert_eq!((before.remaining, after.remaining), (3, 2));
    assert_eq!(passing(&key_quotas, &key, 5).await, 2);
    assert!(!key_quotas.peek(&key).await.unwrap().allowed);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn requests_of_many_threads_are_counted_once_across_restarts() {
    let node = Node::new();
    let key = key(&node, 4_000).await;
    let mut left = Vec::new();

    for _ in 0..3 {
        let key_quotas = key_quotas(&node);
        let asked: Vec<_> = (0..8)
            .map(|_| {
                let (key_quotas, key) = (key_quotas.clone(), Arc::clone(&key));
                node.tracker.spawn(async move {
                    let mut left = Vec::new();
                    for _ in 0..200 {
                        let quota = key_quotas.take(&key).await.unwrap();
                        left.extend(quota.allowed.then_some(quota.remaining));
                    }
                    left
                })
            })
            .collect();
        for answer in asked {
            left.extend(answer.await.unwrap());
        }
        key_quotas.stop().await;
    }

    left.sort_unstable();
    assert_eq!(left, (0..4_000).collect::<Vec<_>>());
}

#[tokio::test]
async fn concurrent_requests_are_counted_once() {
    let node = Node::new();
    let key = key(&node, 300).await;
    let key_quotas = key_quotas(&node);

    let asked: Vec<_> = (0..500)
        .map(|_| {
            let (key_quotas, key) = (key_quotas.clone(), Arc::clone(&key));
            node.tracker
                .spawn(async move { key_quotas.take(&key).await.unwrap() })
        })
        .collect();
    let mut left = Vec::new();
    for answer in asked {
        let quota = answer.await.unwrap();
        left.extend(quota.allowed.then_some(quota.remaining));
    }

    left.sort_unstable();
    assert_eq!(left, (0..300).collect::<Vec<_>>());
}

#[tokio::test]
async fn crash_never_allows_more_than_the_limit() {
    let node = Node::new();
    let key = key(&node, 1_000).await;
    let mut passed = 0;

    for _ in 0..8 {
        let node = node.restarted();
        passed += passing(&key_quotas(&node), &key, 200).await;
    }

    assert!(passed <= 1_000, "{passed} passed");
    assert!(
        passed >= 600,
        "a crash costs at most a reservation or two: {passed}"
    );
}

#[tokio::test]
async fn graceful_stop_loses_no_quota() {
    let node = Node::new();
    let key = key(&node, 100).await;
    let mut passed = 0;

    for _ in 0..30 {
        let key_quotas = key_quotas(&node);
        passed += passing(&key_quotas, &key, 4).await;
        key_quotas.stop().await;
    }

    assert_eq!(passed, 100);
}

#[tokio::test(start_paused = true)]
async fn idle_quota_actor_loses_no_quota() {
    let node = Node::new();
    let key = key(&node, 20).await;
    let key_quotas = key_quotas(&node);

    for left in (0..20).rev() {
        assert_eq!(key_quotas.take(&key).await.unwrap().remaining, left);
        // Long enough for the actor of the quota to stop.
        node.clock.pass(seconds(121));
        tokio::time::sleep(seconds(16)).await;
        assert!(
            format!("{key_quotas:?}").contains("quotas: 0"),
            "{key_quotas:?}"
        );
    }
}

#[tokio::test]
async fn changed_limit_applies_at_once() {
    let node = Node::new();
    let key = key(&node, 10).await;
    let key_quotas = key_quotas(&node);
    assert_eq!(passing(&key_quotas, &key, 15).await, 10);

    let raised = ApiKey {
        rate_limit: 25,
        ..ApiKey::clone(&key)
    };

    assert_eq!(passing(&key_quotas, &raised, 30).await, 15);
    assert!(!key_quotas.take(&key).await.unwrap().allowed);
}

/// A clock whose method `now` panics once: at the call that reduces `calls_left` to 0.
#[derive(Debug)]
struct FailingClock {
    clock: Arc<TestClock>,
    calls_left: AtomicI64,
}

impl Clock for FailingClock {
    fn now(&self) -> Timestamp {
        assert_ne!(
            self.calls_left.fetch_sub(1, Ordering::SeqCst),
            1,
            "this test requests a panic"
        );
        self.clock.now()
    }

    fn mono(&self) -> Mono {
        self.clock.mono()
    }
}

#[tokio::test]
async fn failed_quota_actor_restarts_without_affecting_others() {
    let node = Node::new();
    let (broken, other) = {
        let account = node.account("acme").await;
        let make = async |name| {
            node.directory
                .create_key(account.id, new_key(name))
                .await
                .unwrap()
                .0
        };
        (make("one").await, make("two").await)
    };
    let clock = Arc::new(FailingClock {
        clock: Arc::clone(&node.clock),
        calls_left: AtomicI64::new(0),
    });
    let port: Arc<FailingClock> = Arc::clone(&clock);
    let shard_router = ShardRouter::new(ClusterAccess::alone());
    let tracker = node.tracker.clone();
    let key_quotas = KeyQuotas::start(node.store.clone(), port, tracker, shard_router);
    // The actor reserves quota for several requests at once, and reserves more when half of it is
    // left. After 24 requests, the next one makes the actor reserve more.
    assert_eq!(passing(&key_quotas, &broken, 24).await, 24);

    // The next request reads the clock twice. The first read, by the caller, succeeds. The second
    // read, by the actor, panics.
    clock.calls_left.store(2, Ordering::SeqCst);
    let mut failed = key_quotas.take(&broken).await;
    while failed.is_ok() {
        // Until the actor has failed, requests are still served from the reservation.
        tokio::task::yield_now().await;
        failed = key_quotas.take(&broken).await;
    }
    let failed = failed.unwrap_err();

    assert_eq!(failed, QuotaError::Overloaded, "not opened again at once");
    assert!(key_quotas.take(&other).await.unwrap().allowed);
    node.clock.pass(Duration::from_millis(100));
    assert!(key_quotas.take(&broken).await.unwrap().allowed);
}
