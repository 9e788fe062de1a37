//! Tests of the declarations of all tables: their keys, and whether the sweep and a carry-over find
//! their rows.

use std::collections::BTreeSet;

use zajil_actors::account_deletion::Owner;
use zajil_actors::engine::tables::{self, Carry, Declaration, Kept, KeyPattern, Personal, Sweeper};
use zajil_actors::restore::{OldStore, Part};
use zajil_storage::{RowKey, RowStore as _, RowWrite, Store as _, StoreError};
use zajil_storage_engines::MemoryStore;

/// The keys of this table begin with the name of a channel instead of a prefix.
const NUMBERS: &str = "number of an instance";
const CHANNELS: [&str; 3] = ["cloud\0", "simulator\0", "web\0"];

/// A scan of one of these tables also reads the rows of the other, and its code expects that.
const SHARING_PARTITIONS: [[&str; 2]; 6] = [
    // The stage is there on purpose: it makes the list unreadable for an earlier version.
    ["earlier member", "stage of the fence"],
    ["owner of a group of shards", "owner of a shard"],
    ["channel's id of a message", "id of a message"],
    ["file", "space of the files of an account"],
    ["shard of a feed", "shards of a feed"],
    ["version of a list of webhook endpoints", "webhook endpoint"],
];

/// Returns the bytes with which all keys of a pattern begin.
fn beginning(pattern: KeyPattern) -> Vec<u8> {
    let zero = pattern.shape.begins_with_id.then_some(0);
    pattern.prefix.bytes().chain(zero).collect()
}

/// Whether some key fits both patterns.
fn overlap(one: KeyPattern, other: KeyPattern) -> bool {
    let shortest = |key: KeyPattern| key.shape.min_len + key.prefix.len();
    let longest = |key: KeyPattern| key.shape.max_len.saturating_add(key.prefix.len());
    let begin_alike = beginning(one)
        .into_iter()
        .zip(beginning(other))
        .all(|(one, other)| one == other);
    begin_alike && shortest(one) <= longest(other) && shortest(other) <= longest(one)
}

/// Returns the pairs of tables that can have the same partition.
fn pairs_in_one_partition() -> Vec<[Declaration; 2]> {
    let mut all = tables::all();
    let numbers = all.iter().position(|table| table.what == NUMBERS).unwrap();
    let mut numbers = all.remove(numbers);
    for channel in CHANNELS {
        numbers.partition.prefix = channel;
        all.push(numbers);
    }
    let mut pairs = Vec::new();
    for (index, one) in all.iter().enumerate() {
        for other in &all[index + 1..] {
            if one.table == other.table && overlap(one.partition, other.partition) {
                pairs.push([*one, *other]);
            }
        }
    }
    pairs
}

fn names(pair: &[Declaration; 2]) -> [&'static str; 2] {
    let mut names = [pair[0].what, pair[1].what];
    names.sort_unstable();
    names
}

#[test]
fn no_two_tables_can_have_the_same_key() {
    let mut pairs = pairs_in_one_partition();

    pairs.retain(|[one, other]| overlap(one.sort, other.sort));

    let colliding: Vec<_> = pairs.iter().map(names).collect();
    assert!(colliding.is_empty(), "choose another prefix: {colliding:?}");
}

#[test]
fn only_known_tables_share_a_partition_that_is_scanned() {
    // A table without a sort key has one row in a partition, so nobody scans it.
    let is_scanned = |table: &Declaration| table.sort.shape.max_len > 0;
    let mut pairs = pairs_in_one_partition();

    pairs.retain(|pair| pair.iter().any(is_scanned));

    let sharing: BTreeSet<_> = pairs.iter().map(names).collect();
    assert_eq!(sharing, BTreeSet::from(SHARING_PARTITIONS));
}

#[tokio::test]
async fn store_lists_the_days_of_every_table_swept_by_day() {
    let mut by_day = tables::all();
    by_day.retain(|table| {
        matches!(
            table.kept,
            Kept::For(_, Sweeper::Days | Sweeper::EachDay(_))
        )
    });
    assert!(!by_day.is_empty());

    for table in by_day {
        let (store, pattern) = (MemoryStore::new(), table.partition);
        let key = [pattern.prefix.as_bytes(), &vec![0; pattern.shape.min_len]].concat();
        let row = RowWrite::put(RowKey::new(table.table, key, [1]), Vec::new());
        store.write(vec![row]).await.unwrap();

        let listed = store.dated_partitions(table.table).await.unwrap();

        assert_eq!(
            listed.len(),
            1,
            "add `{}` to storage/src/dated.rs",
            table.what
        );
    }
}

#[tokio::test]
async fn every_table_is_carried_over_or_has_a_reason() {
    let all = tables::with_carry();
    let shortest = |key: KeyPattern| [key.prefix.as_bytes(), &vec![0; key.shape.min_len]].concat();

    for (mut table, carry) in all.iter().copied() {
        if table.what == NUMBERS {
            table.partition.prefix = CHANNELS[0];
        }
        let key = RowKey::new(table.table, shortest(table.partition), shortest(table.sort));
        let (store, mut sent) = (MemoryStore::new(), Vec::new());
        store
            .write(vec![RowWrite::put(key.clone(), Vec::new())])
            .await
            .unwrap();
        let keep = async |part: Part| {
            if let Part::Rows(_, rows) = part {
                sent.extend(rows.into_iter().filter_map(|row| Some(row.row()?.key)));
            }
            Ok::<_, StoreError>(())
        };

        let mut old = OldStore::open(&store).await.unwrap();
        old.send_rows(&all, keep).await.unwrap();

        let is_left_out = matches!(carry, Carry::No(_));
        assert_ne!(sent.contains(&key), is_left_out, "{}", table.what);
    }
}

#[test]
fn owner_of_each_table_fits_its_declaration() {
    for (table, owner) in tables::with_owner() {
        let (partition, sort) = (table.partition.shape, table.sort.shape);
        let fits = match owner {
            Owner::InPartition => partition.begins_with_id,
            // An expiring table does not declare its sort keys.
            Owner::InSort => {
                sort.begins_with_id || matches!(table.kept, Kept::For(_, Sweeper::Periods(_)))
            }
            Owner::Nobody => {
                matches!(table.personal, Personal::No)
                    && !partition.begins_with_id
                    && !sort.begins_with_id
            }
            _ => true,
        };
        assert!(fits, "`{}` cannot have {owner:?}", table.what);
    }
}
