//! Client side of the TCP connection to a simulator process, with reconnects.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

use super::RemoteSimulator;
use crate::wire::{self, EngineMessage, MESSAGE_LIMIT, SimulatorMessage, VERSION, WireError};

/// Delay before the first reconnect. It doubles up to [`MAX_BACKOFF`].
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);

/// Maximum delay between reconnects. With one second, a node finds a restarted simulator quickly.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// Time limit for connecting and the handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Interval for checking whether a full event queue has room again.
const FULL_POLL: Duration = Duration::from_millis(5);

#[derive(Debug, thiserror::Error)]
enum RemoteError {
    #[error("cannot connect: {0}")]
    Connect(std::io::Error),
    #[error("handshake timed out")]
    Timeout,
    #[error("refused by the simulator: {0}")]
    Refused(String),
    #[error("the simulator closed the connection")]
    Closed,
    #[error(transparent)]
    Wire(#[from] WireError),
}

/// Maintains the connection while any instance is open.
pub(super) async fn maintain(remote: Arc<RemoteSimulator>) {
    let mut backoff = INITIAL_BACKOFF;
    loop {
        {
            let mut state = remote.state.lock();
            if state.instances.is_empty() {
                state.linked = false;
                return;
            }
        }
        let error = match handshake(&remote.address).await {
            Ok((reader, writer, idempotent)) => {
                backoff = INITIAL_BACKOFF;
                remote.connected(idempotent);
                match run_connection(&remote, reader, writer).await {
                    Ok(()) => {
                        remote.on_disconnected("closed");
                        continue;
                    }
                    Err(error) => error,
                }
            }
            Err(error) => error,
        };
        tracing::warn!(address = %remote.address, %error, "cannot reach the simulator");
        remote.on_disconnected(&format!("simulator {}: {error}", remote.address));
        tokio::select! {
            () = tokio::time::sleep(backoff) => {}
            // The last instance may have been closed. In this case, the task should end soon, and
            // not only after the full delay.
            () = remote.changed.notified() => tokio::time::sleep(INITIAL_BACKOFF).await,
        }
        backoff = (backoff * 2).min(MAX_BACKOFF);
    }
}

type Handshake = (BufReader<OwnedReadHalf>, OwnedWriteHalf, bool);

/// Connects and checks that both sides use the same protocol version.
async fn handshake(address: &str) -> Result<Handshake, RemoteError> {
    let exchange = async {
        let stream = TcpStream::connect(address)
            .await
            .map_err(RemoteError::Connect)?;
        stream.set_nodelay(true).map_err(RemoteError::Connect)?;
        let (reader, mut writer) = stream.into_split();
        let mut reader = BufReader::new(reader);
        let mut hello = Vec::new();
        wire::encode(&EngineMessage::Hello { version: VERSION }, &mut hello);
        wire::write(&mut writer, &hello).await?;
        match wire::read(&mut reader).await?.ok_or(RemoteError::Closed)? {
            SimulatorMessage::Welcome { idempotent, .. } => Ok((reader, writer, idempotent)),
            SimulatorMessage::Refused { reason } => Err(RemoteError::Refused(reason)),
            SimulatorMessage::Events { .. } | SimulatorMessage::Closed { .. } => {
                Err(RemoteError::Refused("no greeting".to_owned()))
            }
        }
    };
    tokio::time::timeout(CONNECT_TIMEOUT, exchange)
        .await
        .map_err(|_| RemoteError::Timeout)?
}

/// Reads and writes until the connection breaks or no instance is open.
async fn run_connection(
    remote: &Arc<RemoteSimulator>,
    reader: BufReader<OwnedReadHalf>,
    writer: OwnedWriteHalf,
) -> Result<(), RemoteError> {
    tokio::select! {
        error = read_events(remote, reader) => Err(error),
        result = write_frames(remote, writer) => result,
    }
}

async fn read_events(
    remote: &Arc<RemoteSimulator>,
    mut reader: BufReader<OwnedReadHalf>,
) -> RemoteError {
    loop {
        let by_instance = match wire::read(&mut reader).await {
            Ok(Some(SimulatorMessage::Events { by_instance })) => by_instance,
            Ok(Some(SimulatorMessage::Closed { handle })) => {
                remote.close(handle);
                continue;
            }
            Ok(Some(SimulatorMessage::Welcome { .. })) => continue,
            Ok(Some(SimulatorMessage::Refused { reason })) => {
                return RemoteError::Refused(reason);
            }
            Ok(None) => return RemoteError::Closed,
            Err(error) => return error.into(),
        };
        // Stop reading while the queue of an instance is full, so that the simulator slows down and
        // memory stays bounded. This also delays the other instances.
        for event_queue in remote.dispatch_events(by_instance) {
            while event_queue.is_full() {
                tokio::time::sleep(FULL_POLL).await;
            }
        }
    }
}

/// Writes queued messages until no instance is open.
async fn write_frames(
    remote: &Arc<RemoteSimulator>,
    mut writer: OwnedWriteHalf,
) -> Result<(), RemoteError> {
    let mut bytes = Vec::new();
    loop {
        let (queue, last) = {
            let mut state = remote.state.lock();
            state.queued_frames = 0;
            (mem::take(&mut state.queue), state.instances.is_empty())
        };
        let is_empty = queue.is_empty();
        for message in queue {
            wire::encode(&message, &mut bytes);
            if bytes.len() >= MESSAGE_LIMIT {
                wire::write(&mut writer, &bytes).await?;
                bytes.clear();
            }
        }
        wire::write(&mut writer, &bytes).await?;
        bytes.clear();
        if last {
            return Ok(());
        }
        if is_empty {
            remote.changed.notified().await;
        }
    }
}
