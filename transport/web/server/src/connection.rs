//! Accepts connections, and moves stanzas between each socket and the state.

use std::{sync::Arc, time::Duration};

use anyhow::Result;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::mpsc,
};
use wacore_binary::Node;

use crate::{http, login::Peer, noise::Cipher, socket::Socket, state::Shared};

/// Stanzas that wait for a client which does not read. Further ones are dropped.
const MAX_WAITING: usize = 1 << 20;
/// Stanzas between two turns of reading and writing, so that neither starves.
const BATCH: usize = 256;
/// Gives other connections time to end when the process has run out of files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
const CHAT_REQUEST: &[u8] = b"GET /ws/chat";

/// The sending side of a connection. What is sent after its end is dropped.
#[derive(Clone)]
pub(crate) struct Link(mpsc::Sender<Output>);

pub(crate) enum Output {
    Stanza(Arc<Node>),
    Close,
    Cut,
}

impl Link {
    pub(crate) fn new() -> (Self, mpsc::Receiver<Output>) {
        let (sender, outputs) = mpsc::channel(MAX_WAITING);
        (Self(sender), outputs)
    }

    pub(crate) fn send(&self, stanza: impl Into<Arc<Node>>) {
        self.0.try_send(Output::Stanza(stanza.into())).ok();
    }

    pub(crate) fn end_with(&self, stanza: Node) {
        self.send(stanza);
        self.0.try_send(Output::Close).ok();
    }

    /// Drops the socket without the closing handshake.
    pub(crate) fn cut(&self) {
        self.0.try_send(Output::Cut).ok();
    }
}

impl PartialEq for Link {
    fn eq(&self, other: &Self) -> bool {
        self.0.same_channel(&other.0)
    }
}

pub(crate) async fn accept(shared: Arc<Shared>, listener: TcpListener) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => shared.tasks.spawn(Box::pin(serve(shared.clone(), stream))),
            Err(error) => {
                eprintln!("the test server cannot accept a connection: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

async fn serve(shared: Arc<Shared>, stream: TcpStream) -> Result<()> {
    stream.set_nodelay(true)?;
    // On loopback, a request line arrives in one piece.
    let mut start = [0; CHAT_REQUEST.len()];
    stream.peek(&mut start).await?;
    if start != CHAT_REQUEST {
        return http::serve(shared, stream).await;
    }
    shared.state.lock().connections += 1;
    let mut socket = Socket::accept(stream).await?;
    let (cipher, greeting) = Box::pin(shared.identity.handshake(&mut socket)).await?;
    let (link, outputs) = Link::new();
    let peer = shared.state.lock().admit(greeting, &link);
    Connection {
        shared,
        socket,
        cipher,
        link,
        peer,
    }
    .run(outputs)
    .await
}

struct Connection {
    shared: Arc<Shared>,
    socket: Socket,
    cipher: Cipher,
    link: Link,
    peer: Peer,
}

impl Connection {
    async fn run(&mut self, mut outputs: mpsc::Receiver<Output>) -> Result<()> {
        let mut batch = Vec::new();
        loop {
            tokio::select! {
                frame = self.socket.frame() => self.read(frame?)?,
                _ = outputs.recv_many(&mut batch, BATCH) => match self.write(&mut batch).await? {
                    Some(Output::Close) => return self.socket.close().await,
                    Some(_) => return Ok(()),
                    None => {}
                },
            }
        }
    }

    fn read(&mut self, first: Vec<u8>) -> Result<()> {
        let more = std::iter::from_fn(|| self.socket.ready_frame());
        for frame in std::iter::once(Ok(first)).chain(more).take(BATCH) {
            let stanza = self.cipher.open(frame?)?;
            let mut state = self.shared.state.lock();
            state.handle(&self.peer, &self.link, &stanza, self.shared.address);
        }
        Ok(())
    }

    /// Returns the output that ends the connection.
    async fn write(&mut self, batch: &mut Vec<Output>) -> Result<Option<Output>> {
        let (mut frames, mut end) = (Vec::new(), None);
        for output in batch.drain(..) {
            let Output::Stanza(stanza) = &output else {
                end = Some(output);
                break;
            };
            frames.push(self.cipher.seal(stanza)?);
        }
        self.socket.send(frames).await?;
        Ok(end)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.shared.state.lock().leave(&self.peer, &self.link);
    }
}
