//! Directory of accounts and their users, API keys, instances and templates.
//!
//! The data is stored as rows. Caches of limited size hold the rows that every request needs.

use std::sync::Arc;

use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::ids::IdGenerator;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_actors_runtime::rows::{TypedRow, UpdateError};
use zajil_model::channel_templates::ChannelTemplate;
use zajil_model::id::{AccountId, InstanceId, Shard, TemplateId};
use zajil_model::opt_outs::stop_words::button::DeclaredButton;
use zajil_model::opt_outs::stop_words::keyword::OfferedKeywords;
use zajil_model::problem::{self, Problem};
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::Tasks;
use zajil_transport::templates::TemplateFacts;

use crate::channel::Channels;
use access::keys::KeyCache;
use access::logins::LoginLimiter;
use apps::AppCache;
use instances::InstanceCache;

pub mod access;
pub mod accounts;
pub mod apps;
pub mod bootstrap;
pub mod callback_times;
pub mod campaign_settings;
pub mod channel_templates;
pub mod channel_warnings;
pub mod deleted_instances;
mod earlier;
mod instance_count;
pub mod instances;
pub mod records;
pub mod requests;
pub mod routes;
mod secret;
pub mod stop_buttons;
mod suspension;
pub mod templates;

pub use accounts::sends_while_undecided;

pub use access::users::{UserChange, check_user};
pub use accounts::stored_accounts;
pub use campaign_settings::CampaignSettings;
pub(crate) use instances::instance_shards;
pub use instances::{InstanceFeeds, check_instance_name, stored_instances};
pub use records::{
    Account, AccountDefaults, ApiKey, Page, PageRequest, Permission, Role, StoredTemplate, User,
};
pub use requests::{Bootstrap, KeySecret, Login, NewInstance, NewKey, SessionUser};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DirectoryError {
    /// The value is invalid, too long or already in use.
    #[error(transparent)]
    Field(#[from] Problem),
    /// The account has no such entity. Contains the kind of entity.
    #[error("no such {0}")]
    NotFound(&'static str),
    /// Other requests kept changing the same row, or too many requests are running.
    #[error("too many changes at once")]
    Busy,
    #[error(transparent)]
    Store(#[from] StoreError),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuthError {
    /// The key is missing, mistyped, unknown, revoked or expired.
    #[error("the key is not valid")]
    Invalid,
    /// The key is valid, but not from this address.
    #[error("the key may not be used from this address")]
    AddressNotAllowed(Arc<ApiKey>),
    #[error("the account is suspended")]
    Suspended,
    #[error(transparent)]
    Store(#[from] StoreError),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LoginError {
    /// Unknown user or wrong password. The response does not tell which.
    #[error("wrong email or password")]
    Wrong,
    /// Too many failures, or too many logins at once. Contains the seconds until the next attempt
    /// is accepted.
    #[error("too many logins; try again in {0} s")]
    Wait(u64),
    /// A wrong password from a limited client. Its response is that of `Wait`, as for unknown users.
    #[error("wrong password; try again in {0} s")]
    WrongWhileLimited(u64),
    #[error("the account is suspended")]
    Suspended,
    #[error(transparent)]
    Store(#[from] StoreError),
}

#[derive(Clone, derive_more::Debug)]
#[debug("Directory({:?})", inner.store)]
pub struct Directory {
    inner: Arc<DirectoryInner>,
}

struct DirectoryInner {
    store: Arc<dyn RowStore>,
    clock: Arc<dyn Clock>,
    ids: IdGenerator,
    tracker: Tasks,
    channels: Channels,
    /// `None` on a single node, whose log has the feed of all shards.
    feeds: Option<Arc<dyn InstanceFeeds>>,
    logins: LoginLimiter,
    keys: KeyCache,
    instances: InstanceCache,
    apps: AppCache,
    templates: ReadCache<(AccountId, TemplateId), Arc<StoredTemplate>>,
    defaults: ReadCache<AccountId, AccountDefaults>,
    opt_out_rules: ReadCache<AccountId, accounts::OptOutRules>,
    keywords: ReadCache<InstanceId, Arc<OfferedKeywords>>,
    probable_buttons: ReadCache<InstanceId, Arc<[DeclaredButton]>>,
    template_facts: ReadCache<channel_templates::FactsKey, Option<TemplateFacts>>,
    sendable_templates: ReadCache<channel_templates::SendableKey, Arc<[ChannelTemplate]>>,
}

impl Directory {
    pub fn new(
        store: Arc<dyn RowStore>,
        clock: Arc<dyn Clock>,
        ids: IdGenerator,
        tracker: Tasks,
        channels: Channels,
        feeds: Option<Arc<dyn InstanceFeeds>>,
    ) -> Self {
        // On a single node, nobody else changes instances.
        let lifetime = feeds
            .as_ref()
            .map_or(Lifetime::FOREVER, |_| Lifetime::SETTINGS);
        let inner = DirectoryInner {
            logins: LoginLimiter::new(),
            keys: KeyCache::new(&clock, &tracker),
            instances: InstanceCache::new(lifetime, &clock, &tracker),
            apps: AppCache::new(&clock, &tracker),
            templates: ReadCache::new(
                templates::CACHE_CAPACITY,
                Lifetime::FOREVER,
                &clock,
                &tracker,
            ),
            opt_out_rules: ReadCache::new(
                accounts::DEFAULTS_CACHE_CAPACITY,
                Lifetime::of(accounts::RULES_TTL),
                &clock,
                &tracker,
            ),
            probable_buttons: ReadCache::new(
                channel_templates::KEYWORD_CACHE_CAPACITY,
                channel_templates::KEYWORD_LIFETIME,
                &clock,
                &tracker,
            ),
            keywords: ReadCache::new(
                channel_templates::KEYWORD_CACHE_CAPACITY,
                channel_templates::KEYWORD_LIFETIME,
                &clock,
                &tracker,
            ),
            template_facts: ReadCache::new(
                channel_templates::FACTS_CACHE_CAPACITY,
                channel_templates::FACTS_LIFETIME,
                &clock,
                &tracker,
            ),
            sendable_templates: ReadCache::new(
                channel_templates::SENDABLE_CACHE_CAPACITY,
                Lifetime::SETTINGS,
                &clock,
                &tracker,
            ),
            defaults: ReadCache::new(
                accounts::DEFAULTS_CACHE_CAPACITY,
                Lifetime::SETTINGS,
                &clock,
                &tracker,
            ),
            store,
            clock,
            ids,
            tracker,
            channels,
            feeds,
        };
        Self {
            inner: Arc::new(inner),
        }
    }

    pub fn channels(&self) -> &Channels {
        &self.inner.channels
    }

    /// Clears cached instances of a shard, because its former owner may have changed them.
    pub fn forget_shard(&self, shard: Shard) {
        self.inner
            .instances
            .by_id
            .forget_where(|(_, id)| id.shard() == shard);
    }

    /// Clears everything that other nodes may have changed without notifying this one.
    pub fn forget_all(&self) {
        self.inner.instances.by_id.clear();
        self.inner.instances.accounts.clear();
        self.inner.defaults.clear();
        self.inner.template_facts.clear();
        self.inner.sendable_templates.clear();
        self.inner.keys.forget_all();
        self.inner.opt_out_rules.clear();
        self.inner.apps.on_instance_changed();
    }

    fn store(&self) -> &dyn RowStore {
        &*self.inner.store
    }

    /// Returns the read of a row for a cache.
    fn read_row<V, T>(
        &self,
        row: TypedRow<V>,
        keep: fn(Option<V>) -> T,
    ) -> impl Future<Output = Result<T, StoreError>> + use<V, T> {
        let store = Arc::clone(&self.inner.store);
        async move { row.get(&*store).await.map(keep) }
    }

    fn now(&self) -> Timestamp {
        self.inner.clock.now()
    }
}

/// Converts an error of the directory. `unavailable` is the reason for errors that the store did not
/// cause.
pub fn to_engine_error(error: DirectoryError, unavailable: Problem) -> EngineError {
    match error {
        DirectoryError::Store(error) => EngineError::Store(error),
        _ => EngineError::Unavailable(unavailable),
    }
}

impl From<DirectoryError> for Problem {
    fn from(error: DirectoryError) -> Self {
        match error {
            DirectoryError::Field(problem) => problem,
            DirectoryError::NotFound(_) => problem::not_found(),
            DirectoryError::Busy => problem::too_many_changes(),
            DirectoryError::Store(error) => error.into(),
        }
    }
}

impl From<UpdateError<Self>> for DirectoryError {
    fn from(error: UpdateError<Self>) -> Self {
        match error {
            UpdateError::Missing(what) => Self::NotFound(what),
            UpdateError::Refused(error) => error,
            UpdateError::Conflict(_) | UpdateError::Busy => Self::Busy,
            UpdateError::Store(error) => Self::Store(error),
        }
    }
}

/// Error for a unique value that exists already.
fn already_taken(field: &str) -> DirectoryError {
    problem::taken(field.replace('_', " ")).at(field).into()
}

/// Checks the length of a text in characters.
pub(crate) fn check_length(
    field: &str,
    text: &str,
    min: usize,
    max: usize,
) -> Result<(), DirectoryError> {
    let length = text.chars().take(max + 1).count();
    let rule = match length {
        0 if min > 0 => problem::required(),
        _ if length < min => problem::too_short(min),
        _ if length > max => problem::too_long(max),
        _ => return Ok(()),
    };
    Err(rule.in_field(field).into())
}
