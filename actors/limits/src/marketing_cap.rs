//! Keeps the [marketing cap](zajil_model::opt_outs::marketing_cap) of accounts, on all nodes.
//!
//! Each place is a small row in a partition of its person, outside any log. The node that sends a
//! message writes and reads these rows itself. So the cost of a message does not depend on other
//! people, the load is spread over the database, and no single node has to be up.

use std::sync::Arc;

use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::group_queues::{GroupQueues, Request};
use zajil_model::id::{AccountId, MessageId};
use zajil_model::opt_outs::marketing_cap::{Candidate, MarketingCap};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use earlier::ClosedPages;
use people::{People, Person};
use setting::KnownCaps;
use take::TakePlaces;

pub mod earlier;
mod people;
pub mod places;
pub mod setting;
mod take;

#[derive(Clone, Debug)]
pub struct MarketingCaps {
    node: Arc<NodeContext>,
    people: Arc<People>,
    caps: Arc<KnownCaps>,
    /// The numbers of an account on this node share their requests to the store.
    queues: Arc<GroupQueues<AccountId, Request<TakePlaces, Vec<bool>>>>,
    found_full: Arc<Cache<(AccountId, u64), ()>>,
    earlier: Arc<ClosedPages>,
    is_simulated: bool,
}

/// A message that needs a place, or gives it back.
#[derive(Clone, Debug)]
pub struct Ticket {
    pub message: MessageId,
    pub recipient: Address,
    /// See [`Place::use_by`](zajil_model::opt_outs::marketing_cap::Place::use_by).
    pub use_by: Timestamp,
    /// Whether an earlier attempt of the message may have arrived.
    pub is_doubtful: bool,
}

/// A [`Ticket`] whose recipient has been looked up.
type Claim = (Person, Candidate);

impl MarketingCaps {
    pub fn new(node: Arc<NodeContext>) -> Self {
        Self {
            people: Arc::new(People::new(&node)),
            earlier: Arc::new(ClosedPages::new(&node)),
            node,
            caps: Arc::default(),
            queues: Arc::default(),
            found_full: Arc::new(Cache::new(take::REMEMBERED_FULL)),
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
    #[boxed]
    pub async fn take(
        &self,
        account: AccountId,
        tickets: &[Ticket],
    ) -> Result<Vec<bool>, EngineError> {
        let Some(cap) = self.caps.last_of(account) else {
            return Ok(vec![true; tickets.len()]);
        };
        let claims = self.claims(account, cap, tickets).await?;
        self.take_rows(account, cap, claims).await
    }

    /// Frees the places of messages, unless they have since been taken for a later time.
    #[boxed]
    pub async fn give_back(
        &self,
        account: AccountId,
        tickets: &[Ticket],
    ) -> Result<(), EngineError> {
        let Some(cap) = self.caps.last_of(account) else {
            return Ok(());
        };
        let claims = self.claims(account, cap, tickets).await?;
        Ok(self.delete_rows(account, cap, &claims).await?)
    }

    /// Returns for each recipient whether the places that are taken now fill their cap at a time.
    #[boxed]
    pub async fn are_reached(
        &self,
        account: AccountId,
        recipients: &[Address],
        at: Timestamp,
    ) -> Result<Vec<bool>, StoreError> {
        let Some(cap) = self.of(account) else {
            return Ok(vec![false; recipients.len()]);
        };
        let people = self.look_up(account, cap, recipients).await?;
        let people: Vec<_> = people.iter().collect();
        let found = self.places_of(account, &people, cap.counts_since(at));
        let is_reached = |places: &Vec<_>| cap.is_reached(places.iter(), at);
        Ok(found.await?.iter().map(is_reached).collect())
    }

    async fn claims(
        &self,
        account: AccountId,
        cap: MarketingCap,
        tickets: &[Ticket],
    ) -> Result<Vec<Claim>, StoreError> {
        let recipients = Vec::from_iter(tickets.iter().map(|ticket| ticket.recipient.clone()));
        let candidates = tickets.iter().map(|ticket| Candidate {
            message: ticket.message,
            use_by: ticket.use_by,
            is_doubtful: ticket.is_doubtful,
        });
        let people = self.look_up(account, cap, &recipients).await?;
        Ok(people.into_iter().zip(candidates).collect())
    }
}
