//! Parses notices that a person has got a new user id.

use serde::Deserialize;
use zajil_model::inbound::{InboundMessage, Sender};
use zajil_model::time::Timestamp;
use zajil_transport::TransportEvent;

use super::inbound::person;
use super::post::time;
use crate::json::{Lenient, Scalar};
use crate::metrics::Skipped;

#[derive(Debug, Default, Deserialize)]
#[serde(default, bound = "'de: 'a")]
pub(super) struct UserIdUpdate<'a> {
    wa_id: Scalar<'a>,
    detail: Scalar<'a>,
    user_id: Lenient<Ids<'a>>,
    parent_user_id: Lenient<Ids<'a>>,
    timestamp: Scalar<'a>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, bound = "'de: 'a")]
struct Ids<'a> {
    previous: Scalar<'a>,
    current: Scalar<'a>,
}

impl UserIdUpdate<'_> {
    /// Adds a `system` message for each id, as Meta itself sends one for a new number.
    pub(super) fn read(&self, now: Timestamp, events: &mut Vec<TransportEvent>) {
        for ids in self.user_id.0.iter().chain(&self.parent_user_id.0) {
            let new = person(&self.wa_id, &ids.current, None);
            match moved(&ids.previous, new, &self.detail, time(&self.timestamp, now)) {
                Some(notice) => events.push(TransportEvent::Inbound(Box::new(notice))),
                None => Skipped::Malformed.count(),
            }
        }
    }
}

/// Returns the notice that a person has left a user id. `None` unless both ids are valid.
pub(super) fn moved(
    previous: &Scalar<'_>,
    new: Sender,
    text: &Scalar<'_>,
    at: Timestamp,
) -> Option<InboundMessage> {
    Some(InboundMessage {
        channel_id: format!("{}>{}", previous.text(), new.user.as_ref()?).into(),
        sender: Sender {
            phone: None,
            user: Some(previous.text().parse().ok()?),
            name: None,
        },
        at,
        kind: "system".into(),
        text: text.boxed(),
        moved_to: Some(Box::new(new)),
        ..InboundMessage::default()
    })
}
