//! Tests of the head: stored formats, and timestamps of flushes.

use std::time::Duration;

use zajil_model::id::{MessageId, Shard, Tick};

use super::format::{FORMAT_1, epoch_timestamp};
use super::*;
use crate::codec::varint;

const SINGLE: StoredGroup = StoredGroup::Single(Shard::of(1));

#[test]
fn log_is_flushed_only_if_flushes_passed_the_log_ceiling() {
    let head = |flushed_to: Tick, log_ceiling| GroupHead {
        flushed_to: flushed_to.id(SINGLE.first()),
        log_ceiling: Tick(log_ceiling),
        ..GroupHead::default()
    };

    assert!(head(Tick(8), 7).is_all_flushed(SINGLE));
    assert!(!head(Tick(7), 7).is_all_flushed(SINGLE));
    assert!(!head(Tick(8), 240_007).is_all_flushed(SINGLE));
    assert!(GroupHead::default().is_all_flushed(SINGLE));
}

fn flushed(seq: u64, epoch: u64) -> GroupHead {
    GroupHead {
        last_flush: FlushRecord {
            seq,
            epoch: Epoch(epoch),
            parts: 4,
            is_applied: true,
            at: epoch_timestamp(Epoch(epoch), seq),
        },
        ..GroupHead::default()
    }
}

#[test]
fn heads_of_all_formats_are_read() {
    let mut head = GroupHead {
        ids: Tick(7),
        log_ceiling: Tick(8),
        flushed_to: 6 << 10,
        floor: 5,
        owner: u64::MAX,
        shards: vec![ShardSummary {
            applied: 6 << 10,
            floor: 5,
            has_work: true,
            accounts: u64::MAX,
        }],
        ..flushed(3, 2)
    };
    head.seals
        .seal_below(Epoch(3), MessageId::new(90).map(|id| (Epoch(1), id)));
    let mut newer = head.clone();
    newer.last_flush.at = 1_700_000_000_000_000;
    newer.next_flush_at = Some(1_700_000_000_000_001);

    let mut whole = newer.clone();
    whole.shards.resize(16, ShardSummary::default());

    let mut first = vec![FORMAT_1];
    for number in [7, 8, 6 << 10, 5, 3, 2, 4, 1, u64::MAX] {
        varint::put(&mut first, number);
    }
    varint::put_bytes(&mut first, &rmp_serde::to_vec_named(&head.seals).unwrap());
    let merged = newer.encode(SINGLE).unwrap();
    let second = [&[2], &merged[1..]].concat();
    let of_group = whole.encode(SINGLE.whole().into()).unwrap();

    let stored = [first, second, merged, of_group];
    let heads = [head, newer.clone(), newer, whole];
    for (format, (bytes, head)) in (1..).zip(stored.into_iter().zip(heads)) {
        assert_eq!((bytes[0], GroupHead::decode(&bytes)), (format, Ok(head)));
    }
}

#[test]
fn flush_timestamps_rise_and_stay_near_the_present() {
    let mut now = Timestamp::from_seconds(1_800_000_000);
    let mut stored = StoredHead {
        epoch: Epoch(900),
        head: flushed(7, 900),
        ..StoredHead::default()
    };
    let mut last = stored.head.last_flush.at;

    for epoch in 901..100_000 {
        // The previous owner started a flush and died.
        let begun = stored.head.next_flush(stored.epoch, 0).at;
        stored.head.next_flush_at = Some(stored.next_flush_at(now));
        stored.epoch = Epoch(epoch);
        let flush = stored.head.next_flush(stored.epoch, 0);
        stored.head.commit(flush, now);

        assert!(last < begun && begun < flush.at, "epoch {epoch}");
        last = flush.at;
        now = now + Duration::from_micros(1);
    }
    assert!(last < (now + Duration::from_secs(1)).as_micros());
}

#[test]
fn flush_after_format_1_follows_timestamps_that_ran_ahead() {
    let now = Timestamp::from_seconds(1_800_000_000);
    let stored = StoredHead {
        epoch: Epoch(2_000),
        head: flushed(7, 2_000),
        ..StoredHead::default()
    };

    assert_eq!(stored.next_flush_at(now), epoch_timestamp(Epoch(2_000), 9));
}

#[test]
fn next_owner_writes_above_rows_that_are_ahead_of_the_log() {
    let tick = Tick(100_000_000);
    let rows_at = |next_flush: Timestamp| {
        let head = GroupHead {
            flushed_to: tick.id(SINGLE.first()),
            next_flush_at: Some(next_flush.as_micros()),
            ..GroupHead::default()
        };
        head.flushed_rows_at()
    };
    let [minutes, years] = [120, 100_000_000].map(|ahead| tick.time() + Duration::from_secs(ahead));

    assert_eq!(rows_at(minutes), minutes.as_micros());
    assert_eq!(rows_at(years), tick.time().as_micros());
}
