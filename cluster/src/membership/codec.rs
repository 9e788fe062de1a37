//! Converts messages of the gossip library to bytes and back.
//!
//! The codec of the library is private, but its UDP socket is public. So this module pairs a socket
//! of the library with a plain UDP socket on loopback. A message that the library's socket sends
//! arrives at the plain socket as bytes. Bytes that the plain socket sends arrive at the library's
//! socket as a message. Both sockets ignore datagrams of other processes.
//!
//! Cost and alternatives:
//! `docs/internals/decisions/0006-gossip-is-sealed-through-a-pair-of-sockets.md`.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use chitchat::ChitchatEnvelope;
use chitchat::transport::{RecvOutcome, Socket, UdpSocket as LibrarySocket};
use tokio::net::UdpSocket;
use tokio::time::{Instant, timeout, timeout_at};

use super::encryption::MAX_DATAGRAM_LENGTH;

/// Maximum time for a datagram to pass through the pair of sockets. Loopback takes microseconds. If
/// no message arrives in this time, the library could not decode the bytes and has dropped them.
const LOOPBACK_TIMEOUT: Duration = Duration::from_millis(50);

/// Maximum number of old datagrams to discard before a message is encoded. Each cancelled call of
/// [`Codec::encode`] leaves at most one in the socket. If even more are left, [`Codec::encode`]
/// reads an old datagram instead of the new one, and returns `None` if their lengths differ.
const MAX_LEFTOVERS: usize = 4;

pub(super) struct Codec {
    library: LibrarySocket,
    library_address: SocketAddr,
    ours: UdpSocket,
    our_address: SocketAddr,
    bytes: Vec<u8>,
    pending: Option<PendingDecode>,
}

/// Bytes that the library has not decoded yet.
struct PendingDecode {
    from: SocketAddr,
    until: Instant,
}

pub(super) enum DecodedDatagram {
    /// A message with the address of its original sender.
    Message(RecvOutcome),
    /// The library could not decode the bytes from this address.
    NotUnderstood(SocketAddr),
    /// Another process on this machine sent a datagram to the library's socket.
    Stranger(SocketAddr),
}

impl Codec {
    pub(super) async fn open() -> anyhow::Result<Self> {
        let library = LibrarySocket::open(free()).await?;
        let library_address = library.local_addr()?;
        let (ours, our_address) = facing(library_address).await?;
        Ok(Self {
            library,
            library_address,
            ours,
            our_address,
            bytes: vec![0; MAX_DATAGRAM_LENGTH],
            pending: None,
        })
    }

    /// Returns the bytes of a message, or `None` if it cannot be encoded, for example because it is
    /// too long.
    pub(super) async fn encode(&mut self, message: ChitchatEnvelope) -> Option<&[u8]> {
        for _ in 0..MAX_LEFTOVERS {
            if self.ours.try_recv(&mut self.bytes).is_err() {
                break;
            }
        }
        let sent = self.library.send(self.our_address, message).await.ok()?;
        let received = self.ours.recv(&mut self.bytes);
        let length = timeout(LOOPBACK_TIMEOUT, received).await.ok()?.ok()?;
        (length == sent.num_bytes_sent).then_some(&self.bytes[..length])
    }

    /// Starts to decode bytes that were received from `from`. [`Codec::decoded`] returns the
    /// result.
    pub(super) async fn start_decoding(
        &mut self,
        bytes: &[u8],
        from: SocketAddr,
    ) -> io::Result<()> {
        self.ours.send(bytes).await?;
        self.pending = Some(PendingDecode {
            from,
            until: Instant::now() + LOOPBACK_TIMEOUT,
        });
        Ok(())
    }

    /// Returns the result of the last decoding, or `None` if there is nothing to decode. Cancel
    /// safe.
    pub(super) async fn decoded(&mut self) -> anyhow::Result<Option<DecodedDatagram>> {
        let Some(PendingDecode { from, until }) = self.pending else {
            return Ok(None);
        };
        let Ok(received) = timeout_at(until, self.library.recv()).await else {
            // The library may still decode these bytes later. Their message must not be mistaken
            // for that of the next datagram. So replace our socket: the late message then comes
            // from an unknown address.
            (self.ours, self.our_address) = facing(self.library_address).await?;
            self.pending = None;
            return Ok(Some(DecodedDatagram::NotUnderstood(from)));
        };
        let received = received?;
        if received.from_addr != self.our_address {
            return Ok(Some(DecodedDatagram::Stranger(received.from_addr)));
        }
        self.pending = None;
        Ok(Some(DecodedDatagram::Message(RecvOutcome {
            from_addr: from,
            ..received
        })))
    }
}

fn free() -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, 0))
}

/// Opens a socket that receives from the library's socket only.
async fn facing(library: SocketAddr) -> io::Result<(UdpSocket, SocketAddr)> {
    let ours = UdpSocket::bind(free()).await?;
    ours.connect(library).await?;
    let address = ours.local_addr()?;
    Ok((ours, address))
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Waker};

    use chitchat::{ChitchatMessage, ProtocolVersion};

    use super::*;

    const PEER: ([u8; 4], u16) = ([10, 0, 0, 9], 7_946);

    fn message() -> ChitchatEnvelope {
        ChitchatEnvelope {
            version: ProtocolVersion::V0,
            message: ChitchatMessage::BadCluster,
        }
    }

    #[tokio::test]
    async fn message_survives_encoding_and_keeps_its_sender() {
        let mut codec = Codec::open().await.unwrap();
        let bytes = codec.encode(message()).await.unwrap().to_vec();

        codec.start_decoding(&bytes, PEER.into()).await.unwrap();
        let Some(DecodedDatagram::Message(decoded)) = codec.decoded().await.unwrap() else {
            panic!("the message was not decoded");
        };

        assert_eq!(decoded.envelope, message());
        assert_eq!(decoded.from_addr, PEER.into());
        assert!(codec.decoded().await.unwrap().is_none());
    }

    #[tokio::test]
    async fn invalid_bytes_do_not_affect_the_next_message() {
        let mut codec = Codec::open().await.unwrap();
        let bytes = codec.encode(message()).await.unwrap().to_vec();

        codec.start_decoding(b"junk", PEER.into()).await.unwrap();
        assert!(matches!(
            codec.decoded().await.unwrap(),
            Some(DecodedDatagram::NotUnderstood(_))
        ));
        codec.start_decoding(&bytes, PEER.into()).await.unwrap();

        assert!(matches!(
            codec.decoded().await.unwrap(),
            Some(DecodedDatagram::Message(_))
        ));
    }

    #[tokio::test]
    async fn cancelled_decoding_can_be_resumed() {
        let mut codec = Codec::open().await.unwrap();
        let bytes = codec.encode(message()).await.unwrap().to_vec();
        codec.start_decoding(&bytes, PEER.into()).await.unwrap();

        let mut given_up = Box::pin(codec.decoded());
        let mut nobody = Context::from_waker(Waker::noop());
        assert!(given_up.as_mut().poll(&mut nobody).is_pending());
        drop(given_up);

        assert!(matches!(
            codec.decoded().await.unwrap(),
            Some(DecodedDatagram::Message(_))
        ));
    }

    #[tokio::test]
    async fn datagrams_of_other_processes_are_ignored() {
        let mut codec = Codec::open().await.unwrap();
        let bytes = codec.encode(message()).await.unwrap().to_vec();
        let stranger = UdpSocket::bind(free()).await.unwrap();

        stranger
            .send_to(&bytes, codec.library_address)
            .await
            .unwrap();
        stranger.send_to(&bytes, codec.our_address).await.unwrap();
        codec.start_decoding(&bytes, PEER.into()).await.unwrap();

        assert!(matches!(
            codec.decoded().await.unwrap(),
            Some(DecodedDatagram::Stranger(_))
        ));
        assert!(matches!(
            codec.decoded().await.unwrap(),
            Some(DecodedDatagram::Message(_))
        ));
        assert!(codec.encode(message()).await.is_some());
    }
}
