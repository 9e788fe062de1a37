//! Opt-outs in formats 1 and 2: one merged row for each address, and one partition for an account.
//!
//! They count as requests until they are converted. While a cluster has nodes of version 0.2, which
//! know only these rows, every change is also mirrored to them, and told in the way of that version.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::lease::NodeId;
use zajil_model::suppression::{AddressLink, OptOutRequest, OptOutScope, REPLY, Wish};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError, StoredFormat, Table, WriteResult};

use super::announcer::Announcement;
use super::{OptOuts, Suppression, links, requests};
use crate::rows::{self, MAX_UPDATE_ATTEMPTS, SCAN_ROWS, TypedTable};
use crate::runtime::EngineError;
use crate::runtime::shard_router::{CONFIRM_TIMEOUT, OwnerError, OwnerRequest, RetryPolicy};

const OPT_OUTS: TypedTable<AccountId, Address, Suppression> =
    TypedTable::new(Table::Suppressions, "suppression");

/// Accounts whose rows are all stored as requests.
const CONVERTED: TypedTable<AccountId, (), ()> =
    TypedTable::plain(Table::People, "mark of converted opt-outs").prefixed("converted");

/// What format 2 stores about an address besides its opt-out.
#[derive(Debug, Deserialize)]
pub(super) struct Person {
    /// The user id in the row of the phone number, and the reverse.
    #[serde(default)]
    other: Option<Address>,
    /// When the person last opted in to all messages, by the channel's clock.
    #[serde(default)]
    all_since: Option<Timestamp>,
    #[serde(default)]
    marketing_since: Option<Timestamp>,
}

/// Tells that the row of an address has changed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ApplySuppression {
    pub account: AccountId,
    #[serde(rename = "phone")]
    pub recipient: Address,
    /// Whether the change is also stored as a request. Version 0.2 omits this.
    #[serde(default)]
    pub is_mirrored: bool,
}

impl Person {
    pub(super) fn decode(bytes: &[u8]) -> Result<Self, StoreError> {
        rows::decode("person", bytes)
    }

    pub(super) fn link(&self, from: &Address) -> Option<AddressLink> {
        Some(AddressLink {
            from: from.clone(),
            to: self.other.clone()?,
            moved_at: None,
        })
    }

    pub(super) fn opt_ins(&self, recipient: &Address) -> Vec<OptOutRequest> {
        let times = [
            (OptOutScope::All, self.all_since),
            (OptOutScope::Marketing, self.marketing_since),
        ];
        let opt_in = |(scope, at): (_, Option<_>)| Some(start(recipient, scope, REPLY, at?));
        times.into_iter().filter_map(opt_in).collect()
    }
}

impl OwnerRequest for ApplySuppression {
    const METHOD: Method = Method(110);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    /// Instances that have not confirmed the change yet.
    type Response = Vec<String>;
    type Owner = OptOuts;

    async fn execute(self, opt_outs: &OptOuts) -> Self::Response {
        let (account, recipient) = (self.account, &self.recipient);
        let applied = if self.is_mirrored {
            let read = opt_outs.list.read(account, recipient).await;
            read.map(drop).map_err(EngineError::from)
        } else {
            opt_outs.adopt(account, recipient).await
        };
        if let Err(error) = applied {
            tracing::error!(%account, %error, "cannot apply an opt-out on this node");
            return vec![format!("node {}", opt_outs.node.ownership.node().0)];
        }
        opt_outs.senders.confirm(account).await
    }
}

impl OptOuts {
    /// Stores the rows of an account as requests, unless that is done. Call this only when no node
    /// of version 0.2 is left. It can be repeated.
    pub(crate) async fn convert_earlier(&self, account: AccountId) -> Result<(), StoreError> {
        let (store, mark) = (self.list.store(), CONVERTED.row(account, ()));
        if mark.get(store).await?.is_some() {
            return Ok(());
        }
        let mut scan = OPT_OUTS.scan(account);
        while let Some(rows) = scan.next(store, 10 * SCAN_ROWS).await? {
            let entries = rows.iter().map(|row| Ok(row.value()?.request()));
            let entries = entries.collect::<Result<Vec<_>, StoreError>>()?;
            store.write(requests::rows_of(account, &entries)).await?;
        }
        mark.set(store, &()).await
    }

    /// While nodes of version 0.2 may run, updates the rows that stored requests concern.
    pub(super) async fn mirror(
        &self,
        account: AccountId,
        requests: &[OptOutRequest],
    ) -> Result<(), EngineError> {
        if self.node.format() < StoredFormat::V3 {
            for request in requests {
                for spelling in request.recipient.opt_out_spellings() {
                    let is_named = spelling == request.recipient;
                    self.mirror_row(account, &spelling, is_named).await?;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn tell_earlier_version(
        &self,
        node: NodeId,
        requests: &[(AccountId, &OptOutRequest)],
    ) -> Result<Vec<String>, OwnerError> {
        let (shard_router, mut missing) = (&self.node.shard_router, Vec::new());
        for (account, request) in requests {
            let request = ApplySuppression {
                account: *account,
                recipient: request.recipient.clone(),
                is_mirrored: true,
            };
            missing.extend(
                shard_router
                    .call_node(node, &request, CONFIRM_TIMEOUT)
                    .await?,
            );
        }
        Ok(missing)
    }

    /// Makes a row show the opt-out that is in force. Creates it only if `is_named`.
    async fn mirror_row(
        &self,
        account: AccountId,
        spelling: &Address,
        is_named: bool,
    ) -> Result<(), EngineError> {
        let (store, row) = (self.list.store(), OPT_OUTS.row(account, spelling.clone()));
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let (stored, version) = row.get_with_version(store).await?;
            match &stored {
                None if !is_named => return Ok(()),
                None => {}
                // A node of version 0.2 may have just written it, and it must not get lost.
                Some(entry) => {
                    self.list
                        .store_requests(account, &[entry.request()])
                        .await?
                }
            }
            let widest = self
                .list
                .entries(account, spelling)
                .await?
                .into_iter()
                .next();
            let wanted = widest.map(|entry| Suppression {
                recipient: spelling.clone(),
                ..entry
            });
            let write = match &wanted {
                _ if wanted == stored => return Ok(()),
                Some(entry) => row.replace(version, entry),
                None => row.delete_version(version),
            };
            if store.write(vec![write]).await? == WriteResult::Applied {
                return Ok(());
            }
        }
        Err(EngineError::Unavailable("the opt-out is changed too often"))
    }

    /// Stores the change that a node of version 0.2 made to a row as requests.
    async fn adopt(&self, account: AccountId, recipient: &Address) -> Result<(), EngineError> {
        let store = self.list.store();
        // Read this before the row. An entry that is known by then was mirrored before.
        let entered = self.list.read(account, recipient).await?.0.account;
        let mut found = read(store, account, recipient).await?;
        if found.is_empty() && entered.scope().is_some() {
            let at = entered.next_time(Timestamp::default());
            found.push(start(recipient, OptOutScope::All, "api", at));
        }
        found.extend(links::read(store, account, recipient).await?.1);
        found.extend(links::follow(store, account, &found, &[]).await?);
        self.store(account, &found).await?;
        self.announce(Announcement::new(account, found));
        Ok(())
    }
}

/// Returns the rows of an address in all its notations, as requests.
pub(super) async fn read(
    store: &dyn RowStore,
    account: AccountId,
    recipient: &Address,
) -> Result<Vec<OptOutRequest>, StoreError> {
    let mut found = Vec::new();
    for spelling in recipient.opt_out_spellings() {
        let entry = OPT_OUTS.row(account, spelling).get(store).await?;
        found.extend(entry.map(|entry| entry.request()));
    }
    Ok(found)
}

/// Passes the rows of an account to `add`, unless they are converted.
pub(super) async fn load(
    store: &dyn RowStore,
    account: AccountId,
    add: &(dyn Fn(OptOutRequest) + Sync),
) -> Result<(), StoreError> {
    if CONVERTED.row(account, ()).get(store).await?.is_some() {
        return Ok(());
    }
    let mut scan = OPT_OUTS.scan(account);
    while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
        for row in rows {
            add(row.value()?.request());
        }
    }
    Ok(())
}

fn start(recipient: &Address, scope: OptOutScope, source: &str, at: Timestamp) -> OptOutRequest {
    OptOutRequest {
        recipient: recipient.clone(),
        wish: Wish::Start(scope),
        at,
        source: source.to_owned(),
        reason: None,
        is_copy: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let opt_out = OPT_OUTS.row(id(1), "+966501234567".parse().unwrap());
        let digits = 966_501_234_567_u64.to_be_bytes();
        assert_key(&opt_out.key, Table::Suppressions, &[ONE], &[&digits]);
        let mark = CONVERTED.row(id(1), ());
        assert_key(&mark.key, Table::People, &[b"converted", ONE], &[]);
    }
}
