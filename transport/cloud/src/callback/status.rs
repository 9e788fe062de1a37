//! Parses the statuses of sent messages in Meta's callbacks.

use std::time::Duration;

use serde::Deserialize;
use zajil_model::hold::{Hold, HoldScope};
use zajil_model::refusal::{Failure, Refusal};
use zajil_model::time::Timestamp;
use zajil_model::wa_id::WaId;
use zajil_transport::TransportEvent;

use super::inbound::person;
use super::post::time;
use crate::errors::{self, MARKETING_STOPPED, TEMPLATE_MISMATCH};
use crate::json::{Items, Scalar};
use crate::metrics::Skipped;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Status<'a> {
    #[serde(borrow)]
    id: Scalar<'a>,
    #[serde(borrow)]
    status: Scalar<'a>,
    #[serde(borrow)]
    timestamp: Scalar<'a>,
    #[serde(borrow)]
    biz_opaque_callback_data: Scalar<'a>,
    #[serde(borrow)]
    recipient_id: Scalar<'a>,
    #[serde(borrow)]
    recipient_user_id: Scalar<'a>,
    #[serde(borrow)]
    errors: Items<StatusError<'a>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct StatusError<'a> {
    #[serde(borrow)]
    code: Scalar<'a>,
}

impl Status<'_> {
    /// Adds the events of the status. Skips a status without a message id of Zajil: another program
    /// sent that message from the same number.
    pub(super) fn read(&self, now: Timestamp, events: &mut Vec<TransportEvent>) {
        let Some(wa_id) = self.wa_id() else {
            return Skipped::Foreign.count();
        };
        let at = self.at(now);
        events.push(match self.status.text() {
            "sent" => TransportEvent::Acked { wa_id, at },
            "delivered" => TransportEvent::Received { wa_id, at },
            "read" => TransportEvent::Read { wa_id, at },
            "played" => TransportEvent::Played { wa_id, at },
            "failed" => TransportEvent::Refused {
                wa_id,
                // Meta does not retry. Whether to send a new message is up to the application.
                refusal: Refusal::Permanent(errors::reason(self.refusal())),
                code: self.code(),
                at,
            },
            _ => return Skipped::Unknown.count(),
        });
        // Report Meta's id of the message only with the status `sent`, which every delivered
        // message gets. So the id is reported once.
        if self.status.text() == "sent" && !self.id.text().is_empty() {
            events.push(TransportEvent::Named {
                wa_id,
                channel_id: self.id.text().into(),
                at: time(&self.timestamp, now),
            });
        }
        if TEMPLATE_MISMATCH.contains(&self.code()) {
            events.push(TransportEvent::Template { name: None });
        }
        if self.code() == MARKETING_STOPPED {
            events.push(TransportEvent::Preference {
                sender: person(&self.recipient_id, &self.recipient_user_id, None),
                stop_marketing: true,
                at: time(&self.timestamp, now),
            });
        }
    }

    /// Returns when the message got this status. Meta rounds the time down to a full second, which
    /// may be before the message was sent. So this function rounds up, but not beyond `now`.
    fn at(&self, now: Timestamp) -> Timestamp {
        now.min(time(&self.timestamp, now) + Duration::from_secs(1))
    }

    /// Returns the restriction that made Meta refuse the message, if it also affects other messages
    /// and still applies. Restrictions of templates come from callbacks about templates, because a
    /// status does not name its template.
    pub(super) fn hold(&self, now: Timestamp) -> Option<(HoldScope, Hold)> {
        let refusal = self.refusal();
        let Refusal::Hold { scope, seconds } = refusal else {
            return None;
        };
        let until = time(&self.timestamp, now) + Duration::from_secs(seconds.into());
        let is_for_others = !matches!(scope, HoldScope::Recipient | HoldScope::Template);
        let hold = Hold {
            scope,
            template: None,
            failure: Failure {
                reason: errors::reason(refusal),
                code: self.code(),
            },
            until,
        };
        (self.status.text() == "failed" && is_for_others && until > now).then_some((scope, hold))
    }

    fn wa_id(&self) -> Option<WaId> {
        self.biz_opaque_callback_data.text().parse().ok()
    }

    /// Returns the code of the first error, or 0.
    fn code(&self) -> u32 {
        let mut codes = self.errors.items().filter_map(|error| error.code.number());
        codes.next().unwrap_or(0)
    }

    fn refusal(&self) -> Refusal {
        match self.code() {
            // The error has no code. Do not look up code 0: in responses, it means an invalid
            // token.
            0 => Refusal::Temporary,
            code => errors::refusal(code, 0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_rounded_up_but_not_into_the_future() {
        let status: Status<'_> = serde_json::from_str("{\"timestamp\": \"1800000000\"}").unwrap();
        let second = Timestamp::from_seconds(1_800_000_000);
        let after = |millis| second + Duration::from_millis(millis);

        assert_eq!(status.at(after(300)), after(300));
        assert_eq!(status.at(after(60_000)), after(1_000));
    }
}
