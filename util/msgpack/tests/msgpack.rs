//! Compares the decoder with that of `rmp-serde`, on intact and on damaged input.

#![expect(clippy::disallowed_methods, reason = "`rmp-serde` is the reference")]

use std::collections::BTreeMap;
use std::time::Duration;

use proptest::collection::{btree_map, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::Index;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use zajil_msgpack::{MAX_DEPTH, from_slice, read};

/// Has every kind of value that serde knows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Value {
    Plain,
    Unit((), Marker),
    Numbers(u8, u16, u32, u64, i8, i16, i32, i64),
    Wide(u128, i128),
    Floats(f32, f64),
    Text(String, char, bool),
    Record(Record),
    Fields { id: Id, after: Option<Duration> },
    List(Vec<Value>),
    Map(BTreeMap<i16, Value>),
    Either(Either),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Marker;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Id(u64);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Pair(Result<u8, String>, [u8; 3]);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Record {
    pair: Pair,
    #[serde(serialize_with = "as_byte_string")]
    bytes: Vec<u8>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    next: Option<Box<Value>>,
}

/// Has to look at the input to know what it is.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Either {
    Number(i64),
    Text(String),
    Fields { flags: Vec<bool> },
}

fn as_byte_string<S: serde::Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

fn encode(value: &impl Serialize) -> Vec<u8> {
    rmp_serde::to_vec_named(value).expect("the values can be encoded")
}

fn simple_values() -> impl Strategy<Value = Value> {
    // Shifting gives numbers of every encoded width.
    let number = (any::<i64>(), 0..64).prop_map(|(number, shift)| number >> shift);
    let text = || vec(any::<char>(), 0..120).prop_map(String::from_iter);
    prop_oneof![
        Just(Value::Plain),
        Just(Value::Unit((), Marker)),
        number.clone().prop_map(|n| Value::Numbers(
            n as u8, n as u16, n as u32, n as u64, n as i8, n as i16, n as i32, n
        )),
        any::<(u128, i128)>().prop_map(|(unsigned, signed)| Value::Wide(unsigned, signed)),
        any::<(f32, f64)>().prop_map(|(short, long)| Value::Floats(short, long)),
        (text(), any::<(char, bool)>())
            .prop_map(|(text, (letter, flag))| Value::Text(text, letter, flag)),
        any::<(u64, Option<u64>)>().prop_map(|(id, after)| Value::Fields {
            id: Id(id),
            after: after.map(Duration::from_nanos),
        }),
        number.prop_map(|number| Value::Either(Either::Number(number))),
        text().prop_map(|text| Value::Either(Either::Text(text))),
        vec(any::<bool>(), 0..20).prop_map(|flags| Value::Either(Either::Fields { flags })),
    ]
}

fn values() -> impl Strategy<Value = Value> {
    simple_values().prop_recursive(3, 40, 20, |inner| {
        let pair = any::<(Result<u8, String>, [u8; 3])>();
        let record = (pair, vec(any::<u8>(), 0..300), option::of(inner.clone()));
        prop_oneof![
            vec(inner.clone(), 0..20).prop_map(Value::List),
            btree_map(any::<i16>(), inner, 0..20).prop_map(Value::Map),
            record.prop_map(|((result, array), bytes, next)| Value::Record(Record {
                pair: Pair(result, array),
                bytes,
                next: next.map(Box::new),
            })),
        ]
    })
}

/// Checks that the decoder accepts nothing that `rmp-serde` refuses or reads differently.
fn check_agreement(bytes: &[u8]) -> Result<(), TestCaseError> {
    if let Ok(ours) = from_slice::<Value>(bytes) {
        let theirs = rmp_serde::from_slice::<Value>(bytes)?;
        // The bytes are compared, because a float that is not a number differs from itself.
        prop_assert_eq!(encode(&ours), encode(&theirs));
    }
    Ok(())
}

proptest! {
    #[test]
    fn reads_what_rmp_serde_writes(value in values()) {
        let bytes = encode(&value);

        prop_assert_eq!(&from_slice::<Value>(&bytes)?, &value);
        prop_assert_eq!(rmp_serde::from_slice::<Value>(&bytes)?, value);
    }

    #[test]
    fn ignored_value_is_skipped_exactly(value in values()) {
        let bytes = [encode(&value), encode(&"next")].concat();
        let mut rest = &bytes[..];

        read::<IgnoredAny>(&mut rest)?;

        prop_assert_eq!(read::<&str>(&mut rest)?, "next");
        prop_assert!(rest.is_empty());
    }

    #[test]
    fn input_that_ends_early_is_refused(value in values(), end in any::<Index>()) {
        let bytes = encode(&value);
        let part = &bytes[..end.index(bytes.len())];

        prop_assert!(from_slice::<Value>(part).is_err());
        prop_assert!(from_slice::<IgnoredAny>(part).is_err());
    }

    #[test]
    fn damaged_input_is_refused_or_read_alike(
        value in values(),
        changes in vec(any::<(Index, u8)>(), 1..20),
    ) {
        let intact = encode(&value);
        for (at, byte) in changes {
            let (mut changed, mut longer, mut shorter) =
                (intact.clone(), intact.clone(), intact.clone());
            changed[at.index(intact.len())] = byte;
            longer.insert(at.index(intact.len()), byte);
            shorter.remove(at.index(intact.len()));
            for damaged in [changed, longer, shorter] {
                check_agreement(&damaged)?;
            }
        }
    }
}

#[test]
fn lengths_of_every_width_are_read() {
    for length in [0, 15, 16, 31, 32, 255, 256, 65_535, 65_536] {
        let text = Value::Text("a".repeat(length), 'b', true);
        let record = Record {
            pair: Pair(Ok(1), [0xc0; 3]),
            bytes: vec![0xc0; length],
            next: Some(Box::new(text)),
        };
        let map = BTreeMap::from_iter((0..length).map(|key| (key, ())));
        let value = (record, vec![true; length], map);

        assert!(from_slice(&encode(&value)) == Ok(value), "{length}");
    }
}

#[test]
fn unknown_fields_are_ignored() {
    #[derive(Debug, PartialEq, Deserialize)]
    struct Older {
        bytes: Vec<u8>,
    }
    let newer = Record {
        pair: Pair(Err("no".to_owned()), [1, 2, 3]),
        bytes: vec![7],
        next: Some(Box::new(Value::List(vec![Value::Plain]))),
    };

    assert_eq!(from_slice(&encode(&newer)), Ok(Older { bytes: vec![7] }));
}

#[test]
fn tuple_with_further_items_is_refused() {
    let error = from_slice::<((u8, u8), u8)>(&encode(&((1, 2, 3), 4))).unwrap_err();

    assert_eq!(error.to_string(), "an array or a map has too many items");
}

#[test]
fn nesting_is_limited() {
    #[derive(Debug, Deserialize)]
    enum Nested {
        End,
        In(#[expect(dead_code, reason = "only the depth matters")] Box<Nested>),
    }
    let nested = |depth| [b"\x81\xa2In".repeat(depth - 1), b"\xa3End".to_vec()].concat();

    assert!(from_slice::<Nested>(&nested(MAX_DEPTH)).is_ok());
    let error = from_slice::<Nested>(&nested(MAX_DEPTH + 1)).unwrap_err();
    assert_eq!(error.to_string(), "the values are nested too deeply");
    assert!(from_slice::<Either>(&[0x91; 1_000_000]).is_err());
    assert!(from_slice::<IgnoredAny>(&[0x91; 1_000_000]).is_err());
}
