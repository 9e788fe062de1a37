//! Proxy between one node and its database, which can hold back their traffic and deliver it late.
//!
//! Each node gets its own proxy, so a scenario can cut off one node, or let the database hang for
//! all of them, without disturbing other tests on the same server. The proxy reads version 4 of the
//! CQL protocol, and works with a single Cassandra server on this machine.

use std::collections::BTreeSet;
use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::{Context, Result};
use parking_lot::Mutex;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use zajil_model::cluster::shard_group::ShardGroup;

use crate::cql::Cql;

mod frame;

use frame::CqlFrame;

/// Responses that can wait in a connection: one for each stream id of the protocol.
const MAX_RESPONSES: usize = 32_768;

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
    /// See [`CqlProxy::release_appends`].
    passes_only_appends: bool,
    has_read_lease: bool,
    /// Group whose flushes never reach the database.
    unflushed: Option<ShardGroup>,
    delay: Duration,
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
        self.state.send_modify(|state| {
            state.is_holding = false;
            state.passes_only_appends = false;
        });
    }

    /// Like [`Self::release`], but the node gets only the responses that an append needs: those to
    /// plain writes and to the quorum read of its lease. Nothing else tells it that it was replaced.
    pub fn release_appends(&self) {
        self.state.send_modify(|state| {
            state.is_holding = false;
            state.passes_only_appends = true;
            state.has_read_lease = false;
        });
    }

    /// Whether a quorum read of a lease has arrived since [`Self::release_appends`].
    pub fn has_read_lease(&self) -> bool {
        self.state.borrow().has_read_lease
    }

    /// Delays each response by this time. The delays of concurrent requests do not add up.
    pub fn delay_responses(&self, delay: Duration) {
        self.state.send_modify(|state| state.delay = delay);
    }

    /// Whether the database has executed the request with the marker of [`Self::hold_from`].
    pub fn is_marked_request_done(&self) -> bool {
        self.state.borrow().is_marked_request_done
    }

    /// Drops the requests that commit a flush of this group, so that its next owner has to replay
    /// the log. `None` lets all flushes pass again.
    pub fn drop_flushes_of(&self, group: Option<ShardGroup>) {
        self.state.send_modify(|state| state.unflushed = group);
    }
}

async fn serve(listener: TcpListener, database: SocketAddr, state: watch::Sender<State>) {
    let mut connections = JoinSet::new();
    loop {
        let (node, _) = listener.accept().await.expect("the proxy accepts");
        let connection = Connection {
            state: state.clone(),
            marked_stream: OnceLock::new(),
            revealing_streams: Mutex::default(),
        };
        connections.spawn(connection.pass(node, database));
        while connections.try_join_next().is_some() {}
    }
}

struct Connection {
    state: watch::Sender<State>,
    /// Stream id of the request with the marker, if this connection has carried it.
    marked_stream: OnceLock<[u8; 2]>,
    /// Stream ids of the running requests whose rows [`CqlProxy::release_appends`] withholds.
    revealing_streams: Mutex<BTreeSet<[u8; 2]>>,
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
        let (responses, waiting) = mpsc::channel(MAX_RESPONSES);
        tokio::select! {
            ended = requests => ended,
            ended = self.read_responses(from_database, responses) => ended,
            () = self.pass_responses(waiting, to_node) => Ok(()),
        }
    }

    async fn pass_requests(&self, from: ReadHalf<'_>, mut to: WriteHalf<'_>) -> io::Result<()> {
        let mut from = BufReader::new(from);
        loop {
            let request = CqlFrame::read(&mut from).await?;
            let (mut is_dropped, reads_lease) = (false, request.reads_lease());
            if request.is_statement() && !reads_lease {
                self.revealing_streams.lock().insert(request.stream());
            }
            self.state.send_if_modified(|state| {
                let marker = state
                    .marker
                    .take_if(|marker| request.find(marker).is_some());
                if marker.is_some() {
                    state.is_holding = true;
                    self.marked_stream.get_or_init(|| request.stream());
                }
                is_dropped = state.unflushed.is_some_and(|group| request.flushes(group));
                state.has_read_lease |= reads_lease;
                marker.is_some()
            });
            if !is_dropped {
                self.await_release().await;
                to.write_all(&request.0).await?;
            }
        }
    }

    /// Queues each response with the time at which it is due.
    async fn read_responses(
        &self,
        from: ReadHalf<'_>,
        to: mpsc::Sender<(Instant, CqlFrame)>,
    ) -> io::Result<()> {
        let mut from = BufReader::new(from);
        loop {
            let mut response = CqlFrame::read(&mut from).await?;
            response.hide_compression();
            if response.is_result() && self.marked_stream.get() == Some(&response.stream()) {
                self.state
                    .send_modify(|state| state.is_marked_request_done = true);
            }
            let due = Instant::now() + self.state.borrow().delay;
            to.send((due, response)).await.ok();
        }
    }

    async fn pass_responses(
        &self,
        mut from: mpsc::Receiver<(Instant, CqlFrame)>,
        mut to: WriteHalf<'_>,
    ) {
        while let Some((due, response)) = from.recv().await {
            // Even a timer that is due can take a millisecond.
            if due > Instant::now() {
                sleep_until(due).await;
            }
            self.await_release().await;
            let is_revealing = self.revealing_streams.lock().remove(&response.stream());
            if is_revealing && response.has_rows() && self.state.borrow().passes_only_appends {
                continue;
            }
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
