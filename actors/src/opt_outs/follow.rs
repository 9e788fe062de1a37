//! Carries requests to the other addresses of their people.
//!
//! A link and a request can be stored at the same moment by different nodes. Neither is missed,
//! because each side looks for the other after it has stored its own: a request is followed again
//! when all nodes know it, and a link is compared with the opt-outs in memory.

use std::collections::{BTreeMap, BTreeSet};

use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::identity::AddressLink;
use zajil_model::suppression::{OptOutRequest, Wish};
use zajil_storage::StoreError;

use super::OptOuts;

impl OptOuts {
    /// Returns the further requests that follow from some, over the stored links and `new_links`.
    /// A link that carries an opt-out becomes lasting, so that it also carries its end.
    pub(super) async fn follow(
        &self,
        account: AccountId,
        requests: &[OptOutRequest],
        new_links: &[AddressLink],
    ) -> Result<Vec<OptOutRequest>, StoreError> {
        let mut links: BTreeMap<Address, Vec<AddressLink>> = BTreeMap::new();
        for link in new_links {
            links
                .entry(link.from.opt_out_key())
                .or_default()
                .push(link.clone());
        }
        let mut seen: BTreeSet<OptOutRequest> = requests.iter().cloned().collect();
        let (mut found, mut read_keys) = (Vec::new(), BTreeSet::new());
        let (mut unfollowed, mut passing, mut kept) =
            (requests.to_vec(), BTreeSet::new(), Vec::new());
        while !unfollowed.is_empty() {
            unfollowed.retain(|request| !request.is_copy || request.recipient.phone().is_some());
            let keys = unfollowed
                .iter()
                .map(|request| request.recipient.opt_out_key());
            let keys: Vec<_> = keys.filter(|key| read_keys.insert(key.clone())).collect();
            let (stored, mut next) = (self.identity.links(account, &keys).await?, Vec::new());
            for (key, stored) in keys.into_iter().zip(stored) {
                passing.extend(stored.passing.iter().cloned());
                links
                    .entry(key)
                    .or_default()
                    .extend(stored.lasting.into_iter().chain(stored.passing));
                next.extend(stored.opt_ins);
            }
            for request in &unfollowed {
                let of_address = links
                    .get(&request.recipient.opt_out_key())
                    .into_iter()
                    .flatten();
                for link in of_address.filter(|link| !request.is_copy || link.joins_numbers()) {
                    next.extend(link.carry(request));
                    if request.wish != Wish::Erase && !new_links.contains(link) {
                        kept.extend(passing.take(link));
                    }
                }
            }
            next.retain(|request| seen.insert(request.clone()));
            found.extend(next.iter().cloned());
            unfollowed = next;
        }
        self.identity.keep(account, kept).await?;
        Ok(found)
    }
}
