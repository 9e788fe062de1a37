//! The places that version 0.4 keeps in [pages].
//!
//! A step of the migration *closes* the pages of an account. Closed pages never change, and every
//! node reads them beside the rows. When their places count no more, the retention sweep deletes them.

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_actors_runtime::rows::{Kept, Personal, Sweep, Swept, TypedTable};
use zajil_model::id::AccountId;
use zajil_model::opt_outs::marketing_cap::USE_WITHIN;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError, Table};
use zajil_tasks::boxed;

use super::MarketingCaps;
use super::people::CACHED_ACCOUNTS;

pub mod pages;

pub const CLOSED: TypedTable<AccountId, (), Closed> = TypedTable::new(
    Table::People,
    "mark of closed pages",
    Kept::Forever("each account with a marketing cap has one small row"),
    Personal::No,
)
.prefixed("closed pages");

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Closed {
    /// No place in the pages has a later time. `None` if the account has no pages.
    latest: Option<Timestamp>,
}

/// Notes that the pages of an account get no further places, if it has any.
#[boxed]
pub async fn close_pages(
    store: &dyn RowStore,
    account: AccountId,
    now: Timestamp,
) -> Result<(), StoreError> {
    let mark = CLOSED.row(account, ());
    if mark.get_if_intact(store).await?.is_none() && pages::exist(store, account).await? {
        // Twice, because the clock of another node may have been ahead.
        let latest = Some(now + USE_WITHIN * 2);
        mark.set(store, &Closed { latest }).await?;
    }
    Ok(())
}

/// [`Closed::latest`] of each account.
#[derive(Debug)]
pub(super) struct ClosedPages(ReadCache<AccountId, Option<Timestamp>>);

impl ClosedPages {
    pub(super) fn new(node: &NodeContext) -> Self {
        let (clock, tasks) = (&node.clock, &node.tasks);
        Self(ReadCache::new(
            CACHED_ACCOUNTS,
            Lifetime::FOREVER,
            clock,
            tasks,
        ))
    }
}

impl MarketingCaps {
    /// Whether the pages may have a place whose time is behind `since`.
    pub(super) async fn do_pages_count(
        &self,
        account: AccountId,
        since: Timestamp,
    ) -> Result<bool, StoreError> {
        let read = || {
            let store = self.node.store.clone();
            async move { latest_place(&*store, account).await }
        };
        // While sending is on hold after a restore, a carry-over may still add pages.
        let latest = if self.node.is_sending_held() {
            read().await?
        } else {
            self.earlier.0.get(&account, read).await?
        };
        Ok(latest > Some(since))
    }

    /// Deletes the pages of an account when none of their places counts any more.
    async fn delete_pages(&self, account: AccountId, now: Timestamp) -> Result<(), StoreError> {
        let (store, mark) = (&*self.node.store, CLOSED.row(account, ()));
        if let Some(cap) = self.caps.last_of(account)
            && let Some(latest) = latest_place(store, account).await?
            && latest <= cap.counts_since(now)
        {
            pages::delete_all(store, account).await?;
            mark.set(store, &Closed { latest: None }).await?;
        }
        Ok(())
    }
}

async fn latest_place(
    store: &dyn RowStore,
    account: AccountId,
) -> Result<Option<Timestamp>, StoreError> {
    let closed = CLOSED.row(account, ()).get(store).await?;
    Ok(closed.and_then(|closed| closed.latest))
}

fn delete_pages(sweep: Sweep<'_>, account: AccountId) -> Swept<'_> {
    let caps = sweep.feature::<MarketingCaps>();
    Box::pin(async move { Ok(caps.delete_pages(account, sweep.now).await?) })
}
