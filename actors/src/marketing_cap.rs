//! Keeps the [marketing cap](zajil_model::marketing_cap) of accounts, on all nodes.
//!
//! The owner of an account's shard alone changes its places, in groups and through its log. The
//! places stay in the store, so memory does not grow with the people.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::address::Address;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::marketing_cap::MAX_GROUP;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;

use crate::identity::Identity;
use crate::rows::{Sweep, Swept};
use crate::runtime::EngineError;
use crate::runtime::context::NodeContext;
use crate::runtime::group_queues::{GroupQueues, Request};
use change::{Change, ChangePlaces};
use pages::{Pages, Person};
use setting::KnownCaps;

/// A sweep has to read all places of an account, which are 1.2 GB for 50 million. So only every
/// fourth sweep does it.
const SWEEP_INTERVAL: Duration = Duration::from_secs(23 * 3_600);

pub(crate) mod change;
pub(crate) mod pages;
pub(crate) mod setting;

#[derive(Clone, Debug)]
pub struct MarketingCaps {
    node: Arc<NodeContext>,
    identity: Identity,
    caps: Arc<KnownCaps>,
    queues: Arc<GroupQueues<AccountId, Request<ChangePlaces, Vec<bool>>>>,
    is_simulated: bool,
}

/// A message that needs a place, or gives it back.
#[derive(Clone, Debug)]
pub struct Ticket {
    pub message: MessageId,
    pub recipient: Address,
    /// See [`Place::use_by`](zajil_model::marketing_cap::Place::use_by).
    pub use_by: Timestamp,
}

impl MarketingCaps {
    pub(crate) fn new(node: Arc<NodeContext>) -> Self {
        Self {
            identity: Identity::new(node.store.clone(), node.clock.clone()),
            node,
            caps: Arc::default(),
            queues: Arc::default(),
            is_simulated: false,
        }
    }

    /// Returns the caps as real or as simulated numbers see them. A simulated message is skipped
    /// wherever a real one would be, so that a rehearsal shows the effect of the cap. But the place
    /// that it takes counts only for other simulated messages.
    #[must_use]
    pub fn for_numbers(&self, is_simulated: bool) -> Self {
        Self {
            is_simulated,
            ..self.clone()
        }
    }

    /// Returns for each message whether it has a place. A message that asks again keeps its own.
    pub async fn take(
        &self,
        account: AccountId,
        tickets: &[Ticket],
    ) -> Result<Vec<bool>, EngineError> {
        self.change(account, tickets, |person, ticket| {
            Change::Take(person, ticket.message, ticket.use_by)
        })
        .await
    }

    /// Frees the places of messages, unless they have since been taken for a later time.
    pub(crate) async fn give_back(
        &self,
        account: AccountId,
        tickets: &[Ticket],
    ) -> Result<(), EngineError> {
        self.change(account, tickets, |person, ticket| {
            Change::GiveBack(person, ticket.message, ticket.use_by)
        })
        .await
        .map(drop)
    }

    /// Returns for each recipient whether the places that are taken now fill their cap at a time.
    pub async fn are_reached(
        &self,
        account: AccountId,
        recipients: &[Address],
        at: Timestamp,
    ) -> Result<Vec<bool>, StoreError> {
        let Some(cap) = self.of(account) else {
            return Ok(vec![false; recipients.len()]);
        };
        let people = self.people(account, recipients).await?;
        let wanted = people.iter().flat_map(Person::pages).collect();
        let pages = Pages::read(&*self.node.store, account, wanted).await?;
        Ok(people
            .iter()
            .map(|person| cap.is_reached(pages.places_of(person), at))
            .collect())
    }

    /// Deletes the places that no longer count toward the cap. A change of a page also does that,
    /// so this only matters for pages that nobody changes.
    async fn delete_expired(&self, account: AccountId, now: Timestamp) -> Result<(), EngineError> {
        let Some(cap) = self.caps.last_of(account) else {
            return Ok(());
        };
        let untidy = pages::untidy(&*self.node.store, account, cap, now).await?;
        for ids in untidy.chunks(MAX_GROUP) {
            let changes = ids.iter().copied().map(Change::Tidy).collect();
            self.send(ChangePlaces {
                account,
                cap,
                changes,
            })
            .await?;
        }
        Ok(())
    }

    async fn change(
        &self,
        account: AccountId,
        tickets: &[Ticket],
        change: fn(Person, &Ticket) -> Change,
    ) -> Result<Vec<bool>, EngineError> {
        let Some(cap) = self.caps.last_of(account) else {
            return Ok(vec![true; tickets.len()]);
        };
        let recipients: Vec<_> = tickets
            .iter()
            .map(|ticket| ticket.recipient.clone())
            .collect();
        let people = self.people(account, &recipients).await?.into_iter();
        let changes = people
            .zip(tickets)
            .map(|(person, ticket)| change(person, ticket))
            .collect();
        self.send(ChangePlaces {
            account,
            cap,
            changes,
        })
        .await
    }

    async fn send(&self, request: ChangePlaces) -> Result<Vec<bool>, EngineError> {
        if request.changes.is_empty() {
            return Ok(Vec::new());
        }
        self.node
            .shard_router
            .execute(request.account.shard(), request, self)
            .await?
    }

    /// Places are stored under a phone number if the person has one. So user ids have to be looked
    /// up only while the account has sent marketing to somebody whose number it did not know.
    async fn people(
        &self,
        account: AccountId,
        recipients: &[Address],
    ) -> Result<Vec<Person>, StoreError> {
        let addresses = if pages::has_user_ids(&*self.node.store, account).await? {
            self.identity.all_addresses(account, recipients).await?
        } else {
            self.identity.all_numbers(account, recipients).await?
        };
        let people = addresses.iter().map(|addresses| Person::of(addresses));
        Ok(if self.is_simulated {
            people.map(|person| person.simulated()).collect()
        } else {
            people.collect()
        })
    }
}

fn delete_expired(sweep: Sweep<'_>, account: AccountId) -> Swept<'_> {
    let deleted = sweep
        .feature::<MarketingCaps>()
        .delete_expired(account, sweep.now);
    let work = Box::pin(async move { Ok(deleted.await?) });
    sweep.at_most_every(SWEEP_INTERVAL, account.get(), "delete places", work)
}
