//! Look-up of message templates, which are read from the channel again if they may be outdated.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use zajil_model::channel_template::ChannelTemplate;
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_model::time::Mono;
use zajil_transport::ManagementError;

use crate::channel_management::ChannelError;
use crate::channel_management::ChannelManagement;
use crate::directory::DirectoryError;
use crate::runtime::cache::Cache;

/// Minimum time between two reads of an instance's templates, if messages need one that is missing
/// or not approved. An application may name such a template in every message, and Meta allows 200
/// reads an hour.
const MIN_READ_INTERVAL: Duration = Duration::from_secs(60);

/// Minimum time before another read if the last one failed. This makes 180 reads an hour, of the
/// 200 that Meta allows.
const FAILED_READ_INTERVAL: Duration = Duration::from_secs(20);

/// Age at which templates are read again. The channel may have changed their texts, or their
/// category. The category decides whether an opt-out from marketing covers a message.
const MAX_AGE: Duration = Duration::from_secs(86_400);

/// Maximum number of instances for which the time of the last read is cached. The templates of
/// other instances are read again when a message uses them.
const CACHE_CAPACITY: usize = 20_000;

/// Last read of an instance's templates from the channel.
#[derive(Debug)]
struct TemplateRead {
    at: Mono,
    /// Error of the channel, if the read failed. Until the next read, messages that name an unknown
    /// template get this error, too.
    error: Option<ManagementError>,
}

impl TemplateRead {
    fn is_recent(&self, now: Mono) -> bool {
        let interval = match self.error {
            Some(_) => FAILED_READ_INTERVAL,
            None => MIN_READ_INTERVAL,
        };
        now.since(self.at) < interval
    }
}

/// Locked during a read, so that concurrent requests wait for its result.
type LastRead = Arc<Mutex<Option<TemplateRead>>>;

#[derive(Debug)]
pub(super) struct TemplateReads(Cache<InstanceId, LastRead>);

impl Default for TemplateReads {
    fn default() -> Self {
        Self(Cache::new(CACHE_CAPACITY))
    }
}

impl TemplateReads {
    fn of(&self, instance: InstanceId) -> LastRead {
        self.0.get(&instance).unwrap_or_else(|| {
            let never = LastRead::default();
            self.0.insert_written(instance, Arc::clone(&never));
            never
        })
    }
}

impl ChannelManagement {
    /// Returns the templates with this name, and this language if one is given. If none of them can
    /// be sent, reads the templates from the channel again: at most once a minute, or every 20
    /// seconds while reads fail.
    ///
    /// # Errors
    /// The same as for [`Self::sync_templates`], or the store cannot be read.
    pub async fn channel_template(
        &self,
        instance: &Instance,
        name: &str,
        language: Option<&str>,
    ) -> Result<Vec<ChannelTemplate>, ChannelError> {
        let stored = self.stored_templates(instance, name, language).await?;
        if stored.iter().any(|it| it.status.takes_messages()) {
            self.refresh_templates(instance);
            return Ok(stored);
        }
        let last_read = self.template_reads.of(instance.id);
        let mut last_read = last_read.lock().await;
        let now = self.node.clock.mono();
        if !last_read.as_ref().is_some_and(|read| read.is_recent(now)) {
            let error = match self.sync_templates(instance).await {
                Ok(_) => None,
                Err(ChannelError::Channel(error)) => Some(error),
                Err(error) if stored.is_empty() => return Err(error),
                Err(_) => return Ok(stored),
            };
            let at = self.node.clock.mono();
            *last_read = Some(TemplateRead { at, error });
        }
        let stored = self.stored_templates(instance, name, language).await?;
        match last_read.as_ref().and_then(|read| read.error.clone()) {
            Some(error) if stored.is_empty() => Err(error.into()),
            _ => Ok(stored),
        }
    }

    async fn stored_templates(
        &self,
        instance: &Instance,
        name: &str,
        language: Option<&str>,
    ) -> Result<Vec<ChannelTemplate>, DirectoryError> {
        let mut templates = self.directory.channel_templates(instance.id).await?;
        templates.retain(|template| {
            let is_in_language = language.is_none_or(|language| *template.language == *language);
            *template.name == *name && is_in_language
        });
        Ok(templates)
    }

    /// Reads old templates again in the background, so that no message waits for the channel.
    fn refresh_templates(&self, instance: &Instance) {
        // If the lock is taken, another task is reading the templates.
        let Ok(mut last_read) = self.template_reads.of(instance.id).try_lock_owned() else {
            return;
        };
        let now = self.node.clock.mono();
        if last_read
            .as_ref()
            .is_some_and(|read| now.since(read.at) < MAX_AGE)
        {
            return;
        }
        // Set the time before the read. Then the next read is due in a day, even if this one fails.
        *last_read = Some(TemplateRead {
            at: now,
            error: None,
        });
        let (management, instance) = (self.clone(), instance.clone());
        self.node.tasks.spawn(async move {
            let _being_read = last_read;
            let stop = &management.node.stop;
            let read = tokio::select! {
                read = management.sync_templates(&instance) => read,
                () = stop.cancelled() => return,
            };
            if let Err(error) = read {
                tracing::warn!(instance = %instance.id, %error, "cannot update the templates");
            }
        });
    }
}
