//! Opt-outs for bystanders: accounts that have sent from a number, but do not get its replies. They
//! have deleted or left the number, or lack the secret that signed the post.
//!
//! Any account can sign a post with a secret of its own. So a post counts for an account that lacks
//! its secret only if the channel confirms that this is the secret of the app. Refusing the post
//! until that account has saved the secret would let it disturb the others with a wrong one.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::instance::Instance;
use zajil_model::opt_outs::suppression::{OptOutRequest, OptOutState, Wish};
use zajil_model::people::identity::AddressLink;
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

/// By all that the answer depends on: the number, the encrypted secrets of its instance, and the
/// secret of the post.
pub(in crate::callbacks) type Answers =
    ReadCache<(Question, Box<str>, Box<[u8]>, SignerId), bool, EngineError>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in crate::callbacks) enum Question {
    /// Whether the secret of a post is that of this app.
    Secret(Box<str>),
    /// Whether the token of an instance may read a number now.
    Access,
}

owner_request!(
    /// Stores opt-outs, their events and the addresses of their people, without the replies behind them.
    pub struct StoreOptOuts {
        instance: Arc<Instance>,
        requests: Vec<OptOutRequest>,
        links: Vec<AddressLink>,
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
        callbacks
            .append_requests(instance, epoch, new, &self.links)
            .await?;
        let carried = callbacks
            .opt_outs
            .carried_by(instance.account, &self.links)
            .await?;
        callbacks
            .append_requests(instance, epoch, carried, &[])
            .await
    }
);

impl Callbacks {
    /// Stores the opt-outs and the moves of people in a post for one bystander. Only these cost a
    /// call to the channel. A START counts only with the reply that proves it, so it is left out.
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
        let (mut requests, mut links) = (Vec::new(), Vec::new());
        for reply in &replies {
            let (request, own) = (reply.request(&words), reply.links());
            let request = request.filter(|request| !matches!(request.wish, Wish::Start(_)));
            if request.is_some() || own.iter().any(|link| link.moved_at.is_some()) {
                requests.extend(request);
                links.extend(own);
            }
        }
        // The cached route outlasts the deletion of its account by seconds.
        let is_gone = instance.is_deleted && instance.former_routes.is_empty();
        if is_gone || (requests.is_empty() && links.is_empty()) {
            return Ok(());
        }
        if route.signer != verified.signer {
            let ask = |question| self.ask(question, route, verified.signer, verified.secrets());
            let is_genuine = ask(Question::Secret(app.id.clone())).await;
            // A forged post costs the bystander no call. And the channel's silence about the secret
            // is an error only if the bystander has access.
            if is_genuine == Ok(false) || !ask(Question::Access).await? || !is_genuine? {
                return Ok(());
            }
        }
        let (shard, request) = (
            instance.id.shard(),
            StoreOptOuts {
                instance,
                requests,
                links,
            },
        );
        self.node.shard_router.execute(shard, request, self).await?
    }

    /// Ignores a stored confirmation, which outlasts the access. `signing` replaces the instance's
    /// own secret, because the app may demand a proof of its present secret with every call.
    pub(in crate::callbacks) async fn ask(
        &self,
        question: Question,
        route: &Route,
        signer: SignerId,
        signing: Secrets,
    ) -> Result<bool, EngineError> {
        let (instance, number) = (self.instance_at(route).await?, route.number.clone());
        if question == Question::Access
            && let Some(is_confirmed) = self.former_right(&instance, route)
        {
            return Ok(is_confirmed);
        }
        let sealed = instance.secrets.as_bytes().into();
        let (key, callbacks) = (
            (question.clone(), number.clone(), sealed, signer),
            self.clone(),
        );
        let read = || async move {
            let channels = callbacks.directory.channels();
            let channel = channels.get(instance.transport);
            let Some(management) = channel.and_then(|channel| channel.management()) else {
                return Ok(false);
            };
            let secrets = channels
                .secrets_of(&instance)
                .unwrap_or_default()
                .replaced_by(signing);
            let answer = match &question {
                Question::Secret(app) => management.confirm_secret(app, &secrets),
                Question::Access => {
                    management.confirm_access(&instance.settings, &secrets, ChangeSubject::Number)
                }
            };
            // A stranger could keep their own token throttled, so that no post is confirmed.
            let is_stranger =
                question == Question::Access && !instance.confirmed_ids.contains(&number);
            match answer.await {
                Ok(()) => Ok(true),
                Err(ManagementError::Refused { .. }) if is_stranger => Ok(false),
                Err(error) if !callbacks.templates.passes(&instance, &error) => Ok(false),
                Err(_) => Err(EngineError::Unavailable(problem::events_not_stored())),
            }
        };
        self.answers.get(&key, read).await
    }
}
