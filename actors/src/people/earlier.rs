//! Moves up to format 8, which are only links from the address that was left. They have no index.

use zajil_model::id::AccountId;
use zajil_model::people::identity::AddressLink;
use zajil_storage::Row;
use zajil_tasks::boxed;

use super::People;
use crate::identity::lasting::{LINKS, arrival_row};
use crate::rows::FromBytes as _;
use crate::runtime::EngineError;

impl People {
    /// Searches all rows for the moves of these accounts, and stores what a notice would store today.
    #[boxed]
    pub async fn convert_moves(&self, accounts: &[AccountId]) -> Result<(), EngineError> {
        let (store, opt_outs, mut position) = (&self.node.store, &self.opt_outs, None);
        loop {
            let page = store.scan_rows(position).await?;
            let moves = Vec::from_iter(page.rows.iter().filter_map(move_in));
            for (account, link) in moves {
                if !accounts.contains(&account) {
                    continue;
                }
                let links = std::slice::from_ref(&link);
                let requests = opt_outs.requests_of_moves(account, links).await?;
                opt_outs.enter(account, requests).await?;
                let set = opt_outs.list().suppressions(account).await?;
                if set.consent(&link.to).erased_at() < link.moved_at {
                    let row = arrival_row(account, &link).put(&link);
                    store.write(vec![row]).await?;
                }
            }
            position = page.next;
            if position.is_none() {
                return Ok(());
            }
            // Reading a page of the embedded store blocks the thread.
            tokio::task::yield_now().await;
        }
    }
}

fn move_in(row: &Row) -> Option<(AccountId, AddressLink)> {
    let is_link = LINKS.declaration.has_key(&row.key);
    let link = is_link.then(|| LINKS.decode(&row.value))?.ok()?;
    let (account, _) = AccountId::split_from(&row.key.partition)?;
    link.moved_at.map(|_| (account, link))
}
