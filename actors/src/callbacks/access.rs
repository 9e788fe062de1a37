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
use zajil_model::instance::Instance;
use zajil_model::problem;
use zajil_transport::ChangeSubject;

use super::Callbacks;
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

    /// If several accounts have entered one number, only those with access get its events. If none
    /// has access, none loses, so that the rightful one hears a STOP while its token is expired.
    pub(super) async fn check_rivals<'a>(
        &self,
        routes: &'a [Route],
        signer: SignerId,
    ) -> CheckedRivals<'a> {
        let (mut winners, unsigned): (Vec<_>, Vec<_>) =
            routes.iter().partition(|route| route.signer == signer);
        let (mut entitled, mut is_unsure, count) = (Vec::new(), false, winners.len());
        let first = winners.first().map(|route| route.account);
        let is_rival = |route: &Route| first.is_some_and(|first| route.account != first);
        let shares_secret = winners.iter().copied().any(is_rival);
        if routes.iter().any(is_rival) {
            for route in &winners {
                let access = self.is_entitled(route).await;
                is_unsure |= access.is_err();
                entitled.extend((access == Ok(true)).then_some(route.account));
            }
            // Anybody can add a route with a wrong secret, so a failed check of one counts for nothing.
            for route in unsigned {
                if entitled.is_empty() && self.is_entitled(route).await == Ok(true) {
                    entitled.push(route.account);
                }
            }
            if !entitled.is_empty() || (is_unsure && shares_secret) {
                winners.retain(|route| entitled.contains(&route.account));
            }
        }
        is_unsure &= winners.len() < count;
        // An instance that has moved away from the number gives way to one that has it now.
        if winners.iter().any(|route| route.former.is_none()) {
            winners.retain(|route| route.former.is_none_or(|claim| claim.is_deleted));
        }
        CheckedRivals {
            winners,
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

    async fn is_entitled(&self, route: &Route) -> Result<bool, EngineError> {
        if let Some(claim) = route.former {
            return Ok(claim.is_confirmed);
        }
        let instance = self.instance_at(route).await?;
        match self.former_right(&instance, route) {
            Some(is_confirmed) => Ok(is_confirmed),
            None => self.has_access(&instance, ChangeSubject::Number).await,
        }
    }

    /// Asks the channel whether the token may read `id`, and stores a confirmation in the instance.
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
        if instance.confirmed_ids.contains(&id) {
            return Ok(true);
        }
        instance.settings = named.settings;
        let management = ChannelManagement::new(self.node.clone(), self.directory.clone());
        match management.confirm_access(&instance, subject).await {
            Ok(()) => {}
            Err(ChannelError::Channel(error)) if self.templates.passes(&instance, &error) => {
                return Err(EngineError::Unavailable(error.into()));
            }
            Err(error) => {
                tracing::warn!(instance = %instance.id, %id, %error, "changes are not relayed, because the token may not read this id: run `zajil number check`");
                return Ok(false);
            }
        }
        let add = |stored: &mut Instance| {
            stored.confirmed_ids.insert(id.clone());
        };
        let stored = self
            .directory
            .update_instance(instance.account, instance.id, add);
        stored.await.map_err(not_stored)?;
        Ok(true)
    }
}
