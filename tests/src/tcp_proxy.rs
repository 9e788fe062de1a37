//! TCP proxy that a scenario can disconnect.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context, Result};
use parking_lot::Mutex;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::node::NodeAddresses;

/// Target of a proxy.
#[derive(Clone, Debug)]
pub enum ProxyTarget {
    Fixed(SocketAddr),
    /// The next running node, as behind a load balancer.
    Nodes(Arc<LoadBalancer>),
    /// The operations address of a node, which changes with each start.
    Operations(NodeAddresses),
}

/// Round-robin list of nodes.
#[derive(Debug, Default)]
pub struct LoadBalancer {
    nodes: Mutex<Vec<NodeAddresses>>,
    turn: AtomicUsize,
}

impl LoadBalancer {
    pub fn add(&self, node: &NodeAddresses) {
        self.nodes.lock().push(node.clone());
    }

    fn next(&self) -> Option<SocketAddr> {
        let running: Vec<_> = self
            .nodes
            .lock()
            .iter()
            .filter_map(NodeAddresses::api)
            .collect();
        let turn = self.turn.fetch_add(1, Ordering::Relaxed);
        running.get(turn % running.len().max(1)).copied()
    }
}

#[derive(Debug)]
pub struct TcpProxy {
    address: SocketAddr,
    target: ProxyTarget,
    tasks: JoinSet<()>,
}

impl TcpProxy {
    /// Opens a proxy on a free port of loopback.
    ///
    /// # Errors
    /// There is no free port.
    pub async fn to(target: ProxyTarget) -> Result<Self> {
        Self::open(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), target).await
    }

    /// Opens a proxy at an address. Port 0 selects a free port.
    ///
    /// # Errors
    /// The address cannot be used.
    pub(crate) async fn open(address: SocketAddr, target: ProxyTarget) -> Result<Self> {
        let mut proxy = Self {
            address,
            target,
            tasks: JoinSet::new(),
        };
        proxy.reconnect().await?;
        Ok(proxy)
    }

    /// Returns the address of the proxy.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Closes all connections, and refuses new ones until [`Self::reconnect`].
    pub async fn disconnect(&mut self) {
        self.tasks.shutdown().await;
    }

    /// Accepts connections again, at the same address.
    ///
    /// # Errors
    /// The port is in use.
    pub async fn reconnect(&mut self) -> Result<()> {
        let listener = TcpListener::bind(self.address).await;
        let listener = listener.with_context(|| format!("cannot listen on {}", self.address))?;
        self.address = listener.local_addr()?;
        self.tasks.spawn(serve(listener, self.target.clone()));
        Ok(())
    }
}

async fn serve(listener: TcpListener, target: ProxyTarget) {
    let mut passing = JoinSet::new();
    loop {
        let (from, _) = listener.accept().await.expect("the proxy accepts");
        let to = match &target {
            ProxyTarget::Fixed(address) => Some(*address),
            ProxyTarget::Nodes(balancer) => balancer.next(),
            ProxyTarget::Operations(node) => node.operations(),
        };
        if let Some(to) = to {
            passing.spawn(pass(from, to));
        }
        while passing.try_join_next().is_some() {}
    }
}

/// Copies data between both sides until one of them closes the connection.
async fn pass(mut from: TcpStream, to: SocketAddr) -> io::Result<(u64, u64)> {
    let mut to = TcpStream::connect(to).await?;
    from.set_nodelay(true)?;
    to.set_nodelay(true)?;
    copy_bidirectional(&mut from, &mut to).await
}
