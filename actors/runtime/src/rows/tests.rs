//! Tests of typed tables: pages, damaged values and concurrent updates.

use std::cell::Cell;

use futures_util::FutureExt as _;
use zajil_model::id::{AccountId, KeyId};
use zajil_storage_engines::MemoryStore;

use super::testing::{ONE, TWO, id};
use super::*;

const KEPT: Kept = Kept::Until("the test ends");
const NUMBERS: TypedTable<(), u64, u64> =
    TypedTable::new(Table::Meta, "number", KEPT, Personal::No);

async fn store_with(count: u64) -> MemoryStore {
    let store = MemoryStore::new();
    let writes = (0..count).map(|number| NUMBERS.row((), number).put(&number));
    store.write(writes.collect()).await.unwrap();
    store
}

/// Adds 1 to the row 0. Another writer adds 100 during each of the first `overtaken` attempts.
async fn add_one(store: &MemoryStore, overtaken: usize) -> Result<(u64, u64), UpdateError<()>> {
    let (row, attempts) = (NUMBERS.row((), 0), Cell::new(0));
    let add = |number: &mut u64| {
        if attempts.replace(attempts.get() + 1) < overtaken {
            let other = row.set(store, &(*number + 100)).now_or_never();
            assert_eq!(other, Some(Ok(())));
        }
        *number += 1;
        Ok(Change::Put(Vec::new()))
    };
    row.update(store, add).await
}

#[tokio::test]
async fn update_starts_again_from_the_faster_write() {
    let store = store_with(1).await;

    assert_eq!(add_one(&store, 2).await, Ok((200, 201)));
    assert_eq!(NUMBERS.row((), 0).get(&store).await, Ok(Some(201)));
}

#[tokio::test]
async fn update_gives_up_if_others_are_always_faster() {
    let store = store_with(1).await;

    let added = add_one(&store, MAX_UPDATE_ATTEMPTS).await;

    assert_eq!(added, Err(UpdateError::Busy));
}

#[tokio::test]
async fn conflict_of_another_write_leaves_the_row_unchanged() {
    let store = store_with(2).await;
    let (row, taken) = (NUMBERS.row((), 0), NUMBERS.row((), 1));

    let delete = |_: &mut u64| Ok::<_, ()>(Change::Delete(vec![taken.insert(&7)]));
    let deleted = row.update(&store, delete).await;

    assert_eq!(deleted, Err(UpdateError::Conflict(taken.key)));
    assert_eq!(row.get(&store).await, Ok(Some(0)));
}

#[tokio::test]
async fn pages_continue_across_reads_in_both_directions() {
    let store = store_with(2_500).await;
    let scan = || NUMBERS.scan(());

    let skipped = scan().reversed().page_at(&store, 1_999, 3).await;
    let continued = scan().after(Some(255)).page(&store, 2).await;

    assert_eq!(skipped, Ok(vec![500, 499, 498]));
    assert_eq!(continued, Ok(vec![256, 257]));
    assert_eq!(scan().all(&store).await, Ok((0..2_500).collect()));
    assert_eq!(scan().count(&store, 700).await, Ok(2_500));
}

#[tokio::test]
async fn plain_value_of_another_length_is_damaged() {
    let store = MemoryStore::new();
    let table =
        TypedTable::<(), (), (AccountId, KeyId)>::plain(Table::Meta, "ids", KEPT, Personal::No);
    let row = table.row((), ());
    assert_eq!(row.put(&(id(1), id(2))).value, Some([ONE, TWO].concat()));

    for damaged in [ONE.to_vec(), [ONE, TWO, &[0]].concat()] {
        store.write(vec![row.put_bytes(damaged)]).await.unwrap();

        let read = row.get(&store).await;
        assert!(matches!(read, Err(StoreError::Corrupt { what, .. }) if what == "ids"));
        assert_eq!(row.get_if_intact(&store).await, Ok(None));
    }
}
