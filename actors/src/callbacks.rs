//! Callbacks: the posts of a channel with statuses and replies, which Meta calls webhooks. Their
//! events go to the owners of the instances.
//!
//! A channel posts the events of all numbers of an app to one URL. An app is what an operator
//! registers at the channel to use its API. The signature of a post is verified over the raw bytes
//! before the body is parsed. An event reaches only instances whose own secret signed the post, so
//! no account can forge events for the numbers of other accounts. Only opt-outs also reach
//! bystanders. A post is confirmed once all owners have stored their events.
//! Until then, the channel repeats it.
//!
//! Nearly every post has one status of a message and nothing else. Such a post takes the short path
//! in [`plain`]. A [large post](large_posts) is stored in [parts].

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::TransportKind;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Mono;
use zajil_tasks::{boxed, join_all};
use zajil_transport::{Callback, TransportEvent, TransportFactory};

use crate::accept::Acceptor;
use crate::batch::RecentBatches;
use crate::channel::earlier::EarlierIds;
use crate::channel_templates::ChannelTemplates;
use crate::directory::Directory;
use crate::inbound::KnownInbound;
use crate::instance::Instances;
use crate::media::MediaLibrary;
use crate::opt_outs::OptOuts;
use crate::rows::KnownPeriods;
use crate::runtime::cache::Cache;
use crate::runtime::context::NodeContext;
use crate::webhooks::Webhooks;
use dispatch::{FOR_PARSING, Post, Verified};
use doubted_secrets::DoubtedSecrets;
use intake::Intakes;
use large_posts::{LARGE_POST, LargePosts};
use opt_outs::bystanders::{ANSWER_LIFETIME, Answers};
use opt_outs::confirmation::Confirmed;
use plain::Changes;
use report::ReportEvents;

mod access;
mod answered;
mod attribution;
mod dispatch;
mod doubted_secrets;
mod erased;
pub(crate) mod forward;
mod group;
mod intake;
mod large_posts;
mod late_failures;
pub mod opt_outs;
mod parts;
mod plain;
mod recipients;
mod relay;
mod repetitions;
mod reply;
pub(crate) mod report;
mod times;
mod unrepeated;
mod warnings;

pub use crate::directory::apps::AppKey;
pub use opt_outs::declarations::AppliedDeclarations;
pub use opt_outs::doubtful::{DoubtfulOptOut, DoubtfulPage};
pub use report::STORE_TIMEOUT;

/// Minimum time between two warnings about the secret of an app, or about the store. Either fault
/// affects every post, and channels repeat refused posts.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Number of instances for which a node remembers when it last stored the arrival of a callback,
/// and of apps for which it remembers its last warning.
const CACHED_ARRIVALS: usize = 100_000;

/// Maximum number of events that wait to be stored after a transport has reported them outside of a
/// callback: ten seconds of a number that sends 1,000 a second.
pub(crate) const MAX_REPORTS: usize = 10_000;

/// The body of a post, and the signature that came with it.
pub trait SignedBody {
    /// Returns an empty text if the post has no signature.
    fn signature(&self) -> &str;
    fn body(&self) -> &[u8];
}

impl SignedBody for (String, Vec<u8>) {
    fn signature(&self) -> &str {
        &self.0
    }

    fn body(&self) -> &[u8] {
        &self.1
    }
}

#[derive(Clone, Debug)]
pub struct Callbacks {
    node: Arc<NodeContext>,
    directory: Directory,
    instances: Instances,
    opt_outs: OptOuts,
    media: MediaLibrary,
    templates: ChannelTemplates,
    acceptor: Acceptor,
    webhooks: Webhooks,
    access: Arc<access::AccessCache>,
    answers: Arc<Answers>,
    arrivals: Arc<Cache<InstanceId, Mono>>,
    /// The key `None` is for the store.
    warned: Arc<Cache<Option<AppKey>, Mono>>,
    confirmed: Arc<Confirmed>,
    intakes: Arc<Intakes>,
    forwards: Arc<forward::Forwards>,
    large_posts: Arc<LargePosts>,
    held: Arc<opt_outs::held::HeldReplies>,
    known_inbound: Arc<KnownInbound>,
    recent_batches: Arc<RecentBatches>,
    periods: Arc<KnownPeriods>,
    earlier_ids: Arc<EarlierIds>,
    searches: Arc<Semaphore>,
    pub(crate) doubted_secrets: Arc<DoubtedSecrets>,
}

impl Callbacks {
    #[expect(
        clippy::too_many_arguments,
        reason = "each is a feature, with a type of its own"
    )]
    pub(crate) fn new(
        node: Arc<NodeContext>,
        directory: Directory,
        instances: Instances,
        opt_outs: OptOuts,
        media: MediaLibrary,
        templates: ChannelTemplates,
        acceptor: Acceptor,
        webhooks: Webhooks,
    ) -> Self {
        Self {
            recent_batches: Arc::new(RecentBatches::new(&node)),
            access: access::new_cache(&node),
            answers: Arc::new(Answers::new(
                access::CACHED_IDS,
                ANSWER_LIFETIME,
                &node.clock,
                &node.tasks,
            )),
            large_posts: Arc::new(LargePosts::new(&node)),
            node,
            directory,
            instances,
            opt_outs,
            media,
            templates,
            acceptor,
            webhooks,
            arrivals: Arc::new(Cache::new(CACHED_ARRIVALS)),
            warned: Arc::new(Cache::new(CACHED_ARRIVALS)),
            confirmed: Arc::default(),
            intakes: Arc::default(),
            forwards: Arc::default(),
            held: Arc::default(),
            known_inbound: Arc::default(),
            periods: Arc::default(),
            earlier_ids: Arc::default(),
            searches: Arc::new(Semaphore::new(opt_outs::declarations::MAX_SEARCHES)),
            doubted_secrets: Arc::new(DoubtedSecrets::new()),
        }
    }

    /// Responds to a request by which a channel verifies the URL of an app. Returns `None` if no
    /// instance has the token in the query.
    ///
    /// # Errors
    /// The channel has no callbacks, or the instances cannot be read.
    #[boxed]
    pub async fn answer_challenge(
        &self,
        kind: TransportKind,
        app: &str,
        query: &[(String, String)],
    ) -> Result<Option<String>, Problem> {
        let (_, callback) = self.channel(kind).ok_or(problem::not_found())?;
        // Instances of one app may have different tokens: try all of them.
        let app = AppKey {
            kind,
            id: app.into(),
        };
        for instance in &*self
            .directory
            .app_instances(&app)
            .await
            .map_err(|error| self.not_stored(&error))?
        {
            if let Ok(secrets) = self.directory.channels().secrets_of(instance)
                && let Some(answer) = callback.answer_challenge(query, &secrets)
            {
                return Ok(Some(answer));
            }
        }
        Ok(None)
    }

    /// Returns the name of the header in which a channel sends the signature of a post.
    pub fn signature_header(&self, kind: TransportKind) -> Option<&'static str> {
        Some(self.channel(kind)?.1.signature_header())
    }

    /// Processes a post of a channel. Its events are durable when this returns.
    ///
    /// # Errors
    /// The post is refused, or some of its events are not stored yet.
    pub async fn process(&self, app: AppKey, post: impl SignedBody) -> Result<(), Problem> {
        let (mut changes, mut added, mut forward) = (Changes::Unread, None, None);
        if let Some(plain) = self.read_plain(&app, &post) {
            if self.node.ownership.owns(plain.instance.1.shard()) {
                changes = self.relay_plain(&plain).await?;
            } else {
                forward = Box::pin(self.prepare_forward(&plain)).await;
            }
            if changes == Changes::Settled {
                let (status, addresses) = (plain.parsed.status, &plain.parsed.addresses);
                added = self.add_plain(plain.instance, status, addresses).await;
            }
        }
        // The other paths are boxed, so that the future of a plain status stays small.
        if let Some(forward) = forward {
            return Box::pin(self.forward(*forward, app, post)).await;
        }
        if let Some(added) = added
            && self.await_plain(added).await?
        {
            self.record_for_proof(&app, &post);
            return Ok(());
        }
        Box::pin(self.process_any(app, post, changes)).await
    }

    /// Shows a verified post to a proof of the channel that may be running.
    fn record_for_proof(&self, app: &AppKey, post: &impl SignedBody) {
        let factory = self.directory.channels().get(app.kind);
        if let Some(prover) = factory.and_then(|factory| factory.prover()) {
            prover.record_callback(post.signature(), post.body());
        }
    }

    fn channel(&self, kind: TransportKind) -> Option<(&dyn TransportFactory, &dyn Callback)> {
        let factory = self.directory.channels().get(kind)?;
        Some((&**factory, factory.callback()?))
    }

    /// The general path, for a post with any events.
    async fn process_any(
        &self,
        app: AppKey,
        signed: impl SignedBody,
        changes: Changes,
    ) -> Result<(), Problem> {
        self.channel(app.kind).ok_or(problem::not_found())?;
        let arrived = self.node.clock.mono();
        let post = Post::new(&app, &signed, arrived);
        let verified = self.verify(&post, FOR_PARSING).await?;
        if post.body.len() >= LARGE_POST {
            return Box::pin(self.store_large_post(app, signed, arrived, verified)).await;
        }
        self.store_post(app, signed, arrived, verified, changes)
            .await
    }

    async fn store_post(
        &self,
        app: AppKey,
        signed: impl SignedBody,
        arrived: Mono,
        verified: Verified,
        changes: Changes,
    ) -> Result<(), Problem> {
        let (_, callback) = self.channel(app.kind).ok_or(problem::not_found())?;
        let post = Post::new(&app, &signed, arrived);
        let notices = callback.read(post.body);
        // Also for a malformed body, because this refuses a secret that was replaced.
        let readable = notices.as_deref().unwrap_or_default();
        // Before any read, because the database may be down.
        let standby = self.stand_by_post(&post, &verified, readable);
        let mut dispatched = self.dispatch(&post, verified.clone(), readable).await?;
        self.record_for_proof(&app, &signed);
        notices.map_err(problem::callback_malformed)?;
        if dispatched.unknown > 0 {
            self.node
                .metrics
                .unrouted
                .increment(dispatched.unknown as u64);
        }
        if changes == Changes::Unread {
            self.add_changes(callback, &post, verified.clone(), &mut dispatched)
                .await?;
        }
        if !dispatched.statements.is_empty() {
            Box::pin(self.add_latest_statements(&mut dispatched))
                .await
                .map_err(|error| self.not_stored(&error))?;
        }
        let has_old_secrets = !dispatched.old_secrets.is_empty();
        if has_old_secrets {
            self.on_refused(&app);
        }
        for (account, instance) in &dispatched.old_secrets {
            self.doubted_secrets.add(*account, *instance, arrived);
        }
        // A large body need not take memory while its events are stored.
        drop(signed);
        dispatched.events.retain(|_, events| !events.is_empty());
        let events = dispatched.events.into_iter();
        let reports = events.map(|((account, id), events)| self.report(account, id, events));
        let mut is_stored = join_all(reports).await.into_iter().all(|stored| stored);
        for (route, events) in dispatched.bystanders {
            let stored = Box::pin(self.store_for_bystander(&app, &verified, &route, events));
            is_stored &= stored.await.is_ok();
        }
        // Return an error until all instances have the new secret, so that the channel repeats the
        // post.
        if is_stored && !has_old_secrets && !dispatched.is_incomplete {
            standby.end();
            Ok(())
        } else {
            Err(problem::events_not_stored())
        }
    }

    /// Makes the STOPs of a post hold although the node is too busy to process it. The channel has
    /// to repeat the post. This waits for nothing, so it ignores an app that the node has not read
    /// yet.
    pub fn hold_stops(&self, app: &AppKey, signed: &impl SignedBody) {
        let Some((_, callback)) = self.channel(app.kind) else {
            return;
        };
        let post = Post::new(app, signed, self.node.clock.mono());
        let known = self.directory.last_known_app(app);
        if let Some(verified) = known.and_then(|known| Verified::of(known, &post)) {
            let notices = callback.read(post.body).unwrap_or_default();
            // No owner gets these events, so nothing ends the standby.
            self.stand_by_post(&post, &verified, &notices);
        }
    }

    /// The channel has to send its post again, whatever has failed in the store.
    fn not_stored(&self, error: &dyn std::fmt::Display) -> Problem {
        let now = self.node.clock.mono();
        if self.warned.is_due(None, now, WARNING_INTERVAL) {
            tracing::warn!(%error, "callbacks are refused, because the store cannot be read");
        }
        problem::events_not_stored()
    }

    /// Counts a post that some or all of the addressed instances cannot verify, and warns about the
    /// app secret.
    fn on_refused(&self, app: &AppKey) {
        self.node.metrics.refused_callbacks.increment(1);
        if self
            .warned
            .is_due(Some(app.clone()), self.node.clock.mono(), WARNING_INTERVAL)
        {
            tracing::warn!(
                channel = %app.kind,
                app = &*app.id,
                "events are refused, because their number lacks the secret that signed them: \
                 unless they are forged, save \
                 the app secret again with `zajil number update --secret`"
            );
        }
    }

    /// Sends events to the owner of an instance. Returns whether they are durable.
    async fn report(
        &self,
        account: AccountId,
        id: InstanceId,
        events: Vec<TransportEvent>,
    ) -> bool {
        let instance = if events.iter().any(needs_settings) {
            self.directory.instance_of(account, id).await
        } else {
            self.directory.recent_instance(account, id).await
        };
        // The number of a deleted instance may have a new one, which the repeated post finds.
        let Ok(Some(instance)) = instance else {
            return false;
        };
        for events in parts::divide(events) {
            let instance = Arc::clone(&instance);
            // The later parts wait for the repeated post, so that the messages keep their order.
            if self
                .ask_owner(ReportEvents { instance, events })
                .await
                .is_err()
            {
                return false;
            }
        }
        true
    }
}

/// Whether the owner may use the token or other settings of the instance to handle an event.
const fn needs_settings(event: &TransportEvent) -> bool {
    use TransportEvent::{Quality, Session, Template, Warned};
    matches!(event, Template { .. } | Quality(_) | Session(_) | Warned(_))
}
