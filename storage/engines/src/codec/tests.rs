//! Tests of the binary format of log records.

use zajil_model::id::RequestId;
use zajil_model::message::lifecycle::{MessageEvent, Status};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::message::{Message, OnAmbiguous, Payload};
use zajil_model::people::phone::Phone;
use zajil_storage::query::{Cursor, StatusChange};

use super::*;

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_seconds(1_795_392_000 + seconds)
}

fn id(number: u64) -> MessageId {
    MessageId::new(7_000_000 + (number << 10)).unwrap()
}

fn chunk(texts: &[&str]) -> Arc<Chunk> {
    let message = |text: &&str| Message {
        recipient: Phone::from_digits("4915112345678").unwrap().into(),
        payload: Payload::Text((*text).into()),
        send_at: None,
        ttl_seconds: 86_400,
        client_ref: None,
        copied_from: None,
        on_ambiguous: OnAmbiguous::Unknown,
        purpose: None,
        reply_to: None,
        list_position: None,
        origin_at: None,
        copy_of: None,
        extra_fields: None,
        is_login_code: false,
        last_seen: None,
        has_token: false,
    };
    Arc::new(Chunk {
        account: AccountId::new(1).unwrap(),
        instance: InstanceId::new(2).unwrap(),
        queue: Queue::Normal,
        first: id(0),
        created_at: at(0),
        bulk: None,
        request: RequestId(3),
        messages: texts.iter().map(message).collect(),
    })
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn outcomes() -> Vec<Outcome> {
    let failure = Failure {
        reason: Reason::Throttled,
        code: 429,
    };
    let events = [
        MessageEvent::Attempt(1),
        MessageEvent::Refused {
            failure,
            retry_at: at(30),
        },
        MessageEvent::Scheduled(at(60)),
        MessageEvent::Due,
        MessageEvent::Acked,
        MessageEvent::Delivered,
        MessageEvent::Read,
        MessageEvent::Rejected(failure),
        MessageEvent::Failed(failure),
        MessageEvent::Expired,
        MessageEvent::Cancelled,
        MessageEvent::Suppressed,
        MessageEvent::Unknown,
    ];
    let outcome = |(n, event)| Outcome {
        id: id(n as u64 % 5),
        at: at(n as i64),
        event,
    };
    events.into_iter().enumerate().map(outcome).collect()
}

/// Message states after each kind of event.
fn states() -> Vec<(MessageId, MessageState)> {
    let mut state = MessageState::default();
    let mut after = |outcome: Outcome| {
        state.apply(outcome.event, outcome.at);
        (outcome.id, state)
    };
    outcomes().into_iter().map(&mut after).collect()
}

fn feed_entries() -> Vec<FeedEntry> {
    let cursor = |record, within| Cursor { record, within };
    let change = |n, status| {
        let (id, at) = (id(n), at(n as i64));
        zajil_storage::FeedItem::Status(StatusChange { id, status, at })
    };
    vec![
        (cursor(7, 0), change(2, Status::Processing)),
        (cursor(7, 3), change(1, Status::Sent)),
        (cursor(1 << 50, 1), change(2, Status::Read)),
    ]
}

fn logged_events() -> Vec<LoggedEvent> {
    let event = |(n, body): (i64, &str)| LoggedEvent {
        at: at(n),
        body: zajil_storage::Blob(body.into()),
    };
    let events = [(5, "reply 10"), (5, "reply 11"), (1, "reply"), (9, "")];
    events.map(event).into()
}

fn event_entries() -> Vec<FeedEntry> {
    let cursors = (0..).map(|within| Cursor { record: 7, within });
    let items = logged_events()
        .into_iter()
        .map(zajil_storage::FeedItem::Event);
    cursors.zip(items).collect()
}

#[test]
fn every_record_survives_a_round_trip() {
    let cancel = MassCancel {
        account: AccountId::new(1).unwrap(),
        instance: InstanceId::new(2).unwrap(),
        queue: Some(Queue::Part(BatchId::new(9).unwrap())),
        last: id(4),
        at: at(1),
        discards: false,
    };
    let rows = vec![
        (RowKey::new(Table::Contacts, "a", "b"), Some(vec![1, 2])),
        (RowKey::new(Table::Meta, "gone", ""), None),
    ];
    let records = [
        Record::Outcomes(outcomes()),
        Record::UndatedOutcomes(outcomes()),
        Record::CancelAll(cancel),
        Record::UndatedCancelAll(cancel),
        Record::CancelAll(MassCancel {
            queue: None,
            ..cancel
        }),
        Record::Rows(rows),
        Record::ApplyCancel(cancel.instance),
        Record::ApplyRetention(2_961),
        Record::ImportedStates(states()),
        Record::ImportedChanges(cancel.account, feed_entries()),
        Record::ImportedChanges(cancel.account, event_entries()),
        Record::Events(cancel.account, logged_events()),
    ];

    for record in records {
        let encoded = encode_single(record.clone());

        let alone = RecordFlags {
            first: true,
            last: true,
        };
        assert_eq!(decode(&encoded.payload), Ok((alone, record)));
    }
}

#[test]
fn first_and_last_record_of_an_append_are_flagged() {
    let entries = vec![
        Entry::Accept(chunk(&["one"])),
        Entry::Outcomes(outcomes()),
        Entry::Outcomes(outcomes()),
    ];

    let records = encode(entries).unwrap();

    let flags = records
        .iter()
        .map(|record| decode(&record.payload).unwrap().0);
    let expected = [(true, false), (false, false), (false, true)];
    assert!(flags.eq(expected.map(|(first, last)| RecordFlags { first, last })));
}

#[test]
fn chunk_format_is_stable() {
    let records = encode(vec![Entry::Accept(chunk(&["hi"]))]).unwrap();

    assert_eq!(hex(&records[0].payload), GOLDEN_CHUNK);
}

#[test]
fn outcome_format_is_stable() {
    let [earlier, dated] = [Record::UndatedOutcomes, Record::Outcomes]
        .map(|record| encode_single(record(outcomes())).payload);

    assert_eq!(hex(&earlier), GOLDEN_OUTCOMES);
    assert_eq!((dated[1], &dated[2..]), (9, &earlier[2..]));
}

#[test]
fn later_events_have_stable_tags() {
    for (event, tag) in [
        (MessageEvent::HeldBack, 13),
        (MessageEvent::TextChanged, 17),
    ] {
        let (id, at) = (id(0), at(0));
        let record = Record::Outcomes(vec![Outcome { id, at, event }]);

        let encoded = encode_single(record.clone());

        assert_eq!(encoded.payload.last(), Some(&tag));
        assert_eq!(decode(&encoded.payload).unwrap().1, record);
    }
}

#[test]
fn changed_text_is_one_byte_before_any_state() {
    let stored = |state| {
        let mut bytes = Vec::new();
        crate::projection::state::encode(&mut bytes, &[state], at(0));
        bytes
    };
    for (id, mut plain) in states() {
        for days_later in [0, 2] {
            plain.days.sent.0 = days_later;
            let mut changed = plain;
            changed.apply(MessageEvent::TextChanged, at(0));
            let record = Record::ImportedStates(vec![(id, changed), (id.plus(1), plain)]);

            let encoded = encode_single(record.clone());

            assert_eq!(stored(changed), [vec![13], stored(plain)].concat());
            assert_eq!(decode(&encoded.payload).unwrap().1, record);
        }
    }
}

#[test]
fn large_chunks_are_split_and_compressed() {
    let same = "the same words again and again ".repeat(40);
    let long: Vec<&str> = vec![same.as_str(); 100];

    let records = encode(vec![Entry::Accept(chunk(&long))]).unwrap();

    assert!(records.len() > 1);
    assert!(
        records
            .iter()
            .all(|record| record.payload.len() < chunk::CHUNK_LIMIT / 4)
    );
    let mut next = id(0);
    for one in records {
        let (_, record) = decode(&one.payload).unwrap();
        assert_eq!(record, one.record);
        let Record::Accept(part) = record else {
            panic!("no chunk")
        };
        assert_eq!(part.first, next);
        next = part.last().plus(1);
    }
    assert_eq!(next, id(100));
}

#[test]
fn chunk_is_compressed_whatever_its_beginning() {
    let mut number = 1_u32;
    let letter = |_| {
        number = number.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        char::from(b'!' + (number >> 24) as u8 % 90)
    };
    let random: String = (0..2_048).map(letter).collect();
    let same = "the same words again and again ".repeat(40);
    let texts = [&random, &same, &same, &same].map(String::as_str);

    let records = encode(vec![Entry::Accept(chunk(&texts))]).unwrap();

    assert!(records[0].payload.len() < random.len() + same.len());
    let (_, record) = decode(&records[0].payload).unwrap();
    assert_eq!(record, records[0].record);
}

#[test]
fn unknown_event_is_reported_as_corrupt() {
    let mut payload = encode_single(Record::Outcomes(vec![Outcome {
        id: id(0),
        at: at(0),
        event: MessageEvent::Due,
    }]))
    .payload;
    *payload.last_mut().unwrap() = 99;

    assert!(matches!(decode(&payload), Err(StoreError::Corrupt { .. })));
}

const GOLDEN_CHUNK: &str = "03000187a76163636f756e7401a8696e7374616e636502a57175657565a66e6f726d616c\
    a56669727374ce006acfc0aa637265617465645f6174cf000660e646648000a772657175657374c410000000000000\
    00000000000000000003a86d657373616765739182a2746fcf000004786386804ea17081a474657874a26869";
const GOLDEN_OUTCOMES: &str = "0301010d80bfd6068080a4e6c8b9b0060001801080897a0100ad038085d41b80108089\
    7a02808aa837801080897a03801080897a04ff3f80897a05801080897a06801080897a0700ad03801080897a0800ad\
    03801080897a09ff3f80897a0a801080897a0b801080897a0c";
