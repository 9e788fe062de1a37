//! State that all handlers share: the engine, settings and limits.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::ops::Deref;
use std::sync::Arc;

use http::{Extensions, HeaderMap};
use tokio::sync::Semaphore;
use zajil_actors::callbacks::STORE_TIMEOUT;
use zajil_actors::engine::Engine;
use zajil_actors::runtime::read_cache::{Lifetime, ReadCache};
use zajil_actors::runtime::time_limit::TimeLimit;
use zajil_contract::overview::{Overview, RecentFigures};
use zajil_model::id::AccountId;
use zajil_model::time::Timestamp;

use crate::config::ApiConfig;
use crate::edge::error::ApiError;
use crate::edge::limits::reads::ListReads;
use crate::edge::limits::{AuthFailureLimiter, BodyBudget, RefusalDelayer, RequestLimit};
use crate::edge::metrics::HttpMetrics;
use crate::edge::metrics::keys::KeyMetrics;

/// Number of accounts whose overview is cached. Each takes about 10 KiB.
const CACHED_OVERVIEWS: usize = 1_000;

/// Maximum size of the callbacks that are stored at the same time, in KiB. A callback with one
/// status has less than one, so this is a second of 16,000 of them, or four of the largest.
pub(crate) const MAX_STORING_KIB: usize = 16 << 10;

/// Maximum number of callbacks that are read at the same time only for their STOPs. Each ends as
/// soon as its body has arrived.
const MAX_REFUSED_CALLBACKS: usize = 1_024;

/// Cheap to clone: all clones share one state.
#[derive(Clone, Debug)]
pub struct ApiState(Arc<ApiStateInner>);

#[derive(Debug)]
pub struct ApiStateInner {
    pub(crate) engine: Engine,
    pub(crate) config: ApiConfig,
    pub(crate) metrics: HttpMetrics,
    pub(crate) keys: KeyMetrics,
    pub(crate) in_flight: Arc<RequestLimit>,
    pub(crate) request_timeout: TimeLimit,
    /// Time limit for storing the events of a callback.
    pub(crate) callback_timeout: TimeLimit,
    pub(crate) bodies: BodyBudget,
    pub(crate) auth_failures: AuthFailureLimiter,
    pub(crate) refusals: RefusalDelayer,
    pub(crate) callbacks: Semaphore,
    pub(crate) refused_callbacks: Arc<RequestLimit>,
    pub(crate) overviews: ReadCache<(AccountId, OverviewOptions), Arc<Overview>, ApiError>,
    pub(crate) recent_figures:
        ReadCache<(AccountId, Option<bool>), Counted<RecentFigures>, ApiError>,
    pub(crate) troubled_accounts: ReadCache<(), Arc<BTreeSet<AccountId>>, ApiError>,
    pub(crate) list_reads: ListReads,
}

impl ApiState {
    /// Registers metrics, so the metrics recorder must be installed first.
    pub fn new(engine: Engine, config: ApiConfig) -> Self {
        Self(Arc::new(ApiStateInner {
            overviews: engine.read_cache(CACHED_OVERVIEWS, Lifetime::SETTINGS),
            recent_figures: engine.read_cache(CACHED_OVERVIEWS, Lifetime::SETTINGS),
            troubled_accounts: engine.read_cache(1, Lifetime::SETTINGS),
            engine,
            metrics: HttpMetrics::new(),
            keys: KeyMetrics::default(),
            in_flight: RequestLimit::new(config.max_in_flight),
            request_timeout: TimeLimit::new(config.request_timeout),
            callback_timeout: TimeLimit::new(STORE_TIMEOUT.min(config.request_timeout)),
            bodies: BodyBudget::new(config.max_body_bytes),
            auth_failures: AuthFailureLimiter::new(),
            refusals: RefusalDelayer::default(),
            callbacks: Semaphore::new(MAX_STORING_KIB),
            refused_callbacks: RequestLimit::new(MAX_REFUSED_CALLBACKS),
            list_reads: ListReads::new(),
            config,
        }))
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.engine.clock().now()
    }

    /// Address of the client: that of the connection, or the one that a trusted proxy reports.
    pub(crate) fn address(&self, extensions: &Extensions, headers: &HeaderMap) -> IpAddr {
        let peer = extensions
            .get::<Peer>()
            .map_or(IpAddr::V4(Ipv4Addr::LOCALHOST), |peer| peer.0);
        let trusted = |address: IpAddr| {
            self.config
                .trusted_proxies
                .iter()
                .any(|range| range.contains(address))
        };
        if !trusted(peer) {
            return peer;
        }
        // Each proxy appends the address that it saw. The last one that is not a trusted proxy is
        // the client. Addresses before it may be forged.
        let mut named = headers
            .get_all("x-forwarded-for")
            .iter()
            .filter_map(|value| value.to_str().ok())
            .flat_map(|value| value.split(','))
            .filter_map(|address| address.trim().parse::<IpAddr>().ok());
        named.rfind(|address| !trusted(*address)).unwrap_or(peer)
    }
}

impl Deref for ApiState {
    type Target = ApiStateInner;

    fn deref(&self) -> &ApiStateInner {
        &self.0
    }
}

/// Address at the other end of the connection. The server adds it to each request.
#[derive(Debug, Clone, Copy)]
pub struct Peer(pub IpAddr);

/// Lets a handler write `call.batches()` instead of `call.api.engine.batches()`.
impl Deref for ApiStateInner {
    type Target = Engine;

    fn deref(&self) -> &Engine {
        &self.engine
    }
}

/// The query of an overview, by which its result is cached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct OverviewOptions {
    pub(crate) real_only: Option<bool>,
    pub(crate) as_campaigns: bool,
}

/// The figures, and the number of instances and batches that were read for them.
pub(crate) type Counted<T> = Arc<(T, usize)>;
