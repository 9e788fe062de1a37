//! Lists and counts opted-out people, each under their phone number if that is known.
//!
//! No index says which user ids have a phone number, so their links are read, in bounded steps. The
//! phone numbers come first, because they need no such search.

use zajil_actors_runtime::rows::read_all;
use zajil_model::id::AccountId;
use zajil_model::people::address::Address;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::by_source::{MAX_SEARCHED, STEP};
use super::{OptOuts, Suppression};

impl OptOuts {
    /// Returns the entries of each person on a page, and the address after which more may follow.
    /// The page may be short even then.
    #[boxed]
    pub async fn people(
        &self,
        account: AccountId,
        source: Option<&str>,
        mut after: Option<Address>,
        limit: usize,
    ) -> Result<(Vec<Vec<Suppression>>, Option<Address>), StoreError> {
        let (set, mut people) = (self.list.suppressions(account).await?, Vec::new());
        let is_wanted = |entry: &Suppression| source.is_none_or(|source| entry.source == source);
        for _ in 0..MAX_SEARCHED / STEP {
            let step = set.0.read().phones_first(after.as_ref(), STEP);
            after = step.get(STEP - 1).cloned();
            for part in self.one_for_each(account, step).await?.chunks(limit + 1) {
                let entries = part.iter().map(|it| self.list.entries(account, it));
                let entries = read_all(entries).await?.into_iter();
                people.extend(entries.filter(|all| all.iter().any(is_wanted)));
                if people.len() > limit {
                    people.truncate(limit);
                    let last = people.last().map(|all| all[0].recipient.consent_key());
                    return Ok((people, last));
                }
            }
            if after.is_none() {
                break;
            }
        }
        Ok((people, after))
    }

    /// Counts the people, and also returns whether there may be more. With too many user ids to
    /// search, only those with a phone number are counted.
    #[boxed]
    pub async fn count_people(&self, account: AccountId) -> Result<(usize, bool), StoreError> {
        let set = self.list.suppressions(account).await?;
        let [mut count, users] = set.0.read().listed;
        if users > MAX_SEARCHED {
            return Ok((count, true));
        }
        for step in set.page(None, 0, users).chunks(STEP) {
            count += self.one_for_each(account, step.to_vec()).await?.len();
        }
        Ok((count, false))
    }

    /// Leaves out the addresses of people who are listed under their phone number, or a new address.
    async fn one_for_each(
        &self,
        account: AccountId,
        mut addresses: Vec<Address>,
    ) -> Result<Vec<Address>, StoreError> {
        let set = self.list.suppressions(account).await?;
        addresses.retain(|address| set.consent(address).is_listed());
        let users = Vec::from_iter(addresses.extract_if(.., |it| it.phone().is_none()));
        // A link that has carried an opt-out is lasting.
        let links = self.identity.links_where(account, &users, &|_| false);
        let links = links.await?;
        for (user, mut links) in users.into_iter().zip(links) {
            links
                .lasting
                .retain(|link| link.to.phone().is_some() || link.moved_at.is_some());
            let linked = links.lasting.into_iter().map(|link| link.to).collect();
            if !set.0.read().is_listed_elsewhere(&user, linked) {
                addresses.push(user);
            }
        }
        Ok(addresses)
    }
}
