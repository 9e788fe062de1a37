//! An account on a store that counts reads, interleaves requests, fails, or writes like 0.3.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use zajil_actors::contacts::{ContactError, ContactFilter, Contacts, Mode};
use zajil_actors::directory::{Page, PageRequest};
use zajil_actors::runtime::EngineError;
use zajil_model::contacts::column::Columns;
use zajil_model::contacts::import::{ImportOptions, RowOutcome};
use zajil_model::contacts::{Contact, NewContact};
use zajil_model::id::AccountId;
use zajil_storage::RowKey;

use crate::records::support::{Node, phone};
use crate::support::faulty_store::FaultyStore;

pub(super) struct Shop {
    pub(super) contacts: Contacts,
    pub(super) account: AccountId,
    pub(super) faults: Arc<FaultyStore>,
}

impl Shop {
    pub(super) async fn new() -> Self {
        let node = Node::new();
        let account = node.account("shop").await.id;
        Self::of(node, account)
    }

    pub(super) fn of(node: Node, account: AccountId) -> Self {
        let faults = Arc::new(FaultyStore::over(node.store.clone()));
        faults.delay_row_reads(Duration::from_millis(1));
        let contacts = Node::on(faults.clone(), node.clock).contacts;
        Self {
            contacts,
            account,
            faults,
        }
    }

    pub(super) async fn indexed() -> Self {
        let shop = Self::new().await;
        shop.recount().await.unwrap();
        shop
    }

    pub(super) async fn recount(&self) -> Result<(), EngineError> {
        self.contacts.recount(&[self.account], &|_| {}).await
    }

    pub(super) async fn on_database() -> Self {
        let shop = Self::indexed().await;
        *shop.faults.is_database.lock() = true;
        shop
    }

    pub(super) async fn on_both_stores() -> [Self; 2] {
        [Self::indexed().await, Self::on_database().await]
    }

    pub(super) async fn import(
        &self,
        people: Range<u64>,
        group: i64,
    ) -> Result<Vec<RowOutcome>, ContactError> {
        let member = |person| NewContact {
            group_id: Some(group),
            ..row(person, &[])
        };
        self.store(people.map(member).collect()).await
    }

    pub(super) async fn store(
        &self,
        rows: Vec<NewContact>,
    ) -> Result<Vec<RowOutcome>, ContactError> {
        let mut import =
            self.contacts
                .import_rows(self.account, ImportOptions::default(), Mode::Store);
        import
            .import(rows.into_iter().map(Into::into).collect())
            .await
    }

    pub(super) async fn contact(&self, person: u64) -> Contact {
        let found = self.contacts.by_phone(self.account, vec![phone(person)]);
        found.await.unwrap().remove(0).unwrap()
    }

    pub(super) async fn page(
        &self,
        group_id: Option<i64>,
        skip: u64,
        limit: usize,
    ) -> Page<Contact> {
        let (filter, page) = (
            ContactFilter {
                group_id,
                search: None,
            },
            PageRequest { skip, limit },
        );
        self.contacts
            .page(self.account, &filter, None, page)
            .await
            .unwrap()
    }

    /// Also asserts that size and members agree with the contacts.
    pub(super) async fn size(&self, group: i64) -> u64 {
        let mut expected = self.page(None, 0, 9_999).await.items;
        expected.retain(|contact| contact.is_in(group));
        assert_eq!(self.page(Some(group), 0, 9_999).await.items, expected);
        let sizes = self
            .contacts
            .group_sizes(self.account, vec![group])
            .await
            .unwrap();
        assert_eq!(sizes[&group], expected.len() as u64);
        sizes[&group]
    }
}

/// Version 0.3 wrote the same rows as this version, except for these.
pub(super) fn is_index(key: &RowKey) -> bool {
    key.partition.starts_with(b"members") || key.partition.starts_with(b"sizes")
}

/// Returns a row for the group 1.
pub(super) fn row(person: u64, cells: &[(&str, &str)]) -> NewContact {
    NewContact {
        phone: phone(person),
        name: None,
        label: None,
        columns: Columns::from_iter(cells.iter().copied()),
        group_id: Some(1),
    }
}
