//! Remote procedure calls between nodes: interfaces, requests, replies and errors.
//!
//! A request about a shard contains the epoch of the shard, which rises with every change of owner.
//! So the receiver notices if the caller does not know the current owner. This module does not
//! interpret request bodies. [`TcpLink`] is the real implementation. `fake` connects nodes in one
//! process, for tests and simulations.
//!
//! After an error, [`LinkError::outcome`] returns whether the other node may have executed the
//! request. If so, the caller may repeat only an idempotent request.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use zajil_model::cluster::lease::NodeId;
use zajil_model::id::{Epoch, Shard};
use zajil_tasks::boxed;

mod client_connection;
mod config;
mod dialer;
#[cfg(feature = "test-util")]
pub mod fake;
mod frame;
mod handshake;
mod peer;
#[cfg(feature = "pki")]
pub mod pki;
mod reader;
mod send_queue;
mod server;
mod server_connection;
mod status;
mod tcp;
#[cfg(test)]
mod tests;
mod tls;

pub use config::{ClusterId, Identity, LinkTimeouts, MAX_NODES, NotAClusterId};
pub use dialer::AddressBook;
pub use handshake::HandshakeError;
pub use status::{HandshakeFailure, LinkStatus, PeerLinkStatus, PeerState};
pub use tcp::{LinkSettings, TcpLink};
pub use tls::{
    CredentialFiles, Credentials, CredentialsError, MissingCredentials, PeerCertificateError,
    check_security,
};

/// Maximum length of a control request or reply. A longer message would delay the next ones.
pub const MAX_CONTROL_BYTES: usize = 1 << 20;

/// Maximum length of a bulk request or reply: the largest request of an API client, with headroom.
pub const MAX_BULK_BYTES: usize = 16 << 20;

/// A connection is dead after this time without any received data.
pub const DEAD_AFTER: Duration = Duration::from_secs(3);

/// Client side of the link.
#[boxed]
pub trait Link: Send + Sync + fmt::Debug {
    /// Sends a request and waits for the reply, at most until the deadline of the call. Dropping
    /// the future cancels the request at the other node.
    ///
    /// # Errors
    /// The error that the other node returned, or why there is no reply.
    async fn call(&self, to: NodeId, call: Call) -> Result<Bytes, LinkError>;

    /// Sends a request that has no reply. Returns when the request is queued. It may never arrive.
    ///
    /// # Errors
    /// The request was not sent.
    async fn send_one_way(&self, to: NodeId, call: Call) -> Result<(), LinkError>;
}

/// Server side of the link.
#[boxed]
pub trait CallHandler: Send + Sync + fmt::Debug {
    /// Handles one request. The future is dropped when the deadline passes, when the caller gives
    /// up and when its connection ends. Work that has to finish must run in its own task.
    ///
    /// Every reply other than [`Reply::Ok`] and [`Reply::Failed`] promises that nothing was done.
    async fn serve(&self, from: NodeId, call: IncomingCall) -> Reply;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    pub header: Header,
    pub method: Method,
    pub body: Bytes,
    /// How long the caller waits.
    pub timeout: Duration,
    pub traffic_class: TrafficClass,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Header {
    /// `None` for a request about the node itself.
    pub shard: Option<Shard>,
    /// Current epoch of the shard, as far as the caller knows.
    pub epoch: Epoch,
}

/// Number of a request type. The `actors` crate assigns the numbers, and never changes the meaning
/// of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Method(pub u16);

impl fmt::Display for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

zajil_model::listed_enum! {
    /// Class of a request. Each class has its own connection, so that large replies do not delay
    /// short ones.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum TrafficClass {
        /// Short requests: takeovers, handovers, barriers, single messages.
        Control => "control",
        /// Long requests: bulks, batch rows, pages of lists.
        Bulk => "bulk",
    }
}

impl TrafficClass {
    /// Maximum length of a request or reply body.
    pub const fn max_bytes(self) -> usize {
        match self {
            Self::Control => MAX_CONTROL_BYTES,
            Self::Bulk => MAX_BULK_BYTES,
        }
    }
}

/// A request as the receiving node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IncomingCall {
    /// `None` for a request about this node itself.
    pub shard: Option<Shard>,
    /// Current epoch of the shard, as far as the caller knows.
    pub epoch: Epoch,
    pub method: Method,
    pub body: Bytes,
    /// Time until the caller gives up, measured when the request arrived.
    pub time_left: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    Ok(Bytes),
    /// This node does not own the shard, or owns it under another epoch than the caller expects.
    NotOwner {
        /// The owner, as far as this node knows.
        owner: Option<NodeId>,
        epoch: Epoch,
    },
    /// The shard is between two owners.
    Moving {
        retry_after: Duration,
    },
    /// The node is overloaded and did not start the request.
    Overloaded,
    Unsupported,
    /// The request was started and failed.
    Failed(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestOutcome {
    /// The other node certainly did not act: the request may be repeated, also on another node.
    NotExecuted,
    /// The other node may have acted: only idempotent requests may be repeated.
    Unknown,
}

/// Which body of a call was too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BodyKind {
    /// Body of the request, which was not sent.
    Request,
    /// Body of the reply. The other node has executed the request.
    Reply,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinkError {
    #[error("the node does not own the shard, or not under that epoch")]
    NotOwner {
        /// The owner, as far as the other node knows.
        owner: Option<NodeId>,
        epoch: Epoch,
    },
    #[error("the shard is moving between two owners")]
    Moving { retry_after: Duration },
    /// Too many calls are in flight, or the other node is overloaded.
    #[error("the node is overloaded, or too many calls to it are in flight")]
    Overloaded,
    /// The other node runs a different version.
    #[error("the node does not support method {method}")]
    Unsupported { method: Method },
    /// The other node started the request, and it failed.
    #[error("the request failed on the other node: {0}")]
    Failed(String),
    /// There is no connection, or it ended before the reply arrived.
    #[error("cannot reach node {}: {reason}", node.0)]
    Unreachable {
        node: NodeId,
        reason: String,
        outcome: RequestOutcome,
    },
    /// The handshake fails until an operator fixes the cause. Nothing was sent.
    #[error("cannot connect to node {}: {error}", node.0)]
    HandshakeFailed { node: NodeId, error: HandshakeError },
    #[error("no response before the deadline")]
    DeadlineExceeded { outcome: RequestOutcome },
    #[error("the body has {bytes} bytes, but the maximum is {limit}")]
    TooLarge {
        part: BodyKind,
        bytes: usize,
        limit: usize,
    },
}

impl LinkError {
    pub const fn outcome(&self) -> RequestOutcome {
        match self {
            Self::NotOwner { .. }
            | Self::Moving { .. }
            | Self::Overloaded
            | Self::Unsupported { .. }
            | Self::HandshakeFailed { .. }
            | Self::TooLarge {
                part: BodyKind::Request,
                ..
            } => RequestOutcome::NotExecuted,
            Self::Failed(_)
            | Self::TooLarge {
                part: BodyKind::Reply,
                ..
            } => RequestOutcome::Unknown,
            Self::Unreachable { outcome, .. } | Self::DeadlineExceeded { outcome } => *outcome,
        }
    }

    /// Whether there is no working connection to the node. A node that is only slow keeps its
    /// connections alive, and must not be taken for cut off: its work would overload the others.
    pub const fn is_disconnected(&self) -> bool {
        matches!(
            self,
            Self::Unreachable { .. } | Self::HandshakeFailed { .. }
        )
    }

    /// Name in metrics.
    pub const fn label(&self) -> &'static str {
        match self {
            Self::NotOwner { .. } => "not_owner",
            Self::Moving { .. } => "moving",
            Self::Overloaded => "overloaded",
            Self::Unsupported { .. } => "unsupported",
            Self::Failed(_) => "failed",
            Self::Unreachable { .. } => "unreachable",
            Self::HandshakeFailed { .. } => "refused",
            Self::DeadlineExceeded { .. } => "expired",
            Self::TooLarge { .. } => "too_large",
        }
    }
}

impl Call {
    fn check(&self) -> Result<(), LinkError> {
        check_length(BodyKind::Request, self.body.len(), self.traffic_class)
    }

    fn into_incoming(self) -> IncomingCall {
        IncomingCall {
            shard: self.header.shard,
            epoch: self.header.epoch,
            method: self.method,
            body: self.body,
            time_left: self.timeout,
        }
    }
}

impl Reply {
    fn into_result(self, method: Method, traffic_class: TrafficClass) -> Result<Bytes, LinkError> {
        match self {
            Self::Ok(body) => {
                check_length(BodyKind::Reply, body.len(), traffic_class).map(|()| body)
            }
            Self::NotOwner { owner, epoch } => Err(LinkError::NotOwner { owner, epoch }),
            Self::Moving { retry_after } => Err(LinkError::Moving { retry_after }),
            Self::Overloaded => Err(LinkError::Overloaded),
            Self::Unsupported => Err(LinkError::Unsupported { method }),
            Self::Failed(why) => Err(LinkError::Failed(why)),
        }
    }
}

fn check_length(
    part: BodyKind,
    bytes: usize,
    traffic_class: TrafficClass,
) -> Result<(), LinkError> {
    let limit = traffic_class.max_bytes();
    if bytes <= limit {
        return Ok(());
    }
    Err(LinkError::TooLarge { part, bytes, limit })
}
