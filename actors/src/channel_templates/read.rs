//! Reads templates from the channel on the owner of their instance, and applies what has changed.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use zajil_model::channel_templates::{
    ChannelTemplate, ReadCause, TemplateChanges, TemplateReads, carry_history,
};
use zajil_model::instance::Instance;
use zajil_model::time::{Mono, Timestamp};
use zajil_transport::ManagementError;

use super::ChannelTemplates;
use crate::channel_management::ChannelError;
use crate::runtime::EngineError;
use crate::runtime::shard_router::owner_request;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReadError {
    Channel(ManagementError),
    Engine(EngineError),
}

/// Locked while the templates of an instance are read, so that other requests wait for the result.
/// A message whose template is already stored does not take this lock.
pub(super) type ReadLock = Arc<Mutex<LastRead>>;

/// The last read of an instance's templates from its channel.
#[derive(Debug, Default)]
pub(super) struct LastRead {
    reads: TemplateReads,
    /// Until the next read, messages that name an unknown template get this error, too.
    error: Option<ReadError>,
    /// The instance with the secrets and settings that the read used. When they change, the read is
    /// forgotten, because the new ones may not cause its error.
    instance: Option<Arc<Instance>>,
    /// Cause and start of the read, if it has succeeded.
    success: Option<(ReadCause, Mono)>,
}

impl LastRead {
    fn has_other_credentials(&self, now: &Instance) -> bool {
        let differs =
            |then: &Instance| (&then.secrets, &then.settings) != (&now.secrets, &now.settings);
        self.instance.as_deref().is_some_and(differs)
    }

    /// Whether the read also serves a request that has waited for the lock since `asked_at`.
    fn serves(&self, cause: &ReadCause, asked_at: Mono) -> bool {
        matches!(&self.success, Some((served, begun)) if served == cause && *begun > asked_at)
    }
}

owner_request!(
    /// Asks the owner of an instance to read its templates from the channel, if that is due.
    pub struct ReadTemplates {
        pub instance: Arc<Instance>,
        pub cause: ReadCause,
    }

    #[number(170)]
    #[retry(Always)]
    // Meta's maximum of 6,000 templates takes 30 requests.
    #[timeout(Duration::from_secs(60))]
    async fn execute(self, templates: &ChannelTemplates) -> Result<(), ReadError> {
        let (Self { instance, cause }, clock) = (self, &templates.node.clock);
        let (lock, asked_at) = (templates.lock_of(&instance), clock.mono());
        let mut last = lock.lock().await;
        if last.has_other_credentials(&instance) {
            *last = LastRead::default();
        }
        let before = last.reads;
        if !before.is_due(&cause, clock.mono()) || last.serves(&cause, asked_at) {
            let error = last.error.clone().filter(|_| cause == ReadCause::Missing);
            return error.map_or(Ok(()), Err);
        }
        let name = match &cause {
            ReadCause::Announced(name) => Some(&**name),
            ReadCause::Asked | ReadCause::Missing | ReadCause::Age | ReadCause::SetUp => None,
        };
        // If the caller stops waiting, the read ends here.
        last.reads = before.interrupted();
        let (begun, begun_at) = (clock.mono(), clock.now());
        let read = templates.read_and_apply(&instance, name).await;
        last.reads = before.after(&cause, read.is_err(), clock.mono());
        last.error = read.clone().err();
        last.success = read.is_ok().then_some((cause, begun));
        if read.is_ok() {
            templates.read_at.insert_written(instance.id, begun_at);
        }
        last.instance = Some(instance);
        read
    }
);

impl ChannelTemplates {
    pub(super) async fn read(
        &self,
        instance: &Arc<Instance>,
        cause: ReadCause,
    ) -> Result<(), ChannelError> {
        if let Some(samples) = self.management.sample_templates(instance) {
            return Ok(self.add_samples(instance, samples, &cause).await?);
        }
        self.management.ensure_supported(instance)?;
        let request = ReadTemplates {
            instance: Arc::clone(instance),
            cause,
        };
        let router = &self.node.shard_router;
        let read = router.execute(instance.id.shard(), request, self).await;
        let read = read.map_err(EngineError::from)?;
        read.map_err(|error| match error {
            ReadError::Channel(error) => error.into(),
            ReadError::Engine(error) => error.into(),
        })
    }

    /// Reads all templates of an instance that is new, or has new ids or secrets.
    pub(crate) async fn read_for_setup(
        &self,
        instance: &Arc<Instance>,
    ) -> Result<(), ChannelError> {
        self.read(instance, ReadCause::SetUp).await
    }

    /// Whether this owner has read the templates after `at`. If so, the stored templates are newer
    /// than a refusal of that time, and count instead of it.
    pub(crate) fn has_read_since(&self, instance: &Instance, at: Timestamp) -> bool {
        self.read_at
            .get(&instance.id)
            .is_some_and(|read_at| read_at > at)
    }

    fn lock_of(&self, instance: &Instance) -> ReadLock {
        self.read_locks
            .get_or_insert(instance.id, ReadLock::default)
    }

    async fn read_and_apply(
        &self,
        instance: &Arc<Instance>,
        name: Option<&str>,
    ) -> Result<(), ReadError> {
        let current = self.read_shared(instance, name).await?;
        let applied = self.apply(instance, name, &current).await;
        applied.map_err(ReadError::Engine)
    }

    /// Stores the templates after their news. So after a failure, the next read finds the same changes.
    async fn apply(
        &self,
        instance: &Arc<Instance>,
        name: Option<&str>,
        current: &[ChannelTemplate],
    ) -> Result<(), EngineError> {
        let directory = &self.directory;
        let stored = directory.channel_templates(instance.id, name).await?;
        let mut current = self.completed(instance, current).await?;
        carry_history(&stored, &mut current, Some(self.node.clock.now()));
        let current = current.as_slice();
        let changes = TemplateChanges::between(&stored, current);
        let before = directory.moved_to_marketing(instance).await?;
        let mut moved = before.clone();
        moved.update(&changes);
        if moved != before {
            directory
                .set_moved_to_marketing(instance.id, &moved)
                .await?;
        }
        let news = changes.news(name.is_none().then_some(stored.len()));
        let written = async {
            Box::pin(self.report_news(instance, news)).await?;
            Ok(directory
                .change_channel_templates(instance.id, &changes)
                .await?)
        };
        let written: Result<(), EngineError> = written.await;
        // A hold ends only when an edit is stored, or the rows that it held would send the new text.
        let approved = if written.is_ok() { current } else { &[] };
        let instances = &self.instances;
        let applied = instances
            .on_templates(instance, approved, &changes, moved)
            .await;
        written?;
        self.tell_batches(instance, &changes);
        applied
    }
}
