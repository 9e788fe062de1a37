//! Lists the opt-outs that come from one source. No index has them, so all are searched in steps.

use zajil_actors_records::directory::PageRequest;
use zajil_model::id::AccountId;
use zajil_model::people::address::Address;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::{OptOutList, OptOutPage};

/// Number of addresses that are read at a time.
pub(super) const STEP: usize = 250;

/// Number of addresses that one request searches: about a second with a database.
pub(super) const MAX_SEARCHED: usize = 5_000;

impl OptOutList {
    /// Like [`Self::page`], but the page may be short even if more follow. Its total is that of all
    /// sources.
    #[boxed]
    pub async fn page_of_source(
        &self,
        account: AccountId,
        source: &str,
        below: Option<&Address>,
        page: PageRequest,
    ) -> Result<OptOutPage, StoreError> {
        let step = PageRequest {
            skip: 0,
            limit: STEP,
        };
        let mut found = OptOutPage {
            entries: Vec::new(),
            total: 0,
            next: below.cloned(),
        };
        let mut skip = page.skip;
        for _ in 0..MAX_SEARCHED / STEP {
            let read = self.page_by_address(account, found.next.as_ref(), step);
            let read = read.await?;
            (found.total, found.next) = (read.total, read.next);
            let entries = read.entries.into_iter().flatten();
            for entry in entries.filter(|entry| entry.source == source) {
                if skip > 0 {
                    skip -= 1;
                } else if found.entries.len() < page.limit {
                    found.entries.push(entry);
                } else {
                    let last = found.entries.last();
                    found.next = last.map(|last| last.recipient.consent_key());
                    return Ok(found);
                }
            }
            if found.next.is_none() {
                break;
            }
        }
        Ok(found)
    }
}
