//! Opt-outs and opt-ins that people ask for themselves. They are stored in the log of their
//! instance's shard, in the same append as the messages that contain them.

use std::collections::{BTreeMap, BTreeSet};

use zajil_actors_records::feed::events::AccountEvent;
use zajil_actors_records::identity::lasting;
use zajil_actors_runtime::rows::read_all;
use zajil_actors_runtime::{EngineError, duties};
use zajil_model::id::{AccountId, MessageId};
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutState, Wish};
use zajil_model::people::address::Address;
use zajil_model::people::identity::AddressLink;
use zajil_storage::{RowWrite, StoreError};
use zajil_tasks::boxed;

use super::announcer::Announcement;
use super::starts::StoringStart;
use super::{OptOuts, SuppressionSet, pending, requests};

/// Requests that are about to be appended.
#[derive(Debug)]
pub struct PlannedRequests {
    account: AccountId,
    id: MessageId,
    requests: Vec<OptOutRequest>,
    start: Option<StoringStart>,
}

impl OptOuts {
    /// Applies the stops among some requests on this node, before they are stored. If storing fails,
    /// the channel repeats them.
    pub fn hold_back(&self, account: AccountId, requests: &[OptOutRequest]) {
        for stop in requests
            .iter()
            .filter(|request| matches!(request.wish, Wish::Stop(_)))
        {
            self.list.set_of(account).add(stop);
        }
    }

    /// Adds the rows and events of requests and links to those of an append. `id` is an id that the
    /// shard has issued for this append. Call [`Self::finish_plan`] with its result.
    #[boxed]
    pub async fn plan(
        &self,
        account: AccountId,
        id: MessageId,
        mut requests: Vec<OptOutRequest>,
        new_links: &[AddressLink],
        rows: &mut Vec<RowWrite>,
        events: &mut Vec<AccountEvent>,
    ) -> Result<PlannedRequests, StoreError> {
        rows.extend(lasting::rows_of(account, new_links));
        if !requests.is_empty() {
            let set = self.list.suppressions(account).await?;
            self.hold_back(account, &requests);
            let further = self.follow(account, &requests, new_links).await?;
            self.hold_back(account, &further);
            requests.extend(further);
            rows.extend(requests::rows_of(account, &requests));
            rows.push(pending::put(id, account, &requests));
            events.extend(self.lift_events(account, &requests).await?);
            events.extend(opted_out(&set, &requests));
        }
        let has_start = requests
            .iter()
            .any(|request| matches!(request.wish, Wish::Start(_)));
        Ok(PlannedRequests {
            account,
            id,
            requests,
            start: has_start.then(|| self.starts.begin(account)),
        })
    }

    /// Applies planned requests, and begins to tell the other nodes, if their append has succeeded.
    pub fn finish_plan(
        &self,
        planned: PlannedRequests,
        appended: Result<(), EngineError>,
    ) -> Result<(), EngineError> {
        if planned.requests.is_empty() {
            return appended;
        }
        if appended == Err(EngineError::OutcomeUnknown) {
            // If the append is durable after all, the channel's repetition of the replies is
            // skipped as a duplicate. Then only the pending row can tell the other nodes.
            duties::resume(self, planned.id.issuing_shard());
        }
        appended?;
        let stored = Announcement {
            pending: Some(planned.id),
            ..Announcement::new(planned.account, planned.requests)
        };
        self.apply_and_announce(stored);
        drop(planned.start);
        Ok(())
    }

    /// Returns the earlier requests that stored links carry to addresses that lack them, and those
    /// of their moves. For nearly all links, the opt-outs in memory show that there are none.
    #[boxed]
    pub async fn carried_by(
        &self,
        account: AccountId,
        links: &[AddressLink],
    ) -> Result<Vec<OptOutRequest>, StoreError> {
        if links.is_empty() {
            return Ok(Vec::new());
        }
        let set = self.list.suppressions(account).await?;
        let may_carry = |link: &&AddressLink| {
            let (from, to) = (set.consent(&link.from), set.consent(&link.to));
            link.moved_at.is_some() || to.merged(from) != to
        };
        let carried = links.iter().filter(may_carry);
        let mut carried = read_all(carried.map(|link| self.missing_at(account, link))).await?;
        carried.push(self.requests_of_moves(account, links).await?);
        Ok(carried.concat())
    }

    async fn missing_at(
        &self,
        account: AccountId,
        link: &AddressLink,
    ) -> Result<Vec<OptOutRequest>, StoreError> {
        let (source, mut of_source) = self.list.read(account, &link.from).await?;
        // The end of a mark would also end one that the other address has of its own.
        let is_in_force =
            |mark: &OptOutRequest| source.is_marked() && OptOutState::of(mark).mark == source.mark;
        of_source.retain(|request| request.wish != Wish::Mark || is_in_force(request));
        let (_, of_target) = self.list.read(account, &link.to).await?;
        let carried = of_source.iter().filter_map(|request| link.carry(request));
        Ok(carried
            .filter(|request| !of_target.contains(request))
            .collect())
    }
}

/// Returns an event for each address that a person has opted out, and one for each new possible
/// opt-out, unless a later request replaces theirs.
fn opted_out(set: &SuppressionSet, requests: &[OptOutRequest]) -> Vec<AccountEvent> {
    let mut consents: BTreeMap<Address, OptOutState> = BTreeMap::new();
    for request in requests {
        let consent = consents.entry(request.recipient.opt_out_key());
        let consent = consent.or_insert_with(|| set.consent(&request.recipient));
        *consent = consent.merged(OptOutState::of(request));
    }
    let stopped = requests.iter().filter_map(|request| {
        let Wish::Stop(scope) = request.wish else {
            return None;
        };
        let consent = consents.get(&request.recipient.opt_out_key())?;
        let holds = request.is_by_person() && consent.rests_on(request);
        holds.then(|| (request.recipient.clone(), scope))
    });
    let stopped: BTreeSet<_> = stopped.collect();
    let event = |(recipient, scope)| AccountEvent::OptedOut { recipient, scope };
    let possible = requests.iter().filter_map(|request| {
        let Wish::PossibleStop(Some(reply)) = request.wish else {
            return None;
        };
        let consent = consents.get(&request.recipient.opt_out_key())?;
        let is_new = consent.is_undecided(request) && !set.is_listed(reply);
        is_new.then(|| (reply, request.recipient.clone()))
    });
    // Phone numbers come before user ids.
    let mut possible = Vec::from_iter(possible);
    possible.sort();
    possible.dedup_by_key(|(reply, _)| *reply);
    let possible = possible
        .into_iter()
        .map(|(reply, recipient)| AccountEvent::PossiblyOptedOut {
            recipient,
            message: Some(reply),
        });
    stopped.into_iter().map(event).chain(possible).collect()
}
