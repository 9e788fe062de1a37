//! An account on a store that counts reads, interleaves requests, fails, or writes like 0.3.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use zajil_actors::directory::{
    Contact, ContactFilter, Directory, DirectoryError, ImportOptions, ImportOutcome, NewContact,
    Page, PageRequest,
};
use zajil_model::id::AccountId;
use zajil_storage::{Row, RowKey, RowStore, RowWrite, StoreError, Table, WriteResult};

use crate::records::support::{Node, channels, phone};

pub(super) struct Shop {
    pub(super) directory: Directory,
    pub(super) account: AccountId,
    pub(super) state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
pub(super) struct State {
    /// Requests, plus the rows that scans have returned.
    pub(super) reads: usize,
    pub(super) writes_left: Option<usize>,
    /// Version 0.3 writes the same rows, without the index.
    pub(super) is_0_3: bool,
}

#[derive(Debug)]
struct WatchedStore(Arc<dyn RowStore>, Arc<Mutex<State>>);

impl Shop {
    pub(super) async fn new() -> Self {
        let node = Node::new();
        let account = node.account("shop").await.id;
        Self::of(node, account)
    }

    pub(super) fn of(node: Node, account: AccountId) -> Self {
        let (state, clock) = (Arc::default(), node.as_clock());
        let store = Arc::new(WatchedStore(node.store.clone(), Arc::clone(&state)));
        let directory = Directory::new(store, clock, node.ids, node.tracker, channels(), None);
        Self {
            directory,
            account,
            state,
        }
    }

    pub(super) async fn indexed() -> Self {
        let shop = Self::new().await;
        shop.directory.index_groups().await.unwrap();
        shop
    }

    pub(super) async fn import(
        &self,
        people: Range<u64>,
        group: i64,
    ) -> Result<Vec<ImportOutcome>, DirectoryError> {
        let import = self
            .directory
            .import_contacts(self.account, ImportOptions::default());
        import.store(rows(people, group)).await
    }

    pub(super) async fn contact(&self, person: u64) -> Contact {
        let found = self
            .directory
            .contacts_by_phone(self.account, vec![phone(person)]);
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
        self.directory
            .contacts(self.account, &filter, None, page)
            .await
            .unwrap()
    }

    /// Also asserts that size and members agree with the contacts.
    pub(super) async fn size(&self, group: i64) -> u64 {
        let mut expected = self.page(None, 0, 9_999).await.items;
        expected.retain(|contact| contact.is_in(group));
        assert_eq!(self.page(Some(group), 0, 9_999).await.items, expected);
        let sizes = self
            .directory
            .group_sizes(self.account, vec![group])
            .await
            .unwrap();
        assert_eq!(sizes[&group], expected.len() as u64);
        sizes[&group]
    }
}

pub(super) fn rows(people: Range<u64>, group: i64) -> Vec<NewContact> {
    let row = |person| NewContact {
        phone: phone(person),
        name: None,
        label: None,
        group_id: Some(group),
    };
    people.map(row).collect()
}

#[async_trait]
impl RowStore for WatchedStore {
    async fn write(&self, mut rows: Vec<RowWrite>) -> Result<WriteResult, StoreError> {
        tokio::time::sleep(Duration::from_millis(1)).await;
        if let Some(left) = &mut self.1.lock().writes_left {
            *left = left.checked_sub(1).ok_or(StoreError::Overloaded)?;
        }
        if self.1.lock().is_0_3 {
            let is_index = |key: &[u8]| key.starts_with(b"members") || key.starts_with(b"sizes");
            rows.retain(|row| !is_index(&row.key.partition));
        }
        self.0.write(rows).await
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>, StoreError> {
        self.1.lock().reads += 1;
        self.0.row(key).await
    }

    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>, StoreError> {
        let rows = self.0.rows(table, partition, after, limit, reverse).await?;
        self.1.lock().reads += 1 + rows.len();
        Ok(rows)
    }
}
