//! Notifies the instances of a batch of its state and its file, and collects their confirmations.

use std::time::Duration;

use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::batch::{BatchRecord, BatchState, Sender};
use zajil_model::cluster::barrier::log::BarrierEntry;
use zajil_tasks::join_all;

use super::store::state_for_part;
use crate::BatchShared;
use crate::types::BatchPorts;

/// Time limit for the confirmation of an instance. A confirmation takes milliseconds, unless the
/// instance is still busy submitting messages.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(3);

/// Waits until the upload has added its current block of rows. For later blocks, the upload checks
/// the new state.
pub(crate) async fn after_block(shared: &BatchShared) {
    drop(shared.block.lock().await);
}

/// Starts to upload the files of the batch to the channel of each instance, so that the first
/// messages need not wait for the upload. Returns at once. Changes nothing if the channel already
/// has them.
pub(crate) fn upload_file(ports: &BatchPorts, record: &BatchRecord) {
    for media in record.text.files() {
        for sender in &record.senders {
            ports.instances.upload_file(sender.instance, &media.file);
        }
    }
}

/// Notifies every instance of the state of its part. A pause or cancel that some do not confirm
/// reaches them through the barrier log.
///
/// # Errors
/// The log was needed, and cannot be written.
pub(crate) async fn notify_instances(
    ports: &BatchPorts,
    record: &BatchRecord,
) -> Result<Barrier, EngineError> {
    let over_link = Box::pin(async move {
        let notify = |sender| notify_instance(ports, record, sender);
        let silent = join_all(Vec::from_iter(record.senders.iter().map(notify))).await;
        let missing = silent.into_iter().flatten().collect();
        Ok(Barrier { missing })
    });
    match record.life().state {
        BatchState::Paused | BatchState::Cancelled => {
            let entry = BarrierEntry::Batch(record.id);
            ports.barriers.enforce(vec![entry], over_link).await
        }
        BatchState::Draft | BatchState::Running | BatchState::Finished => over_link.await,
    }
}

async fn notify_instance(
    ports: &BatchPorts,
    record: &BatchRecord,
    sender: &Sender,
) -> Option<String> {
    let (port, state) = (&ports.instances, state_for_part(record, sender.instance));
    let answer = port.part_state(record.account, sender.instance, record.id, state);
    let confirmed = tokio::time::timeout(CONFIRM_TIMEOUT, answer)
        .await
        .unwrap_or(false);
    (!confirmed).then(|| sender.name.clone())
}
