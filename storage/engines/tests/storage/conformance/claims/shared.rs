//! Claims in a database that two nodes share.

use std::sync::mpsc;

use zajil_model::lifecycle::{MessageEvent, Outcome, Status};
use zajil_model::message::Queue;
use zajil_storage::{Append, Entry, MessageLog as _, MessageQueries as _, StoreError};
use zajil_storage_engines::CqlStore;

use super::shard;
use crate::conformance::shared::{Two, append, node, with_database};
use crate::conformance::world::{claim, keyspace, message};

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn claim_of_a_former_owner_is_refused() {
    with_database(async || {
        let mut two = Two::new();
        let old = two.first.epoch(shard()).await;
        let messages = vec![message(1), message(2)];
        let chunk = two.first.chunk(1, Queue::Normal, messages);
        two.first.accept(1, &chunk).await;
        two.second.open_shard(shard(), None).await.unwrap();

        // The first node does not know about the takeover yet.
        let (id, at) = (chunk.first, two.first.now);
        let event = MessageEvent::Attempt(1);
        let plain = vec![Entry::Outcomes(vec![Outcome { id, at, event }])];
        let appended = append(&*two.first.store, old, plain).await;
        let claimed = claim(&*two.first.store, shard(), old, &[chunk.id(1)], at);

        let fenced = StoreError::Fenced {
            shard: shard(),
            ours: old,
            current: old.next(),
        };
        assert_eq!((appended, claimed), (Ok(()), Err(fenced)));
        let third = node(&keyspace(&two.first.dir));
        third.open_shard(shard(), None).await.unwrap();
        for index in 0..2 {
            let found = third.message(chunk.id(index)).await.unwrap().unwrap();
            assert_eq!(found.state.status, Status::Pending, "message {index}");
        }
    });
}

#[test]
#[ignore = "needs a CQL server: ./test cluster"]
fn waiting_claims_share_one_ownership_check() {
    with_database(async || {
        let mut two = Two::new();
        let epoch = two.second.open_shard(shard(), None).await.unwrap().epoch;
        let messages = (0..100).map(message).collect();
        let chunk = two.first.chunk(1, Queue::Normal, messages);
        let accept = vec![Entry::Accept(chunk.clone())];
        append(&*two.second, epoch, accept).await.unwrap();
        let before = ownership_checks(&two.second);

        let (sender, answers) = mpsc::channel();
        for index in 0..100 {
            let (id, at, event) = (chunk.id(index), two.first.now, MessageEvent::Attempt(1));
            let entries = vec![Entry::Outcomes(vec![Outcome { id, at, event }])];
            let append = Append {
                shard: shard(),
                epoch,
                entries,
            };
            let sender = sender.clone();
            let done = Box::new(move |result| sender.send(result).unwrap());
            two.second.append_claim(append, done);
        }
        drop(sender);

        assert_eq!(answers.iter().collect::<Vec<_>>(), vec![Ok(()); 100]);
        let checks = ownership_checks(&two.second) - before;
        assert!((1..=20).contains(&checks), "{checks} checks");
    });
}

/// Returns how often the store has checked that it still owns a shard. Such a check is a read with
/// serial consistency, and the test makes no other reads of this kind.
fn ownership_checks(store: &CqlStore) -> u64 {
    let requests = store.requests();
    let serial = requests.iter().find(|(kind, _)| *kind == "serial");
    serial.map_or(0, |(_, count)| *count)
}
