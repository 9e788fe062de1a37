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
use super::dispatch::{Dispatched, InstanceKey};
use crate::channel_management::{ChannelError, ChannelManagement};
use crate::runtime::EngineError;
use crate::runtime::context::NodeContext;
use crate::runtime::read_cache::{Lifetime, ReadCache};

/// A number and a business account for each of 5,000 instances, twice over.
const CACHED_IDS: usize = 20_000;

/// How long a result counts. It limits the requests to the channel while a token is wrong, and
/// delays relaying by this time after the repair.
const LIFETIME: Lifetime = Lifetime::of(Duration::from_secs(10));

/// Whether an instance may read an id of its channel.
pub(super) type AccessCache = ReadCache<(InstanceId, Box<str>), bool, EngineError>;

#[derive(Debug, Default)]
pub(super) struct CheckedRivals {
    /// The instances that get no events of the number.
    pub(super) losers: Vec<InstanceKey>,
    /// Whether the check of an instance has failed. It may have access, and must not miss a STOP.
    pub(super) is_unsure: bool,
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

    /// If several accounts have entered one number, only those with access get its events.
    pub(super) async fn drop_unconfirmed_rivals(&self, dispatched: &mut Dispatched) {
        for rivals in std::mem::take(&mut dispatched.rivals) {
            let checked = self.check_rivals(&rivals).await;
            dispatched.is_incomplete |= checked.is_unsure && !checked.losers.is_empty();
            for key in &checked.losers {
                dispatched.events.remove(key);
                dispatched.statements.remove(key);
            }
        }
    }

    /// If none of the instances has access, none loses, so that the rightful one hears a STOP while
    /// its token is expired.
    pub(super) async fn check_rivals(&self, rivals: &[InstanceKey]) -> CheckedRivals {
        let (mut checked, mut entitled) = (CheckedRivals::default(), Vec::new());
        for key @ (account, id) in rivals {
            let instance = self.directory.instance_of(*account, *id).await;
            let Ok(Some(instance)) = instance else {
                checked.is_unsure = true;
                checked.losers.push(*key);
                continue;
            };
            let access = self.has_access(&instance, ChangeSubject::Number).await;
            checked.is_unsure |= access.is_err();
            match access {
                Ok(true) => entitled.push(instance),
                _ => checked.losers.push(*key),
            }
        }
        // An instance that has left the number gives way to one that has it now.
        let channels = self.directory.channels();
        let numbers = Vec::from_iter(entitled.iter().filter_map(|one| channels.number_of(one)));
        for instance in &entitled {
            let own = channels.number_of(instance);
            let mut left = instance.former_routes.iter().map(|route| &route.number);
            if left.any(|number| numbers.contains(number) && own.as_ref() != Some(number)) {
                checked.losers.push((instance.account, instance.id));
            }
        }
        if checked.losers.len() == rivals.len() {
            checked.losers.clear();
        }
        checked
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
        let channels = self.directory.channels();
        let add = |stored: &mut Instance| {
            stored.confirmed_ids.insert(id.clone());
            // Forget the ids of earlier settings, so that the set never has more than two.
            let route = channels.route_of(stored);
            let is_current = |id: &_| route.iter().any(|to| to.account == *id || to.number == *id);
            stored.confirmed_ids.retain(is_current);
        };
        let stored = self
            .directory
            .update_instance(instance.account, instance.id, add);
        stored.await.map_err(not_stored)?;
        Ok(true)
    }
}
