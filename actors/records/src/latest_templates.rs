//! The latest state of the templates that messages and batches are about to send.
//!
//! The feature that reads templates from their channel is above those that send, so the requests for
//! a read reach it through a queue.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_model::id::{Epoch, InstanceId};
use zajil_model::time::Clock;
use zajil_tasks::{Tasks, boxed};
use zajil_transport::templates::{TemplateFacts, Templates};

use crate::directory::Directory;

/// Minimum time between two reads of one template for the same cause. Every message of a program
/// may be refused, and Meta allows 200 reads an hour.
const READ_INTERVAL: Duration = Duration::from_secs(60);

/// How long a message or a start waits for a read. Meta responds within two seconds.
const READ_WAIT: Duration = Duration::from_secs(3);

/// One template for each of 5,000 numbers, which all hear of the same change. A further request is
/// dropped, and the next refusal after [`READ_INTERVAL`] repeats it.
const MAX_REQUESTS: usize = 5_000;

/// Asks for a read of the templates with one name. `done` is dropped when the read has ended.
#[derive(Debug)]
pub struct ReadRequest {
    pub instance: InstanceId,
    pub name: Box<str>,
    pub done: oneshot::Sender<Infallible>,
}

#[derive(Clone, Debug)]
pub struct LatestTemplates {
    directory: Directory,
    reads: Arc<ReadCache<ReadKey, (), Infallible>>,
    requests: mpsc::Sender<ReadRequest>,
}

/// An instance, the name of a template, and the code of the refusal that has caused the read.
type ReadKey = (InstanceId, Box<str>, Option<u32>);

#[derive(Debug)]
struct OfInstance {
    all: LatestTemplates,
    instance: InstanceId,
    epoch: Epoch,
}

impl LatestTemplates {
    pub fn new(
        directory: Directory,
        clock: &Arc<dyn Clock>,
        tasks: &Tasks,
    ) -> (Self, mpsc::Receiver<ReadRequest>) {
        let (requests, requested) = mpsc::channel(MAX_REQUESTS);
        let reads = ReadCache::new(2 * MAX_REQUESTS, Lifetime::of(READ_INTERVAL), clock, tasks);
        let templates = Self {
            directory,
            reads: Arc::new(reads),
            requests,
        };
        (templates, requested)
    }

    /// Returns the templates of an instance for its transport, on the node that owns it in `epoch`.
    pub fn of(&self, instance: InstanceId, epoch: Epoch) -> Arc<dyn Templates> {
        Arc::new(OfInstance {
            all: self.clone(),
            instance,
            epoch,
        })
    }

    /// Lets the next [`Self::read_again`] of a batch ask the channel, however recent the last one is.
    pub fn forget_reads(&self, name: &str) {
        self.reads
            .forget_where(|(_, read, code)| code.is_none() && **read == *name);
    }

    /// See [`Templates::read_again`]. A batch that starts has no `code`.
    #[boxed]
    pub async fn read_again(&self, instance: InstanceId, name: &str, code: Option<u32>) {
        let read = || {
            let (done, ended) = oneshot::channel();
            let request = ReadRequest {
                instance,
                name: name.into(),
                done,
            };
            self.requests.try_send(request).ok();
            async {
                tokio::time::timeout(READ_WAIT, ended).await.ok();
                Ok(())
            }
        };
        let Ok(()) = self.reads.get(&(instance, name.into(), code), read).await;
    }
}

#[boxed]
impl Templates for OfInstance {
    async fn stored(&self, name: &str, language: &str) -> io::Result<Option<TemplateFacts>> {
        let key = (self.instance, self.epoch, name.into(), language.into());
        let facts = self.all.directory.template_facts(&key).await;
        facts.map_err(io::Error::other)
    }

    async fn read_again(&self, name: &str, code: u32) {
        self.all.read_again(self.instance, name, Some(code)).await;
    }
}
