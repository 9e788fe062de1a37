//! People who change their phone number.
//!
//! The links say who has gone where. Whether a phone number was left is also stored as a request, so
//! that every node has it in memory, and a message costs no read.

use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{CHANNEL, OptOutRequest};
use zajil_model::people::address::Address;
use zajil_model::people::identity::AddressLink;
use zajil_model::people::tenure::Tenure;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::OptOuts;

/// Number of former addresses that are followed. A move leaves two behind.
const MAX_FORMER_ADDRESSES: usize = 64;

impl OptOuts {
    /// Returns the requests that bring the phone numbers in some stored links up to date. They follow
    /// from all stored moves, so notices may arrive twice or in any order. Reads nothing for a phone
    /// number that nobody has left.
    #[boxed]
    pub async fn requests_of_moves(
        &self,
        account: AccountId,
        links: &[AddressLink],
    ) -> Result<Vec<OptOutRequest>, StoreError> {
        let (set, mut phones) = (self.list.suppressions(account).await?, Vec::new());
        for link in links {
            let may_change = |end: &&Address| {
                end.phone().is_some() && (link.moved_at.is_some() || set.was_left(end))
            };
            for end in [&link.from, &link.to] {
                if may_change(&end) && !phones.contains(&end) {
                    phones.push(end);
                }
            }
        }
        let mut requests = Vec::new();
        for phone in phones {
            // An erasure deletes the moves, which does not bring the person back.
            if self.identity.moves_from(account, phone).await?.is_empty() {
                continue;
            }
            let left_at = self.identity.moved_to(account, phone).await?;
            let (left_at, now) = (left_at.map(|(_, at)| at), self.node.clock.now());
            let news = set.consent(phone).news_of_move(left_at, now);
            requests.extend(news.map(|(wish, at)| OptOutRequest {
                recipient: phone.clone(),
                wish,
                at,
                source: CHANNEL.to_owned(),
                reason: None,
                is_copy: false,
            }));
        }
        Ok(requests)
    }

    /// Returns the present and the former addresses of whoever has `address` now, beginning with a
    /// present one. A user id has only one owner, so an old one leads to where that person is today.
    #[boxed]
    pub async fn tenures(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Vec<Tenure>, StoreError> {
        let (mut tenures, mut visits) = (Vec::<Tenure>::new(), vec![(address.clone(), None)]);
        if address.phone().is_none()
            && let Some((new, at)) = self.identity.moved_to(account, address).await?
        {
            visits = vec![(new, None), (address.clone(), Some(at))];
        }
        for visit in 0..=MAX_FORMER_ADDRESSES {
            let Some((first, moved_at)) = visits.get(visit).cloned() else {
                break;
            };
            let linked = self.identity.addresses_of(account, &first).await?;
            let (links, start) = (self.identity.links(account, &linked).await?, tenures.len());
            for (address, links) in linked.iter().zip(links) {
                let mut history = Vec::new();
                if address.phone().is_some() {
                    history = self.list.history(account, address).await?;
                }
                let mut tenure = Tenure::of(address.clone(), &history, moved_at);
                if let Some(of_first) = tenures.get(start) {
                    // A phone number leads to the user ids of all its owners. Those that have left it
                    // are found through their moves. Of the others, only the time tells whose they are.
                    let is_shared = address.phone().is_none() && !of_first.is_whole();
                    let leads_away = |link: &AddressLink| {
                        link.moved_at.is_some()
                            || (link.to.phone().is_some() && !linked.contains(&link.to))
                    };
                    let comes_later = visits[visit..].iter().any(|(next, _)| next == address);
                    if comes_later || (is_shared && links.lasting.iter().any(leads_away)) {
                        continue;
                    } else if is_shared {
                        (tenure.after, tenure.until) = (of_first.after, of_first.until);
                    }
                }
                for link in links.arrivals {
                    let is_own = link.moved_at > tenure.after
                        && (moved_at.is_none() || link.moved_at < moved_at);
                    let former = (link.from, link.moved_at);
                    if is_own && !visits.contains(&former) {
                        visits.push(former);
                    }
                }
                tenures.push(tenure);
            }
        }
        Ok(tenures)
    }
}
