//! Handshake: both nodes show their identity and check whether they are compatible.
//!
//! The connecting node sends its hello first. The other node responds with its own hello even if it
//! refuses the connection, so that both sides can log the cause. A hello consists of a magic word,
//! a length and a MessagePack map.

use std::io;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use zajil_model::cluster::lease::NodeId;
use zajil_model::format::FORMAT;

use super::config::Identity;
use super::{TrafficClass, tls::PeerCertificateError};

/// First bytes of every hello. A peer that sends anything else is not a node.
const MAGIC: [u8; 8] = *b"zajil\x01lk";

/// Maximum length of a hello. Small, because any peer that reaches the port can send one.
const LIMIT: usize = 4 << 10;

/// Identity of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Hello {
    /// The [format number](zajil_model::format) of the node; 0 if it names none.
    #[serde(default)]
    pub(super) format: u8,
    pub(super) cluster: String,
    pub(super) node: u64,
    pub(super) incarnation: u64,
    /// Version of the program, for display only.
    #[serde(default)]
    pub(super) software: String,
}

/// Sent by the connecting node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ClientHello {
    pub(super) hello: Hello,
    /// The node that the client expects at this address. The address may belong to another node by
    /// now.
    pub(super) to: u64,
    pub(super) lane: TrafficClass,
}

/// Response to the connecting node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ServerHello {
    pub(super) hello: Hello,
    /// Reason of the refusal, or `None` if the node accepts the connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) refused: Option<String>,
}

/// Why the handshake of two nodes failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HandshakeError {
    #[error("the peer does not use the link protocol")]
    NotANode,
    #[error("the peer belongs to cluster {theirs}, this node to {ours}")]
    OtherCluster { theirs: String, ours: String },
    #[error(
        "the peer has {} format than this node ({FORMAT}): stop the node with the earlier version, \
         and upgrade it",
        if *theirs > FORMAT { "a newer" } else { "an earlier" }
    )]
    Format { theirs: u8 },
    /// The peer has this node's id, for example because it runs from a copied data folder.
    #[error("the peer has the id of this node ({}): was a data folder copied?", node.0)]
    SameNode { node: NodeId },
    /// The address belongs to another node by now.
    #[error("connected to node {}, which is not the expected node", node.0)]
    OtherNode { node: NodeId },
    /// The peer looked for another node at this node's address.
    #[error("the peer expected node {} at this address", node.0)]
    WrongTarget { node: NodeId },
    #[error("the address of the node is unknown")]
    UnknownAddress,
    #[error("{0}")]
    Certificate(PeerCertificateError),
    /// The peer refused for a reason that this version does not know.
    #[error("the peer refused the connection: {0}")]
    Refused(String),
    #[error("the node is stopping")]
    Stopping,
    #[error("too many connections")]
    Full,
    #[error("handshake timed out")]
    TimedOut,
    #[error("{0}")]
    Failed(String),
    /// The address is not on this machine, and there are no keys to encrypt the connection.
    #[error("{0} is not on this machine, which requires keys: see `zajil cluster init`")]
    InsecureAddress(std::net::SocketAddr),
}

impl HandshakeError {
    /// Name in metrics, and the reason that a refused peer gets.
    pub const fn label(&self) -> &'static str {
        match self {
            Self::NotANode => "not_a_node",
            Self::OtherCluster { .. } => "cluster",
            Self::Format { .. } => "version",
            Self::SameNode { .. } => "same_node",
            Self::OtherNode { .. } | Self::WrongTarget { .. } => "other_node",
            Self::UnknownAddress => "nowhere",
            Self::Certificate(_) => "certificate",
            Self::Refused(_) => "refused",
            Self::Stopping => "stopping",
            Self::Full => "full",
            Self::TimedOut => "late",
            Self::Failed(_) => "connection",
            Self::InsecureAddress(_) => "unprotected",
        }
    }

    /// Whether an operator has to fix the cause. Other failures are temporary.
    pub const fn is_permanent(&self) -> bool {
        match self {
            Self::NotANode
            | Self::OtherCluster { .. }
            | Self::Format { .. }
            | Self::SameNode { .. }
            | Self::Certificate(_)
            | Self::Refused(_)
            | Self::InsecureAddress(_) => true,
            Self::OtherNode { .. }
            | Self::WrongTarget { .. }
            | Self::UnknownAddress
            | Self::Stopping
            | Self::Full
            | Self::TimedOut
            | Self::Failed(_) => false,
        }
    }
}

impl Hello {
    pub(super) fn of(identity: &Identity) -> Self {
        Self {
            format: FORMAT,
            cluster: identity.cluster.to_string(),
            node: identity.node.0,
            incarnation: identity.incarnation.0,
            software: identity.software.clone(),
        }
    }

    pub(super) fn check(&self, me: &Identity) -> Result<(), HandshakeError> {
        if self.cluster != me.cluster.to_string() {
            return Err(HandshakeError::OtherCluster {
                theirs: sanitized(&self.cluster),
                ours: me.cluster.to_string(),
            });
        }
        if self.format != FORMAT {
            let theirs = self.format;
            return Err(HandshakeError::Format { theirs });
        }
        if self.node == me.node.0 {
            return Err(HandshakeError::SameNode { node: me.node });
        }
        Ok(())
    }

    fn check_meant(&self, node: NodeId) -> Result<(), HandshakeError> {
        if self.node == node.0 {
            return Ok(());
        }
        Err(HandshakeError::OtherNode {
            node: NodeId(self.node),
        })
    }
}

impl ServerHello {
    /// Checks the response to this node's hello.
    pub(super) fn check(&self, me: &Identity, meant: NodeId) -> Result<(), HandshakeError> {
        self.hello.check(me)?;
        self.hello.check_meant(meant)?;
        match self.refused.as_deref() {
            None => Ok(()),
            Some("stopping") => Err(HandshakeError::Stopping),
            Some("full") => Err(HandshakeError::Full),
            Some("certificate") => Err(HandshakeError::Certificate(PeerCertificateError::Ours)),
            Some(other) => Err(HandshakeError::Refused(sanitized(other))),
        }
    }
}

/// Makes text from an unknown peer safe to log.
pub(super) fn sanitized(text: &str) -> String {
    const ENOUGH: usize = 64;
    text.chars()
        .filter(|character| !character.is_control())
        .take(ENOUGH)
        .collect()
}

pub(super) async fn write_hello<T: Serialize + Sync>(
    out: &mut (impl AsyncWrite + Unpin + Send),
    hello: &T,
) -> io::Result<()> {
    let map = rmp_serde::to_vec_named(hello).map_err(io::Error::other)?;
    let length = u32::try_from(map.len()).map_err(io::Error::other)?;
    let mut bytes = Vec::from(MAGIC);
    bytes.extend(length.to_be_bytes());
    bytes.extend(map);
    out.write_all(&bytes).await?;
    out.flush().await
}

/// Reads one hello, and no byte after it.
pub(super) async fn read_hello<T: DeserializeOwned>(
    from: &mut (impl AsyncRead + Unpin + Send),
) -> Result<T, HandshakeError> {
    let mut start = [0; MAGIC.len() + 4];
    let failed = |error: io::Error| super::tls::to_handshake_error(&error);
    from.read_exact(&mut start).await.map_err(failed)?;
    let (magic, length) = start.split_at(MAGIC.len());
    let length = length.try_into().map_or(u32::MAX, u32::from_be_bytes) as usize;
    if magic != MAGIC || length > LIMIT {
        return Err(HandshakeError::NotANode);
    }
    let mut map = vec![0; length];
    from.read_exact(&mut map).await.map_err(failed)?;
    zajil_msgpack::from_slice(&map).map_err(|_| HandshakeError::NotANode)
}

#[cfg(test)]
mod tests {
    use zajil_model::cluster::lease::Incarnation;

    use super::*;

    fn me() -> Identity {
        Identity {
            cluster: "souq".parse().unwrap(),
            node: NodeId(1),
            incarnation: Incarnation(4),
            software: "1.0".to_owned(),
        }
    }

    fn peer() -> Hello {
        Hello {
            node: 2,
            ..Hello::of(&me())
        }
    }

    #[tokio::test]
    async fn hello_survives_writing_and_reading() {
        let (mut here, mut there) = tokio::io::duplex(LIMIT);

        write_hello(&mut here, &peer()).await.unwrap();

        assert_eq!(read_hello::<Hello>(&mut there).await, Ok(peer()));
    }

    #[tokio::test]
    async fn peer_with_another_protocol_is_rejected() {
        let (mut here, mut there) = tokio::io::duplex(LIMIT);

        here.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();

        assert_eq!(
            read_hello::<Hello>(&mut there).await,
            Err(HandshakeError::NotANode)
        );
    }

    #[test]
    fn only_the_format_decides_whether_versions_fit() {
        let of = |format, software: &str| Hello {
            format,
            software: software.to_owned(),
            ..peer()
        };

        assert_eq!(of(FORMAT, "7.3.1").check(&me()), Ok(()));
        for theirs in [FORMAT - 1, FORMAT + 1] {
            let refused = Err(HandshakeError::Format { theirs });
            assert_eq!(of(theirs, &me().software).check(&me()), refused);
        }
    }

    #[tokio::test]
    async fn hello_without_a_format_is_refused_as_earlier() {
        #[derive(Serialize)]
        struct WithoutFormat {
            newest: u16,
            cluster: &'static str,
            node: u64,
            incarnation: u64,
        }
        let (mut here, mut there) = tokio::io::duplex(LIMIT);
        let earlier = WithoutFormat {
            newest: 1,
            cluster: "souq",
            node: 2,
            incarnation: 1,
        };

        write_hello(&mut here, &earlier).await.unwrap();

        let hello = read_hello::<Hello>(&mut there).await.unwrap();
        let refused = hello.check(&me()).unwrap_err().to_string();
        assert!(refused.starts_with("the peer has an earlier format"));
    }

    #[test]
    fn other_cluster_and_duplicate_node_id_are_refused() {
        let other = Hello {
            cluster: "bazaar\n".to_owned(),
            ..peer()
        };
        let (theirs, ours) = ("bazaar".to_owned(), "souq".to_owned());
        let refused = Err(HandshakeError::OtherCluster { theirs, ours });
        assert_eq!(other.check(&me()), refused);

        let second = Hello::of(&me()).check(&me());
        assert_eq!(second, Err(HandshakeError::SameNode { node: NodeId(1) }));
    }

    #[test]
    fn response_from_an_unexpected_node_is_refused() {
        let answer = ServerHello {
            hello: peer(),
            refused: None,
        };

        let refused = answer.check(&me(), NodeId(3));

        assert_eq!(refused, Err(HandshakeError::OtherNode { node: NodeId(2) }));
        assert_eq!(answer.check(&me(), NodeId(2)), Ok(()));
    }
}
