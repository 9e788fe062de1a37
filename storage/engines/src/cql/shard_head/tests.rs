//! Tests of the shard head: stored formats, and timestamps of flushes.

use std::time::Duration;

use super::*;

#[test]
fn shard_is_flushed_only_if_flushes_passed_the_log_ceiling() {
    let shard = Shard::of(1);
    let head = |flushed_to: Tick, log_ceiling| ShardHead {
        flushed_to: flushed_to.id(shard),
        log_ceiling: Tick(log_ceiling),
        ..ShardHead::default()
    };

    assert!(head(Tick(8), 7).is_all_flushed(shard));
    assert!(!head(Tick(7), 7).is_all_flushed(shard));
    assert!(!head(Tick(8), 240_007).is_all_flushed(shard));
    assert!(ShardHead::default().is_all_flushed(shard));
}

fn flushed(seq: u64, epoch: u64) -> ShardHead {
    ShardHead {
        last_flush: FlushRecord {
            seq,
            epoch: Epoch(epoch),
            parts: 4,
            is_applied: true,
            at: epoch_timestamp(Epoch(epoch), seq),
        },
        ..ShardHead::default()
    }
}

#[test]
fn head_survives_a_round_trip() {
    let mut head = ShardHead {
        ids: Tick(7),
        log_ceiling: Tick(8),
        flushed_to: 6 << 10,
        floor: 5,
        owner: u64::MAX,
        ..flushed(3, 2)
    };
    head.seals
        .seal_below(Epoch(3), seal_id(90).map(|id| (Epoch(1), id)));
    let mut newer = head.clone();
    newer.last_flush.at = 1_700_000_000_000_000;
    newer.next_flush_at = Some(1_700_000_000_000_001);

    assert_eq!(ShardHead::decode(&head.encode().unwrap()), Ok(head));
    assert_eq!(ShardHead::decode(&newer.encode().unwrap()), Ok(newer));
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
    assert_eq!(stored.head.encode().unwrap()[0], FORMAT_1);

    assert_eq!(stored.next_flush_at(now), epoch_timestamp(Epoch(2_000), 9));
}
