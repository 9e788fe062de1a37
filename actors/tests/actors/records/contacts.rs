//! Tests of an account's contacts: unique phone numbers, updates, filters and pages.

use zajil_actors::contacts::{ContactError, ContactFilter, Mode};
use zajil_actors::directory::{Page, PageRequest};
use zajil_model::contacts::column::Columns;
use zajil_model::contacts::import::ImportOptions;
use zajil_model::contacts::{Contact, ContactChange, NewContact};
use zajil_model::id::AccountId;
use zajil_model::people::phone::Phone;
use zajil_storage::{RowKey, RowWrite, Table};

use crate::records::support::{Node, phone, seconds};

fn contact(recipient: Phone, name: &str, group: i64) -> NewContact {
    NewContact {
        phone: recipient,
        name: Some(name.to_owned()),
        label: None,
        columns: Columns::default(),
        group_id: Some(group),
    }
}

async fn all(node: &Node, account: AccountId, filter: &ContactFilter) -> Page<Contact> {
    node.contacts
        .page(
            account,
            filter,
            None,
            PageRequest {
                skip: 0,
                limit: 200,
            },
        )
        .await
        .unwrap()
}

#[tokio::test]
async fn phone_number_is_unique_within_an_account() {
    let node = Node::new();
    let (one, other) = (node.account("one").await, node.account("other").await);
    let contacts = &node.contacts;
    let ann = contacts
        .create(one.id, contact(phone(1), "Ann", 1))
        .await
        .unwrap();
    let bob = contacts
        .create(one.id, contact(phone(2), "Bob", 1))
        .await
        .unwrap();
    let taken = |result: Result<Contact, ContactError>| {
        matches!(
            result,
            Err(ContactError::Refused(ref problem)) if problem.field() == Some("phone_number")
        )
    };

    assert!(taken(
        contacts.create(one.id, contact(phone(1), "Eve", 1)).await
    ));
    let to_ann = ContactChange {
        phone: Some(phone(1)),
        ..ContactChange::default()
    };
    assert!(taken(contacts.update(one.id, bob.id, to_ann.clone()).await));
    assert!(
        contacts
            .create(other.id, contact(phone(1), "Ann", 1))
            .await
            .is_ok()
    );

    contacts.delete(one.id, ann.id).await.unwrap();
    assert_eq!(
        contacts.update(one.id, bob.id, to_ann).await.unwrap().phone,
        phone(1)
    );
    assert!(
        contacts
            .create(one.id, contact(phone(2), "Bo", 1))
            .await
            .is_ok()
    );
    assert!(contacts.delete(one.id, ann.id).await.is_err());
}

#[tokio::test]
async fn update_changes_only_the_given_fields() {
    let node = Node::new();
    let account = node.account("acme").await;
    let made = node
        .contacts
        .create(account.id, contact(phone(1), "Ann", 7))
        .await
        .unwrap();

    let change = ContactChange {
        name: Some(None),
        ..ContactChange::default()
    };
    node.contacts
        .update(account.id, made.id, change)
        .await
        .unwrap();

    let stored = node
        .contacts
        .get(account.id, made.id)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(stored, Contact { name: None, ..made });
}

#[tokio::test]
async fn totals_are_exact_after_concurrent_changes() {
    let node = Node::new();
    let account = node.account("acme").await;
    let adding = (0..200).map(|n| {
        let contacts = node.contacts.clone();
        let new = contact(phone(n), &format!("Person {n}"), (n % 2) as i64);
        node.tracker
            .spawn(async move { contacts.create(account.id, new).await })
    });
    for added in adding.collect::<Vec<_>>() {
        added.await.unwrap().unwrap();
    }

    let unfiltered = all(&node, account.id, &ContactFilter::default()).await;
    let group = ContactFilter {
        group_id: Some(1),
        ..ContactFilter::default()
    };
    let search = ContactFilter {
        search: Some("PERSON 19".to_owned()),
        ..ContactFilter::default()
    };

    assert_eq!((unfiltered.total, unfiltered.items.len()), (200, 200));
    assert!(
        unfiltered.items.is_sorted_by(|a, b| a.id > b.id),
        "newest first"
    );
    assert_eq!(all(&node, account.id, &group).await.total, 100);
    assert_eq!(all(&node, account.id, &search).await.total, 11);
    let last = PageRequest {
        skip: 195,
        limit: 50,
    };
    let page = node
        .contacts
        .page(account.id, &ContactFilter::default(), None, last)
        .await
        .unwrap();
    assert_eq!((page.items.len(), page.total), (5, 200));
}

#[tokio::test]
async fn contacts_of_a_large_account_are_spread_and_still_in_order() {
    let node = Node::new();
    let (account, contacts) = (node.account("acme").await.id, &node.contacts);
    let people = |numbers: std::ops::Range<_>| {
        numbers
            .map(|n| contact(phone(n), "Sara", 1).into())
            .collect()
    };
    let mut import = contacts.import_rows(account, ImportOptions::default(), Mode::Store);
    import.import(people(0..20)).await.unwrap();
    // Lets the account seem to have many more.
    let counts = [&b"contacts"[..], &account.get().to_be_bytes()].concat();
    let count = RowKey::new(Table::Meta, counts, 0_u64.to_be_bytes());
    let many = RowWrite::put(count, 50_000_u64.to_be_bytes().to_vec());
    node.store.write(vec![many]).await.unwrap();

    let rows = import.import(people(10..150)).await.unwrap();

    assert_eq!(rows.iter().filter(|row| row.is_new).count(), 130);
    let first = node
        .store
        .rows(
            Table::Contacts,
            &account.get().to_be_bytes(),
            None,
            999,
            false,
        )
        .await;
    assert_eq!(first.unwrap().len(), 20);
    let all = all(&node, account, &ContactFilter::default()).await.items;
    assert!(all.len() == 150 && all.is_sorted_by(|newer, older| newer.id > older.id));
    let (filter, page) = (ContactFilter::default(), PageRequest { skip: 0, limit: 3 });
    let next = contacts
        .page(account, &filter, Some(all[128].id), page)
        .await;
    assert_eq!(next.unwrap().items, all[129..132]);
    for contact in [&all[0], &all[149]] {
        assert_eq!(
            contacts.get(account, contact.id).await,
            Ok(Some(contact.clone()))
        );
        assert_eq!(contacts.delete(account, contact.id).await, Ok(()));
    }
}

#[tokio::test]
async fn millions_of_contacts_get_new_partitions() {
    let node = Node::new();
    let (account, contacts) = (node.account("acme").await.id, &node.contacts);
    let key =
        |name: &str, rest: &[u8]| [name.as_bytes(), &account.get().to_be_bytes(), rest].concat();
    contacts.recount(&[account], &|_| {}).await.unwrap();
    let count = RowKey::new(Table::Meta, key("contacts", &[]), 0_u64.to_be_bytes());
    let many = RowWrite::put(count, 8_000_000_u64.to_be_bytes().to_vec());
    node.store.write(vec![many]).await.unwrap();

    // The first import announces a generation, and the second uses it.
    for numbers in [0..20, 20..30] {
        let people = numbers.map(|n| contact(phone(n), "Sara", 1).into());
        contacts
            .import_rows(account, ImportOptions::default(), Mode::Store)
            .import(people.collect())
            .await
            .unwrap();
        node.clock.pass(seconds(1_000));
    }

    for table in [key("", &[]), key("members", &1_i64.to_be_bytes())] {
        let mut counts = [0; 3];
        for bucket in 0..384_u16 {
            let partition = [&table[..], &bucket.to_be_bytes()].concat();
            let rows = node
                .store
                .rows(Table::Contacts, &partition, None, 99, false);
            counts[usize::from(bucket / 128)] += rows.await.unwrap().len();
        }
        assert_eq!(counts, [20, 10, 0]);
    }
    let listed = all(&node, account, &ContactFilter::default()).await.items;
    assert!(listed.len() == 30 && listed.is_sorted_by(|newer, older| newer.id > older.id));
    for (group_id, after) in [(None, 8), (None, 12), (Some(1), 8), (Some(1), 12)] {
        let filter = ContactFilter {
            group_id,
            ..ContactFilter::default()
        };
        let page = PageRequest { skip: 0, limit: 3 };
        let page = contacts.page(account, &filter, Some(listed[after].id), page);
        assert_eq!(page.await.unwrap().items, listed[after + 1..after + 4]);
    }
    for contact in [&listed[0], &listed[29]] {
        assert_eq!(contacts.delete(account, contact.id).await, Ok(()));
    }
    assert_eq!(
        contacts.group_sizes(account, vec![1]).await.unwrap()[&1],
        28
    );
}
