//! The outcome of an attempt: what the server's codes and the library's errors mean.
//!
//! The codes 500 and 503 are retried. A code without a rule fails the message as `invalid_content`.

use std::borrow::Cow;
use std::error::Error;
use std::time::Duration;

use whatsapp_rust::ErrorChainExt;
use whatsapp_rust::wacore::store::error::StoreError;
use zajil_model::hold::HoldScope;
use zajil_model::refusal::{ChannelError, Reason, Refusal};
use zajil_model::time::Timestamp;
use zajil_model::wa_id::WaId;
use zajil_transport::TransportEvent;

use crate::diagnosis::masked;
use crate::new_chats::{DEFAULT_HOLD, LOCKED, QUOTA_USED};

/// Code of an ack: the group has changed how its members are addressed.
pub(super) const STALE_GROUP: u32 = 421;

pub(super) const NOT_FOUND: u32 = 404;

const RATE_LIMIT: u32 = 429;

/// Applies if the server names no wait. Long, because its next step is to end the stream.
const RATE_WAIT_SECONDS: u32 = 60;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Acked,
    Ambiguous,
    /// The connection has ended before the message was written. The attempt does not count.
    NotSent,
    /// With the server's code or 0, and a sentence for the sender.
    Refused(Refusal, u32, Cow<'static, str>),
}

impl Outcome {
    pub(crate) fn temporary(sentence: impl Into<Cow<'static, str>>) -> Self {
        Self::Refused(Refusal::Temporary, 0, sentence.into())
    }

    pub(crate) fn permanent(reason: Reason, code: u32, sentence: &'static str) -> Self {
        Self::Refused(Refusal::Permanent(reason), code, sentence.into())
    }

    /// For a failure before the message was written. The library's texts may name people.
    pub(crate) fn of_error(error: &(dyn Error + 'static)) -> Self {
        if error.is_transport_unavailable() || error.store_failure().is_some() {
            return Self::NotSent;
        }
        match error
            .server_rejection()
            .map(|rejection| (rejection.code.into(), rejection.backoff))
        {
            Some((RATE_LIMIT, wait)) => Self::throttled(wait),
            Some((code, _)) => {
                let sentence = "WhatsApp refused a query that the message needs.";
                Self::Refused(Refusal::Temporary, code, sentence.into())
            }
            None if error.is_timeout() => Self::temporary("WhatsApp did not answer a query."),
            None => {
                let mut causes =
                    Vec::from_iter(ErrorChainExt::sources(error).map(ToString::to_string));
                causes.dedup_by(|inner, outer| outer.contains(inner.as_str()));
                let cause = masked(&causes.join(": "));
                Self::temporary(format!("The message could not be prepared: {cause}."))
            }
        }
    }

    pub(super) fn of_ack(code: u32, is_group: bool) -> Self {
        let (reason, sentence) = match code {
            QUOTA_USED => return Self::held(code, DEFAULT_HOLD),
            RATE_LIMIT => return Self::throttled(None),
            500 | 503 => {
                let sentence = "WhatsApp's server has a fault.";
                return Self::Refused(Refusal::Temporary, code, sentence.into());
            }
            LOCKED => (
                Reason::NotAllowed,
                "WhatsApp does not let this number start a new chat.",
            ),
            401 | 403 if is_group => (
                Reason::NotAllowed,
                "The number is not in the group, or only its admins may send.",
            ),
            NOT_FOUND => (
                Reason::NoSuchRecipient,
                "WhatsApp does not know the recipient.",
            ),
            _ => (
                Reason::InvalidContent,
                "WhatsApp did not accept the message.",
            ),
        };
        Self::permanent(reason, code, sentence)
    }

    pub(super) fn held(code: u32, wait: Duration) -> Self {
        let sentence = match code {
            QUOTA_USED => "The number has used up WhatsApp's quota of new chats.",
            _ => "WhatsApp has locked new chats for this number.",
        };
        let refusal = Refusal::Hold {
            scope: HoldScope::FirstContacts,
            seconds: wait.as_secs_f64().ceil() as u32,
        };
        Self::Refused(refusal, code, sentence.into())
    }

    pub(super) fn events(&self, wa_id: WaId, at: Timestamp) -> Vec<TransportEvent> {
        let refused = |refusal, code| TransportEvent::Refused {
            wa_id,
            refusal,
            code,
            at,
        };
        match self {
            Self::Acked => vec![TransportEvent::Acked { wa_id, at }],
            Self::Ambiguous => vec![TransportEvent::Ambiguous { wa_id, at }],
            Self::NotSent => vec![refused(Refusal::HoldInstance, 0)],
            Self::Refused(refusal, code, sentence) => {
                let error = Box::new(ChannelError::new(*code, sentence, None));
                vec![
                    TransportEvent::Explained { wa_id, error },
                    refused(*refusal, *code),
                ]
            }
        }
    }

    fn throttled(seconds: Option<u32>) -> Self {
        let wait_ms = seconds.unwrap_or(RATE_WAIT_SECONDS).saturating_mul(1_000);
        let sentence = "WhatsApp has limited the rate of this number.";
        Self::Refused(Refusal::Throttled { wait_ms }, RATE_LIMIT, sentence.into())
    }
}

/// A fault of the store ends the connection.
impl From<StoreError> for Outcome {
    fn from(_: StoreError) -> Self {
        Self::NotSent
    }
}

#[cfg(test)]
mod tests {
    use whatsapp_rust::SendError;
    use whatsapp_rust::anyhow::anyhow;

    use super::*;

    #[test]
    fn failure_names_its_cause_but_no_person() {
        let error = anyhow!("no session with 966551234567@lid").context("cannot encrypt");
        let sentence = "The message could not be prepared: cannot encrypt: no session with *.";
        assert_eq!(
            Outcome::of_error(&SendError::Internal(error)),
            Outcome::temporary(sentence)
        );
    }
}
