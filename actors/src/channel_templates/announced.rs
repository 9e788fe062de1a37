//! Reads the templates whose change a channel has announced, until that has succeeded.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use zajil_model::channel_templates::ReadCause;
use zajil_model::instance::Instance;
use zajil_model::problem;
use zajil_transport::ManagementError;

use super::ChannelTemplates;
use crate::channel_management::ChannelError;
use crate::runtime::EngineError;

/// If one callback announces changes of more templates, all are read: most accounts need one or two
/// requests for that.
const MAX_ANNOUNCED: usize = 4;

/// How long a callback waits for its read, which is less than its own time limit. Every repeat of
/// the callback would cause another read that is just as slow.
const CALLBACK_WAIT: Duration = Duration::from_secs(2);

/// Minutes before each repeat of a read. Together they outlast the hour of Meta's limit for calls.
const REPEAT_MINUTES: [u64; 9] = [1, 1, 3, 5, 10, 10, 15, 15, 30];

impl ChannelTemplates {
    /// A name of `None` stands for a refusal or a hold that suggests a change; nobody waits for
    /// that read.
    ///
    /// # Errors
    /// The channel has to announce the change again.
    pub(crate) async fn on_changed(
        &self,
        instance: &Arc<Instance>,
        names: BTreeSet<Option<Box<str>>>,
    ) -> Result<(), EngineError> {
        if names.contains(&None) {
            self.read_in_background(instance, ReadCause::Asked);
        }
        let announced = names.into_iter().flatten().map(ReadCause::Announced);
        let mut causes: Vec<ReadCause> = announced.collect();
        if causes.len() > MAX_ANNOUNCED {
            causes = vec![ReadCause::Asked];
        }
        let (confirm, confirmed) = oneshot::channel();
        let read = Box::pin(
            self.clone()
                .read_announced(Arc::clone(instance), causes, confirm),
        );
        self.node
            .tasks
            .spawn(self.node.stop.clone().run_until_cancelled_owned(read));
        match timeout(CALLBACK_WAIT, confirmed).await {
            Ok(Ok(true)) | Err(_) => Ok(()),
            Ok(_) => Err(EngineError::Unavailable(problem::template_not_read())),
        }
    }

    async fn read_announced(
        self,
        instance: Arc<Instance>,
        causes: Vec<ReadCause>,
        confirm: oneshot::Sender<bool>,
    ) {
        let mut failure = None;
        for cause in causes {
            if let Err(error) = self.read(&instance, cause).await {
                tracing::warn!(instance = %instance.id, %error, "cannot read a changed template");
                failure = Some(error);
                break;
            }
        }
        // A repeated callback would neither repair a token, nor help against a limit for calls.
        let (confirms, passes) = match &failure {
            None => (true, false),
            Some(ChannelError::Channel(error @ ManagementError::Refused { .. })) => {
                (true, self.passes(&instance, error))
            }
            Some(_) => (false, true),
        };
        let is_confirmed = confirm.send(confirms).is_err() || confirms;
        if is_confirmed && passes {
            self.repeat_read(&instance).await;
        }
    }

    /// Reads all templates, so that one task for each instance covers every failed read.
    async fn repeat_read(&self, instance: &Instance) {
        for minutes in REPEAT_MINUTES {
            if !self.repeating.lock().insert(instance.id) {
                return;
            }
            sleep(Duration::from_mins(minutes)).await;
            self.repeating.lock().remove(&instance.id);
            let is_done = match self.directory.instance_by_id(instance.id).await {
                Ok(Some(current)) => self.read(&current, ReadCause::Asked).await.is_ok(),
                Ok(None) => true,
                Err(_) => false,
            };
            if is_done {
                return;
            }
        }
    }
}
