//! Opt-outs for bystanders: accounts that have sent from a number, but do not get its replies. They
//! have deleted the number, or lack the secret that signed the post.
//!
//! Any account can sign a post with a secret of its own. So a post counts for an account that lacks
//! its secret only if the channel confirms that this is the secret of the app. Refusing the post
//! until that account has saved the secret would let it disturb the others with a wrong one.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutState, Wish};
use zajil_model::problem;
use zajil_storage::StoreError;
use zajil_transport::{ChangeSubject, ManagementError, Secrets, TransportEvent};

use crate::callbacks::dispatch::Verified;
use crate::callbacks::{AppKey, Callbacks, STORE_TIMEOUT};
use crate::directory::routes::{Route, SignerId};
use crate::runtime::EngineError;
use crate::runtime::read_cache::{Lifetime, ReadCache};
use crate::runtime::shard_router::owner_request;

/// How long an answer of the channel counts. The channel limits the calls of an app by the hour, and
/// a secret that was reset must soon stop counting.
pub(in crate::callbacks) const ANSWER_LIFETIME: Lifetime = Lifetime::of(Duration::from_mins(1));

/// Whether a secret is that of an app, or whether an instance may read a number with that secret.
pub(in crate::callbacks) type Answers = ReadCache<Question, bool, EngineError>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in crate::callbacks) enum Question {
    Secret(AppKey, SignerId),
    Access(InstanceId, Box<str>, SignerId),
}

owner_request!(
    /// Stores opt-outs and their events, without the replies behind them.
    pub struct StoreOptOuts {
        instance: Arc<Instance>,
        requests: Vec<OptOutRequest>,
    }

    #[number(412)]
    #[retry(Always)]
    #[timeout(STORE_TIMEOUT)]
    #[redirect(Err(EngineError::Store(StoreError::NotOpen(_))))]
    async fn execute(self, callbacks: &Callbacks) -> Result<(), EngineError> {
        let (instance, list) = (&self.instance, callbacks.opt_outs.list());
        let epoch = callbacks.node.open_epoch(instance.id.shard()).await?;
        let mut new = Vec::new();
        for request in self.requests {
            let known = list
                .stored_consent(instance.account, &request.recipient)
                .await?;
            if known.merged(OptOutState::of(&request)) != known {
                new.push(request);
            }
        }
        callbacks.append_requests(instance, epoch, new).await
    }
);

impl Callbacks {
    /// Stores the opt-outs among the events of a post for one bystander. Only an opt-out costs a
    /// call to the channel. A START is left out: a consent counts only with the reply that proves it.
    pub(in crate::callbacks) async fn store_for_bystander(
        &self,
        app: &AppKey,
        verified: &Verified,
        route: &Route,
        events: Vec<TransportEvent>,
    ) -> Result<(), EngineError> {
        let (instance, replies) = (self.instance_at(route).await?, self.split(events).replies);
        let (words, _) = self.directory.opt_out_rules(route.account).await?;
        let mut words = self
            .words_for((route.account, route.instance), &replies, words)
            .await?;
        self.add_keywords(&instance, &replies, &mut words).await;
        let mut requests = Vec::from_iter(replies.iter().flat_map(|reply| reply.requests(&words)));
        requests.retain(|request| !matches!(request.wish, Wish::Start(_)));
        // The cached route outlasts the deletion of its account by seconds.
        if requests.is_empty() || (instance.is_deleted && instance.former_routes.is_empty()) {
            return Ok(());
        }
        if route.signer != verified.signer {
            let question = Question::Secret(app.clone(), verified.signer);
            let is_genuine = self.ask(question, &instance, verified).await;
            // A forged post costs the bystander no call. And the channel's silence about the secret
            // is an error only if the bystander has access.
            if is_genuine == Ok(false) {
                return Ok(());
            }
            let question = Question::Access(instance.id, route.number.clone(), verified.signer);
            let has_access = match self.former_right(&instance, route) {
                Some(is_confirmed) => is_confirmed,
                None => self.ask(question, &instance, verified).await?,
            };
            if !(has_access && is_genuine?) {
                return Ok(());
            }
        }
        let (shard, request) = (instance.id.shard(), StoreOptOuts { instance, requests });
        self.node.shard_router.execute(shard, request, self).await?
    }

    async fn ask(
        &self,
        question: Question,
        instance: &Arc<Instance>,
        verified: &Verified,
    ) -> Result<bool, EngineError> {
        let (asked, instance) = (question.clone(), Arc::clone(instance));
        let read = || self.clone().answer(asked, instance, verified.secrets());
        self.answers.get(&question, read).await
    }

    /// A stored confirmation of access is not enough here, because resetting the secret is how a
    /// business locks out a former partner.
    async fn answer(
        self,
        question: Question,
        instance: Arc<Instance>,
        signing: Secrets,
    ) -> Result<bool, EngineError> {
        let channels = self.directory.channels();
        let channel = channels.get(instance.transport);
        let Some(management) = channel.and_then(|channel| channel.management()) else {
            return Ok(false);
        };
        let (answer, is_trusted) = match &question {
            Question::Secret(app, _) => (management.confirm_secret(&app.id, &signing).await, true),
            Question::Access(_, number, _) => {
                // The app may demand a proof of its present secret with every call.
                let own = channels.secrets_of(&instance).unwrap_or_default();
                let (settings, secrets) = (&instance.settings, own.replaced_by(signing));
                let answer = management.confirm_access(settings, &secrets, ChangeSubject::Number);
                (answer.await, instance.confirmed_ids.contains(number))
            }
        };
        match answer {
            Ok(()) => Ok(true),
            // A stranger could keep their own token throttled, so that the post is never confirmed.
            Err(ManagementError::Refused { .. }) if !is_trusted => Ok(false),
            Err(error) if !self.templates.passes(&instance, &error) => Ok(false),
            Err(_) => Err(EngineError::Unavailable(problem::events_not_stored())),
        }
    }
}
