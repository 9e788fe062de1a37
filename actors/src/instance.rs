//! Client for the actors of instances (WhatsApp numbers), on this node and on others.

use std::fmt;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use async_trait::async_trait;
use tokio::sync::oneshot;
use tokio::time::timeout;
use zajil_model::first_contacts::share;
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::instance::Instance;
use zajil_model::message::MediaFile;

use crate::batch::{BatchInstances, PartState};
use crate::context::NodeContext;
use crate::engine::{Engine, EngineInner};
use crate::instance::InstanceMsg;
use crate::instance::handle::{InstanceGuard, InstanceHandle};
use crate::instance_registry::InstanceRegistry;
use crate::media::upload_ahead::UploadAhead;
use crate::requests::EngineError;
use crate::shard_router::ShardRouter;
use part_appended::PartAppended;
use part_state::SetPartState;

pub(crate) mod part_appended;
pub(crate) mod part_state;

/// Time limit for an owner to confirm a change. The actor only has to reach the change in its
/// mailbox and store it.
pub(super) const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// Delay before another call to an actor that is still starting.
const CALL_RETRY_DELAY: Duration = Duration::from_millis(10);

#[derive(Clone)]
pub struct InstanceClient {
    context: Arc<NodeContext>,
    registry: InstanceRegistry,
    shard_router: ShardRouter,
    engine: Arc<OnceLock<Weak<EngineInner>>>,
    /// Runtime for background tasks. Threads of the store call this client when a batch has new
    /// rows, and these threads belong to no runtime.
    runtime: tokio::runtime::Handle,
}

impl fmt::Debug for InstanceClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("InstanceClient")
            .field("registry", &self.registry)
            .finish_non_exhaustive()
    }
}

/// Sends a request to the actor of a handle. Waits for an actor that is still starting. Returns
/// `None` on timeout.
pub(super) async fn call_actor<T>(
    handle: &Arc<InstanceHandle>,
    request: impl Fn(oneshot::Sender<T>) -> InstanceMsg,
) -> Option<T> {
    let call = async {
        loop {
            let (reply, answer) = oneshot::channel();
            if handle.send(request(reply))
                && let Ok(answer) = answer.await
            {
                return answer;
            }
            tokio::time::sleep(CALL_RETRY_DELAY).await;
        }
    };
    timeout(CONFIRM_TIMEOUT, call).await.ok()
}

impl InstanceClient {
    /// Must be called within the Tokio runtime.
    pub(super) fn new(
        context: Arc<NodeContext>,
        registry: InstanceRegistry,
        shard_router: ShardRouter,
    ) -> Self {
        Self {
            context,
            registry,
            shard_router,
            engine: Arc::default(),
            runtime: tokio::runtime::Handle::current(),
        }
    }

    /// Sets the engine, which is created after this client.
    pub(super) fn attach_engine(&self, engine: &Arc<EngineInner>) {
        self.engine.get_or_init(|| Arc::downgrade(engine));
    }

    fn engine(&self) -> Result<Engine, EngineError> {
        const STARTING: EngineError = EngineError::Unavailable("the node is starting or stopping");
        let engine = self.engine.get().and_then(Weak::upgrade);
        engine.map(Engine).ok_or(STARTING)
    }

    /// Returns a guard of an instance on this node, and starts its actor if needed. `None` if the
    /// instance was deleted.
    async fn acquire(&self, instance: InstanceId) -> Result<Option<InstanceGuard>, EngineError> {
        let running = self.registry.running(instance);
        if let Some(guard) = running.and_then(|handle| handle.acquire()) {
            return Ok(Some(guard));
        }
        let instance = self.engine()?.instance(instance).await?;
        Ok(instance.map(|instance| self.registry.acquire(&instance)))
    }
}

#[async_trait]
impl BatchInstances for InstanceClient {
    fn part_grew(&self, instance: InstanceId, batch: BatchId) {
        if self.shard_router.ownership().owns(instance.shard()) {
            return self.notify_in_background(instance, batch);
        }
        let instances = self.clone();
        let notify = async move {
            let request = PartAppended { instance, batch };
            let notified = instances
                .shard_router
                .execute(instance.shard(), request, &instances);
            if let Err(error) = notified.await {
                // This does no harm: the next owner reads the new rows when it acquires the shard.
                tracing::debug!(%instance, %batch, %error, "owner not notified");
            }
        };
        self.context.tasks.spawn_on(notify, &self.runtime);
    }

    fn upload_file(&self, instance: InstanceId, file: &MediaFile) {
        let (instances, file) = (self.clone(), file.clone());
        let upload = async move {
            let request = UploadAhead { instance, file };
            let (shard_router, context) = (&instances.shard_router, &*instances.context);
            let started = shard_router.execute(instance.shard(), request, context);
            if let Err(error) = started.await {
                // This does no harm: the first message with the file uploads it.
                tracing::debug!(%instance, %error, "cannot upload the file of a batch ahead");
            }
        };
        self.context.tasks.spawn_on(upload, &self.runtime);
    }

    async fn people_a_day(&self, instance: &Arc<Instance>) -> Option<u32> {
        let status = self.engine().ok()?.session_status(instance).await;
        let people = status.quality.people_a_day;
        let people = people.filter(|people| *people != u32::MAX)?;
        // The channel sets one limit for all numbers of a business.
        let numbers = self.context.directory.numbers_of_business(instance).await;
        Some(share(people, numbers.ok()?))
    }

    async fn part_state(
        &self,
        account: AccountId,
        instance: InstanceId,
        batch: BatchId,
        state: PartState,
    ) -> bool {
        let request = SetPartState {
            account,
            instance,
            batch,
            state,
        };
        let confirmed = self.shard_router.execute(instance.shard(), request, self);
        confirmed.await.unwrap_or(false)
    }
}
