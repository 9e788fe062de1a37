//! Tests of the one writer of an account's contacts, in a cluster.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use zajil_actors::contacts::{ContactError, ContactFilter, Contacts, ListRow, Mode, RowContent};
use zajil_actors::directory::PageRequest;
use zajil_actors::engine::dispatch::WriteContacts;
use zajil_actors::runtime::shard_router::CALL_TIMEOUT;
use zajil_model::cluster::lease::NodeId;
use zajil_model::contacts::column::Columns;
use zajil_model::contacts::column::consent::Answers;
use zajil_model::contacts::import::{ImportOptions, ImportRow, RowOutcome};
use zajil_model::contacts::{Contact, ContactChange, NewContact};
use zajil_model::id::AccountId;
use zajil_model::problem::{ErrorCode, Problem};
use zajil_tasks::try_join_all;

use crate::records::support::phone;
use crate::support::faulty_store::{FaultyStore, store_with_faults};
use crate::support::test_cluster::{CallFault, TestCluster};

/// An account on three nodes, whose store counts as a database.
struct Shop {
    cluster: TestCluster,
    faults: Arc<FaultyStore>,
    account: AccountId,
    owner: u64,
    /// The two nodes that do not own the account.
    others: [u64; 2],
}

impl Shop {
    async fn new() -> Self {
        let (faults, store) = store_with_faults();
        *faults.is_database.lock() = true;
        let cluster = TestCluster::on(store, 3).await;
        let account = cluster.account().await;
        let owner = cluster.owner_of(account.shard());
        Self {
            cluster,
            faults,
            account,
            owner,
            others: [owner % 3 + 1, (owner + 1) % 3 + 1],
        }
    }

    fn at(&self, node: u64) -> &Contacts {
        self.cluster.engine(node).contacts()
    }

    async fn import(
        &self,
        node: u64,
        people: Range<u64>,
        group: i64,
    ) -> Result<Vec<RowOutcome>, ContactError> {
        let rows = people.map(|person| ImportRow::from(member(person, group)));
        let contacts = self.at(node);
        let mut import = contacts.import_rows(self.account, ImportOptions::default(), Mode::Store);
        import.import(rows.collect()).await
    }

    /// Imports one row as the API does, and returns the number of new contacts.
    async fn import_list(&self, node: u64, contact: NewContact) -> u64 {
        self.import_answers(node, contact, Answers::default()).await
    }

    async fn import_answers(&self, node: u64, contact: NewContact, answers: Answers) -> u64 {
        let (engine, account) = (self.cluster.engine(node), self.account);
        let row = ListRow {
            person: contact.phone.into(),
            answers,
            content: RowContent::Taken(contact, Vec::new()),
        };
        let being_erased = engine.people().being_erased(account).await.unwrap();
        let rows = self
            .at(node)
            .import_rows(account, ImportOptions::default(), Mode::Store);
        let mut import = rows.of_list(being_erased, None, &|_| {});
        import.import(vec![row]).await.unwrap();
        import.counts.added
    }

    async fn contact(&self, node: u64, person: u64) -> Option<Contact> {
        let found = self.at(node).by_phone(self.account, vec![phone(person)]);
        found.await.unwrap().remove(0)
    }

    /// Returns the size of a group or of the account, which must be the number of its contacts.
    async fn size(&self, node: u64, group_id: Option<i64>) -> u64 {
        let (search, skip, limit) = (None, 0, 9_999);
        let (filter, all) = (
            ContactFilter { search, group_id },
            PageRequest { skip, limit },
        );
        let page = self.at(node).page(self.account, &filter, None, all);
        let page = page.await.unwrap();
        assert_eq!(page.total, page.items.len() as u64);
        page.total
    }
}

fn member(person: u64, group: i64) -> NewContact {
    NewContact {
        name: Some(format!("P{person}")),
        label: Some("VIP".to_owned()),
        group_id: Some(group),
        ..NewContact::with_columns(phone(person), Columns::from_iter([("City", "Abha")]))
    }
}

#[tokio::test(start_paused = true)]
async fn every_node_reads_a_confirmed_change() {
    let shop = Shop::new().await;
    let ([one, other], account) = (shop.others, shop.account);
    let created = shop.at(one).create(account, member(0, 1)).await.unwrap();
    let cleared = ContactChange {
        name: Some(None),
        group_id: Some(None),
        ..ContactChange::default()
    };

    let updated = shop.at(other).update(account, created.id, cleared).await;

    let expected = Contact {
        name: None,
        group_id: None,
        ..created
    };
    assert_eq!(updated, Ok(expected.clone()));
    for node in 1..=3 {
        assert_eq!(shop.contact(node, 0).await.as_ref(), Some(&expected));
        assert_eq!(shop.size(node, Some(1)).await, 0);
    }
    let taken = Problem::from(
        shop.at(one)
            .create(account, member(0, 1))
            .await
            .unwrap_err(),
    );
    assert_eq!(taken.field(), Some("phone_number"));
    assert_eq!(shop.cluster.take_calls::<WriteContacts>(), [shop.owner; 3]);
}

#[tokio::test(start_paused = true)]
async fn imports_through_all_nodes_count_each_contact_once() {
    let shop = Shop::new().await;
    shop.faults.delay_row_reads(Duration::from_millis(1));

    let imports = (1..=3).map(|node| shop.import(node, node * 50..300, node as i64));
    let rows = try_join_all(imports).await.unwrap().concat();

    assert_eq!(rows.iter().filter(|row| row.is_new).count(), 250);
    for (group, size) in [(None, 250), (Some(1), 250), (Some(2), 200), (Some(3), 150)] {
        assert_eq!(shop.size(1, group).await, size);
    }
}

#[tokio::test(start_paused = true)]
async fn single_change_waits_for_one_block_of_many_imports() {
    let (shop, append) = (Shop::new().await, Duration::from_millis(100));
    shop.import(1, 0..1, 1).await.unwrap();
    shop.faults.delay_appends_of(shop.account.shard(), append);

    let imports = (1..=8).map(|n| shop.import(shop.owner, n * 300..n * 300 + 256, 1));
    let single = async {
        sleep(append * 3 / 2).await;
        let began = Instant::now();
        shop.at(shop.owner)
            .create(shop.account, member(1, 2))
            .await?;
        Ok(began.elapsed())
    };
    let (_, waited) = tokio::try_join!(try_join_all(imports), single).unwrap();

    assert!(waited <= append * 2, "{waited:?}");
}

#[tokio::test(start_paused = true)]
async fn change_that_was_given_up_overwrites_no_later_one() {
    let shop = Shop::new().await;
    let (contacts, account) = (shop.at(shop.owner), shop.account);
    let id = contacts.create(account, member(0, 1)).await.unwrap().id;
    shop.faults.pause_appends();
    let (first, second) = (
        shop.import(shop.owner, 1..3, 1),
        shop.import(shop.owner, 0..2, 7),
    );
    let (first, second) = tokio::join!(first, second);
    assert!(first.is_err() && second.is_err());
    let change = ContactChange {
        group_id: Some(None),
        ..ContactChange::default()
    };

    let resume = async { shop.faults.resume_appends() };
    let (updated, ()) = tokio::join!(contacts.update(account, id, change), resume);
    sleep(Duration::from_secs(5)).await;

    assert_eq!(shop.contact(1, 0).await, Some(updated.unwrap()));
    assert_eq!(shop.size(1, Some(7)).await, 0);
}

#[tokio::test(start_paused = true)]
async fn change_waits_for_the_next_owner() {
    let mut shop = Shop::new().await;
    let node = shop.others[0];
    shop.import(node, 0..200, 1).await.unwrap();

    shop.cluster.kill(shop.owner);
    sleep(Duration::from_secs(1)).await;
    let rows = shop.import(node, 100..300, 2).await.unwrap();

    assert_eq!(rows.iter().filter(|row| row.is_new).count(), 100);
    assert_eq!(
        (shop.size(node, None).await, shop.size(node, Some(2)).await),
        (300, 200)
    );
    let [older, newer] = [shop.contact(node, 199).await, shop.contact(node, 200).await];
    assert!(older.unwrap().id < newer.unwrap().id);
}

#[tokio::test(start_paused = true)]
async fn without_an_owner_reads_work_and_changes_are_unavailable() {
    let shop = Shop::new().await;
    let (node, account) = (shop.others[0], shop.account);
    shop.import(node, 0..2, 1).await.unwrap();
    // The first contact holds the name of the column, so a reader has to search for another.
    let holder = shop.contact(node, 0).await.unwrap();
    shop.at(node).delete(account, holder.id).await.unwrap();
    shop.cluster.network.crash(NodeId(shop.owner));
    shop.cluster.stop_lease_renewal(node);
    shop.cluster.stop_lease_renewal(shop.others[1]);
    let began = Instant::now();

    assert_eq!(shop.size(node, Some(1)).await, 1);
    assert_eq!(shop.at(node).columns(account).await.unwrap(), ["City"]);
    assert_eq!(began.elapsed(), Duration::ZERO);
    let refused = shop.at(node).create(account, member(2, 1)).await;

    let code = Problem::from(refused.unwrap_err()).error_code();
    assert_eq!(code, ErrorCode::Unavailable);
    assert!((CALL_TIMEOUT / 2..=CALL_TIMEOUT).contains(&began.elapsed()));
}

#[tokio::test(start_paused = true)]
async fn erased_contact_goes_as_soon_as_it_has_a_writer() {
    let shop = Shop::new().await;
    let node = shop.others[0];
    shop.import(node, 0..1, 1).await.unwrap();
    shop.faults.refuse_appends_after(Some(0));
    let (people, person) = (shop.cluster.engine(node).people(), phone(0).into());
    let erased = people.erase(shop.account, &person, "test", None).await;
    assert_eq!(erased.unwrap().barrier.missing, ["contacts"]);

    sleep(Duration::from_secs(20)).await;
    shop.faults.refuse_appends_after(None);
    sleep(Duration::from_secs(3)).await;

    assert_eq!(shop.contact(node, 0).await, None);
}

#[tokio::test(start_paused = true)]
async fn import_during_an_unfinished_erasure_stays() {
    let shop = Shop::new().await;
    let (node, account) = (shop.others[0], shop.account);
    shop.import(node, 0..1, 1).await.unwrap();
    shop.faults.refuse_appends_after(Some(0));
    let (engine, person) = (shop.cluster.engine(node), phone(0).into());
    let erased = engine.people().erase(account, &person, "test", None).await;
    assert_eq!(erased.unwrap().barrier.missing, ["contacts"]);
    sleep(Duration::from_secs(180)).await;
    shop.faults.refuse_appends_after(None);

    let added = shop.import_list(node, member(0, 2)).await;
    let people = shop.cluster.engine(shop.owner).people();
    people.finish_erasures().await.unwrap();

    assert_eq!(added, 1);
    for (group, size) in [(None, 1), (Some(1), 0), (Some(2), 1)] {
        assert_eq!(shop.size(node, group).await, size);
    }
}

#[tokio::test(start_paused = true)]
async fn contact_that_has_got_an_erased_number_stays() {
    let shop = Shop::new().await;
    let (node, account) = (shop.others[0], shop.account);
    let contact = shop.at(node).create(account, member(1, 1)).await.unwrap();
    sleep(Duration::from_secs(1)).await;
    let (people, person) = (shop.cluster.engine(node).people(), phone(0).into());
    people.erase(account, &person, "test", None).await.unwrap();
    sleep(Duration::from_secs(1)).await;
    let renumbering = ContactChange {
        phone: Some(phone(0)),
        ..ContactChange::default()
    };
    let renumbered = shop.at(node).update(account, contact.id, renumbering);
    renumbered.await.unwrap();

    let added = shop.import_list(node, member(0, 2)).await;
    let people = shop.cluster.engine(shop.owner).people();
    people.finish_erasures().await.unwrap();

    let found = shop.contact(node, 0).await.unwrap();
    assert_eq!((added, found.id), (0, contact.id));
    assert_eq!(Vec::from_iter(found.groups()), [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn erasure_without_a_writer_is_finished_later() {
    let shop = Shop::new().await;
    let (node, account) = (shop.others[0], shop.account);
    shop.import(node, 0..2, 1).await.unwrap();
    shop.faults.refuse_appends_after(Some(0));
    let slow = CallFault::Delay(CALL_TIMEOUT * 2);
    shop.cluster.set_fault::<WriteContacts>(shop.owner, slow);
    let (people, began) = (shop.cluster.engine(node).people(), Instant::now());

    let erased = people.erase(account, &phone(0).into(), "test", None).await;

    assert!(
        erased
            .unwrap()
            .barrier
            .missing
            .contains(&"contacts".to_owned())
    );
    assert!(began.elapsed() < CALL_TIMEOUT * 3 / 2);
    // The node that took the request has given up.
    sleep(Duration::from_secs(180)).await;
    assert!(shop.contact(node, 0).await.is_some());
    shop.faults.refuse_appends_after(None);
    let people = shop.cluster.engine(shop.owner).people();
    people.resume_erasures().await.unwrap();
    sleep(Duration::from_secs(5)).await;
    assert_eq!(
        (shop.contact(node, 0).await, shop.size(node, None).await),
        (None, 1)
    );
}

#[tokio::test(start_paused = true)]
async fn another_spelling_is_no_new_number() {
    let shop = Shop::new().await;
    let [old, new] = ["+541123456789", "+5491123456789"].map(crate::support::phone);
    let (contacts, account) = (shop.at(shop.owner), shop.account);
    let created = contacts.create(account, NewContact::with_columns(old, Columns::default()));
    let created = created.await.unwrap();
    sleep(Duration::from_secs(1)).await;
    let change = ContactChange {
        phone: Some(new),
        ..ContactChange::default()
    };

    let changed = contacts.update(account, created.id, change).await.unwrap();

    assert_eq!(changed.has_phone_since(), created.created_at);
}

#[tokio::test(start_paused = true)]
async fn erasure_deletes_a_contact_that_has_got_its_number_before() {
    let shop = Shop::new().await;
    let (node, account) = (shop.others[0], shop.account);
    let contact = shop.at(node).create(account, member(1, 1)).await.unwrap();
    let renumbering = ContactChange {
        phone: Some(phone(0)),
        ..ContactChange::default()
    };
    let renumbered = shop.at(node).update(account, contact.id, renumbering);
    renumbered.await.unwrap();

    let (people, person) = (shop.cluster.engine(node).people(), phone(0).into());
    let erased = people.erase(account, &person, "test", None).await.unwrap();

    assert_eq!((erased.contacts, shop.size(node, None).await), (1, 0));
}
