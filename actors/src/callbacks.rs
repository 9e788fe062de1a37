//! Callbacks: the posts of a channel with statuses and replies, which Meta calls webhooks. Their
//! events go to the owners of the instances.
//!
//! A channel posts the events of all numbers of an app to one URL. An app is what an operator
//! registers at the channel to use its API. The signature of a post is verified over the raw bytes
//! before the body is parsed. An event reaches only instances whose own secret signed the post, so
//! no account can forge events for the numbers of other accounts. A post is confirmed once all
//! owners have stored their events. Until then, the channel repeats it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::{Instance, TransportKind};
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::StoreError;
use zajil_transport::{Callback, Notice, TransportEvent, Verifier};

use crate::accept::Acceptor;
use crate::channel::earlier::EarlierIds;
use crate::channel_templates::ChannelTemplates;
use crate::directory::Directory;
use crate::directory::routes::{Route, SignerId, signer_id};
use crate::instance::Instances;
use crate::media::MediaLibrary;
use crate::opt_outs::OptOuts;
use crate::rows::KnownPeriods;
use crate::runtime::cache::Cache;
use crate::runtime::context::NodeContext;
use confirmation::Confirmed;
use intake::Intakes;
use report::ReportEvents;

mod answered;
mod attribution;
pub(crate) mod confirmation;
mod group;
mod intake;
mod late_failures;
mod recipients;
mod reply;
pub(crate) mod report;
mod stops;
mod times;
mod unrepeated;
mod warnings;

pub use report::STORE_TIMEOUT;

/// Maximum age of the cached instances of an app. An event for an unknown number triggers another
/// read, so a new instance gets its events from the start.
const ROUTES_TTL: Duration = Duration::from_secs(5);

const CACHED_APPS: usize = 1_000;

/// Minimum time between two warnings about the secret of an app. Channels repeat refused posts.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Maximum number of signing secrets of one account that are tried for an app. An app has a single
/// secret, so there are several only while some instances still have an old one. A limit for all
/// accounts together would let one of them crowd out the secret of another.
const MAX_SIGNERS: usize = 8;

/// Number of instances for which a node remembers when it last stored the arrival of a callback.
const CACHED_ARRIVALS: usize = 100_000;

/// Maximum number of events that wait to be stored after a transport has reported them outside of a
/// callback: ten seconds of a number that sends 1,000 a second.
pub(crate) const MAX_REPORTS: usize = 10_000;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallbackError {
    /// The node has no such channel, or the channel has no callbacks.
    #[error("there is no such webhook")]
    NotFound,
    #[error("the signature does not match the secret of any instance")]
    WrongSignature,
    /// The signature is valid, but the body cannot be parsed.
    #[error("the body cannot be read: {0}")]
    Malformed(String),
    /// The channel has to send the post again.
    #[error("some events are not stored yet")]
    NotStored,
}

impl From<StoreError> for CallbackError {
    fn from(error: StoreError) -> Self {
        tracing::warn!(%error, "cannot read the instances of a webhook");
        Self::NotStored
    }
}

/// Instances that get events through the callback of an app, as last read from the store.
#[derive(Debug)]
struct App {
    read_at: Mono,
    routes: Vec<Route>,
    /// One for each signing secret, so that no post has to decrypt one.
    verifiers: Vec<(SignerId, Box<dyn Verifier>)>,
}

impl App {
    /// Assigns the events to the addressed instances, if their secret is the one that signed the
    /// post.
    fn dispatch(&self, signer: SignerId, notices: &[Notice]) -> Dispatched {
        let mut dispatched = Dispatched::default();
        for notice in notices {
            let is_addressed = |route: &&Route| match &notice.number {
                Some(number) => *number == route.number,
                None => *notice.account == *route.business,
            };
            let addressed = || self.routes.iter().filter(is_addressed);
            let mut routes = addressed()
                .filter(|route| route.signer == signer)
                .peekable();
            let is_known = routes.peek().is_some();
            if !is_known && addressed().any(|route| self.has_old_secret(route, signer)) {
                dispatched.has_old_secrets = true;
            } else if !is_known {
                dispatched.unknown += notice.events.len();
                dispatched.unknown_numbers.extend(notice.number.clone());
            }
            for route in routes {
                let key = (route.account, route.instance);
                if let Some(at) = notice.stated_at {
                    dispatched.statements.push((key, at, notice.events.clone()));
                    continue;
                }
                let events = dispatched.events.entry(key).or_default();
                events.extend(notice.events.iter().cloned());
            }
        }
        dispatched
    }

    /// Whether an instance still has an old secret, while another instance of the account has the
    /// one that signed the post.
    fn has_old_secret(&self, route: &Route, signer: SignerId) -> bool {
        let is_newer = |other: &Route| other.account == route.account && other.signer == signer;
        route.signer != signer_id("") && self.routes.iter().any(is_newer)
    }
}

/// The events of a post, by instance.
#[derive(Debug, Default)]
struct Dispatched {
    events: FxHashMap<(AccountId, InstanceId), Vec<TransportEvent>>,
    /// Holds, their ends and limits, which count only if no later one is known.
    statements: Vec<((AccountId, InstanceId), Timestamp, Vec<TransportEvent>)>,
    /// Number of events for phone numbers that no instance has.
    unknown: usize,
    unknown_numbers: BTreeSet<Box<str>>,
    /// Whether there are events for instances that still have an old secret.
    has_old_secrets: bool,
}

#[derive(Debug)]
struct Apps(Cache<(TransportKind, Box<str>), Arc<App>>, SecretWarnings);

impl Default for Apps {
    fn default() -> Self {
        Self(Cache::new(CACHED_APPS), SecretWarnings::default())
    }
}

/// Times of the last warnings about the secrets of apps.
#[derive(Debug, Default)]
struct SecretWarnings(Mutex<FxHashMap<(TransportKind, Box<str>), Mono>>);

impl SecretWarnings {
    /// Whether to warn about an app now. Returns `false` if the last minute had a warning about
    /// this app, or warnings about too many others.
    fn is_due(&self, kind: TransportKind, app: &str, now: Mono) -> bool {
        let (mut warned, key) = (self.0.lock(), (kind, Box::<str>::from(app)));
        warned.retain(|_, at| now.since(*at) < WARNING_INTERVAL);
        let is_due = warned.len() < CACHED_APPS && !warned.contains_key(&key);
        if is_due {
            warned.insert(key, now);
        }
        is_due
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
    arrivals: Arc<Cache<InstanceId, Mono>>,
    apps: Arc<Apps>,
    confirmed: Arc<Confirmed>,
    intakes: Arc<Intakes>,
    periods: Arc<KnownPeriods>,
    earlier_ids: Arc<EarlierIds>,
}

impl Callbacks {
    pub(crate) fn new(
        node: Arc<NodeContext>,
        directory: Directory,
        instances: Instances,
        opt_outs: OptOuts,
        media: MediaLibrary,
        templates: ChannelTemplates,
        acceptor: Acceptor,
    ) -> Self {
        Self {
            node,
            directory,
            instances,
            opt_outs,
            media,
            templates,
            acceptor,
            arrivals: Arc::new(Cache::new(CACHED_ARRIVALS)),
            apps: Arc::default(),
            confirmed: Arc::default(),
            intakes: Arc::default(),
            periods: Arc::default(),
            earlier_ids: Arc::default(),
        }
    }

    /// Responds to a request by which a channel verifies the URL of an app. Returns `None` if no
    /// instance has the token in the query.
    ///
    /// # Errors
    /// The channel has no callbacks, or the instances cannot be read.
    pub async fn answer_challenge(
        &self,
        kind: TransportKind,
        app: &str,
        query: &[(String, String)],
    ) -> Result<Option<String>, CallbackError> {
        let factory = self.directory.channels().get(kind).cloned();
        let callback = factory.as_ref().and_then(|factory| factory.callback());
        let callback = callback.ok_or(CallbackError::NotFound)?;
        // Instances of one app may have different tokens: try all of them.
        for route in &self.directory.routes(kind, app).await? {
            if let Some(instance) = self.instance(route.account, route.instance).await?
                && let Ok(secrets) = self.directory.channels().secrets_of(&instance)
                && let Some(answer) = callback.answer_challenge(query, &secrets)
            {
                return Ok(Some(answer));
            }
        }
        Ok(None)
    }

    /// Processes a post of a channel. Its events are durable when this returns.
    ///
    /// # Errors
    /// The post is refused, or some of its events are not stored yet.
    pub async fn process(
        &self,
        kind: TransportKind,
        app: &str,
        signature: impl Fn(&'static str) -> Option<String>,
        body: &[u8],
    ) -> Result<(), CallbackError> {
        let factory = self.directory.channels().get(kind).cloned();
        let callback = factory.as_ref().and_then(|factory| factory.callback());
        let callback = callback.ok_or(CallbackError::NotFound)?;
        let signature = signature(callback.signature_header()).unwrap_or_default();
        let (app_routes, signer) = self
            .find_signer(kind, app, callback, &signature, body)
            .await?;
        if let Some(prover) = factory.as_ref().and_then(|factory| factory.prover()) {
            prover.record_callback(&signature, body);
        }
        let notices = callback.read(body).map_err(CallbackError::Malformed)?;
        let mut dispatched = app_routes.dispatch(signer, &notices);
        for number in &dispatched.unknown_numbers {
            if Box::pin(self.directory.has_route(kind, app, number, signer)).await? {
                let app_routes = self.app(kind, app, callback, Duration::ZERO).await?;
                dispatched = app_routes.dispatch(signer, &notices);
                break;
            }
        }
        if dispatched.unknown > 0 {
            self.node
                .metrics
                .unrouted
                .increment(dispatched.unknown as u64);
        }
        if !dispatched.statements.is_empty() {
            Box::pin(self.add_latest_statements(&mut dispatched)).await?;
        }
        let has_old_secrets = dispatched.has_old_secrets;
        if has_old_secrets {
            self.on_refused(kind, app);
        }
        let events = dispatched.events.into_iter();
        let reports = events.map(|((account, id), events)| self.report(account, id, events));
        let is_stored = join_all(reports).await.into_iter().all(|stored| stored);
        // Return an error until all instances have the new secret, so that the channel repeats the
        // post.
        if is_stored && !has_old_secrets {
            Ok(())
        } else {
            Err(CallbackError::NotStored)
        }
    }

    /// Returns the instances of the app, and which of their secrets signed the body.
    async fn find_signer(
        &self,
        kind: TransportKind,
        app: &str,
        callback: &dyn Callback,
        signature: &str,
        body: &[u8],
    ) -> Result<(Arc<App>, SignerId), CallbackError> {
        let mut is_known = false;
        // If no secret matches, one may have been replaced just now: read the instances again.
        for max_age in [ROUTES_TTL, ROUTES_TTL / 5] {
            let app_routes = self.app(kind, app, callback, max_age).await?;
            is_known |= !app_routes.routes.is_empty();
            let mut verifiers = app_routes.verifiers.iter();
            if let Some(&(signer, _)) = verifiers.find(|(_, key)| key.is_signed(signature, body)) {
                return Ok((app_routes, signer));
            }
        }
        // Ignore posts for unknown apps, because anybody can invent their names.
        if is_known {
            self.on_refused(kind, app);
        }
        Err(CallbackError::WrongSignature)
    }

    /// Counts a post that some or all of the addressed instances cannot verify, and warns about the
    /// app secret.
    fn on_refused(&self, kind: TransportKind, app: &str) {
        self.node.metrics.refused_callbacks.increment(1);
        if self.apps.1.is_due(kind, app, self.node.clock.mono()) {
            tracing::warn!(
                channel = %kind,
                app,
                "events are refused, because their instance lacks the secret that signed them: save \
                 the app secret again with `zajil instance secrets`"
            );
        }
    }

    async fn app(
        &self,
        kind: TransportKind,
        app: &str,
        callback: &dyn Callback,
        max_age: Duration,
    ) -> Result<Arc<App>, CallbackError> {
        let (now, key) = (self.node.clock.mono(), (kind, Box::from(app)));
        let apps = &self.apps.0;
        if let Some(cached) = apps.get(&key)
            && now.since(cached.read_at) < max_age
        {
            return Ok(cached);
        }
        // Boxed, like the other rare steps: every post has to carry the size of its future.
        let read = Arc::new(Box::pin(self.read_app(kind, app, callback, now)).await?);
        if !read.routes.is_empty() {
            // Do not cache apps without instances, because anybody can invent their names.
            apps.insert_written(key, Arc::clone(&read));
        }
        Ok(read)
    }

    async fn read_app(
        &self,
        kind: TransportKind,
        app: &str,
        callback: &dyn Callback,
        read_at: Mono,
    ) -> Result<App, CallbackError> {
        let routes = self.directory.routes(kind, app).await?;
        let mut verifiers: Vec<(SignerId, _)> = Vec::new();
        let mut signers = FxHashMap::<AccountId, usize>::default();
        for route in &routes {
            let is_new = verifiers.iter().all(|(other, _)| *other != route.signer);
            let of_account = signers.entry(route.account).or_default();
            if is_new
                && *of_account < MAX_SIGNERS
                && let Some(instance) = self.instance(route.account, route.instance).await?
                && let Ok(secrets) = self.directory.channels().secrets_of(&instance)
                && let Some(verifier) = callback.verifier(&secrets)
            {
                *of_account += 1;
                verifiers.push((route.signer, verifier));
            }
        }
        Ok(App {
            read_at,
            routes,
            verifiers,
        })
    }

    async fn instance(
        &self,
        account: AccountId,
        id: InstanceId,
    ) -> Result<Option<Arc<Instance>>, CallbackError> {
        let instance = self.directory.instance_of(account, id);
        instance.await.map_err(|_| CallbackError::NotStored)
    }

    /// Sends events to the owner of an instance. Returns whether they are durable.
    async fn report(
        &self,
        account: AccountId,
        id: InstanceId,
        events: Vec<TransportEvent>,
    ) -> bool {
        let Ok(instance) = self.instance(account, id).await else {
            return false;
        };
        let Some(instance) = instance else {
            // The instance was deleted meanwhile.
            return true;
        };
        self.note_arrival(id);
        let request = ReportEvents { instance, events };
        self.send_to_owner(request).await.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use zajil_transport::SessionEvent;

    use super::*;

    fn route(id: u64, account: u64, secret: &str) -> Route {
        Route {
            instance: InstanceId::new(id).unwrap(),
            account: AccountId::new(account).unwrap(),
            business: "700".into(),
            number: id.to_string().into(),
            signer: signer_id(secret),
        }
    }

    #[test]
    fn events_wait_until_all_instances_of_an_account_have_the_new_secret() {
        let routes = vec![
            route(1, 1, "new"),
            route(2, 1, "old"),
            route(3, 1, ""),
            route(4, 2, "old"),
        ];
        let app = App {
            read_at: Mono::from_nanos(0),
            routes,
            verifiers: Vec::new(),
        };
        let dispatch = |number: &str| {
            let notice = Notice {
                account: "700".into(),
                number: Some(number.into()),
                events: vec![TransportEvent::Session(SessionEvent::Replaced)],
                stated_at: None,
            };
            let dispatched = app.dispatch(signer_id("new"), &[notice]);
            (dispatched.events.len(), dispatched.has_old_secrets)
        };

        assert_eq!(dispatch("1"), (1, false));
        assert_eq!(dispatch("2"), (0, true));
        // Instance 3 has no secret, so its events are dropped. The events of instance 4 are
        // dropped, too: no instance of its account has the new secret, so its old secret must not
        // make the channel repeat the post.
        assert_eq!([dispatch("3"), dispatch("4")], [(0, false); 2]);
    }

    #[test]
    fn each_app_gets_one_warning_a_minute() {
        let warnings = SecretWarnings::default();
        let is_due = |app: &str, second: u64| {
            let now = Mono::from_nanos(second * 1_000_000_000);
            warnings.is_due(TransportKind::SIMULATOR, app, now)
        };

        let first = [0, 1, 59, 60, 61].map(|second| is_due("1", second));
        assert_eq!(first, [true, false, false, true, false]);
        assert!(is_due("2", 61));

        let others = (0..2 * CACHED_APPS).filter(|app| is_due(&format!("other {app}"), 62));
        assert_eq!(others.count(), CACHED_APPS - 2);
    }
}
