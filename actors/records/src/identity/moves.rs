//! Finds the new address of a person who has changed their phone number.

use zajil_model::id::AccountId;
use zajil_model::people::address::Address;
use zajil_model::people::identity::AddressLink;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::Identity;

impl Identity {
    /// Returns where the last person who has left `address` is today, and when they left. Somebody
    /// who has come back, or has only got a new user id, has not left.
    #[boxed]
    pub async fn moved_to(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Option<(Address, Timestamp)>, StoreError> {
        for first in self.moves_from(account, address).await?.into_iter().rev() {
            let (left_at, mut link) = (first.moved_at, first);
            // Each step is later than the one before, so the loop ends.
            while let current = self.destination(account, &link).await?
                && current.consent_key() != address.consent_key()
            {
                let mut moves = self.moves_from(account, &current).await?.into_iter();
                match moves.find(|next| next.moved_at > link.moved_at) {
                    Some(next) => link = next,
                    None => return Ok(Some(current).zip(left_at)),
                }
            }
        }
        Ok(None)
    }

    /// Returns the moves that the channel has announced for an address, oldest first.
    #[boxed]
    pub async fn moves_from(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Vec<AddressLink>, StoreError> {
        let from = std::slice::from_ref(address);
        let mut links = self.links_where(account, from, &|_| false).await?;
        let mut moves = links.remove(0).lasting;
        moves.retain(|link| link.moved_at.is_some());
        moves.sort_by_key(|link| link.moved_at);
        Ok(moves)
    }

    /// A move may lead to a user id. Prefers its new phone number, and then the old one, which stays
    /// if only the user id has changed.
    async fn destination(
        &self,
        account: AccountId,
        link: &AddressLink,
    ) -> Result<Address, StoreError> {
        let mut ranked = Vec::new();
        for address in self.collect(account, &link.to, false).await? {
            let moves = self.moves_from(account, &address).await?;
            let was_left = moves.iter().any(|other| other.moved_at <= link.moved_at);
            let is_old = address.consent_key() == link.from.consent_key();
            ranked.push(((address.phone().is_none(), is_old, was_left), address));
        }
        let best = ranked.into_iter().min_by_key(|(rank, _)| *rank);
        Ok(best.map_or_else(|| link.to.clone(), |(_, address)| address))
    }
}
