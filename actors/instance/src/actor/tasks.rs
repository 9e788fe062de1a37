//! Background reads and writes of an instance actor. Their results arrive in its mailbox.

use std::time::Duration;

use tokio::sync::oneshot::{self, Sender};
use zajil_actors_records::changed_texts;
use zajil_model::id::BatchId;
use zajil_model::message::Queue;
use zajil_model::time::Timestamp;
use zajil_storage::{StoreError, TotalsFilter};

use crate::actor::InstanceMsg;
use crate::actor::actor_context::ActorContext;
use crate::actor::daily_cap::CapReservation;
use crate::actor::expiry_index::IdRange;
use crate::actor::expiry_scan::{ScannedPage, scan_page};
use crate::actor::inbox::LoadedChunks;
use crate::actor::queue_reader::QueueRead;
use crate::actor::read_tracker::ReadId;
use crate::actor::scheduled_messages::DueMessages;

/// Maximum size of the messages that one read of a queue returns. The first chunk (messages that
/// were accepted together) can exceed it.
const READ_BYTES: usize = 256 << 10;

/// Delay before a failed read of the opt-outs is repeated.
const OPT_OUT_RETRY_DELAY: Duration = Duration::from_millis(250);

/// Delay before another attempt to read the state of a batch.
const PART_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Delay before another attempt to cancel a part.
const CANCEL_RETRY_DELAY: Duration = Duration::from_secs(1);

impl ActorContext {
    pub(super) fn read_queue(&self, queue_read: QueueRead, read: ReadId) {
        let QueueRead {
            queue,
            generation,
            after,
            room,
        } = queue_read;
        let (store, send, instance) = (self.context.node.store.clone(), self.sender(), self.id());
        self.context.node.tasks.spawn(async move {
            let with_texts = async {
                let (mut chunks, next) = store
                    .queued_chunks(instance, queue, after, room, READ_BYTES)
                    .await?;
                for chunk in chunks.iter_mut().filter(|_| queue.batch().is_some()) {
                    changed_texts::apply_to_chunk(&*store, chunk).await?;
                }
                Ok((chunks, next))
            };
            let result = with_texts.await;
            send(InstanceMsg::Loaded(Box::new(LoadedChunks {
                queue,
                generation,
                read,
                result,
            })));
        });
    }

    /// Reads scheduled messages that are due at `until` or before.
    pub(super) fn read_schedule(&self, until: Timestamp, limit: usize, read: ReadId) {
        let (store, send, instance) = (self.context.node.store.clone(), self.sender(), self.id());
        self.context.node.tasks.spawn(async move {
            let with_texts = async {
                let (due, next) = store.scheduled(instance, until, limit).await?;
                Ok((changed_texts::apply(&*store, due).await?, next))
            };
            let result = with_texts.await;
            send(InstanceMsg::Scheduled(DueMessages { read, result }));
        });
    }

    /// Reads the next page of a range in which messages may have expired.
    pub(super) fn scan_expired(
        &self,
        (queue, range): (Queue, IdRange),
        read: ReadId,
        now: Timestamp,
    ) {
        let (context, send, instance) = (self.context.clone(), self.sender(), self.id());
        self.context.node.tasks.spawn(async move {
            let _turn = context.expiry_scans.acquire().await;
            let store = context.node.store.as_ref();
            let result = scan_page(store, (instance, queue), range.first, now).await;
            send(InstanceMsg::ExpiryScanned(Box::new(ScannedPage {
                queue,
                range,
                read,
                result,
            })));
        });
    }

    /// Reads the opt-outs of the account. Nothing is sent before they are known.
    pub(super) fn read_opt_outs(&self) {
        let (opt_outs, send) = (self.context.opt_outs.clone(), self.sender());
        let account = self.instance.account;
        self.context.node.tasks.spawn(async move {
            match opt_outs.suppressions(account).await {
                Ok(set) => send(InstanceMsg::Suppressions(Some(set))),
                Err(error) => {
                    tracing::error!(%account, %error, "cannot read the opt-outs; nothing is sent");
                    tokio::time::sleep(OPT_OUT_RETRY_DELAY).await;
                    send(InstanceMsg::Suppressions(None));
                }
            }
        });
    }

    /// Reads the state of a part from the row of its batch, and the cohorts in which it has rows.
    pub(super) fn read_part(&self, batch: BatchId) {
        let (context, send) = (self.context.clone(), self.sender());
        let (shard, instance) = (self.handle.shard(), self.id());
        self.context.node.tasks.spawn(async move {
            let read = async {
                // If the part was cancelled, the actor appends a cancel, which needs an id. Make
                // sure that one is available.
                context.node.clocks.ensure_available(shard, 1).await?;
                let store = context.node.store.as_ref();
                let Some(part) = context.batches.part_state(batch, instance).await? else {
                    return Ok::<_, StoreError>(None);
                };
                let filter = TotalsFilter {
                    instances: vec![instance],
                    batch: Some(batch),
                    ..TotalsFilter::default()
                };
                let cohorts = if part.rules.has_cohorts {
                    store.totals(filter).await?.cohorts
                } else {
                    Vec::new()
                };
                Ok(Some(Box::new((part, cohorts))))
            };
            match read.await {
                Ok(part) => send(InstanceMsg::PartRead(batch, part)),
                Err(error) => {
                    tracing::warn!(%batch, %error, "cannot read the state of a campaign");
                    tokio::time::sleep(PART_RETRY_DELAY).await;
                    send(InstanceMsg::PartAppended(batch));
                }
            }
        });
    }

    /// Returns a sender for the result of a cancel. If the cancel does not become durable, it is
    /// repeated.
    pub(super) fn retry_cancel(&self, batch: BatchId) -> Sender<bool> {
        let (reply, confirmed) = oneshot::channel();
        let send = self.sender();
        self.context.node.tasks.spawn(async move {
            if confirmed.await != Ok(true) {
                tokio::time::sleep(CANCEL_RETRY_DELAY).await;
                send(InstanceMsg::PartAppended(batch));
            }
        });
        reply
    }

    pub(super) fn reserve_daily(&self, reservation: CapReservation) {
        let (store, send) = (self.context.node.store.clone(), self.sender());
        self.context.node.tasks.spawn(async move {
            let written = reservation.store(store.as_ref()).await;
            send(InstanceMsg::CapWritten(Box::new(written)));
        });
    }

    /// Stores a reservation that the next actor reads.
    pub(super) fn release_daily(&self, unused: CapReservation) {
        let (store, instance) = (self.context.node.store.clone(), self.id());
        self.context.node.tasks.spawn(async move {
            let written = unused.store(store.as_ref()).await;
            if let Some(error) = written.error() {
                tracing::debug!(%instance, %error, "unused part of the daily cap not released");
            }
        });
    }
}
