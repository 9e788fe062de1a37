//! The recount corrects what the interrupted writes of earlier versions have left in a database.

use std::time::Duration;

use zajil_actors::contacts::rows::index::{MEMBERS, SIZES};
use zajil_actors::contacts::rows::partitions::FIRST;
use zajil_actors::contacts::rows::{COUNTS, NAMES, PHONES};
use zajil_actors::opt_outs::OptOutList;
use zajil_model::contacts::{Action, NewContact};
use zajil_model::opt_outs::suppression::{OptOutRequest, Wish};
use zajil_storage::{RowKey, RowStore as _, RowWrite};

use super::shop::{Shop, row};
use crate::records::support::phone;

impl Shop {
    async fn not_recounted() -> Self {
        let shop = Self::new().await;
        *shop.faults.is_database.lock() = true;
        shop
    }

    /// Stores a change only in part, as if the chosen rows had been rolled back.
    async fn without<T>(&self, is_lost: fn(&RowKey) -> bool, change: impl Future<Output = T>) {
        self.faults.discard_rows(Some(is_lost));
        change.await;
        self.faults.discard_rows(None);
    }

    /// Also asserts that the count agrees with the contacts.
    async fn count(&self) -> u64 {
        let page = self.page(None, 0, 9_999).await;
        assert_eq!(page.total, page.items.len() as u64);
        page.total
    }
}

#[tokio::test(start_paused = true)]
async fn recount_corrects_every_kind_of_lost_row() {
    let losses: [fn(&RowKey) -> bool; 6] = [
        |key| COUNTS.declaration.has_key(key),
        |key| SIZES.declaration.has_key(key),
        |key| MEMBERS.declaration.has_key(key),
        |key| PHONES.declaration.has_key(key),
        |key| NAMES.declaration.has_key(key),
        |key| FIRST.declaration.has_key(key),
    ];
    for (place, is_lost) in losses.into_iter().enumerate() {
        let shop = Shop::not_recounted().await;
        shop.import(0..5, 2).await.unwrap();
        let rows = || Vec::from_iter((5..8).map(|person| row(person, &[("Due", "9")])));
        shop.without(is_lost, shop.store(rows())).await;
        shop.without(is_lost, shop.contacts.clear_group(shop.account, 2))
            .await;

        assert_eq!(shop.recount().await, Ok(()));

        let are_contacts_lost = place == 5;
        let expected = if are_contacts_lost {
            [5, 0, 5]
        } else {
            [8, 3, 0]
        };
        let found = [shop.count().await, shop.size(1).await, shop.size(2).await];
        assert_eq!(found, expected, "{place}");
        let names = shop.contacts.columns(shop.account).await.unwrap();
        assert_eq!(names.len(), usize::from(!are_contacts_lost));
        let again = shop.store(rows()).await.unwrap();
        assert!(again.iter().all(|row| row.is_new == are_contacts_lost));
        assert_eq!((shop.count().await, shop.size(1).await), (8, 3));
    }
}

#[tokio::test(start_paused = true)]
async fn counts_stay_exact_while_contacts_change_between_the_steps() {
    let shop = Shop::not_recounted().await;
    let is_count = |key: &RowKey| COUNTS.declaration.has_key(key) || SIZES.declaration.has_key(key);
    shop.without(is_count, shop.import(0..1_100, 1)).await;
    let all = shop.page(None, 0, 1_100).await.items;

    let changes = async {
        for turn in 0..20 {
            // One of the contacts that are counted first, and one of the last.
            let ids = vec![all[turn].id, all[1_099 - turn].id];
            let deleted = shop.contacts.change_each(shop.account, Action::Delete, ids);
            assert_eq!(deleted.await, Ok(2));
            shop.import(2_000 + turn as u64..2_001 + turn as u64, 1)
                .await
                .unwrap();
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    let (recounted, ()) = tokio::join!(shop.recount(), changes);

    assert_eq!(recounted, Ok(()));
    assert_eq!((shop.count().await, shop.size(1).await), (1_080, 1_080));
}

#[tokio::test(start_paused = true)]
async fn deleted_duplicate_leaves_the_number_to_the_other_contact() {
    let shop = Shop::not_recounted().await;
    shop.import(0..1, 1).await.unwrap();
    let (first, number) = (shop.contact(0).await, (shop.account, phone(0).digits()));
    let lost = RowWrite::delete(PHONES.row(number, ()).key);
    shop.faults.write(vec![lost]).await.unwrap();
    shop.import(0..1, 1).await.unwrap();
    let second = shop.contact(0).await;

    shop.contacts.delete(shop.account, first.id).await.unwrap();

    assert_ne!(first.id, second.id);
    assert_eq!((shop.contact(0).await, shop.count().await), (second, 1));
}

#[tokio::test(start_paused = true)]
async fn recount_unites_duplicates_and_keeps_their_marks() {
    for keeps_last_number in [true, false] {
        let shop = Shop::not_recounted().await;
        for (group, status) in [(1, "Active"), (2, "Blocked"), (3, "Active")] {
            let copy = NewContact {
                group_id: Some(group),
                ..row(0, &[("Status", status)])
            };
            let is_lost: fn(&RowKey) -> bool = match group {
                3 if keeps_last_number => |_| false,
                _ => |key| PHONES.declaration.has_key(key),
            };
            shop.without(is_lost, shop.store(vec![copy])).await;
        }
        assert_eq!(shop.count().await, 3);

        shop.recount().await.unwrap();

        let united = shop.contact(0).await;
        let is_blocked = united.columns.get("Status") == Some("Blocked");
        assert!(is_blocked || united.answers.has_marks(), "{united:?}");
        let sizes = [shop.size(1).await, shop.size(2).await, shop.size(3).await];
        assert_eq!((shop.count().await, sizes), (1, [1; 3]));
    }
}

#[tokio::test(start_paused = true)]
async fn phone_number_without_a_contact_can_be_erased() {
    let shop = Shop::not_recounted().await;
    shop.without(|key| FIRST.declaration.has_key(key), shop.import(0..1, 1))
        .await;
    shop.import(1..2, 1).await.unwrap();
    let people = [phone(0).into(), phone(1).into()];

    let freed = shop.contacts.free_phones(shop.account, &people).await;

    assert_eq!(freed, Ok(()));
    for (person, is_kept) in [(0, false), (1, true)] {
        let row = PHONES.row((shop.account, phone(person).digits()), ());
        assert_eq!(row.get(&*shop.faults).await.unwrap().is_some(), is_kept);
    }
}

#[tokio::test(start_paused = true)]
async fn recount_deletes_the_contact_that_an_erasure_has_missed() {
    let shop = Shop::not_recounted().await;
    shop.without(|key| PHONES.declaration.has_key(key), shop.import(0..2, 1))
        .await;
    let contacts = shop.page(None, 0, 9).await.items;
    let erasure = OptOutRequest {
        recipient: phone(0).into(),
        wish: Wish::Erase,
        at: contacts[0].created_at + Duration::from_secs(1),
        source: "test".to_owned(),
        reason: None,
        is_copy: false,
    };
    let list = OptOutList::new(shop.faults.clone());
    list.store_requests(shop.account, &[erasure]).await.unwrap();

    shop.recount().await.unwrap();

    assert_eq!((shop.count().await, shop.size(1).await), (1, 1));
    assert_eq!(shop.contact(1).await.phone, phone(1));
}
