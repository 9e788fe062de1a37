//! Tests of the message state machine: events lead to the same status even if they arrive in
//! another order.

use proptest::prelude::*;
use proptest::sample::{Index, subsequence};
use zajil_model::message::lifecycle::{MessageEvent, MessageState, Status};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::time::Timestamp;

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_seconds(1_800_000_000 + seconds)
}

fn failure(reason: Reason) -> Failure {
    Failure { reason, code: 0 }
}

fn after(events: &[(MessageEvent, Timestamp)]) -> MessageState {
    let mut state = MessageState::default();
    for (event, at) in events {
        state.apply(*event, *at);
    }
    state
}

const GAVE_UP: MessageEvent = MessageEvent::Failed(Failure {
    reason: Reason::AttemptsExhausted,
    code: 0,
});
const REJECTED: MessageEvent = MessageEvent::Rejected(Failure {
    reason: Reason::NoSuchRecipient,
    code: 404,
});

/// Events that settle a message, by priority, weakest first. A stronger event replaces the status
/// from a weaker one. Events in the same group are equally strong.
const RANKS: [&[MessageEvent]; 6] = [
    &[
        GAVE_UP,
        MessageEvent::Expired,
        MessageEvent::Cancelled,
        MessageEvent::Suppressed,
    ],
    &[MessageEvent::Unknown],
    &[MessageEvent::Acked],
    &[REJECTED],
    &[MessageEvent::Delivered],
    &[MessageEvent::Read],
];

fn channel_evidence() -> impl Strategy<Value = (MessageEvent, Timestamp)> {
    let event = prop_oneof![
        Just(MessageEvent::Acked),
        Just(MessageEvent::Delivered),
        Just(MessageEvent::Read),
        Just(REJECTED),
        Just(MessageEvent::Rejected(Failure {
            reason: Reason::InvalidContent,
            code: 400
        })),
    ];
    // Only a few different times, so that some events are simultaneous.
    (event, (0..8_i64).prop_map(at))
}

fn engine_end() -> impl Strategy<Value = MessageEvent> {
    prop::sample::select([RANKS[0], RANKS[1]].concat())
}

fn unsettled() -> impl Strategy<Value = MessageEvent> {
    prop_oneof![
        (1..6_u8).prop_map(MessageEvent::Attempt),
        Just(MessageEvent::Refused {
            failure: failure(Reason::Temporary),
            retry_at: at(90)
        }),
        Just(MessageEvent::Scheduled(at(99))),
        Just(MessageEvent::Due),
    ]
}

#[test]
fn message_is_sent_delivered_and_read() {
    let state = after(&[
        (MessageEvent::Attempt(1), at(1)),
        (MessageEvent::Acked, at(2)),
        (MessageEvent::Delivered, at(3)),
        (MessageEvent::Read, at(4)),
    ]);

    let expected = MessageState {
        status: Status::Read,
        attempts: 1,
        first_attempt_at: Some(at(1)),
        sent_at: Some(at(2)),
        delivered_at: Some(at(3)),
        read_at: Some(at(4)),
        ..MessageState::default()
    };
    assert_eq!(state, expected);
}

#[test]
fn refused_message_waits_for_the_next_attempt() {
    let temporary = failure(Reason::Temporary);
    let mut state = after(&[(MessageEvent::Attempt(1), at(1))]);

    let refused = MessageEvent::Refused {
        failure: temporary,
        retry_at: at(5),
    };
    assert_eq!(state.apply(refused, at(2)), Some(Status::Pending));
    assert_eq!(
        (state.failure, state.next_at),
        (Some(temporary), Some(at(5)))
    );

    assert_eq!(
        state.apply(MessageEvent::Scheduled(at(60)), at(2)),
        Some(Status::Scheduled)
    );
    assert_eq!(
        state.apply(MessageEvent::Due, at(60)),
        Some(Status::Pending)
    );
    assert_eq!(
        state.apply(MessageEvent::Attempt(2), at(61)),
        Some(Status::Processing)
    );
    assert_eq!((state.attempts, state.next_at), (2, None));
    assert_eq!(state.first_attempt_at, Some(at(1)));
}

#[test]
fn late_ack_clears_the_failure() {
    let state = after(&[(GAVE_UP, at(1)), (MessageEvent::Acked, at(2))]);

    assert_eq!(state.status, Status::Sent);
    assert_eq!(
        (state.failure, state.ended_at, state.by_channel),
        (None, None, false)
    );
}

#[test]
fn stronger_evidence_wins_in_either_order() {
    for (low, weak) in RANKS.iter().enumerate() {
        for strong in RANKS[low + 1..].iter().copied().flatten() {
            for weak in weak.iter() {
                let expected = after(&[(*strong, at(1))]).status;
                let in_order = after(&[(*weak, at(1)), (*strong, at(1))]).status;
                let reversed = after(&[(*strong, at(1)), (*weak, at(1))]).status;
                assert_eq!(
                    (in_order, reversed),
                    (expected, expected),
                    "{weak:?} {strong:?}"
                );
            }
        }
    }
}

#[test]
fn first_of_equally_strong_ends_stays() {
    for first in RANKS[0] {
        for second in RANKS[0] {
            assert_eq!(
                after(&[(*first, at(1)), (*second, at(2))]),
                after(&[(*first, at(1))]),
                "{first:?} {second:?}"
            );
        }
    }
}

#[test]
fn every_status_is_found_by_label_and_number() {
    for status in Status::ALL {
        assert_eq!(Status::of_label(status.label()), Some(status));
        assert_eq!(Status::from_number(status as u8), Some(status));
    }
    assert_eq!(
        (Status::of_label("queued"), Status::from_number(11)),
        (None, None)
    );
}

proptest! {
    #[test]
    fn channel_evidence_merges_to_one_state_in_any_order(
        evidence in prop::collection::vec(channel_evidence(), 1..8),
        repeats in prop::collection::vec(any::<Index>(), 0..24),
    ) {
        let repeated: Vec<_> =
            repeats.iter().map(|index| *index.get(&evidence)).chain(evidence.clone()).collect();
        let backwards: Vec<_> = evidence.iter().rev().copied().collect();

        prop_assert_eq!(after(&repeated), after(&evidence));
        prop_assert_eq!(after(&backwards), after(&evidence));
    }

    #[test]
    fn engine_never_overrides_the_channel(
        evidence in prop::collection::vec(channel_evidence(), 1..6),
        ends in prop::collection::vec((engine_end(), (0..50_i64).prop_map(at)), 0..6),
        places in prop::collection::vec(any::<Index>(), 6),
    ) {
        let mut mixed = evidence.clone();
        for (end, place) in ends.into_iter().zip(places) {
            mixed.insert(place.index(mixed.len() + 1), end);
        }

        prop_assert_eq!(after(&mixed), after(&evidence));
    }

    #[test]
    fn nothing_revives_a_settled_message(
        settled in subsequence(RANKS.concat(), 1..4).prop_shuffle(),
        late in prop::collection::vec(unsettled(), 1..6),
    ) {
        let settled: Vec<_> = settled.into_iter().map(|event| (event, at(1))).collect();
        let before = after(&settled);
        let mut state = before;

        for event in late {
            prop_assert_eq!(state.apply(event, at(2)), None);
        }

        let attempts = (state.attempts, state.first_attempt_at);
        let (attempts, first_attempt_at) = attempts;
        prop_assert_eq!(state, MessageState { attempts, first_attempt_at, ..before });
    }

    #[test]
    fn status_is_returned_exactly_when_it_changed(
        events in prop::collection::vec(
            prop_oneof![unsettled(), engine_end(), channel_evidence().prop_map(|(e, _)| e)],
            1..12,
        ),
    ) {
        let mut state = MessageState::default();
        for (index, event) in events.into_iter().enumerate() {
            let before = state.status;
            let returned = state.apply(event, at(index as i64));

            prop_assert_eq!(returned, (state.status != before).then_some(state.status));
        }
    }

    #[test]
    fn seq_rises_with_every_status(
        events in prop::collection::vec(
            prop_oneof![engine_end(), channel_evidence().prop_map(|(e, _)| e)],
            1..12,
        ),
    ) {
        let mut state = MessageState::default();
        let mut seen: Vec<(Status, u8)> = Vec::new();
        for event in events {
            let Some(status) = state.apply(event, at(1)) else {
                continue;
            };
            let seq = state.seq(status);

            for (earlier, its_seq) in &seen {
                prop_assert!(*its_seq < seq);
                prop_assert!(*earlier == status || state.seq(*earlier) < seq);
            }
            seen.push((status, seq));
        }
    }

    #[test]
    fn stored_state_is_readable(
        events in prop::collection::vec(channel_evidence(), 0..5),
        before in prop::collection::vec(unsettled(), 0..5),
    ) {
        let before: Vec<_> = before.into_iter().map(|event| (event, at(0))).collect();
        let state = after(&[before, events].concat());

        let stored = rmp_serde::to_vec_named(&state).unwrap();

        prop_assert_eq!(zajil_msgpack::from_slice::<MessageState>(&stored).unwrap(), state);
    }
}

#[test]
fn refusal_does_not_resolve_an_earlier_unknown_attempt() {
    let refused = MessageEvent::Refused {
        failure: failure(Reason::Temporary),
        retry_at: at(9),
    };

    let repeated = after(&[
        (MessageEvent::Attempt(1), at(1)),
        (MessageEvent::Attempt(2), at(2)),
        (refused, at(3)),
    ]);
    let answered = after(&[
        (MessageEvent::Attempt(1), at(1)),
        (MessageEvent::Attempt(1), at(1)),
        (refused, at(2)),
        (MessageEvent::Attempt(2), at(3)),
        (refused, at(4)),
    ]);

    let claimed = after(&[(MessageEvent::Attempt(2), at(2)), (refused, at(3))]);

    assert!(repeated.may_have_been_sent() && claimed.may_have_been_sent());
    assert!(!answered.may_have_been_sent());
}

#[test]
fn attempts_without_fault_of_the_message_are_not_counted() {
    let held = MessageEvent::Refused {
        failure: failure(Reason::Session),
        retry_at: at(30),
    };
    let busy = MessageEvent::Refused {
        failure: failure(Reason::Temporary),
        retry_at: at(30),
    };
    let state = after(&[
        (MessageEvent::Attempt(1), at(1)),
        (held, at(2)),
        (MessageEvent::Attempt(2), at(30)),
        (busy, at(31)),
        (MessageEvent::Attempt(3), at(60)),
        // The attempt was prepared, but certainly never submitted.
        (MessageEvent::Due, at(61)),
    ]);

    assert_eq!(
        (state.attempts, state.forgiven, state.counted_attempts()),
        (3, 2, 1)
    );
    assert_eq!(state.status, Status::Pending);
    assert!(!state.may_have_been_sent());
}

#[test]
fn possibly_sent_message_never_ends_as_not_sent() {
    let stayed = [
        GAVE_UP,
        MessageEvent::Expired,
        MessageEvent::Cancelled,
        MessageEvent::Suppressed,
        MessageEvent::Unknown,
    ];
    for event in stayed {
        assert_eq!(event.or_unknown(), MessageEvent::Unknown);
    }
    for event in [
        MessageEvent::Acked,
        REJECTED,
        MessageEvent::Delivered,
        MessageEvent::Read,
    ] {
        assert_eq!(event.or_unknown(), event, "the channel knows");
    }
}

#[test]
fn late_cancel_of_possibly_sent_message_leaves_it_unknown() {
    for event in [
        MessageEvent::Expired,
        MessageEvent::Cancelled,
        MessageEvent::Suppressed,
    ] {
        let events = [
            MessageEvent::Attempt(1),
            MessageEvent::Attempt(2),
            MessageEvent::Due,
            event,
        ];
        let events = events.map(|event| (event, at(1)));

        assert_eq!(after(&events).status, Status::Unknown, "{event:?}");
    }
}
