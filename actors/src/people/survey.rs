//! Searches the data of a person who is being erased. Without the owner of a shard, that is slow.

use zajil_model::id::{AccountId, MessageId};
use zajil_model::message::lifecycle::Status;
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;
use zajil_model::time::clock_watch::{MAX_STEP, is_ahead};
use zajil_storage::ListFilter;

use super::People;
use super::erase::{Erasure, Request};
use super::messages::PAGE;
use crate::inbound;

pub(super) struct Survey {
    /// The time of the erasure, moved behind all data, because a clock may be or have been ahead.
    pub(super) at: Timestamp,
    pub(super) outbound: usize,
    /// Includes those that their instance has cancelled since the request began.
    pub(super) waiting: Vec<MessageId>,
}

impl People {
    pub(super) async fn survey(
        &self,
        account: AccountId,
        erasure: &Erasure,
        request: Option<&Request>,
    ) -> Result<Survey, Problem> {
        let instances = self.batches.instances_with_rows(account).await?;
        // After the request, later data is new, unless the clock has not even reached it.
        let is_new = |stored_at: Timestamp| {
            request.is_none()
                && stored_at > erasure.at
                && !is_ahead(stored_at, self.node.clock.now())
        };
        let (mut outbound, mut waiting, mut newest) = (0, Vec::new(), erasure.at);
        for (index, address) in erasure.addresses.iter().enumerate() {
            let filter =
                ListFilter::of_person(account, instances.clone(), address.clone()).with_discarded();
            self.visit_messages(filter, |record| {
                let (since, state) = (record.stored_since(), &record.state);
                if !is_new(record.chunk.created_at) {
                    newest = newest.max(record.chunk.created_at).max(since);
                }
                let counts = (erasure.may_move || since <= erasure.at)
                    && request.is_some_and(|request| request.counts_from[index] <= Some(since));
                outbound += usize::from(counts);
                let was_waiting =
                    state.status == Status::Cancelled && state.ended_at > Some(erasure.at);
                if !state.status.is_settled() || (counts && was_waiting) {
                    waiting.push((record.id(), since));
                }
            })
            .await?;
        }
        let mut at = erasure.at;
        if erasure.may_move {
            let rows = self.times_of_rows(account, erasure, newest).await?;
            newest = rows
                .into_iter()
                .filter(|at| !is_new(*at))
                .fold(newest, Ord::max);
            let set = self.opt_outs.list().suppressions(account).await?;
            // A repetition of the request may have covered it since.
            if request.is_some()
                || !erasure
                    .addresses
                    .iter()
                    .all(|address| set.is_erased(address, newest))
            {
                at = newest;
            }
            if is_ahead(at, erasure.at) {
                // Stored responses and events are a little younger than their messages.
                at = at + MAX_STEP;
            }
        }
        waiting.retain(|(_, since)| *since <= at);
        Ok(Survey {
            at,
            outbound,
            waiting: waiting.into_iter().map(|(id, _)| id).collect(),
        })
    }

    /// Returns the times of the latest replies, of contacts, and of refused rows after `since`.
    async fn times_of_rows(
        &self,
        account: AccountId,
        erasure: &Erasure,
        since: Timestamp,
    ) -> Result<Vec<Timestamp>, Problem> {
        let (store, person) = (&*self.node.store, &erasure.addresses);
        let replies = inbound::of_person(store, (account, None), person, None, PAGE).await?;
        let contacts = self.contacts.of_person(account, person).await?;
        let refused = self
            .batches
            .refused_since(account, person, since, &|_, _| true)
            .await?;
        let times = replies.iter().map(|record| record.received_at);
        let times = times.chain(contacts.iter().map(|contact| contact.has_phone_since()));
        Ok(times.chain(refused.iter().map(|(_, at, _)| *at)).collect())
    }
}
