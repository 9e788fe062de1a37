//! Stored links between the addresses of a person, and the requests that they carry.
//!
//! A link and a request can be stored at the same moment by different nodes. Neither is missed,
//! because each side looks for the other after it has stored its own: a request is followed again
//! when all nodes know it, and a link is compared with the opt-outs in memory.

use std::collections::{BTreeMap, BTreeSet};

use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::suppression::{AddressLink, OptOutRequest};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use super::earlier;
use crate::rows::{PersonKey, TypedTable, read_all};

/// Maximum number of links of an address that are followed. People have one to three.
const MAX_LINKS: usize = 64;

/// By the address that they lead from, then the one that they lead to and the time of a move. The
/// row with an empty sort key is that of format 2.
const LINKS: TypedTable<(AccountId, Address), (PersonKey, Timestamp), AddressLink> =
    TypedTable::new(Table::People, "link between addresses");

pub(super) fn put(account: AccountId, link: &AddressLink) -> RowWrite {
    let sort = (PersonKey::of(&link.to), link.moved_at.unwrap_or_default());
    LINKS
        .row((account, link.from.opt_out_key()), sort)
        .put(link)
}

pub(super) async fn delete(
    store: &dyn RowStore,
    account: AccountId,
    address: &Address,
) -> Result<(), StoreError> {
    for notation in address.notations() {
        LINKS.delete_partition(store, (account, notation)).await?;
    }
    Ok(())
}

/// Returns the links that lead from an address, and the opt-ins that format 2 stored with them.
pub(super) async fn read(
    store: &dyn RowStore,
    account: AccountId,
    address: &Address,
) -> Result<(Vec<AddressLink>, Vec<OptOutRequest>), StoreError> {
    let (mut links, mut opt_ins) = (Vec::new(), Vec::new());
    for notation in address.notations() {
        let mut scan = LINKS.scan((account, notation.clone()));
        for row in scan.next(store, MAX_LINKS).await?.iter().flatten() {
            if row.raw.key.sort.is_empty() {
                let person = earlier::Person::decode(&row.raw.value)?;
                links.extend(person.link(&notation));
                opt_ins.extend(person.opt_ins(&notation));
            } else {
                links.push(row.value()?);
            }
        }
    }
    Ok((links, opt_ins))
}

/// Returns the further requests that follow from some, over the stored links and `new_links`.
pub(super) async fn follow(
    store: &dyn RowStore,
    account: AccountId,
    requests: &[OptOutRequest],
    new_links: &[AddressLink],
) -> Result<Vec<OptOutRequest>, StoreError> {
    let mut links: BTreeMap<Address, Vec<AddressLink>> = BTreeMap::new();
    for link in new_links.iter().filter(|_| !requests.is_empty()) {
        let of_address = links.entry(link.from.opt_out_key()).or_default();
        of_address.push(link.clone());
    }
    let mut seen: BTreeSet<OptOutRequest> = requests.iter().cloned().collect();
    let (mut found, mut read_keys) = (Vec::new(), BTreeSet::new());
    let mut unfollowed = requests.to_vec();
    while !unfollowed.is_empty() {
        unfollowed.retain(|request| !request.is_copy);
        let keys = unfollowed
            .iter()
            .map(|request| request.recipient.opt_out_key());
        let keys: Vec<_> = keys.filter(|key| read_keys.insert(key.clone())).collect();
        let stored = read_all(keys.iter().map(|key| read(store, account, key))).await?;
        let mut next = Vec::new();
        for (key, (stored_links, opt_ins)) in keys.into_iter().zip(stored) {
            links.entry(key).or_default().extend(stored_links);
            next.extend(opt_ins);
        }
        for request in &unfollowed {
            let of_address = links.get(&request.recipient.opt_out_key());
            let of_address = of_address.into_iter().flatten();
            next.extend(of_address.filter_map(|link| link.carry(request)));
        }
        next.retain(|request| seen.insert(request.clone()));
        found.extend(next.iter().cloned());
        unfollowed = next;
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, THREE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let link = AddressLink {
            from: "+5215512340000".parse().unwrap(),
            to: "MX.1".parse().unwrap(),
            moved_at: Some(Timestamp::from_micros(3)),
        };
        let digits = 525_512_340_000_u64.to_be_bytes();
        let key = put(id(1), &link).key;
        assert_key(&key, Table::People, &[ONE, &digits], &[b"MX.1\0", THREE]);
    }
}
