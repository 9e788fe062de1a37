//! Property tests with random histories: every store gives the same results as the reference model.

use std::time::Duration;

use proptest::prelude::*;
use zajil_model::id::MessageId;
use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::reports::results::{ButtonKey, Charge, MessageResult, Money};
use zajil_model::time::Timestamp;
use zajil_storage::Entry;
use zajil_storage_engines::{Budgets, SHARD_MEMORY_BUDGETS};

use crate::conformance::compare::{INSTANCES, assert_matches_model, queues};
use crate::conformance::model::Naive;
use crate::conformance::world::{Ending, Kind, SMALL, World, account, instance, message, runtime};

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Accept {
        of: u64,
        queue: usize,
        count: u64,
        due: Vec<u16>,
        bulk: bool,
    },
    Events {
        picks: Vec<(prop::sample::Index, u8)>,
    },
    CancelAll {
        of: u64,
        queue: Option<usize>,
        last: prop::sample::Index,
    },
    Later(u32),
    Reopen(bool),
}

pub(crate) fn step() -> impl Strategy<Value = Step> {
    let queue = 0..queues().len();
    let due = prop::collection::vec(0..400_u16, 0..4);
    prop_oneof![
        5 => (0..INSTANCES, queue.clone(), 1..60_u64, due, any::<bool>()).prop_map(
            |(of, queue, count, due, bulk)| Step::Accept { of, queue, count, due, bulk }
        ),
        6 => prop::collection::vec((any::<prop::sample::Index>(), 0..21_u8), 1..60)
            .prop_map(|picks| Step::Events { picks }),
        1 => (0..INSTANCES, prop::option::of(queue), any::<prop::sample::Index>())
            .prop_map(|(of, queue, last)| Step::CancelAll { of, queue, last }),
        2 => (1..300_000_u32).prop_map(Step::Later),
        1 => any::<bool>().prop_map(Step::Reopen),
    ]
}

fn event(kind: u8, at: Timestamp) -> MessageEvent {
    let failure = Failure {
        reason: Reason::Temporary,
        code: 503,
    };
    match kind {
        0 => MessageEvent::Attempt(2),
        1 => MessageEvent::Refused {
            failure,
            retry_at: at + Duration::from_secs(5),
        },
        2 => MessageEvent::Scheduled(at + Duration::from_secs(3_600)),
        3 if at.as_micros() % 3 == 0 => MessageEvent::TextChanged,
        3 => MessageEvent::Due,
        4 if at.as_micros() % 3 == 0 => MessageEvent::HeldBack,
        4 => MessageEvent::Acked,
        5 => MessageEvent::Delivered,
        6 => MessageEvent::Read,
        7 => MessageEvent::Rejected(failure),
        8 => MessageEvent::Failed(failure),
        9 => MessageEvent::Expired,
        10 => MessageEvent::Cancelled,
        11 => MessageEvent::Suppressed,
        12 => MessageEvent::Result(MessageResult::Replied),
        13 => MessageEvent::Result(MessageResult::OptedOut),
        14 => MessageEvent::Result(MessageResult::Tapped(ButtonKey::of("Yes"))),
        15 => {
            let costs = [
                None,
                Money::reported("0.035", "USD"),
                Money::reported("2", "INR"),
            ];
            let cost = costs[at.as_micros() as usize % costs.len()];
            MessageEvent::Result(MessageResult::billed(Charge::from_bytes(*b"\x01SA"), cost))
        }
        16 | 17 => MessageEvent::Result(MessageResult::LastTap {
            first: ButtonKey::of("Yes"),
            last: ButtonKey::of(if kind == 16 { "Yes" } else { "No" }),
        }),
        19 => {
            let marks = [
                MessageResult::Wrote,
                MessageResult::Reacted,
                MessageResult::Clicked,
                MessageResult::Converted,
                MessageResult::ConvertedByToken,
            ];
            MessageEvent::Result(marks[at.as_millis() as usize % marks.len()])
        }
        20 => {
            let sums = [("10", "SAR"), ("25.5", "SAR"), ("7", "USD")];
            let (sum, currency) = sums[at.as_millis() as usize % sums.len()];
            MessageEvent::Result(MessageResult::Revenue(
                Money::reported(sum, currency).unwrap(),
            ))
        }
        _ => MessageEvent::Unknown,
    }
}

/// Store and reference model, to which the same steps are applied.
pub(crate) struct Both {
    pub(crate) world: World,
    pub(crate) naive: Naive,
}

impl Both {
    pub(crate) async fn run(&mut self, step: &Step) {
        match step {
            Step::Accept {
                of,
                queue,
                count,
                due,
                bulk,
            } => {
                self.accept(*of, *queue, *count, due, *bulk).await;
            }
            Step::Events { picks } => self.record_events(picks).await,
            Step::CancelAll { of, queue, last } => self.cancel_all(*of, *queue, last).await,
            Step::Later(seconds) => self.world.later(Duration::from_secs((*seconds).into())),
            Step::Reopen(true) => self.world.reopen(Ending::Closed).await,
            Step::Reopen(false) => self.world.reopen(Ending::Dropped).await,
        }
    }

    async fn accept(&mut self, of: u64, queue: usize, count: u64, due: &[u16], bulk: bool) {
        let seed = self.naive.messages.len() as u64;
        let mut messages: Vec<_> = (0..count).map(|n| message(seed + n)).collect();
        for (message, due) in messages.iter_mut().zip(due) {
            message.send_at = Some(self.world.now + Duration::from_secs((*due).into()));
        }
        let chunk = self
            .world
            .chunk_of(of, queues()[queue], messages, bulk && queue < 2);
        self.naive.accept(&chunk);
        self.world.accept(of, &chunk).await;
    }

    async fn record_events(&mut self, picks: &[(prop::sample::Index, u8)]) {
        let known: Vec<MessageId> = self.naive.messages.keys().copied().collect();
        if known.is_empty() {
            return;
        }
        let at = self.world.now;
        for (pick, kind) in picks {
            let id = *pick.get(&known);
            let of = self.naive.messages[&id].chunk.instance.get() - instance(0).get();
            let event = event(*kind, at);
            self.naive.outcome(Outcome { id, at, event });
            self.world.record_events(of, vec![(id, event)]).await;
        }
    }

    async fn cancel_all(&mut self, of: u64, queue: Option<usize>, last: &prop::sample::Index) {
        let known: Vec<MessageId> = self.naive.messages.keys().copied().collect();
        if known.is_empty() {
            return;
        }
        let (queue, last, at) = (
            queue.map(|n| queues()[n]),
            *last.get(&known),
            self.world.now,
        );
        self.naive.cancel_all(instance(of), queue, last, at);
        let (account, instance) = (account(), instance(of));
        let entry = Entry::CancelAll {
            account,
            instance,
            queue,
            last,
            at,
            discards: false,
        };
        self.world.append(of, vec![entry]).await.unwrap();
    }
}

fn run(kind: Kind, steps: &[Step]) {
    runtime().block_on(async {
        let mut both = Both {
            world: World::new(kind),
            naive: Naive::default(),
        };
        for step in steps {
            both.run(step).await;
        }
        assert_matches_model(&both.world, &both.naive).await;
        both.world.reopen(Ending::Dropped).await;
        assert_matches_model(&both.world, &both.naive).await;
    });
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn memory_store_matches_the_model(
        steps in prop::collection::vec(step(), 1..60)
    ) {
        run(Kind::Memory(Budgets::default()), &steps);
    }

    #[test]
    fn memory_store_with_small_budgets_matches_the_model(
        steps in prop::collection::vec(step(), 1..60)
    ) {
        run(Kind::Memory(SMALL), &steps);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, ..ProptestConfig::default() })]

    #[test]
    fn embedded_store_matches_the_model_across_restarts(
        steps in prop::collection::vec(step(), 1..50)
    ) {
        run(Kind::Embedded(Budgets::default()), &steps);
    }

    #[test]
    fn embedded_store_with_frequent_flushes_matches_the_model(
        steps in prop::collection::vec(step(), 1..50)
    ) {
        run(Kind::Embedded(SMALL), &steps);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "needs a CQL server: ./test long cluster"]
    fn cql_store_matches_the_model_across_owners(
        steps in prop::collection::vec(step(), 1..30)
    ) {
        run(Kind::Cql(SHARD_MEMORY_BUDGETS), &steps);
    }

    #[test]
    #[ignore = "needs a CQL server: ./test long cluster"]
    fn cql_store_with_frequent_flushes_matches_the_model(
        steps in prop::collection::vec(step(), 1..30)
    ) {
        run(Kind::Cql(SMALL), &steps);
    }
}
