//! Proxy between one node and its database, which can hold back their traffic and deliver it late.
//!
//! Each node gets its own proxy, so a scenario can cut off one node, or let the database hang for
//! all of them, without disturbing other tests on the same server. The proxy reads version 4 of the
//! CQL protocol, and works with a single Cassandra server on this machine.

use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::sync::OnceLock;

use anyhow::{Context, Result};
use bytes::Buf as _;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::sync::watch;
use tokio::task::JoinSet;
use zajil_model::id::Shard;

use crate::cql::Cql;

const HEADER_BYTES: usize = 9;

/// Opcodes of the CQL protocol.
const SUPPORTED: u8 = 0x06;
const RESULT: u8 = 0x08;
const EXECUTE: u8 = 0x0a;

#[derive(Debug)]
pub struct CqlProxy {
    address: SocketAddr,
    state: watch::Sender<State>,
    _server: JoinSet<()>,
}

#[derive(Debug, Default)]
struct State {
    is_holding: bool,
    /// The proxy begins to hold at the first request that contains this text.
    marker: Option<String>,
    /// Whether the database has executed the request that contained the marker.
    is_marked_request_done: bool,
    /// Shard whose flushes never reach the database.
    unflushed: Option<Shard>,
    has_dropped_flush: bool,
}

impl CqlProxy {
    /// Opens a proxy that passes everything on.
    ///
    /// # Errors
    /// The database does not run on this machine.
    pub async fn open(cql: &Cql) -> Result<Self> {
        let named = &cql.contact_points()[0];
        let database = lookup_host(named).await?.next();
        let database = database.with_context(|| format!("{named} has no address"))?;
        // The driver connects to the IP address that the server reports, with the port of its
        // contact point. So the proxy must listen on the IP address of the server.
        let listener = TcpListener::bind((database.ip(), 0)).await;
        let listener = listener.context("this test needs a database on this machine")?;
        let (address, state) = (listener.local_addr()?, watch::Sender::default());
        let mut server = JoinSet::new();
        server.spawn(serve(listener, database, state.clone()));
        Ok(Self {
            address,
            state,
            _server: server,
        })
    }

    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Holds back all requests and responses until [`Self::release`]. Connections stay open, and
    /// neither side is told.
    pub fn hold(&self) {
        self.state.send_modify(|state| state.is_holding = true);
    }

    /// Like [`Self::hold`], but begins with the first request that contains `marker`.
    pub fn hold_from(&self, marker: &str) {
        self.state.send_modify(|state| {
            state.marker = Some(marker.to_owned());
            state.is_marked_request_done = false;
        });
    }

    pub fn is_holding(&self) -> bool {
        self.state.borrow().is_holding
    }

    /// Delivers what was held back, even if the node has given up on it in the meantime.
    pub fn release(&self) {
        self.state.send_modify(|state| state.is_holding = false);
    }

    /// Whether the database has executed the request with the marker of [`Self::hold_from`].
    pub fn is_marked_request_done(&self) -> bool {
        self.state.borrow().is_marked_request_done
    }

    /// Drops the requests that commit a flush of this shard, so that its next owner has to replay
    /// the log. `None` lets all flushes pass again.
    pub fn drop_flushes_of(&self, shard: Option<Shard>) {
        self.state.send_modify(|state| {
            state.unflushed = shard;
            state.has_dropped_flush = false;
        });
    }

    /// Whether the node has tried to flush the shard of [`Self::drop_flushes_of`].
    pub fn has_dropped_flush(&self) -> bool {
        self.state.borrow().has_dropped_flush
    }
}

async fn serve(listener: TcpListener, database: SocketAddr, state: watch::Sender<State>) {
    let mut connections = JoinSet::new();
    while let Ok((node, _)) = listener.accept().await {
        let connection = Connection {
            state: state.clone(),
            marked_stream: OnceLock::new(),
        };
        connections.spawn(connection.pass(node, database));
        while connections.try_join_next().is_some() {}
    }
}

struct Connection {
    state: watch::Sender<State>,
    /// Stream id of the request with the marker, if this connection has carried it.
    marked_stream: OnceLock<[u8; 2]>,
}

impl Connection {
    async fn pass(self, mut node: TcpStream, database: SocketAddr) -> io::Result<()> {
        let mut database = TcpStream::connect(database).await?;
        node.set_nodelay(true)?;
        database.set_nodelay(true)?;
        let ((from_node, to_node), (from_database, to_database)) = (node.split(), database.split());
        let requests = async {
            let ended = self.pass_requests(from_node, to_database).await;
            if self.marked_stream.get().is_some() {
                // The database may drop the requests of a connection that is closed.
                pending::<()>().await;
            }
            ended
        };
        tokio::select! {
            ended = requests => ended,
            ended = self.pass_responses(from_database, to_node) => ended,
        }
    }

    async fn pass_requests(&self, from: ReadHalf<'_>, mut to: WriteHalf<'_>) -> io::Result<()> {
        let mut from = BufReader::new(from);
        loop {
            let request = CqlFrame::read(&mut from).await?;
            let mut is_dropped = false;
            self.state.send_if_modified(|state| {
                let marker = state
                    .marker
                    .take_if(|marker| request.find(marker).is_some());
                if marker.is_some() {
                    state.is_holding = true;
                    self.marked_stream.get_or_init(|| request.stream());
                }
                is_dropped = state.unflushed.is_some_and(|shard| request.flushes(shard));
                state.has_dropped_flush |= is_dropped;
                marker.is_some()
            });
            if !is_dropped {
                self.await_release().await;
                to.write_all(&request.0).await?;
            }
        }
    }

    async fn pass_responses(&self, from: ReadHalf<'_>, mut to: WriteHalf<'_>) -> io::Result<()> {
        let mut from = BufReader::new(from);
        loop {
            let mut response = CqlFrame::read(&mut from).await?;
            response.hide_compression();
            if response.opcode() == RESULT && self.marked_stream.get() == Some(&response.stream()) {
                self.state
                    .send_modify(|state| state.is_marked_request_done = true);
            }
            self.await_release().await;
            // The node may have closed the connection, and the marked request may still be running.
            to.write_all(&response.0).await.ok();
        }
    }

    async fn await_release(&self) {
        let mut state = self.state.subscribe();
        let released = state.wait_for(|state| !state.is_holding).await;
        drop(released.expect("the connection has a sender"));
    }
}

/// A request or response of the CQL protocol, with its header.
struct CqlFrame(Vec<u8>);

impl CqlFrame {
    async fn read(from: &mut (impl AsyncRead + Unpin)) -> io::Result<Self> {
        let mut bytes = vec![0; HEADER_BYTES];
        from.read_exact(&mut bytes).await?;
        let length = (&bytes[5..]).get_u32() as usize;
        bytes.resize(HEADER_BYTES + length, 0);
        from.read_exact(&mut bytes[HEADER_BYTES..]).await?;
        Ok(Self(bytes))
    }

    fn stream(&self) -> [u8; 2] {
        [self.0[2], self.0[3]]
    }

    fn opcode(&self) -> u8 {
        self.0[4]
    }

    fn find(&self, text: &str) -> Option<usize> {
        let mut windows = self.0.windows(text.len());
        windows.position(|window| window == text.as_bytes())
    }

    /// Renames the compression that the server offers. The driver then sends its requests
    /// uncompressed, and the proxy can read them.
    fn hide_compression(&mut self) {
        if self.opcode() == SUPPORTED
            && let Some(at) = self.find("lz4")
        {
            self.0[at..at + 3].copy_from_slice(b"off");
        }
    }

    /// Whether this request commits a flush of the shard. It has the values of the statement `flush`
    /// in `storage/engines/src/cql/statements.rs`.
    fn flushes(&self, shard: Shard) -> bool {
        match self.values().as_deref() {
            Some([_epoch, _seq, _head, _redo, number, _old_epoch, _old_seq]) => {
                *number == shard.number().to_be_bytes()
            }
            _ => false,
        }
    }

    /// Returns the values with which this request executes a prepared statement.
    fn values(&self) -> Option<Vec<&[u8]>> {
        /// Bytes of the consistency and the flags, which follow the id of the statement.
        const OPTION_BYTES: usize = 3;
        let mut body = (self.opcode() == EXECUTE).then(|| &self.0[HEADER_BYTES..])?;
        let id_bytes = usize::from(body.try_get_u16().ok()?);
        body = body.get(id_bytes + OPTION_BYTES..)?;
        let count = body.try_get_u16().ok()?;
        let value = |_| {
            // A negative length stands for null.
            let length = usize::try_from(body.try_get_i32().ok()?).unwrap_or(0);
            body.split_off(..length)
        };
        (0..count).map(value).collect()
    }
}
