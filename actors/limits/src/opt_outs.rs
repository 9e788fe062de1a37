//! Opt-outs: requests to stop and resume messages, which are stored first and then told to every
//! node.
//!
//! Requests are only ever added, and their order does not matter
//! ([`OptOutState`](zajil_model::opt_outs::suppression::OptOutState)). So any node may store one,
//! without a lock or a condition. Those of the account are stored here. Those of people go into the
//! log of their instance's shard, with the message that contains them (`by_recipient`).

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use zajil_actors_records::feed::Feed;
use zajil_actors_records::identity::Identity;
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::duties::Driver;
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::id::AccountId;
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutScope, Wish};
use zajil_model::people::address::Address;
use zajil_tasks::boxed;

use announcer::{Announcement, Announcer};
use starts::Starts;

mod announcer;
pub mod apply;
mod by_person;
mod by_recipient;
mod by_source;
mod declared_later;
pub mod earlier;
mod early;
mod follow;
mod imported;
mod lifts;
mod list;
mod load;
pub mod marks;
mod missing_texts;
mod moves;
mod pending;
mod possible;
mod record;
pub mod requests;
mod set;
mod starts;
mod unconfirmed;
mod without_erased;

pub use imported::{CONTACT_IMPORT, ImportedAnswers};
pub use list::{OptOutList, OptOutPage};
pub use possible::PossibleOptOut;
pub use record::Suppression;
pub use set::SuppressionSet;
pub use without_erased::WithoutErased;

/// The running instances of this node.
#[boxed]
pub trait Senders: Send + Sync + fmt::Debug {
    /// Waits until each instance of an account has submitted or dropped the messages that it had
    /// checked before. Returns the names of those that have not confirmed this in time.
    async fn confirm(&self, account: AccountId) -> Vec<String>;
}

/// Result of lifting an opt-out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifted {
    /// The recipient had not opted out.
    NotFound,
    /// The recipient is not opted out any more.
    Yes,
    /// The account has no entry any more, but the recipient has one, which only they can lift.
    ByRecipientOnly,
    /// The entry of the account is lifted, but the recipient has opted out, too.
    Partly,
}

#[derive(Clone, Debug)]
pub struct OptOuts {
    node: Arc<NodeContext>,
    list: OptOutList,
    pub identity: Identity,
    senders: Arc<dyn Senders>,
    announcer: Arc<Announcer>,
    driver: Arc<Driver>,
    feed: Feed,
    starts: Starts,
}

impl OptOuts {
    pub fn new(
        node: Arc<NodeContext>,
        list: OptOutList,
        senders: Arc<dyn Senders>,
        feed: Feed,
    ) -> Self {
        Self {
            identity: Identity::new(node.store.clone(), node.clock.clone()),
            driver: Arc::new(Driver::new::<Self>(&node.duties)),
            node,
            list,
            senders,
            announcer: Arc::default(),
            feed,
            starts: Starts::default(),
        }
    }

    pub fn list(&self) -> &OptOutList {
        &self.list
    }

    /// Opts a recipient out under all of their known addresses. When the returned barrier is
    /// confirmed, no message that the scope covers is submitted any more.
    ///
    /// # Errors
    /// The opt-out could not be stored.
    #[boxed]
    pub async fn suppress(
        &self,
        account: AccountId,
        entry: Suppression,
    ) -> Result<Barrier, EngineError> {
        let (consent, stored) = self.list.read(account, &entry.recipient).await?;
        let covers = |stored: &OptOutRequest| {
            let is_wide = matches!(stored.wish, Wish::Stop(scope) if scope >= entry.scope);
            let is_lasting = !stored.is_by_person() && stored.source != CONTACT_IMPORT;
            is_wide && is_lasting && consent.rests_on(stored)
        };
        // Clients that repeat their whole list add no rows. But they still get a barrier, because
        // the first request may not have finished it.
        let request = stored.into_iter().find(covers).unwrap_or(OptOutRequest {
            at: consent.account.next_time(entry.created_at),
            ..entry.request()
        });
        self.enter(account, vec![request]).await
    }

    /// Opts many recipients out, with one barrier. Also returns how many of them the account had
    /// not entered yet.
    ///
    /// # Errors
    /// The opt-outs could not be stored.
    #[boxed]
    pub async fn suppress_many(
        &self,
        account: AccountId,
        entries: &[Suppression],
    ) -> Result<(usize, Barrier), EngineError> {
        self.list.store().disk_pressure().require_none()?;
        let (set, mut seen) = (self.list.suppressions(account).await?, BTreeSet::new());
        let request = |entry: &Suppression| {
            let entered = set.consent(&entry.recipient).account;
            let is_new = entered.scope() < Some(entry.scope)
                && seen.insert((entry.recipient.opt_out_key(), entry.scope));
            is_new.then(|| OptOutRequest {
                at: entered.next_time(entry.created_at),
                ..entry.request()
            })
        };
        let requests: Vec<_> = entries.iter().filter_map(request).collect();
        Ok((requests.len(), self.enter(account, requests).await?))
    }

    /// Returns the recipients whom [`Self::suppress_many`] would enter, each in one notation.
    #[boxed]
    pub async fn not_entered(
        &self,
        account: AccountId,
        entries: &[Suppression],
    ) -> Result<Vec<Address>, EngineError> {
        let set = self.list.suppressions(account).await?;
        let is_new = |entry: &&Suppression| {
            set.consent(&entry.recipient).account.scope() < Some(entry.scope)
        };
        let new = entries.iter().filter(is_new);
        Ok(new.map(|entry| entry.recipient.opt_out_key()).collect())
    }

    /// Lifts the account's entry of a recipient under all of their known addresses. `source` is
    /// that of a [`Suppression`].
    ///
    /// # Errors
    /// The change could not be stored.
    #[boxed]
    pub async fn unsuppress(
        &self,
        account: AccountId,
        recipient: &Address,
        source: &str,
    ) -> Result<Lifted, EngineError> {
        let (consent, stored) = self.list.read(account, recipient).await?;
        let is_entered = consent.account.scope().is_some();
        if is_entered {
            let lift = OptOutRequest {
                recipient: recipient.clone(),
                wish: Wish::Start(OptOutScope::All),
                at: consent.account.next_time(self.node.clock.now()),
                source: source.to_owned(),
                reason: None,
                is_copy: false,
            };
            // A node that has not confirmed only holds messages back until it is told.
            self.enter(account, vec![lift]).await?;
        } else if !stored.is_empty() {
            // The node that lifted the entry may have ended before it told the others.
            self.announce(Announcement::new(account, stored));
        }
        Ok(match (consent.person.scope(), is_entered) {
            (Some(_), true) => Lifted::Partly,
            (Some(_), false) => Lifted::ByRecipientOnly,
            (None, true) => Lifted::Yes,
            (None, false) => Lifted::NotFound,
        })
    }

    /// Stores requests and what follows from them for linked addresses, and waits until all nodes
    /// have applied them. Continues if the caller disconnects.
    #[boxed]
    pub async fn enter(
        &self,
        account: AccountId,
        mut new: Vec<OptOutRequest>,
    ) -> Result<Barrier, EngineError> {
        let opt_outs = self.clone();
        let enter = async move {
            let (mut all, mut missing) = (Vec::new(), BTreeSet::new());
            while !new.is_empty() {
                let store = async {
                    let events = opt_outs.lift_events(account, &new).await?;
                    let rows = requests::rows_of(account, &new);
                    opt_outs.feed.stage(account, &events, rows).await
                };
                let events = match store.await {
                    Err(error) if all.is_empty() => return Err(error.into()),
                    stored => stored.map_err(EngineError::midway)?,
                };
                opt_outs.list.add(account, &new);
                let barrier = opt_outs.confirm_everywhere(account, &new).await;
                opt_outs.feed.release(account, events).await;
                if !barrier.as_ref().is_ok_and(Barrier::is_confirmed) {
                    let announcement = Announcement::new(account, new.clone());
                    if barrier.is_ok() {
                        announcement.on_logged(opt_outs.node.clock.mono());
                    }
                    opt_outs.announce(announcement);
                }
                missing.extend(barrier.map_err(EngineError::midway)?.missing);
                all.append(&mut new);
                // Read the links after the barrier. Whoever stores a link later finds the requests.
                new = opt_outs
                    .follow(account, &all, &[])
                    .await
                    .map_err(EngineError::midway)?;
            }
            let missing = missing.into_iter().collect();
            Ok::<_, EngineError>(Barrier { missing })
        };
        self.node.run_to_end(enter).await?
    }
}
