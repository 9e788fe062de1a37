//! Apps: the numbers and secrets behind one callback URL, as each node caches them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rustc_hash::FxHashSet;
use serde::{Deserialize, Serialize};
use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_actors_runtime::rows::read_all;
use zajil_model::id::AccountId;
use zajil_model::instance::{Instance, TransportKind};
use zajil_model::time::{Clock, Mono};
use zajil_storage::StoreError;
use zajil_tasks::{Tasks, boxed};
use zajil_transport::{Secrets, Verifier};

use super::instances::INSTANCES;
use super::routes::{Route, SignerId, signer_id};
use super::{Directory, stored_accounts, stored_instances};

/// For requests that anybody can make: a new secret soon counts, and a flood costs one read.
pub const FOR_STRANGERS: Lifetime = Lifetime::of(Duration::from_secs(1));

/// Interval at which a node of a cluster looks for new apps. That takes a read for each account.
pub const SEARCH_INTERVAL: Duration = Duration::from_secs(300);

/// How long a node keeps an app of which it gets no callbacks, before it reads the app again.
const WITHOUT_CALLBACKS: Lifetime = Lifetime::of(Duration::from_secs(3_600));

/// Enough for 5,000 numbers that each have an app of their own.
const CACHE_CAPACITY: usize = 20_000;

/// Number of apps whose instances are kept for the verification of their URL, which is rare.
const VERIFIED_APPS: usize = 8;

/// Maximum length of an app's id, which anybody can invent. Those of Meta have up to 32 digits.
const MAX_APP_BYTES: usize = 128;

/// Maximum number of signing secrets of one account that are tried for an app. An app has a single
/// secret, so there are several only while some instances still have an old one. A limit for all
/// accounts together would let one of them crowd out the secret of another.
const MAX_SIGNERS: usize = 8;

/// Names an app as its callback URL does.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AppKey {
    pub kind: TransportKind,
    pub id: Box<str>,
}

#[derive(Debug)]
pub struct App {
    pub read_at: Mono,
    /// Sorted by number.
    pub routes: Vec<Route>,
    /// One for each signing secret, so that no post has to decrypt one.
    pub signers: Vec<Signer>,
}

#[derive(Debug)]
pub struct Signer {
    pub id: SignerId,
    pub verifier: Box<dyn Verifier>,
    /// Only the signing secret.
    pub secrets: Secrets,
}

impl App {
    pub fn routes_of(&self, number: &str) -> &[Route] {
        let rest = &self.routes[self.routes.partition_point(|route| *route.number < *number)..];
        &rest[..rest.partition_point(|route| *route.number == *number)]
    }
}

#[derive(Debug)]
pub(super) struct AppCache {
    apps: ReadCache<AppKey, Arc<App>>,
    /// Until when each counts as unknown. Apart, so that invented apps cannot evict real ones.
    unknown: Cache<AppKey, Mono>,
    numbers: ReadCache<(AppKey, Box<str>), Arc<[Route]>>,
    instances: ReadCache<AppKey, Arc<[Instance]>>,
}

impl AppCache {
    pub(super) fn new(clock: &Arc<dyn Clock>, tasks: &Tasks) -> Self {
        Self {
            apps: ReadCache::new(CACHE_CAPACITY, Lifetime::SETTINGS, clock, tasks),
            unknown: Cache::new(CACHE_CAPACITY),
            numbers: ReadCache::new(CACHE_CAPACITY, Lifetime::SETTINGS, clock, tasks),
            instances: ReadCache::new(VERIFIED_APPS, FOR_STRANGERS, clock, tasks),
        }
    }

    /// Known apps stay, or their callbacks would wait for all numbers whenever one is added.
    pub(super) fn on_instance_changed(&self) {
        self.unknown.clear();
        self.instances.clear();
    }
}

impl Directory {
    /// Returns `None` if no instance has this app.
    #[boxed]
    pub async fn app(
        &self,
        key: &AppKey,
        lifetime: Lifetime,
    ) -> Result<Option<Arc<App>>, StoreError> {
        let (cache, clock) = (&self.inner.apps, &self.inner.clock);
        if key.id.len() > MAX_APP_BYTES
            || cache
                .unknown
                .get(key)
                .is_some_and(|until| clock.mono() < until)
        {
            return Ok(None);
        }
        cache
            .apps
            .find_within(key, lifetime, || self.clone().read_app(key.clone()))
            .await
    }

    /// Reads the apps of all instances, so that this node can verify a STOP while the database is
    /// down. A load balancer may have sent all earlier callbacks of an app to other nodes.
    #[boxed]
    pub async fn read_all_apps(&self) -> Result<(), StoreError> {
        let (mut keys, mut result) = (FxHashSet::default(), Ok(()));
        // One damaged account must not keep the apps of the others from being read.
        for account in stored_accounts(self.store()).await? {
            match stored_instances(self.store(), account.id).await {
                Ok(instances) => keys.extend(instances.iter().flat_map(|one| self.apps_of(one))),
                Err(error) => result = Err(error),
            }
        }
        for key in keys {
            result = self.app(&key, WITHOUT_CALLBACKS).await.and(result);
        }
        result
    }

    fn apps_of(&self, instance: &Instance) -> Vec<AppKey> {
        let (kind, current) = (instance.transport, self.channels().route_of(instance));
        let former = instance.former_routes.iter().map(|route| route.app.clone());
        let ids = current.map(|route| route.app).into_iter().chain(former);
        ids.map(|id| AppKey { kind, id }).collect()
    }

    /// Returns the app as this node has last read it, however long ago that was.
    pub fn last_known_app(&self, key: &AppKey) -> Option<Arc<App>> {
        self.inner.apps.apps.peek(key)
    }

    /// Returns the app if this node has read it within the last seconds.
    pub fn fresh_app(&self, key: &AppKey) -> Option<Arc<App>> {
        self.inner.apps.apps.fresh(key)
    }

    /// Returns the routes of one number, without waiting for those of the others.
    #[boxed]
    pub async fn number_routes(
        &self,
        app: &AppKey,
        number: &str,
    ) -> Result<Arc<[Route]>, StoreError> {
        let key = (app.clone(), Box::<str>::from(number));
        let read = || {
            let (directory, (app, number)) = (self.clone(), key.clone());
            async move { directory.read_number_routes(&app, &number).await }
        };
        self.inner.apps.numbers.get(&key, read).await
    }

    #[boxed]
    pub async fn app_instances(&self, key: &AppKey) -> Result<Arc<[Instance]>, StoreError> {
        if self.app(key, Lifetime::FOREVER).await?.is_none() {
            return Ok(Arc::default());
        }
        let read = || self.clone().read_app_instances(key.clone());
        self.inner.apps.instances.get(key, read).await
    }

    async fn read_app(self, key: AppKey) -> Result<Option<Arc<App>>, StoreError> {
        let (read_at, unknown) = (self.inner.clock.mono(), &self.inner.apps.unknown);
        let version = unknown.version();
        let routes = self.read_routes(&key).await?;
        let callback = self
            .channels()
            .get(key.kind)
            .and_then(|factory| factory.callback());
        if routes.is_empty() {
            unknown.insert_read(version, key, read_at + FOR_STRANGERS.usable);
            return Ok(None);
        }
        let (mut signers, mut accounts) = (Vec::new(), Vec::<AccountId>::new());
        let mut known = BTreeSet::from([signer_id("")]);
        // Deleted instances come last, so that their secrets crowd out no others.
        let (deleted, others): (Vec<_>, Vec<_>) =
            routes.iter().partition(|route| route.is_deleted());
        for route in others.into_iter().chain(deleted) {
            if !known.contains(&route.signer)
                && accounts
                    .iter()
                    .filter(|other| **other == route.account)
                    .count()
                    < MAX_SIGNERS
                && let Some(instance) = self.stored_instance_at(route).await?
                && let Ok(secrets) = self.secrets_in(&key.id, &instance)
                && let Some(verifier) = callback.and_then(|callback| callback.verifier(&secrets))
            {
                // Not that of the route, because the secret may have changed since it was read.
                let id = self.signer_in(&key.id, &instance);
                known.insert(id);
                accounts.push(route.account);
                let secrets = self.only_signing(&instance, &secrets);
                signers.push(Signer {
                    id,
                    verifier,
                    secrets,
                });
            }
        }
        Ok(Some(Arc::new(App {
            read_at,
            routes,
            signers,
        })))
    }

    async fn stored_instance_at(&self, route: &Route) -> Result<Option<Arc<Instance>>, StoreError> {
        if route.is_deleted() {
            return self.deleted_instance(route.account, route.instance).await;
        }
        let row = INSTANCES.row(route.account, route.instance);
        Ok(row.get(self.store()).await?.map(Arc::new))
    }

    async fn read_app_instances(self, key: AppKey) -> Result<Arc<[Instance]>, StoreError> {
        let routes = self.read_routes(&key).await?;
        let (accounts, ids): (BTreeSet<_>, BTreeSet<_>) = routes
            .iter()
            .map(|route| (route.account, route.instance))
            .unzip();
        let reads = accounts
            .into_iter()
            .map(|account| stored_instances(self.store(), account));
        let instances = read_all(reads).await?.into_iter().flatten();
        Ok(instances
            .filter(|instance| ids.contains(&instance.id))
            .collect())
    }
}
