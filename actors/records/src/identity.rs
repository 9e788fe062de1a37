//! Finds the addresses of a person: those that channels have named together, within one account.
//!
//! A channel names a user id for nearly every message that is sent, and few of these are ever
//! needed. So such a link [expires](passing), unless the person writes or opts out. All other links
//! are [lasting].

use std::sync::Arc;

use zajil_actors_runtime::rows::read_all;
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::OptOutRequest;
use zajil_model::people::address::Address;
use zajil_model::people::identity::AddressLink;
use zajil_model::replies::inbound::Sender;
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::boxed;

use lasting::JoinedRanges;

pub mod earlier;
pub mod lasting;
mod moves;
pub mod passing;
pub mod recent;

/// Maximum number of links of an address that are followed. People have one to three.
const MAX_LINKS: usize = 64;

#[derive(Clone, Debug)]
pub struct Identity {
    store: Arc<dyn RowStore>,
    clock: Arc<dyn Clock>,
}

/// What leads from one address.
#[derive(Debug, Default)]
pub struct Links {
    pub lasting: Vec<AddressLink>,
    /// Without those that are also lasting.
    pub passing: Vec<AddressLink>,
    /// The moves that lead to the address.
    pub arrivals: Vec<AddressLink>,
    /// Format 2 stored these with the links.
    pub opt_ins: Vec<OptOutRequest>,
}

impl Identity {
    pub fn new(store: Arc<dyn RowStore>, clock: Arc<dyn Clock>) -> Self {
        Self { store, clock }
    }

    /// Returns an address and then the others of its person, each in one notation.
    #[boxed]
    pub async fn addresses_of(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Vec<Address>, StoreError> {
        self.collect(account, address, true).await
    }

    /// Returns the addresses of somebody who wrote. Reads only if their number is hidden.
    #[boxed]
    pub async fn of_sender(
        &self,
        account: AccountId,
        sender: &Sender,
    ) -> Result<Vec<Address>, StoreError> {
        match sender.main_address() {
            Some(user) if sender.phone.is_none() => self.addresses_of(account, &user).await,
            _ => Ok(sender.addresses().collect()),
        }
    }

    /// Returns for each address the one that stands for its person among the rows of lists.
    #[boxed]
    pub async fn people(
        &self,
        account: AccountId,
        addresses: &[Address],
    ) -> Result<Vec<Address>, StoreError> {
        let mut people: Vec<_> = addresses.iter().map(Address::duplicate_key).collect();
        let ranges = self.joined_ranges(account, addresses).await?;
        for (index, linked) in self.with_other_numbers(&ranges, account, addresses).await? {
            // Phone numbers sort before user ids.
            if let Some(first) = linked.iter().map(Address::duplicate_key).min() {
                people[index] = first;
            }
        }
        Ok(people.into_iter().map(Address::renumbered).collect())
    }

    /// Like [`Self::addresses_of`] for many.
    #[boxed]
    pub async fn all_addresses(
        &self,
        account: AccountId,
        addresses: &[Address],
    ) -> Result<Vec<Vec<Address>>, StoreError> {
        read_all(
            addresses
                .iter()
                .map(|address| self.collect(account, address, true)),
        )
        .await
    }

    /// Like [`Self::all_addresses`], but may leave out linked user ids. As a rule, that takes one
    /// read for all phone numbers together.
    #[boxed]
    pub async fn all_numbers(
        &self,
        account: AccountId,
        addresses: &[Address],
    ) -> Result<Vec<Vec<Address>>, StoreError> {
        let ranges = self.joined_ranges(account, addresses).await?;
        self.all_numbers_by(&ranges, account, addresses).await
    }

    /// Like [`Self::all_numbers`], with ranges that the caller has read.
    #[boxed]
    pub async fn all_numbers_by(
        &self,
        ranges: &JoinedRanges,
        account: AccountId,
        addresses: &[Address],
    ) -> Result<Vec<Vec<Address>>, StoreError> {
        let mut all: Vec<_> = addresses
            .iter()
            .map(|address| vec![address.clone()])
            .collect();
        for (index, linked) in self.with_other_numbers(ranges, account, addresses).await? {
            all[index] = linked;
        }
        Ok(all)
    }

    /// Returns the links that lead from each address.
    #[boxed]
    pub async fn links(
        &self,
        account: AccountId,
        addresses: &[Address],
    ) -> Result<Vec<Links>, StoreError> {
        self.links_where(account, addresses, &|_| true).await
    }

    /// Like [`Self::links`], with passing links only for some addresses. A database needs one
    /// request for each kind, also for dozens of addresses.
    pub async fn links_where(
        &self,
        account: AccountId,
        addresses: &[Address],
        needs_passing: &(dyn Fn(&Address) -> bool + Sync),
    ) -> Result<Vec<Links>, StoreError> {
        if addresses.is_empty() {
            return Ok(Vec::new());
        }
        let named = Vec::from_iter(addresses.iter().filter(|address| needs_passing(address)));
        let mut keys = Vec::from_iter(
            addresses
                .iter()
                .flat_map(Address::notations)
                .map(|notation| lasting::partition(account, notation)),
        );
        keys.extend((!named.is_empty()).then(passing::list_of_periods));
        let mut lasting = self.store.rows_with_prefixes(keys, MAX_LINKS).await?;
        let periods = lasting.pop_if(|_| !named.is_empty()).unwrap_or_default();
        let periods = passing::periods(&periods, self.clock.now());
        let passing = passing::read(&*self.store, account, &named, &periods).await?;
        let (mut lasting, mut passing) = (lasting.into_iter(), passing.into_iter());
        let links_of = |from: &Address| {
            let mut links = Links::default();
            for (notation, rows) in from.notations().iter().zip(&mut lasting) {
                lasting::decode(notation, &rows, &mut links)?;
            }
            for to in passing
                .by_ref()
                .take(usize::from(needs_passing(from)))
                .flatten()
            {
                if !links
                    .lasting
                    .iter()
                    .any(|link| link.to == to && link.moved_at.is_none())
                {
                    links.passing.push(AddressLink {
                        from: from.clone(),
                        to,
                        moved_at: None,
                    });
                }
            }
            Ok(links)
        };
        addresses.iter().map(links_of).collect()
    }

    /// Makes links lasting, in both directions.
    pub async fn keep(
        &self,
        account: AccountId,
        links: impl IntoIterator<Item = AddressLink>,
    ) -> Result<(), StoreError> {
        let both = |link: AddressLink| AddressLink::between(&[link.from, link.to]);
        let links: Vec<_> = links.into_iter().flat_map(both).collect();
        if !links.is_empty() {
            self.store.write(lasting::rows_of(account, &links)).await?;
        }
        Ok(())
    }

    /// Deletes the links from and to an address. With `left_at`, deletes only the moves up to that
    /// time, because the address may have a new owner. The requests that links have carried stay.
    #[boxed]
    pub async fn unlink(
        &self,
        account: AccountId,
        address: &Address,
        left_at: Option<Timestamp>,
    ) -> Result<(), StoreError> {
        if left_at.is_none() || address.phone().is_some() {
            passing::delete(&*self.store, account, address).await?;
        }
        lasting::delete(&*self.store, account, address, left_at).await
    }

    /// Reads nothing if there is no address to look up.
    async fn joined_ranges(
        &self,
        account: AccountId,
        addresses: &[Address],
    ) -> Result<JoinedRanges, StoreError> {
        if addresses.is_empty() {
            return Ok(JoinedRanges::default());
        }
        JoinedRanges::read(&*self.store, account).await
    }

    /// Looks up those addresses that may be linked to a further phone number, by their index.
    async fn with_other_numbers(
        &self,
        ranges: &JoinedRanges,
        account: AccountId,
        addresses: &[Address],
    ) -> Result<Vec<(usize, Vec<Address>)>, StoreError> {
        let mut reads = Vec::new();
        for (index, address) in addresses.iter().enumerate() {
            if address.phone().is_none_or(|phone| ranges.contain(phone)) {
                let linked = self.collect(account, address, address.phone().is_none());
                reads.push(async move { Ok((index, linked.await?)) });
            }
        }
        read_all(reads).await
    }

    async fn collect(
        &self,
        account: AccountId,
        address: &Address,
        with_passing: bool,
    ) -> Result<Vec<Address>, StoreError> {
        let (mut found, mut unread) = (vec![address.clone()], vec![address.clone()]);
        while found.len() <= MAX_LINKS
            && let Some(next) = unread.pop()
        {
            // The other user ids of a number may be those of its former owner.
            let takes_users = next == *address || address.phone().is_some();
            let needs_passing = with_passing && takes_users;
            let links = self
                .links_where(account, &[next], &|_| needs_passing)
                .await?
                .remove(0);
            for link in links.lasting.into_iter().chain(links.passing) {
                let is_new = found
                    .iter()
                    .all(|known| known.opt_out_key() != link.to.opt_out_key());
                if is_new && link.moved_at.is_none() && (takes_users || link.joins_numbers()) {
                    unread.extend(link.to.phone().map(Address::Phone));
                    found.push(link.to);
                }
            }
        }
        Ok(found)
    }
}
