//! Server side of the TCP connection between a node (also called engine) and a simulator process.

use std::mem;
use std::sync::Arc;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::Notify;

use crate::Script;
use crate::frame_outcome::Frame;
use crate::runtime::{OpenInstance, SimulatorRuntime};
use crate::wire::{
    self, EVENTS_A_MESSAGE, EngineMessage, FRAMES_A_MESSAGE, MESSAGE_LIMIT, MESSAGE_TIMEOUT,
    SimulatorMessage, VERSION, WireError, WireEvent,
};
use crate::world::FrameSource;
use zajil_transport::{EventBatch, EventSink};

/// Maximum number of instances on a connection: ten times what a node is designed for.
const MAX_INSTANCES: usize = 100_000;

#[derive(Debug, thiserror::Error)]
pub(super) enum PeerError {
    #[error(transparent)]
    Wire(#[from] WireError),
    #[error("handshake timed out")]
    Silent,
    #[error("the engine uses protocol version {0}, not {VERSION}")]
    Version(u16),
    #[error("protocol error: {0}")]
    Protocol(&'static str),
    #[error("the engine does not read its events")]
    Slow,
    #[error("cannot write the ledger")]
    Ledger(std::io::Error),
}

/// Queue of events that wait to be sent to a node. Each batch holds a permit of its [`EventSink`]
/// until the batch is encoded. The number of permits is limited, so the queue is bounded.
#[derive(Debug)]
struct EventOutbox {
    /// `None` after the connection ended. Later batches are dropped with their permits.
    unsent: Mutex<Option<Unsent>>,
    changed: Notify,
}

#[derive(Debug, Default)]
struct Unsent {
    batches: Vec<(u32, EventBatch)>,
    /// Handles whose close is confirmed after these batches.
    closed: Vec<u32>,
}

impl EventOutbox {
    fn push(&self, handle: u32, batch: EventBatch) {
        if let Some(unsent) = &mut *self.unsent.lock() {
            unsent.batches.push((handle, batch));
            self.changed.notify_one();
        }
    }

    fn confirm_close(&self, handle: u32) {
        if let Some(unsent) = &mut *self.unsent.lock() {
            unsent.closed.push(handle);
            self.changed.notify_one();
        }
    }

    fn take(&self) -> Unsent {
        self.unsent.lock().as_mut().map_or_default(mem::take)
    }
}

pub(super) async fn serve(
    stream: TcpStream,
    runtime: Arc<SimulatorRuntime>,
    script: Arc<Script>,
) -> Result<(), PeerError> {
    stream.set_nodelay(true).map_err(WireError::from)?;
    let (reader, mut writer) = stream.into_split();
    let mut reader = BufReader::new(reader);
    let hello = tokio::time::timeout(MESSAGE_TIMEOUT, wire::read(&mut reader)).await;
    match hello.map_err(|_| PeerError::Silent)?? {
        None => return Ok(()),
        Some(EngineMessage::Hello { version: VERSION }) => {}
        Some(EngineMessage::Hello { version }) => {
            let reason = format!("this simulator speaks version {VERSION}, not {version}");
            send(&mut writer, &SimulatorMessage::Refused { reason }).await?;
            return Err(PeerError::Version(version));
        }
        Some(_) => return Err(PeerError::Protocol("the first message is not `hello`")),
    }
    let welcome = SimulatorMessage::Welcome {
        version: VERSION,
        idempotent: script.idempotent,
    };
    send(&mut writer, &welcome).await?;
    let outbox = Arc::new(EventOutbox {
        unsent: Mutex::new(Some(Unsent::default())),
        changed: Notify::new(),
    });
    let closing = CloseOnDrop(outbox.clone());
    let result = tokio::select! {
        result = listen(reader, runtime, script, outbox.clone()) => result,
        result = send_events(writer, &outbox) => result,
    };
    drop(closing);
    result
}

/// Drops all queued events when the connection ends, also when its task is cancelled.
struct CloseOnDrop(Arc<EventOutbox>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.unsent.lock().take();
    }
}

async fn send(writer: &mut OwnedWriteHalf, message: &SimulatorMessage) -> Result<(), PeerError> {
    let mut bytes = Vec::new();
    wire::encode(message, &mut bytes);
    Ok(wire::write(writer, &bytes).await?)
}

/// Processes messages of the node until the node disconnects.
async fn listen(
    mut reader: BufReader<OwnedReadHalf>,
    runtime: Arc<SimulatorRuntime>,
    script: Arc<Script>,
    outbox: Arc<EventOutbox>,
) -> Result<(), PeerError> {
    let mut instances: FxHashMap<u32, OpenInstance> = FxHashMap::default();
    while let Some(message) = wire::read(&mut reader).await? {
        match message {
            EngineMessage::Hello { .. } => return Err(PeerError::Protocol("a second `hello`")),
            EngineMessage::Open {
                handle,
                instance,
                phone,
            } => {
                if instances.len() >= MAX_INSTANCES {
                    return Err(PeerError::Protocol("too many WhatsApp numbers"));
                }
                let outbox = outbox.clone();
                let sink = EventSink::new(move |batch| outbox.push(handle, batch));
                instances.insert(handle, runtime.open(instance, phone, script.clone(), sink));
            }
            EngineMessage::Submit { handle, frames } => {
                if frames.len() > FRAMES_A_MESSAGE {
                    return Err(PeerError::Protocol("too many frames in a message"));
                }
                let instance = instances
                    .get(&handle)
                    .ok_or(PeerError::Protocol("an unknown number"))?;
                if instance.is_behind() {
                    return Err(PeerError::Slow);
                }
                let frames: Vec<_> = frames.into_iter().map(Frame::from).collect();
                instance
                    .submit(&frames, FrameSource::Remote)
                    .map_err(PeerError::Ledger)?;
            }
            EngineMessage::Close { handle, confirm } => {
                if let Some(instance) = instances.remove(&handle)
                    && confirm
                {
                    instance.close_and_flush().await;
                    outbox.confirm_close(handle);
                }
            }
        }
    }
    Ok(())
}

/// Writes events. One message can contain events of many instances.
async fn send_events(mut writer: OwnedWriteHalf, outbox: &EventOutbox) -> Result<(), PeerError> {
    let mut bytes = Vec::new();
    loop {
        let Unsent { batches, closed } = outbox.take();
        if batches.is_empty() && closed.is_empty() {
            outbox.changed.notified().await;
            continue;
        }
        let (mut by_instance, mut count) = (Vec::new(), 0);
        for (handle, EventBatch { events, permit }) in batches {
            let mut events = events.into_iter().filter_map(WireEvent::new).peekable();
            while events.peek().is_some() {
                let part: Vec<_> = events.by_ref().take(EVENTS_A_MESSAGE - count).collect();
                count += part.len();
                by_instance.push((handle, part));
                if count >= EVENTS_A_MESSAGE {
                    wire::encode(
                        &SimulatorMessage::Events {
                            by_instance: mem::take(&mut by_instance),
                        },
                        &mut bytes,
                    );
                    count = 0;
                }
            }
            drop(permit);
            if bytes.len() >= MESSAGE_LIMIT {
                wire::write(&mut writer, &bytes).await?;
                bytes.clear();
            }
        }
        if !by_instance.is_empty() {
            wire::encode(&SimulatorMessage::Events { by_instance }, &mut bytes);
        }
        for handle in closed {
            wire::encode(&SimulatorMessage::Closed { handle }, &mut bytes);
        }
        wire::write(&mut writer, &bytes).await?;
        bytes.clear();
    }
}
