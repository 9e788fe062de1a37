//! The [`Device`] that one transport gets.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::oneshot;
use zajil_actors_records::directory::DirectoryError;
use zajil_actors_runtime::rows::RowGroup;
use zajil_model::instance::Instance;
use zajil_model::instance::pairing::PairingFailure;
use zajil_model::message::{MediaFile, Purpose};
use zajil_model::people::phone::Phone;
use zajil_model::replies::inbound::{InboundMessage, Sender};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;
use zajil_transport::device::{ConnectPermit, Device, DeviceError, DeviceWrite, RowKind};
use zajil_transport::{MediaBytes, MediaIdError, TransportEvent};

use super::record::{self, DeviceRecord, Opening};
use super::rows::DeviceRows;
use super::{DeviceOwner, Devices, failed};

/// No event reports the renewal of a lease.
const LEASE_POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(super) struct OpenDevice {
    pub(super) devices: Arc<Devices>,
    pub(super) instance: Arc<Instance>,
    pub(super) opening: Opening,
    /// `None` if the device is open only for an erasure.
    pub(super) owner: Option<Arc<dyn DeviceOwner>>,
    /// Whether the pairing that is not final yet brings a history.
    pub(super) awaits_history: AtomicBool,
    pub(super) record: DeviceRecord,
    pub(super) rows: DeviceRows,
    pub(super) phone: OnceLock<Phone>,
    pub(super) first_used_at: OnceLock<Timestamp>,
}

impl OpenDevice {
    async fn first_used_at(&self, phone: Phone) -> Result<Timestamp, DeviceError> {
        if let Some(at) = self.first_used_at.get() {
            return Ok(*at);
        }
        let read = self.devices.first_use(&self.instance, phone).await;
        let at = read.map_err(failed)?;
        Ok(*self.first_used_at.get_or_init(|| at))
    }

    /// Stores a change of the instance, and returns when its actor obeys it.
    async fn change_instance(
        &self,
        change: impl Fn(&mut Instance) + Send + Sync,
    ) -> Result<(), DirectoryError> {
        let (directory, id) = (&self.devices.directory, self.instance.id);
        let stored = {
            let _in_turn = directory.lock_instance(id).await;
            directory.reload_instance(&self.instance).await?
        };
        let mut changed = Instance::clone(&stored);
        change(&mut changed);
        if changed != *stored {
            directory
                .update_instance(stored.account, id, change)
                .await?;
        }
        match (stored.link.pause_cause, changed.link.pause_cause) {
            (before, Some(cause)) if before != Some(cause) => tracing::warn!(
                instance = %id,
                cause = cause.label(),
                "sending is paused after a pairing: read `zajil number show` before you resume it"
            ),
            (Some(_), None) => {
                tracing::info!(instance = %id, "the phone's history is read, and sending continues")
            }
            _ => {}
        }
        // As for a user's change, the actor must not get older settings after newer ones.
        let _in_turn = directory.lock_instance(id).await;
        let (reply, applied) = oneshot::channel();
        if let Some(owner) = &self.owner {
            owner.apply(directory.reload_instance(&stored).await?, reply);
            applied.await.ok();
        }
        Ok(())
    }
}

#[boxed]
impl Device for OpenDevice {
    fn phone(&self) -> Option<Phone> {
        self.phone.get().copied()
    }

    async fn get(&self, kind: RowKind, key: &[u8]) -> Result<Option<Vec<u8>>, DeviceError> {
        self.rows.get(kind, key).await
    }

    async fn all(&self, lasting_kind: u8) -> Result<Vec<(Vec<u8>, Vec<u8>)>, DeviceError> {
        self.rows.all(lasting_kind).await
    }

    fn write(&self, writes: Vec<DeviceWrite>) -> Result<(), DeviceError> {
        self.rows.write(writes)
    }

    async fn flush(&self) -> Result<(), DeviceError> {
        self.rows.writer.flush().await
    }

    fn derive(&self, label: &[u8]) -> [u8; 32] {
        self.rows.cipher.derive(label)
    }

    async fn connect_permit(&self) -> Result<ConnectPermit, DeviceError> {
        let devices = &self.devices;
        let is_idle = devices.slot(self.instance.id, |slot| std::mem::take(&mut slot.is_idle));
        while !self.rows.writer.is_closed() {
            let mut permits = Vec::new();
            if is_idle {
                permits.extend(Arc::clone(&devices.idle_connects).acquire_owned().await);
            }
            permits.extend(Arc::clone(&devices.connects).acquire_owned().await);
            if self.has_lease() {
                return Ok(ConnectPermit(permits));
            }
            drop(permits);
            tokio::time::sleep(LEASE_POLL_INTERVAL).await;
        }
        Err(DeviceError::Closed)
    }

    fn has_lease(&self) -> bool {
        self.rows.writer.has_lease()
    }

    async fn on_paired(&self, phone: Phone) -> Result<(), PairingFailure> {
        if let Opening::ToPair(Some(wanted)) = self.opening
            && wanted.opt_out_key() != phone.opt_out_key()
        {
            return Err(PairingFailure::WrongNumber);
        }
        let interrupted = |_| PairingFailure::Interrupted;
        self.flush().await.map_err(interrupted)?;
        let awaits_history = self.awaits_history.load(Ordering::Relaxed);
        // A backup may be older than the first pairing.
        let is_restored = self.record.is_restored_since(self.instance.created_at);
        let first_used_at = self.first_used_at(phone).await.map_err(interrupted)?;
        let had_other_instance = first_used_at < self.instance.created_at;
        let link = move |instance: &mut Instance| {
            let may_have_missed = is_restored || had_other_instance || instance.link.was_linked();
            instance.on_paired(phone, awaits_history && may_have_missed);
        };
        match self.change_instance(link).await {
            Ok(()) => {}
            Err(DirectoryError::Field(_)) => return Err(PairingFailure::NumberInUse),
            Err(_) => return Err(PairingFailure::Interrupted),
        }
        let (mut record, mut group) = (self.record.clone(), RowGroup::default());
        record.phone = Some(phone);
        group.rows.push(record::row(self.instance.id).put(&record));
        self.rows.writer.write(group).map_err(interrupted)?;
        self.flush().await.map_err(interrupted)?;
        self.phone.get_or_init(|| phone);
        Ok(())
    }

    async fn set_awaits_history(&self, awaits: bool) -> Result<(), DeviceError> {
        self.awaits_history.store(awaits, Ordering::Relaxed);
        if awaits || self.phone().is_none() {
            return Ok(());
        }
        if self.rows.writer.is_closed() {
            return Err(DeviceError::Closed);
        }
        self.change_instance(Instance::end_wait_for_history)
            .await
            .map_err(failed)
    }

    async fn store_events(&self, mut events: Vec<TransportEvent>) -> Result<(), DeviceError> {
        let channels = self.devices.directory.channels();
        for event in &mut events {
            if let TransportEvent::Inbound(message) = event
                && let Some(media) = &mut message.media
            {
                media.id = channels
                    .seal_text(self.instance.id, &media.id)
                    .map_err(failed)?;
            }
        }
        let (caller, stored) = oneshot::channel();
        let received = (Arc::clone(&self.instance), events, caller);
        self.devices
            .received
            .send(received)
            .await
            .map_err(|_| DeviceError::Closed)?;
        stored
            .await
            .map_err(|_| DeviceError::Closed)?
            .map_err(failed)
    }

    async fn history_since(&self) -> Result<Timestamp, DeviceError> {
        match self.phone() {
            Some(phone) => self.first_used_at(phone).await,
            None => Ok(self.instance.created_at),
        }
    }

    async fn store_history(&self, messages: Vec<InboundMessage>) -> Result<(), DeviceError> {
        let missed = self.devices.missed_requests(&self.instance, messages);
        self.store_events(missed.await.map_err(failed)?).await
    }

    async fn has_opted_out(
        &self,
        person: &Sender,
        purpose: Purpose,
        obeys_marks: bool,
    ) -> Result<bool, DeviceError> {
        let all = self
            .devices
            .opt_outs
            .suppressions(self.instance.account)
            .await
            .map_err(failed)?;
        let mut obstacles = person
            .addresses()
            .filter_map(|own| all.obstacle(&own, purpose));
        Ok(obstacles.any(|obstacle| obeys_marks || !obstacle.is_mark()))
    }

    async fn read_file(&self, file: &MediaFile) -> Result<MediaBytes, MediaIdError> {
        let bytes = self.devices.media.read(self.instance.account, file).await;
        let bytes = bytes.map_err(|error| MediaIdError::Temporary(error.to_string()))?;
        bytes.ok_or(MediaIdError::Missing)
    }
}
