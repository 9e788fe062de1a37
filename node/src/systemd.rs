//! Tells systemd how far the start of a node has come, as `sd_notify(3)` describes. Does nothing
//! unless systemd has set `NOTIFY_SOCKET`.
//!
//! The node does not send `STOPPING=1`, because systemd would then apply its stop timeout to a
//! drain that an operator has requested over HTTP.

use std::convert::Infallible;
use std::ffi::OsStr;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;
use std::{env, io};

use tokio::time::timeout;

use crate::start_notice::StartStatus;

pub(crate) mod journal;

/// Time by which each notification postpones the start timeout. It is much longer than the
/// interval, so that a busy machine may delay a notification.
const EXTENSION: Duration = Duration::from_secs(90);

const EXTENSION_INTERVAL: Duration = Duration::from_secs(10);

/// systemd's queue can be full while a machine boots. That must not block the node for good.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);

/// Lets `systemctl start` return.
pub(crate) fn notify_ready() {
    notify("READY=1");
}

/// Passes the status of a start on, for as long as this future is polled. Keeps the start from
/// timing out while it has a status, or all the time if `is_unlimited`.
pub(crate) async fn follow_start(status: &StartStatus, is_unlimited: bool) -> Infallible {
    let (mut changes, mut shown) = (status.subscribe(), None);
    loop {
        let current = changes.borrow_and_update().clone();
        if current != shown {
            notify(&format!(
                "STATUS={}",
                current.as_deref().unwrap_or_default()
            ));
            shown = current;
        }
        if is_unlimited || shown.is_some() {
            notify(&format!("EXTEND_TIMEOUT_USEC={}", EXTENSION.as_micros()));
        }
        timeout(EXTENSION_INTERVAL, changes.changed()).await.ok();
    }
}

fn notify(state: &str) {
    if let Some(socket) = env::var_os("NOTIFY_SOCKET")
        && let Err(error) = send(&socket, state)
    {
        tracing::warn!(%error, state, "cannot notify systemd at NOTIFY_SOCKET");
    }
}

fn send(name: &OsStr, state: &str) -> io::Result<()> {
    let socket = UnixDatagram::unbound()?;
    socket.set_write_timeout(Some(SEND_TIMEOUT))?;
    socket.send_to_addr(state.as_bytes(), &address(name)?)?;
    Ok(())
}

fn address(name: &OsStr) -> io::Result<SocketAddr> {
    #[cfg(target_os = "linux")]
    if let Some(name) = name.as_encoded_bytes().strip_prefix(b"@") {
        use std::os::linux::net::SocketAddrExt;
        return SocketAddr::from_abstract_name(name);
    }
    SocketAddr::from_pathname(name)
}
