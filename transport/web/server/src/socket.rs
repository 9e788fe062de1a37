//! Frames with a three-byte length, over a WebSocket.

use std::time::Duration;

use anyhow::{Context, Result};
use futures_util::{FutureExt, SinkExt, StreamExt};
use tokio::net::TcpStream;
use tokio_websockets::{Message, ServerBuilder, WebSocketStream};
use wacore::framing::{FrameDecoder, encode_frame};
use wacore_binary::consts::WA_CONN_HEADER;

/// A frozen client never answers the closing handshake.
const CLOSE_LIMIT: Duration = Duration::from_secs(5);

pub(crate) struct Socket {
    stream: WebSocketStream<TcpStream>,
    frames: FrameDecoder,
}

impl Socket {
    /// The server gives out no routing information, so the header always comes first.
    pub(crate) async fn accept(stream: TcpStream) -> Result<Self> {
        let (_request, mut stream) = ServerBuilder::new().accept(stream).await?;
        let first = stream.next().await.context("closed")??.into_payload();
        let mut frames = FrameDecoder::new();
        frames.feed(first.strip_prefix(&WA_CONN_HEADER).context("no header")?);
        Ok(Self { stream, frames })
    }

    /// Loses nothing when cancelled.
    pub(crate) async fn frame(&mut self) -> Result<Vec<u8>> {
        loop {
            if let Some(frame) = self.frames.decode_frame() {
                return Ok(frame.to_vec());
            }
            let message = self.stream.next().await.context("closed")??;
            if message.is_binary() {
                self.frames.feed(message.as_payload());
            }
        }
    }

    /// A frame that has arrived already.
    pub(crate) fn ready_frame(&mut self) -> Option<Result<Vec<u8>>> {
        self.frame().now_or_never()
    }

    /// Sends all frames in one write.
    pub(crate) async fn send(&mut self, frames: impl IntoIterator<Item = Vec<u8>>) -> Result<()> {
        let mut bytes = Vec::new();
        for frame in frames {
            bytes.extend(encode_frame(&frame, None)?);
        }
        if !bytes.is_empty() {
            self.stream.send(Message::binary(bytes)).await?;
        }
        Ok(())
    }

    /// Waits for the client's answer, because a reset could discard the last stanza.
    pub(crate) async fn close(&mut self) -> Result<()> {
        Ok(tokio::time::timeout(CLOSE_LIMIT, self.stream.close()).await??)
    }
}
