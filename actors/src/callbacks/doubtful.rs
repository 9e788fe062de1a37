//! Doubtful opt-outs: those that only a word such as "Cancel" has caused, which the account may lift.
//!
//! An opt-out does not store its cause. So these are found by reading the stored replies again, and
//! an opt-out whose reply is deleted counts as a clear one.

use zajil_model::address::Address;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::inbound::InboundMessage;
use zajil_model::suppression::{OptOutRequest, OptOutScope, PersonRequests};
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;

use super::Callbacks;
use crate::inbound::{self, InboundRecord};
use crate::opt_outs::SuppressionSet;
use crate::runtime::{Barrier, EngineError};

/// Number of replies that are read for one page: about a second with a database.
const REPLIES_OF_PAGE: usize = 10_000;

/// Number of people who are looked up for one page. Each takes about ten reads.
const PEOPLE_OF_PAGE: usize = 200;

/// Number of the latest messages of a person among which the cause of their opt-out is searched:
/// far more than somebody writes who gets no answer.
const MESSAGES_OF_PERSON: usize = 500;

#[derive(Debug)]
pub struct DoubtfulOptOut {
    pub scope: OptOutScope,
    /// The latest reply that has caused it.
    pub reply: InboundRecord,
    /// The requests that lift it under all addresses of the person.
    lift: Vec<OptOutRequest>,
}

#[derive(Debug)]
pub struct DoubtfulPage {
    pub entries: Vec<DoubtfulOptOut>,
    /// The next page begins below this reply. `None` on the last page.
    pub next: Option<MessageId>,
}

impl Callbacks {
    /// Returns doubtful opt-outs, the latest reply first. Any page may be short or empty.
    pub async fn doubtful_page(
        &self,
        account: AccountId,
        before: Option<MessageId>,
        limit: usize,
    ) -> Result<DoubtfulPage, StoreError> {
        let (words, _) = self.directory.opt_out_rules(account).await?;
        let set = self.opt_outs.list().suppressions(account).await?;
        let (store, ever) = (&*self.node.store, Timestamp::default());
        let records = inbound::since(store, account, ever, before, REPLIES_OF_PAGE).await?;
        let last = records.last().filter(|_| records.len() == REPLIES_OF_PAGE);
        let mut page = DoubtfulPage {
            entries: Vec::new(),
            next: last.map(|record| record.id),
        };
        let mut looked_up = 0;
        for record in &records {
            let Some(sender) = stopped_sender(&record.message, &set) else {
                continue;
            };
            if !words.is_ambiguous(&record.message) {
                continue;
            }
            let found = Box::pin(self.doubtful_opt_out(account, &sender)).await?;
            page.entries
                .extend(found.filter(|found| found.reply.id == record.id));
            looked_up += 1;
            if page.entries.len() >= limit || looked_up == PEOPLE_OF_PAGE {
                page.next = Some(record.id);
                break;
            }
        }
        Ok(page)
    }

    pub async fn doubtful_opt_out(
        &self,
        account: AccountId,
        address: &Address,
    ) -> Result<Option<DoubtfulOptOut>, StoreError> {
        let addresses = self
            .opt_outs
            .identity
            .addresses_of(account, address)
            .await?;
        let mut history = Vec::new();
        for linked in &addresses {
            history.extend(self.opt_outs.list().history(account, linked).await?);
        }
        let store = &*self.node.store;
        let replies =
            inbound::of_person(store, (account, None), &addresses, None, MESSAGES_OF_PERSON)
                .await?;
        let (words, _) = self.directory.opt_out_rules(account).await?;
        let is_guess = |stop: &OptOutRequest| {
            // Channels give whole seconds, so a clear STOP may have the same time.
            let mut causes = replies
                .iter()
                .map(|reply| &reply.message)
                .filter(|message| message.at == stop.at && words.read_message(message).is_some())
                .peekable();
            causes.peek().is_some() && causes.all(|message| words.is_ambiguous(message))
        };
        let Some(lift) = PersonRequests(&history).lift(is_guess) else {
            return Ok(None);
        };
        let is_cause = |reply: &InboundRecord| {
            reply.message.at == lift.written_at && words.is_ambiguous(&reply.message)
        };
        let reply = replies.into_iter().find(is_cause);
        Ok(reply.map(|reply| DoubtfulOptOut {
            scope: lift.scope,
            reply,
            lift: lift.requests,
        }))
    }

    /// Lifts a doubtful opt-out, and waits until all nodes know that. Clear opt-outs of the person
    /// and the entry of the account stay.
    pub async fn lift_doubtful(
        &self,
        account: AccountId,
        opt_out: DoubtfulOptOut,
    ) -> Result<Barrier, EngineError> {
        self.opt_outs.enter(account, opt_out.lift).await
    }
}

/// Returns the sender of a message, if their opt-out has the time of that message.
fn stopped_sender(message: &InboundMessage, set: &SuppressionSet) -> Option<Address> {
    let sender = message.sender.main_address()?;
    let wishes = set.consent(&sender).person;
    (wishes.stopped_at(wishes.scope()?) == Some(message.at)).then_some(sender)
}
