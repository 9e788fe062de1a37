//! The WebSocket of a connection. It writes no part of a login without the lease.

use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use tokio::sync::Mutex;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_websockets::Message;
use whatsapp_rust::anyhow::{Context, Result, bail, ensure};
use whatsapp_rust::async_channel::{self, Receiver, Sender};
use whatsapp_rust::wacore::net::{DisconnectReason, Transport, TransportEvent, TransportFactory};
use zajil_model::problem;
use zajil_transport::device::Device;

use super::{Ending, Scope};
use crate::network::{Network, WebSocket};
use crate::session::Session;

/// Frames that are read ahead of the client. After these, TCP makes the server wait.
const READ_AHEAD: usize = 32;

/// The closing frame is a courtesy, for which a stop does not wait long.
const GOODBYE_TIMEOUT: Duration = Duration::from_millis(250);

type Writer = Mutex<SplitSink<WebSocket, Message>>;

pub(super) struct Dialer {
    network: Arc<Network>,
    device: Arc<dyn Device>,
    scope: Arc<Scope>,
}

struct Socket {
    /// The reading task owns it, so the socket closes with that task, whoever holds the client.
    writer: Weak<Writer>,
    closed: CancellationToken,
    device: Arc<dyn Device>,
    scope: Arc<Scope>,
}

impl Dialer {
    pub(super) fn new(session: &Session, scope: Arc<Scope>) -> Self {
        Self {
            network: session.shared.network.clone(),
            device: session.store.device.clone(),
            scope,
        }
    }
}

#[async_trait]
impl TransportFactory for Dialer {
    async fn create_transport(&self) -> Result<(Arc<dyn Transport>, Receiver<TransportEvent>)> {
        let stream = self.network.socket().await.inspect_err(|error| {
            let reason = problem::whatsapp_unreachable(error);
            self.scope.end(Ending::Lost(reason));
        })?;
        let (writer, reader) = stream.split();
        let writer = Arc::new(Mutex::new(writer));
        let closed = self.scope.cut.child_token();
        let socket = Socket {
            writer: Arc::downgrade(&writer),
            closed: closed.clone(),
            device: self.device.clone(),
            scope: self.scope.clone(),
        };
        let (events, received) = async_channel::bounded(READ_AHEAD);
        self.scope.start(async move {
            closed.run_until_cancelled(read(reader, &events)).await;
            drop(writer);
            let end = TransportEvent::Disconnected(DisconnectReason::StreamEnded);
            events.send(end).await.ok();
        });
        Ok((Arc::new(socket), received))
    }
}

#[async_trait]
impl Transport for Socket {
    async fn send(&self, data: Bytes) -> Result<()> {
        self.scope.unstored.wait().await;
        let writer = self.writer.upgrade().context("the socket is closed")?;
        let mut writer = writer.lock().await;
        ensure!(
            !self.scope.cut.is_cancelled() && !self.closed.is_cancelled(),
            "the socket is closed"
        );
        if !self.scope.has_logged_in() && !self.device.has_lease() {
            self.scope.end(Ending::without_lease());
            bail!("the node has no lease");
        }
        Ok(writer.send(Message::binary(data)).await?)
    }

    async fn disconnect(&self) {
        if let Some(writer) = self.writer.upgrade() {
            let goodbye = async { writer.lock().await.send(Message::close(None, "")).await };
            timeout(GOODBYE_TIMEOUT, goodbye).await.ok();
        }
        self.closed.cancel();
    }
}

async fn read(mut reader: SplitStream<WebSocket>, events: &Sender<TransportEvent>) {
    while let Some(Ok(message)) = reader.next().await {
        if message.is_binary() {
            let data = TransportEvent::DataReceived(message.into_payload().into());
            events.send(data).await.ok();
        }
    }
}
