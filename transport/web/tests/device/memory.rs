//! A device in memory, whose store fails on command and loses unflushed writes in a crash.

use std::collections::BTreeMap;

use bytes::Bytes;
use parking_lot::Mutex;
use ring::digest::{SHA256, digest};
use zajil_model::instance::pairing::PairingFailure;
use zajil_model::message::{MediaFile, Purpose};
use zajil_model::people::phone::Phone;
use zajil_model::replies::inbound::{InboundMessage, Sender};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;
use zajil_transport::device::{ConnectPermit, Device, DeviceError, DeviceWrite, RowKind};
use zajil_transport::{MediaBytes, MediaIdError, TransportEvent};

type Result<T, E = DeviceError> = std::result::Result<T, E>;
type Rows = BTreeMap<(RowKind, Vec<u8>), Vec<u8>>;

#[derive(Debug, Default)]
pub(crate) struct Memory(pub(crate) Mutex<State>);

#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    pub(crate) events: Vec<TransportEvent>,
    pub(crate) fails_flushes: bool,
    pub(crate) fails_events: bool,
    pub(crate) lacks_lease: bool,
    pub(crate) awaits_history: bool,
    pub(crate) refuses_pairing: Option<PairingFailure>,
    phone: Option<Phone>,
    rows: Rows,
    durable: Rows,
}

impl Memory {
    /// Returns what the next owner finds.
    pub(crate) fn after_crash(&self) -> Self {
        let mut state = self.0.lock().clone();
        state.rows.clone_from(&state.durable);
        Self(Mutex::new(state))
    }
}

#[boxed]
impl Device for Memory {
    fn phone(&self) -> Option<Phone> {
        self.0.lock().phone
    }

    async fn get(&self, kind: RowKind, key: &[u8]) -> Result<Option<Vec<u8>>> {
        let row = self.0.lock().rows.get(&(kind, key.to_vec())).cloned();
        tokio::task::yield_now().await;
        Ok(row)
    }

    async fn all(&self, kind: u8) -> Result<Vec<(Vec<u8>, Vec<u8>)>> {
        let mut rows = self.0.lock().rows.clone();
        rows.retain(|key, _| key.0 == RowKind::Lasting(kind));
        Ok(rows.into_iter().map(|(key, row)| (key.1, row)).collect())
    }

    fn write(&self, writes: Vec<DeviceWrite>) -> Result<()> {
        let rows = &mut self.0.lock().rows;
        for DeviceWrite { kind, key, value } in writes {
            match value {
                Some(value) => rows.insert((kind, key), value),
                None => rows.remove(&(kind, key)),
            };
        }
        Ok(())
    }

    async fn flush(&self) -> Result<()> {
        tokio::task::yield_now().await;
        let state = &mut *self.0.lock();
        fail_if(state.fails_flushes)?;
        state.durable.clone_from(&state.rows);
        Ok(())
    }

    fn derive(&self, label: &[u8]) -> [u8; 32] {
        sha256(label)
    }

    async fn connect_permit(&self) -> Result<ConnectPermit> {
        Ok(ConnectPermit::default())
    }

    fn has_lease(&self) -> bool {
        !self.0.lock().lacks_lease
    }

    async fn on_paired(&self, phone: Phone) -> Result<(), PairingFailure> {
        let mut state = self.0.lock();
        state.refuses_pairing.map_or(Ok(()), Err)?;
        state.phone = Some(phone);
        Ok(())
    }

    async fn set_awaits_history(&self, awaits: bool) -> Result<()> {
        self.0.lock().awaits_history = awaits;
        Ok(())
    }

    async fn store_events(&self, events: Vec<TransportEvent>) -> Result<()> {
        let mut state = self.0.lock();
        fail_if(state.fails_events)?;
        state.events.extend(events);
        Ok(())
    }

    async fn history_since(&self) -> Result<Timestamp> {
        Ok(Timestamp::from_micros(i64::MAX))
    }

    async fn store_history(&self, messages: Vec<InboundMessage>) -> Result<()> {
        let events = messages
            .into_iter()
            .map(Box::new)
            .map(TransportEvent::Inbound);
        self.store_events(events.collect()).await
    }

    async fn has_opted_out(&self, _: &Sender, _: Purpose, _: bool) -> Result<bool, DeviceError> {
        Ok(false)
    }

    async fn read_file(&self, file: &MediaFile) -> Result<MediaBytes, MediaIdError> {
        Ok(Bytes::from(file_content(file.size)).into())
    }
}

pub(crate) fn file_content(size: u64) -> Vec<u8> {
    (0..size).map(|at| (at % 251) as u8).collect()
}

pub(crate) fn sha256(bytes: &[u8]) -> [u8; 32] {
    digest(&SHA256, bytes).as_ref().try_into().unwrap()
}

fn fail_if(fails: bool) -> Result<()> {
    if fails {
        Err(DeviceError::Store("the disk is full".into()))
    } else {
        Ok(())
    }
}
