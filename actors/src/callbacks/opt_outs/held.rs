//! Holds replies in memory until their opt-outs are stored, however long the database is down.
//!
//! A built-in stop word applies on all nodes at once. The account's own words, its buttons and the
//! further addresses of a person need the database, so each number has a task that keeps trying.
//! That task also checks that the number still belongs to the account that the node last knew.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use zajil_model::id::AccountId;
use zajil_model::problem;
use zajil_model::time::backoff::Backoff;

use crate::callbacks::Callbacks;
use crate::callbacks::dispatch::InstanceKey;
use crate::callbacks::reply::Reply;
use crate::directory::apps::AppKey;
use crate::directory::routes::SignerId;
use crate::opt_outs::OptOuts;
use crate::runtime::EngineError;
use crate::runtime::duties::{Duty as _, Job};
use crate::runtime::group_queues::{GroupQueues, Grouped, Groups, Queue};

/// Maximum number of replies that a node holds: about 60 MB. Sending stops with the database, so
/// these are the replies to what has left before. A campaign to a million people brings fewer.
const MAX_HELD: usize = 60_000;

/// The last part of that room is for built-in stop words, so that other replies cannot use it up.
const KEPT_FOR_STOPS: usize = 40_000;

/// Short, because sending resumes within seconds after the database.
const PAUSES: Backoff = Backoff::doubling(Duration::from_millis(250), Duration::from_secs(1));

/// The channel's ids of the replies in a queue. The channel repeats a post while it is held.
type HeldIds = BTreeSet<Box<str>>;

/// To whom a person has written.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(in crate::callbacks) enum Addressee {
    /// The reply has come over the instance's own connection.
    Instance(InstanceKey),
    /// A post names the number. It is for the instances whose secret has signed it.
    Number {
        app: AppKey,
        number: Box<str>,
        signer: SignerId,
    },
}

#[derive(Debug)]
pub(in crate::callbacks) struct HeldReplies {
    queues: Arc<GroupQueues<Addressee, HeldReply, HeldIds>>,
    room: Arc<Semaphore>,
}

#[derive(Debug)]
struct Holding {
    _room: OwnedSemaphorePermit,
    _backlog: Job,
}

#[derive(Debug)]
struct HeldReply(Reply, Holding);

impl Grouped for HeldReply {}

impl Default for HeldReplies {
    fn default() -> Self {
        Self {
            queues: Arc::default(),
            room: Arc::new(Semaphore::new(MAX_HELD)),
        }
    }
}

impl Callbacks {
    /// Applies the built-in stop words among replies, and begins to store all their opt-outs.
    pub(in crate::callbacks) fn hold(&self, to: Addressee, replies: Vec<Reply>) {
        let (room, mut evident) = (&self.held.room, Vec::new());
        let add = |queue: &mut Queue<_, HeldIds>| {
            for reply in replies {
                if queue.state.contains(reply.id_text()) {
                    continue;
                }
                let mut requests = reply.evident_requests();
                let kept = if requests.is_empty() {
                    KEPT_FOR_STOPS
                } else {
                    0
                };
                evident.append(&mut requests);
                let permit = Arc::clone(room).try_acquire_owned().ok();
                let Some(permit) = permit.filter(|_| room.available_permits() >= kept) else {
                    self.node.metrics.refused_replies.increment(1);
                    continue;
                };
                let holding = Holding {
                    _room: permit,
                    _backlog: self.node.duties.job_of_one(OptOuts::NAME),
                };
                queue.state.insert(reply.id_text().into());
                queue.waiting.push_back(HeldReply(reply, holding));
            }
        };
        let (account, key) = (self.last_known_account(&to), to.clone());
        let start = |groups| self.node.duties.spawn(self.clone().store_held(to, groups));
        self.held.queues.add(key, add, start);
        if let Some(account) = account {
            self.opt_outs.spread_early(account, evident);
        }
    }

    /// Returns how many replies this node holds whose opt-outs are not stored yet.
    pub(crate) fn count_held(&self) -> usize {
        MAX_HELD - self.held.room.available_permits()
    }

    pub(in crate::callbacks) fn is_holding(&self, to: &Addressee) -> bool {
        self.held.queues.is_busy(to)
    }

    /// Returns `None` for a number that this node does not know yet. Also for a number that several
    /// accounts have entered, because only the database tells which of them it belongs to.
    fn last_known_account(&self, to: &Addressee) -> Option<AccountId> {
        match to {
            Addressee::Instance((account, _)) => Some(*account),
            Addressee::Number {
                app,
                number,
                signer,
            } => {
                let app = self.directory.last_known_app(app)?;
                let routes = app.routes_of(number);
                let signed = routes.iter().find(|route| route.signer == *signer)?;
                let is_alone = routes.iter().all(|route| route.account == signed.account);
                is_alone.then_some(signed.account)
            }
        }
    }

    async fn store_held(self, to: Addressee, mut groups: Groups<Addressee, HeldReply, HeldIds>) {
        let job = self.node.duties.job(OptOuts::NAME);
        while let Some(group) = groups.next_group() {
            let pairs = group
                .into_iter()
                .map(|HeldReply(reply, holding)| (reply, holding));
            let (replies, _holdings): (Vec<_>, Vec<_>) = pairs.unzip();
            let store = || Box::pin(self.store_for_all(&to, &replies));
            job.retry(PAUSES, store).await;
            groups.with_queue(|queue| {
                for reply in &replies {
                    queue.state.remove(reply.id_text());
                }
            });
        }
    }

    async fn store_for_all(&self, to: &Addressee, replies: &[Reply]) -> Result<(), EngineError> {
        let (routes, signer) = match to {
            Addressee::Instance(instance) => return self.store_opt_outs(*instance, replies).await,
            Addressee::Number {
                app,
                number,
                signer,
            } => (self.directory.number_routes(app, number).await?, *signer),
        };
        let checked = self.check_rivals(&routes, signer).await;
        let signed = checked
            .bystanders
            .into_iter()
            .filter(|route| route.signer == signer);
        for route in checked.winners.into_iter().chain(signed) {
            self.store_opt_outs((route.account, route.instance), replies)
                .await?;
        }
        // A stranger whose own token is throttled must not be able to fill the room.
        if checked.is_unsure && checked.shares_secret {
            return Err(EngineError::Unavailable(problem::events_not_stored()));
        }
        Ok(())
    }

    async fn store_opt_outs(
        &self,
        instance @ (account, _): InstanceKey,
        replies: &[Reply],
    ) -> Result<(), EngineError> {
        let (words, _) = self.directory.opt_out_rules(account).await?;
        let words = self.words_for(instance, replies, words).await?;
        let requests = replies.iter().filter_map(|reply| reply.request(&words));
        let links: Vec<_> = replies.iter().flat_map(Reply::links).collect();
        let stored = self
            .opt_outs
            .store_early(account, requests.collect(), &links);
        Ok(stored.await?)
    }
}
