//! Possible opt-outs: replies that probably ask to stop, and wait for the decision of the account.
//!
//! They and the decisions are requests like any other, so they reach all nodes and linked addresses.

use zajil_actors_records::directory::{Account, Directory, PageRequest};
use zajil_actors_records::feed::events::AccountEvent;
use zajil_actors_records::inbound::{self, InboundRecord};
use zajil_actors_runtime::rows::read_all;
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::id::AccountId;
use zajil_model::message::Purpose;
use zajil_model::opt_outs::suppression::{
    Decision, OptOutRequest, OptOutState, PersonRequests, Wish,
};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::{OptOutPage, OptOuts};

#[derive(Debug)]
pub struct PossibleOptOut {
    pub recipient: Address,
    pub written_at: Timestamp,
    /// `None` after an erasure, or the end of its retention.
    pub reply: Option<InboundRecord>,
    pub stops_marketing: bool,
}

impl OptOuts {
    #[boxed]
    pub async fn possible(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Option<PossibleOptOut>, StoreError> {
        let (_, requests) = self.list.read(account, address).await?;
        let Some(latest) = undecided(&requests).next_back() else {
            return Ok(None);
        };
        // The text of the latest may have arrived, while an earlier reply still waits.
        let waiting = PersonRequests(&requests).waiting().into_iter();
        let request = waiting
            .max_by_key(|request| request.at)
            .unwrap_or(latest)
            .clone();
        let reply = match request.wish {
            Wish::PossibleStop(Some(id)) => inbound::find(self.list.store(), account, id).await?,
            _ => None,
        };
        let set = self.list.suppressions(account).await?;
        Ok(Some(PossibleOptOut {
            recipient: request.recipient,
            written_at: reply.as_ref().map_or(request.at, |reply| reply.message.at),
            reply,
            stops_marketing: set.suppresses(address, Purpose::Marketing),
        }))
    }

    /// Returns a page in the order of the opt-outs.
    #[boxed]
    pub async fn possible_page(
        &self,
        account: AccountId,
        below: Option<&Address>,
        page: PageRequest,
    ) -> Result<OptOutPage<PossibleOptOut>, StoreError> {
        let set = self.list.suppressions(account).await?;
        let skip = usize::try_from(page.skip).unwrap_or(usize::MAX);
        let mut addresses = set.undecided_page(below, skip, page.limit + 1);
        let has_more = addresses.len() > page.limit;
        addresses.truncate(page.limit);
        let entries = read_all(
            addresses
                .iter()
                .map(|address| self.possible(account, address)),
        )
        .await?;
        Ok(OptOutPage {
            entries: entries.into_iter().flatten().collect(),
            total: set.undecided() as u64,
            next: addresses.pop().filter(|_| has_more),
        })
    }

    /// Decides for all addresses of a person. Returns `None` if nothing waits for a decision.
    #[boxed]
    pub async fn decide(
        &self,
        account: AccountId,
        address: &Address,
        decision: Decision,
        source: &str,
    ) -> Result<Option<Barrier>, EngineError> {
        let linked = self.identity.addresses_of(account, address).await?;
        // An erasure has deleted the links, but all addresses still wait because of one reply.
        let set = self.list.suppressions(account).await?;
        let mut addresses = set.0.read().undecided_with(address);
        addresses.extend(linked.iter().map(Address::consent_key));
        let mut requests = Vec::new();
        for address in addresses {
            let (_, stored) = self.list.read(account, &address).await?;
            let waiting = undecided(&stored).cloned();
            requests.extend(waiting.map(|possible| decision.request(possible, source)));
        }
        if requests.is_empty() {
            return Ok(None);
        }
        let mut recipients =
            Vec::from_iter(requests.iter().map(|request| request.recipient.clone()));
        recipients.dedup();
        let opt_outs = self.clone();
        let enter = async move {
            let barrier = opt_outs.enter(account, requests).await?;
            if let Decision::Confirm(scope) = decision {
                for recipient in recipients {
                    let event = AccountEvent::OptedOut { recipient, scope };
                    opt_outs
                        .feed
                        .write_with((account.shard(), account), &event, Vec::new())
                        .await
                        .map_err(EngineError::midway)?;
                }
            }
            Ok::<_, EngineError>(Some(barrier))
        };
        self.node.run_to_end(enter).await?
    }

    /// Applies the choice of an account on this node. The others [read it](Self::read_choices).
    pub fn on_account_changed(&self, account: &Account) {
        if let Some(set) = self.list.in_memory(account.id) {
            set.change_choice(|_| account.sends_while_undecided);
        }
    }

    /// Reads again whether possible opt-outs stop marketing, unless no account could be affected.
    #[boxed]
    pub async fn read_choices(&self, directory: &Directory) {
        if self
            .list
            .all_in_memory()
            .iter()
            .any(|(_, set)| set.depends_on_choice())
        {
            match directory.accounts().await {
                Ok(accounts) => accounts
                    .iter()
                    .for_each(|account| self.on_account_changed(account)),
                Err(error) => tracing::warn!(%error, "cannot read what possible opt-outs stop"),
            }
        }
    }

    pub fn observe_gauges(&self) {
        let count = self
            .list
            .all_in_memory()
            .iter()
            .map(|(_, set)| set.undecided())
            .sum();
        self.node.metrics.gauges.set_possible_opt_outs(count);
    }
}

/// Returns the possible opt-out among the stored requests of an address. It can be there twice, as
/// the address's own request and as a copy.
///
/// The opt-outs in memory are not asked. They may know a later reply that is not stored yet, and
/// the person would then seem to have none.
fn undecided(stored: &[OptOutRequest]) -> impl DoubleEndedIterator<Item = &OptOutRequest> {
    let consent = OptOutState::of_all(stored);
    stored
        .iter()
        .filter(move |request| consent.is_undecided(request))
}
