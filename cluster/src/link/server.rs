//! Accepts connections of other nodes, and refuses those that fail the handshake.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use zajil_model::cluster::lease::NodeId;
use zajil_tasks::Tasks;

use super::CallHandler;
use super::dialer::{Dialer, halves};
use super::handshake::{ClientHello, HandshakeError, Hello, ServerHello, read_hello, write_hello};
use super::server_connection::ServerConnection;
use super::status::RemoteEnd;

/// Maximum number of connections: two from each of about 100 nodes, with room for unknown peers
/// that never complete a handshake.
const CONNECTIONS: usize = 1_024;

/// Delay after the system failed to accept a connection, for example because no file handles are
/// left.
const REFUSED_PAUSE: Duration = Duration::from_millis(100);

/// Time for a refused peer to read why it was refused.
const LINGER: Duration = Duration::from_secs(1);

/// Maximum data to read from a refused peer before closing: one hello. Closing with unread data
/// would reset the connection, and the peer would not learn why it was refused.
const LINGER_BYTES: u64 = 8 << 10;

/// Server side of the link.
#[derive(Clone, Debug)]
pub(super) struct Server {
    /// Settings and state that both sides of the link use.
    pub(super) shared: Arc<Dialer>,
    pub(super) handler: Arc<dyn CallHandler>,
    /// Cancelled when the node stops. Each connection then notifies its peer.
    pub(super) stopping: CancellationToken,
    /// One task for each connection, so that a stop can wait until the peers have left.
    pub(super) connections: Tasks,
}

impl Server {
    /// Accepts connections until the node stops.
    pub(super) async fn run(self, listener: TcpListener) {
        let room = Arc::new(Semaphore::new(CONNECTIONS));
        loop {
            let accepted = tokio::select! {
                () = self.stopping.cancelled() => return,
                accepted = listener.accept() => accepted,
            };
            match accepted {
                Ok((stream, from)) => self.accept(stream, from, &room),
                Err(error) => {
                    tracing::warn!(%error, "cannot accept connections of other nodes");
                    sleep(REFUSED_PAUSE).await;
                }
            }
        }
    }

    fn accept(&self, stream: TcpStream, from: SocketAddr, room: &Arc<Semaphore>) {
        let Ok(permit) = room.clone().try_acquire_owned() else {
            let remote = RemoteEnd::From(from.ip(), None);
            return self
                .shared
                .handshake_log
                .refused(remote, &HandshakeError::Full);
        };
        self.connections
            .spawn(self.clone().run_connection(stream, from, permit));
    }

    async fn run_connection(
        self,
        stream: TcpStream,
        from: SocketAddr,
        permit: OwnedSemaphorePermit,
    ) {
        let mut remote = RemoteEnd::From(from.ip(), None);
        let within = self.shared.timeouts.hello_within + LINGER;
        let handshake = tokio::select! {
            () = self.shared.stop.cancelled() => return,
            handshake = timeout(within, self.handshake(stream, &mut remote)) => handshake,
        };
        match handshake.unwrap_or(Err(HandshakeError::TimedOut)) {
            Ok(peer) => {
                self.shared.handshake_log.connected(remote);
                self.serve(peer).await;
            }
            Err(refusal) => self.shared.handshake_log.refused(remote, &refusal),
        }
        drop(permit);
    }

    async fn serve(self, peer: AcceptedPeer) {
        let AcceptedPeer {
            halves,
            client_hello,
        } = peer;
        let from = NodeId(client_hello.hello.node);
        let tasks = self.shared.tasks.clone();
        let connection = ServerConnection::new(from, client_hello.lane, self.handler, tasks);
        let (timeouts, stop) = (&self.shared.timeouts, &self.shared.stop);
        let reason = connection.run(halves, timeouts, &self.stopping, stop).await;
        let (node, lane) = (from.0, client_hello.lane.label());
        tracing::debug!(node, lane, ended = %reason, "connection of another node ended");
        if reason.is_protocol_violation() {
            tracing::warn!(
                node,
                lane,
                ended = %reason,
                "closed connection after a protocol violation"
            );
            crate::metrics::link::lost(reason.label());
        }
    }

    async fn handshake(
        &self,
        stream: TcpStream,
        remote: &mut RemoteEnd,
    ) -> Result<AcceptedPeer, HandshakeError> {
        stream
            .set_nodelay(true)
            .map_err(|error| super::tls::to_handshake_error(&error))?;
        let Some(credentials) = &self.shared.credentials else {
            return self.read_client_hello(stream, remote, |_, _| Ok(())).await;
        };
        let within = self.shared.timeouts.hello_within;
        let secured = timeout(within, credentials.accept(stream)).await;
        match secured.map_err(|_| HandshakeError::TimedOut)? {
            Ok(stream) => {
                self.read_client_hello(stream, remote, |stream, node| {
                    credentials.proves(stream, node)
                })
                .await
            }
            Err((refusal, stream)) => {
                linger(stream).await;
                Err(refusal)
            }
        }
    }

    async fn read_client_hello<S>(
        &self,
        mut stream: S,
        remote: &mut RemoteEnd,
        proves: impl Fn(&S, NodeId) -> Result<(), HandshakeError> + Send,
    ) -> Result<AcceptedPeer, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let read = timeout(self.shared.timeouts.hello_within, read_hello(&mut stream)).await;
        let client_hello: ClientHello = read.unwrap_or(Err(HandshakeError::TimedOut))?;
        let node = NodeId(client_hello.hello.node);
        if let RemoteEnd::From(_, claimed) = remote {
            *claimed = Some(node);
        }
        let checked = self
            .check(&client_hello)
            .and_then(|()| proves(&stream, node));
        let server_hello = ServerHello {
            hello: Hello::of(&self.shared.me),
            refused: checked.as_ref().err().map(|error| error.label().to_owned()),
        };
        let written = write_hello(&mut stream, &server_hello).await;
        if let Err(refusal) = checked {
            linger(stream).await;
            return Err(refusal);
        }
        written.map_err(|error| super::tls::to_handshake_error(&error))?;
        Ok(AcceptedPeer {
            halves: halves(stream),
            client_hello,
        })
    }

    fn check(&self, client_hello: &ClientHello) -> Result<(), HandshakeError> {
        let me = &self.shared.me;
        client_hello.hello.check(me)?;
        if client_hello.to != me.node.0 {
            let node = NodeId(client_hello.to);
            return Err(HandshakeError::WrongTarget { node });
        }
        if self.stopping.is_cancelled() {
            return Err(HandshakeError::Stopping);
        }
        Ok(())
    }
}

/// A peer after a successful handshake.
struct AcceptedPeer {
    halves: (super::reader::Reader, super::reader::Writer),
    client_hello: ClientHello,
}

/// Lets a refused peer read the reason before the connection closes.
async fn linger<S: AsyncRead + AsyncWrite + Unpin>(mut stream: S) {
    if stream.shutdown().await.is_err() {
        return;
    }
    let mut rest = stream.take(LINGER_BYTES);
    // Whether the peer closes, resets or stays silent, the connection ends here.
    drop(timeout(LINGER, tokio::io::copy(&mut rest, &mut tokio::io::sink())).await);
}
