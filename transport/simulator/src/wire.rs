//! TCP protocol between a node (also called engine) and a simulator process: length-prefixed
//! MessagePack with field names.

use std::io;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use zajil_model::id::InstanceId;
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::message::refusal::{Failure, Reason, Refusal};
use zajil_model::message::wa_id::WaId;
use zajil_model::people::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_transport::{SessionEvent, TransportEvent};

use super::frame_outcome::Frame;

/// Protocol version. Both sides must use the same version.
pub(crate) const VERSION: u16 = 1;

/// Maximum size of a message in bytes: several times the size of [`FRAMES_A_MESSAGE`] frames or
/// [`EVENTS_A_MESSAGE`] events.
pub(crate) const MESSAGE_LIMIT: usize = 1 << 20;

/// Maximum number of frames in a message.
pub(crate) const FRAMES_A_MESSAGE: usize = 1_024;

/// Maximum number of events in a message.
pub(crate) const EVENTS_A_MESSAGE: usize = 4_096;

/// Time limit for the rest of a message after its first byte. A peer that takes longer is
/// disconnected.
pub(crate) const MESSAGE_TIMEOUT: Duration = Duration::from_secs(10);

/// WhatsApp's code for a number that may not send for a while.
const RESTRICTED: u32 = 463;

/// Message from the engine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum EngineMessage {
    /// The first message of a connection.
    Hello { version: u16 },
    /// Opens an instance. `handle` identifies it in later messages of this connection.
    Open {
        #[serde(rename = "line")]
        handle: u32,
        instance: InstanceId,
        phone: Phone,
    },
    /// Submits frames of an instance, in order.
    Submit {
        #[serde(rename = "line")]
        handle: u32,
        frames: Vec<WireFrame>,
    },
    /// Closes an instance. The simulator holds its later receipts for the next client.
    Close {
        #[serde(rename = "line")]
        handle: u32,
        /// Whether the engine waits for [`SimulatorMessage::Closed`].
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        confirm: bool,
    },
}

/// Message from the simulator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SimulatorMessage {
    /// The first message, if the versions are equal.
    Welcome { version: u16, idempotent: bool },
    /// The first message, if the versions differ. The simulator then closes the connection.
    #[serde(rename = "turned_away")]
    Refused { reason: String },
    /// Events, grouped by `handle`.
    Events {
        #[serde(rename = "lines")]
        by_instance: Vec<(u32, Vec<WireEvent>)>,
    },
    /// Follows the last event of a closed instance.
    Closed { handle: u32 },
}

/// One attempt to send a message (frame), without its content: the simulator does not need that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WireFrame {
    id: WaId,
    to: Phone,
    attempt: u8,
    #[serde(rename = "handed_over_at")]
    submitted_at: Timestamp,
}

impl From<Frame> for WireFrame {
    fn from(frame: Frame) -> Self {
        let Frame {
            wa_id,
            recipient,
            attempt,
            submitted_at,
            sample_person: _,
        } = frame;
        Self {
            id: wa_id,
            to: recipient,
            attempt,
            submitted_at,
        }
    }
}

impl From<WireFrame> for Frame {
    fn from(frame: WireFrame) -> Self {
        let WireFrame {
            id,
            to,
            attempt,
            submitted_at,
        } = frame;
        Self {
            wa_id: id,
            recipient: to,
            attempt,
            submitted_at,
            sample_person: None,
        }
    }
}

/// An event without its time. The node sets the time when the event arrives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WireEvent {
    Acked(WaId),
    Refused {
        id: WaId,
        refusal: Refusal,
        code: u32,
    },
    Ambiguous(WaId),
    Received(WaId),
    Read(WaId),
    Online {
        phone: Option<Phone>,
    },
    Offline {
        reason: String,
    },
    Replaced,
    LoggedOut,
    Banned,
    Restricted {
        until: Timestamp,
    },
}

impl WireEvent {
    /// Returns `None` for events that simulated instances never have.
    pub(crate) fn new(event: TransportEvent) -> Option<Self> {
        Some(match event {
            TransportEvent::Acked { wa_id, .. } => Self::Acked(wa_id),
            TransportEvent::Refused {
                wa_id,
                refusal,
                code,
                ..
            } => Self::Refused {
                id: wa_id,
                refusal,
                code,
            },
            TransportEvent::Ambiguous { wa_id, .. } => Self::Ambiguous(wa_id),
            TransportEvent::Received { wa_id, .. } => Self::Received(wa_id),
            TransportEvent::Read { wa_id, .. } => Self::Read(wa_id),
            TransportEvent::Session(session) => match session {
                SessionEvent::Online { phone } => Self::Online { phone },
                SessionEvent::Offline { reason } => Self::Offline { reason },
                SessionEvent::Replaced => Self::Replaced,
                SessionEvent::LoggedOut => Self::LoggedOut,
                SessionEvent::Banned => Self::Banned,
                SessionEvent::Restricted(hold) => Self::Restricted { until: hold.until },
                SessionEvent::Lifted { .. }
                | SessionEvent::Pairing(_)
                | SessionEvent::DeviceBanned(_)
                | SessionEvent::ClientOutdated
                | SessionEvent::LoginRefused(_)
                | SessionEvent::Throttled
                | SessionEvent::Warning(_) => return None,
            },
            TransportEvent::Played { .. }
            | TransportEvent::Named { .. }
            | TransportEvent::HeldBack { .. }
            | TransportEvent::Explained { .. }
            | TransportEvent::Template { .. }
            | TransportEvent::Inbound(_)
            | TransportEvent::Linked(_)
            | TransportEvent::Identified { .. }
            | TransportEvent::SamePerson(_)
            | TransportEvent::Change(_)
            | TransportEvent::Preference { .. }
            | TransportEvent::Warned(_)
            | TransportEvent::Billed { .. }
            | TransportEvent::Quality(_) => return None,
        })
    }
}

impl WireEvent {
    /// Returns the event with `at` as its time.
    pub(crate) fn into_event(self, at: Timestamp) -> TransportEvent {
        let session = match self {
            Self::Acked(wa_id) => return TransportEvent::Acked { wa_id, at },
            Self::Refused { id, refusal, code } => {
                return TransportEvent::Refused {
                    wa_id: id,
                    refusal,
                    code,
                    at,
                };
            }
            Self::Ambiguous(wa_id) => return TransportEvent::Ambiguous { wa_id, at },
            Self::Received(wa_id) => return TransportEvent::Received { wa_id, at },
            Self::Read(wa_id) => return TransportEvent::Read { wa_id, at },
            Self::Online { phone } => SessionEvent::Online { phone },
            Self::Offline { reason } => SessionEvent::Offline { reason },
            Self::Replaced => SessionEvent::Replaced,
            Self::LoggedOut => SessionEvent::LoggedOut,
            Self::Banned => SessionEvent::Banned,
            Self::Restricted { until } => SessionEvent::Restricted(restriction(until)),
        };
        TransportEvent::Session(session)
    }
}

/// The hold for a restriction by the simulator: it concerns all messages of the instance.
pub(crate) fn restriction(until: Timestamp) -> Hold {
    Hold {
        scope: HoldScope::Instance,
        template: None,
        failure: Failure {
            reason: Reason::Restricted,
            code: RESTRICTED,
        },
        until,
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum WireError {
    #[error("connection lost")]
    Io(#[from] io::Error),
    #[error("message of {0} bytes exceeds the limit of {MESSAGE_LIMIT}")]
    TooLong(usize),
    #[error("invalid message")]
    Garbage(#[from] zajil_msgpack::DecodeError),
    #[error("message not completed within {MESSAGE_TIMEOUT:?}")]
    Stalled,
}

/// Reads one message. Returns `None` if the peer closed the connection between two messages.
pub(crate) async fn read<T: DeserializeOwned>(
    from: &mut (impl AsyncRead + Unpin),
) -> Result<Option<T>, WireError> {
    let mut length = [0; 4];
    if from.read(&mut length[..1]).await? == 0 {
        return Ok(None);
    }
    let rest = async {
        from.read_exact(&mut length[1..]).await?;
        let length = u32::from_be_bytes(length) as usize;
        if length > MESSAGE_LIMIT {
            return Err(WireError::TooLong(length));
        }
        let mut message = vec![0; length];
        from.read_exact(&mut message).await?;
        Ok(message)
    };
    let message = tokio::time::timeout(MESSAGE_TIMEOUT, rest)
        .await
        .map_err(|_| WireError::Stalled)??;
    Ok(Some(zajil_msgpack::from_slice(&message)?))
}

/// Appends a message with its length to `to`.
pub(crate) fn encode(message: &impl Serialize, to: &mut Vec<u8>) {
    let start = to.len();
    to.extend([0; 4]);
    rmp_serde::encode::write_named(to, message).expect("writing to memory cannot fail");
    let length = to.len() - start - 4;
    let length = u32::try_from(length).expect("messages are bounded by their makers");
    to[start..start + 4].copy_from_slice(&length.to_be_bytes());
}

/// Writes bytes. Fails if the peer does not read them in time.
pub(crate) async fn write(
    to: &mut (impl AsyncWrite + Unpin),
    bytes: &[u8],
) -> Result<(), WireError> {
    let written = tokio::time::timeout(MESSAGE_TIMEOUT, to.write_all(bytes)).await;
    Ok(written.map_err(|_| WireError::Stalled)??)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node and a simulator of different releases must understand each other.
    #[test]
    fn encoded_names_are_those_of_the_first_release() {
        let close = EngineMessage::Close {
            handle: 7,
            confirm: false,
        };
        let events = SimulatorMessage::Events {
            by_instance: Vec::new(),
        };
        let refused = SimulatorMessage::Refused {
            reason: "full".to_owned(),
        };

        let close = serde_json::to_string(&close).unwrap();
        let events = serde_json::to_string(&events).unwrap();
        let refused = serde_json::to_string(&refused).unwrap();

        assert_eq!(close, r#"{"close":{"line":7}}"#);
        assert_eq!(events, r#"{"events":{"lines":[]}}"#);
        assert_eq!(refused, r#"{"turned_away":{"reason":"full"}}"#);
    }
}
