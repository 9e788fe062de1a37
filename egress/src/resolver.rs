//! DNS resolver: a trait, and the implementation that uses the resolver of the operating system.

use std::fmt::Debug;
use std::io;
use std::net::{IpAddr, ToSocketAddrs};

use zajil_tasks::boxed;

use crate::lookups::Lookups;

/// Maximum number of addresses per name. The rest is ignored: it takes memory, and a connection
/// tries only the first few.
const MAX_ADDRESSES: usize = 64;

#[boxed]
pub trait Resolver: Send + Sync + Debug {
    /// Returns all addresses of a host name.
    ///
    /// # Errors
    /// There is no such host, or no name server responds.
    async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>>;
}

/// The resolver of the operating system.
///
/// Look-ups run on threads of their own. The runtime has only a few threads for blocking calls, and
/// the store needs them for reads. Customers with slow name servers could otherwise block the
/// store.
#[derive(Debug, Default)]
pub struct SystemResolver {
    lookups: Lookups,
}

#[boxed]
impl Resolver for SystemResolver {
    async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        let found = self.lookups.find(host, addresses).await;
        found.map_err(io::Error::other)
    }
}

fn addresses(host: &str) -> io::Result<Vec<IpAddr>> {
    let addresses = (host, 0).to_socket_addrs()?.take(MAX_ADDRESSES);
    Ok(addresses.map(|address| address.ip()).collect())
}
