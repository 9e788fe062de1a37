//! Frames: encoding and decoding of the messages on a connection after the handshake.
//!
//! A frame consists of its length (four bytes, big-endian), a header and a body. The header is a
//! MessagePack map with named fields, so that newer nodes can add fields.

use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use serde::{Deserialize, Serialize};
use zajil_model::cluster::lease::NodeId;
use zajil_model::id::{Epoch, Shard};

use super::{IncomingCall, Method, Reply, TrafficClass};

const LENGTH: usize = 4;

/// Maximum length of a header. The maximum length of a frame is this plus the maximum body length
/// of its traffic class. Current headers have less than 100 bytes.
const HEAD_ROOM: usize = 1_024;

/// Maximum length of an error text: enough to see the cause.
const FAILURE_LIMIT: usize = 1_024;

/// Maximum length of a body that is copied out of the read buffer. Longer bodies are not copied,
/// but keep a part of the buffer in use. For a short body, that part could be much larger than the
/// body.
const COPIED: usize = 8 << 10;

/// Maximum time that a caller waits for a reply. Longer deadlines are reduced to it.
pub(super) const MAX_DEADLINE: Duration = Duration::from_secs(3_600);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Frame {
    /// A call that expects a reply.
    Request { id: u64, call: IncomingCall },
    /// A call without a reply.
    Cast(IncomingCall),
    /// Reply to the request with this id.
    Reply { id: u64, answer: ReplyFrame },
    /// The caller no longer waits for the reply to this request.
    Cancel { id: u64 },
    /// Shows that the sender is alive.
    Ping,
    /// The sender stops soon. It completes running calls and accepts no new ones.
    Goaway,
    /// A kind of frame that only newer versions support.
    Unknown { id: u64 },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ReplyFrame {
    /// Reply of the request handler.
    Reply(Reply),
    /// The reply was longer than the traffic class allows, so it was not sent.
    TooLarge { bytes: usize },
}

/// The peer violated the protocol. The position in the stream is no longer reliable, so the
/// connection must be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum FrameError {
    #[error("a frame of {0} bytes is longer than allowed")]
    TooLong(usize),
    #[error("invalid frame header")]
    Head,
    /// A field is missing or out of range.
    #[error("missing or invalid frame field `{0}`")]
    Field(&'static str),
}

const REQUEST: u8 = 1;
const CAST: u8 = 2;
const REPLY: u8 = 3;
const CANCEL: u8 = 4;
const PING: u8 = 5;
const GOAWAY: u8 = 6;

const OK: u8 = 0;
const NOT_OWNER: u8 = 1;
const MOVING: u8 = 2;
const OVERLOADED: u8 = 3;
const UNSUPPORTED: u8 = 4;
const FAILED: u8 = 5;
const TOO_LARGE: u8 = 6;

/// The header of all kinds of frames. Each kind uses some of the fields.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct FrameHeader {
    kind: u8,
    #[serde(skip_serializing_if = "is_zero")]
    id: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    method: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    shard: Option<u16>,
    #[serde(skip_serializing_if = "is_zero")]
    epoch: u64,
    /// How long the caller still waits.
    #[serde(skip_serializing_if = "is_zero")]
    left_ms: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    outcome: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<u64>,
    #[serde(skip_serializing_if = "is_zero")]
    retry_after_ms: u64,
    /// Length of a reply that was too long to send.
    #[serde(skip_serializing_if = "is_zero")]
    bytes: u64,
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde asks for a reference"
)]
const fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Frame {
    /// Size that the frame takes up in a queue: its body, and an estimate of its header.
    pub(super) fn weight(&self) -> usize {
        const HEAD: usize = 64;
        let body = match self {
            Self::Request { call, .. } | Self::Cast(call) => call.body.len(),
            Self::Reply {
                answer: ReplyFrame::Reply(Reply::Ok(body)),
                ..
            } => body.len(),
            Self::Reply { .. }
            | Self::Cancel { .. }
            | Self::Ping
            | Self::Goaway
            | Self::Unknown { .. } => 0,
        };
        HEAD + body
    }

    /// Appends length and header to a buffer, and returns the body, which has to be written next.
    pub(super) fn encode(self, into: &mut Vec<u8>) -> Bytes {
        let (head, body) = self.into_parts();
        let start = into.len();
        into.extend([0; LENGTH]);
        rmp_serde::encode::write_named(into, &head).expect("a flat map goes into memory");
        let length = into.len() - start - LENGTH + body.len();
        let length = u32::try_from(length).expect("a frame is far below 4 GiB");
        into[start..start + LENGTH].copy_from_slice(&length.to_be_bytes());
        body
    }

    fn into_parts(self) -> (FrameHeader, Bytes) {
        let kind = |kind, id| FrameHeader {
            kind,
            id,
            ..FrameHeader::default()
        };
        match self {
            Self::Request { id, call } => call_parts(kind(REQUEST, id), call),
            Self::Cast(call) => call_parts(kind(CAST, 0), call),
            Self::Reply { id, answer } => answer_parts(kind(REPLY, id), answer),
            Self::Cancel { id } => (kind(CANCEL, id), Bytes::new()),
            Self::Ping => (kind(PING, 0), Bytes::new()),
            Self::Goaway => (kind(GOAWAY, 0), Bytes::new()),
            Self::Unknown { id } => (kind(0, id), Bytes::new()),
        }
    }

    /// Removes the next complete frame from the buffer. Returns `None` if more data is needed.
    pub(super) fn take(
        buffer: &mut BytesMut,
        traffic_class: TrafficClass,
    ) -> Result<Option<Self>, FrameError> {
        let Some(length) = buffer.first_chunk::<LENGTH>() else {
            return Ok(None);
        };
        let length = u32::from_be_bytes(*length) as usize;
        if length > traffic_class.max_bytes() + HEAD_ROOM {
            return Err(FrameError::TooLong(length));
        }
        if buffer.len() < LENGTH + length {
            buffer.reserve(LENGTH + length - buffer.len());
            return Ok(None);
        }
        buffer.advance(LENGTH);
        Self::decode(buffer, length).map(Some)
    }

    fn decode(buffer: &mut BytesMut, length: usize) -> Result<Self, FrameError> {
        let mut rest = &buffer[..length];
        let head: FrameHeader = zajil_msgpack::read(&mut rest).map_err(|_| FrameError::Head)?;
        let body_at = length - rest.len();
        let body = if length - body_at <= COPIED {
            let body = Bytes::copy_from_slice(&buffer[body_at..length]);
            buffer.advance(length);
            body
        } else {
            let mut frame = buffer.split_to(length).freeze();
            frame.split_off(body_at)
        };
        head.into_frame(body)
    }
}

fn call_parts(head: FrameHeader, call: IncomingCall) -> (FrameHeader, Bytes) {
    let left = call.time_left.min(MAX_DEADLINE);
    let head = FrameHeader {
        method: Some(call.method.0),
        shard: call.shard.map(Shard::number),
        epoch: call.epoch.0,
        left_ms: u64::try_from(left.as_millis()).unwrap_or(u64::MAX),
        ..head
    };
    (head, call.body)
}

fn answer_parts(mut head: FrameHeader, answer: ReplyFrame) -> (FrameHeader, Bytes) {
    let mut body = Bytes::new();
    let outcome = match answer {
        ReplyFrame::Reply(Reply::Ok(answer)) => {
            body = answer;
            OK
        }
        ReplyFrame::Reply(Reply::NotOwner { owner, epoch }) => {
            head.owner = owner.map(|owner| owner.0);
            head.epoch = epoch.0;
            NOT_OWNER
        }
        ReplyFrame::Reply(Reply::Moving { retry_after }) => {
            head.retry_after_ms = u64::try_from(retry_after.as_millis()).unwrap_or(u64::MAX);
            MOVING
        }
        ReplyFrame::Reply(Reply::Overloaded) => OVERLOADED,
        ReplyFrame::Reply(Reply::Unsupported) => UNSUPPORTED,
        ReplyFrame::Reply(Reply::Failed(why)) => {
            body = Bytes::from(shortened(why));
            FAILED
        }
        ReplyFrame::TooLarge { bytes } => {
            head.bytes = bytes as u64;
            TOO_LARGE
        }
    };
    head.outcome = Some(outcome);
    (head, body)
}

fn shortened(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(FAILURE_LIMIT));
    text
}

impl FrameHeader {
    fn into_frame(self, body: Bytes) -> Result<Frame, FrameError> {
        let id = self.id;
        Ok(match self.kind {
            REQUEST if id == 0 => return Err(FrameError::Field("id")),
            REQUEST => Frame::Request {
                id,
                call: self.into_call(body)?,
            },
            CAST => Frame::Cast(self.into_call(body)?),
            REPLY => Frame::Reply {
                id,
                answer: self.into_answer(body)?,
            },
            CANCEL => Frame::Cancel { id },
            PING => Frame::Ping,
            GOAWAY => Frame::Goaway,
            _ => Frame::Unknown { id },
        })
    }

    fn into_call(self, body: Bytes) -> Result<IncomingCall, FrameError> {
        let shard = match self.shard {
            Some(number) => Some(Shard::new(number).ok_or(FrameError::Field("shard"))?),
            None => None,
        };
        Ok(IncomingCall {
            shard,
            epoch: Epoch(self.epoch),
            method: Method(self.method.ok_or(FrameError::Field("method"))?),
            body,
            time_left: Duration::from_millis(self.left_ms).min(MAX_DEADLINE),
        })
    }

    fn into_answer(self, body: Bytes) -> Result<ReplyFrame, FrameError> {
        Ok(ReplyFrame::Reply(match self.outcome {
            Some(OK) => Reply::Ok(body),
            Some(NOT_OWNER) => Reply::NotOwner {
                owner: self.owner.map(NodeId),
                epoch: Epoch(self.epoch),
            },
            Some(MOVING) => Reply::Moving {
                retry_after: Duration::from_millis(self.retry_after_ms).min(MAX_DEADLINE),
            },
            Some(OVERLOADED) => Reply::Overloaded,
            Some(UNSUPPORTED) => Reply::Unsupported,
            Some(FAILED) => Reply::Failed(shortened(String::from_utf8_lossy(&body).into_owned())),
            Some(TOO_LARGE) => {
                let bytes = usize::try_from(self.bytes).unwrap_or(usize::MAX);
                return Ok(ReplyFrame::TooLarge { bytes });
            }
            Some(_) => Reply::Failed("the reply has an unknown type".to_owned()),
            None => return Err(FrameError::Field("outcome")),
        }))
    }
}

#[cfg(test)]
mod tests;
