//! Finds the events that a stopped store has not posted, for a carry-over after a restore.
//!
//! An event that no endpoint selects counts as unposted, because a client may poll for it. Statuses
//! are left out: the carry-over of their messages causes them again.

use std::collections::BTreeSet;

use zajil_actors_records::directory::stored_accounts;
use zajil_actors_records::feed::restore::PAGE_EVENTS;
use zajil_actors_records::feed::{FeedEvent, events};
use zajil_model::id::AccountId;
use zajil_storage::{
    Contents, Cursor, FeedItem, FeedQuery, FeedStream, LoggedEvent, Store, StoreError, Table,
};
use zajil_tasks::boxed;

use super::list::EndpointList;
use super::parked::BLOCKS;
use super::progress::{EndpointProgress, PROGRESS};

#[derive(Debug)]
pub struct UnpostedEvents<'a> {
    store: &'a dyn Store,
    /// The accounts that are left, each with the position at which its feed continues.
    accounts: Vec<(AccountId, Option<Cursor>)>,
    /// The positions behind the events that wait for a retry, 16 bytes for each.
    retries: BTreeSet<Cursor>,
}

impl<'a> UnpostedEvents<'a> {
    pub async fn open(store: &'a dyn Store, contents: &dyn Contents) -> Result<Self, StoreError> {
        let accounts = stored_accounts(store).await?;
        Ok(Self {
            store,
            accounts: accounts.iter().map(|account| (account.id, None)).collect(),
            retries: retries(contents)?,
        })
    }

    /// A page may be empty. After an error, the next call continues with another account.
    #[boxed]
    pub async fn next_page(&mut self) -> Result<Option<(AccountId, Vec<LoggedEvent>)>, StoreError> {
        let Some((account, from)) = self.accounts.pop() else {
            return Ok(None);
        };
        let (mut endpoints, mut unposted) = (Vec::new(), Vec::new());
        for record in EndpointList::read(self.store, account).await?.records {
            let progress = EndpointProgress::load(self.store, record.id).await?;
            let passed = progress.and_then(|progress| progress.deliveries.cursor.events?.log);
            endpoints.push((record, passed));
        }
        let query = FeedQuery::new(FeedStream::Events.of(account), from, PAGE_EVENTS);
        let page = self.store.feed(&query).await?;
        let rest = (!page.changes.is_empty()).then_some((account, page.next));
        for (position, item) in page.changes {
            let FeedItem::Event(logged) = item else {
                continue;
            };
            let (cursor, event) = events::decode(position, &logged)?;
            let (kind, event) = (event.kind(), FeedEvent::Account(cursor, event));
            let selecting = endpoints
                .iter()
                .filter(|(record, _)| record.wants_kind(kind, &event));
            let passed_by_all = selecting.map(|(_, passed)| *passed).min().flatten();
            if passed_by_all < cursor.log || self.retries.contains(&position.behind()) {
                unposted.push(logged);
            }
        }
        self.accounts.extend(rest);
        Ok(Some((account, unposted)))
    }
}

fn retries(contents: &dyn Contents) -> Result<BTreeSet<Cursor>, StoreError> {
    let mut positions = BTreeSet::new();
    for page in contents.table_rows(Table::EndpointProgress) {
        for row in page? {
            let retries = if BLOCKS.declaration.has_key(&row.key) {
                BLOCKS.decode(&row.value)?
            } else {
                PROGRESS.decode(&row.value)?.deliveries.retries
            };
            for retry in retries {
                if let FeedEvent::Account(cursor, _) = retry.queued.event.event {
                    positions.extend(cursor.log);
                }
            }
        }
    }
    Ok(positions)
}
