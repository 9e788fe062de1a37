//! Checks that a number or business account really belongs to an instance, before its changes are
//! relayed.
//!
//! The signature of a callback proves only the app. Several accounts may share one app, and each
//! can enter any id in its instance. So the channel has to confirm once that the token of the
//! instance may read that id. The result is stored, because the changes must still arrive after the
//! token has expired.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::id::InstanceId;
use zajil_model::instance::{FormerClaim, Instance};
use zajil_model::problem;
use zajil_transport::{ChangeSubject, Secrets};

use super::Callbacks;
use super::opt_outs::bystanders::Question;
use crate::channel_management::{ChannelError, ChannelManagement};
use crate::directory::routes::{Route, SignerId};
use crate::runtime::EngineError;
use crate::runtime::context::NodeContext;
use crate::runtime::read_cache::{Lifetime, ReadCache};

/// A number and a business account for each of 5,000 instances, twice over.
pub(super) const CACHED_IDS: usize = 20_000;

/// How long a result counts. It limits the requests to the channel while a token is wrong, and
/// delays relaying by this time after the repair.
const LIFETIME: Lifetime = Lifetime::of(Duration::from_secs(10));

/// Whether an instance may read an id of its channel.
pub(super) type AccessCache = ReadCache<(InstanceId, Box<str>), bool, EngineError>;

#[derive(Debug)]
pub(super) struct CheckedRivals<'a> {
    /// The routes that have the secret of a post, and a right to its events.
    pub(super) winners: Vec<&'a Route>,
    /// The routes that may get [only its opt-outs](super::opt_outs::bystanders).
    pub(super) bystanders: Vec<&'a Route>,
    /// Whether a route was left out although a check has failed. It must not miss a STOP.
    pub(super) is_unsure: bool,
    /// Whether several accounts have the secret. Otherwise a stranger may have signed the post.
    pub(super) shares_secret: bool,
}

pub(super) fn new_cache(node: &NodeContext) -> Arc<AccessCache> {
    Arc::new(ReadCache::new(
        CACHED_IDS,
        LIFETIME,
        &node.clock,
        &node.tasks,
    ))
}

impl Callbacks {
    /// Whether the token of an instance may read the number, or the business account, that changes
    /// with this subject are about.
    ///
    /// # Errors
    /// The channel or the store does not respond.
    pub(crate) async fn has_access(
        &self,
        instance: &Instance,
        subject: ChangeSubject,
    ) -> Result<bool, EngineError> {
        let Some(route) = self.directory.channels().route_of(instance) else {
            // A channel without callbacks reports on the instance's own connection.
            return Ok(true);
        };
        let id = match subject {
            ChangeSubject::Business => route.account,
            _ => route.number,
        };
        if instance.confirmed_ids.contains(&id) {
            return Ok(true);
        }
        let key = (instance.id, id.clone());
        let read = || self.clone().ask_channel(instance.clone(), subject, id);
        self.access.get(&key, read).await
    }

    /// Asks the channel again, and drops the stored confirmation of the number if it refuses.
    pub(crate) async fn renew_access(&self, instance: &Instance) {
        if let Some(route) = self.directory.channels().route_of(instance) {
            let asked =
                self.clone()
                    .ask_channel(instance.clone(), ChangeSubject::Number, route.number);
            asked.await.ok();
        }
    }

    /// If several accounts have entered one number, only those whose token works get its events. If
    /// none works, those that once had access do, and otherwise all. So the rightful one hears a
    /// STOP while its token is expired.
    pub(super) async fn check_rivals<'a>(
        &self,
        routes: &'a [Route],
        signer: SignerId,
    ) -> CheckedRivals<'a> {
        let rivals = routes.iter().filter(|route| !route.is_deleted());
        let (mut winners, unsigned): (Vec<_>, Vec<_>) =
            rivals.clone().partition(|route| route.signer == signer);
        let (first, count) = (winners.first().map(|route| route.account), winners.len());
        let is_rival = |route: &Route| first.is_some_and(|first| route.account != first);
        let (shares_secret, mut is_unsure) = (winners.iter().copied().any(is_rival), false);
        let (mut confirmed, mut working) = (Vec::new(), Vec::new());
        if rivals.clone().any(is_rival) {
            for route in &winners {
                let mut access = self.is_confirmed(route).await;
                confirmed.extend((access == Ok(true)).then_some(route.account));
                if access == Ok(true) && shares_secret && route.former.is_none() {
                    access = self
                        .ask(Question::Access, route, signer, Secrets::default())
                        .await;
                    working.extend((access == Ok(true)).then_some(route.account));
                }
                is_unsure |= access.is_err();
            }
            // Anybody can add a route with a wrong secret, so its failed check counts for nothing.
            for route in unsigned {
                if confirmed.is_empty() && self.is_confirmed(route).await == Ok(true) {
                    confirmed.push(route.account);
                }
            }
        }
        let entitled = if working.is_empty() {
            confirmed
        } else {
            working
        };
        if !entitled.is_empty() || (is_unsure && shares_secret) {
            winners.retain(|route| entitled.contains(&route.account));
        }
        is_unsure &= winners.len() < count;
        // An instance that has left the number gives way to one that has it now.
        if winners.iter().any(|route| route.former.is_none()) {
            winners.retain(|route| route.former.is_none());
        }
        let is_bystander = |route: &&Route| {
            let is_signed = route.signer == signer;
            let has_right =
                |claim: FormerClaim| claim.is_confirmed || (claim.is_deleted && is_signed);
            route.former.map_or(!is_signed, has_right)
                && winners.iter().all(|winner| winner.account != route.account)
        };
        let bystanders = routes.iter().filter(is_bystander).collect();
        CheckedRivals {
            winners,
            bystanders,
            is_unsure,
            shares_secret,
        }
    }

    pub(super) async fn instance_at(&self, route: &Route) -> Result<Arc<Instance>, EngineError> {
        let found = self.directory.instance_ever(route.account, route.instance);
        let found = found.await.ok().flatten();
        found.ok_or_else(|| EngineError::Unavailable(problem::events_not_stored()))
    }

    /// Whether an instance had access to the number of a route when it left that number. Returns
    /// `None` if it still has the number. The route may be seconds older than the instance, whose
    /// access to its next number must not count.
    pub(super) fn former_right(&self, instance: &Instance, route: &Route) -> Option<bool> {
        let current = self.directory.channels().route_of(instance);
        let has_left = instance.is_deleted || current.is_none_or(|to| to.number != route.number);
        let mut former = instance.former_routes.iter();
        has_left.then(|| former.any(|old| old.number == route.number && old.claim.is_confirmed))
    }

    async fn is_confirmed(&self, route: &Route) -> Result<bool, EngineError> {
        let instance = self.instance_at(route).await?;
        match self.former_right(&instance, route) {
            Some(is_confirmed) => Ok(is_confirmed),
            None => self.has_access(&instance, ChangeSubject::Number).await,
        }
    }

    /// Asks the channel whether the token may read `id`, and stores its answer in the instance.
    async fn ask_channel(
        self,
        named: Instance,
        subject: ChangeSubject,
        id: Box<str>,
    ) -> Result<bool, EngineError> {
        let not_stored = |_| EngineError::Unavailable(problem::events_not_stored());
        // The copy that came with the callback may be minutes old, and have an earlier token.
        let current = self.directory.instance_of(named.account, named.id).await;
        let Some(mut instance) = current.map_err(not_stored)?.map(Arc::unwrap_or_clone) else {
            return Ok(false);
        };
        let was_confirmed = instance.confirmed_ids.contains(&id);
        if was_confirmed && !named.confirmed_ids.contains(&id) {
            return Ok(true);
        }
        instance.settings = named.settings;
        let management = ChannelManagement::new(self.node.clone(), self.directory.clone());
        let is_confirmed = match management.confirm_access(&instance, subject).await {
            Ok(()) => true,
            Err(ChannelError::Channel(error)) if self.templates.passes(&instance, &error) => {
                return Err(EngineError::Unavailable(error.into()));
            }
            Err(error) => {
                tracing::warn!(instance = %instance.id, %id, %error, "changes are not relayed, because the token may not read this id: run `zajil number check`");
                false
            }
        };
        let note = |stored: &mut Instance| {
            stored.confirmed_ids.remove(&id);
            stored
                .confirmed_ids
                .extend(is_confirmed.then(|| id.clone()));
        };
        if is_confirmed != was_confirmed {
            let stored = self
                .directory
                .update_instance(instance.account, instance.id, note);
            stored.await.map_err(not_stored)?;
        }
        Ok(is_confirmed)
    }
}
