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
#[serde(default)]
pub(super) struct UserIdUpdate<'a> {
    #[serde(borrow)]
    wa_id: Scalar<'a>,
    #[serde(borrow)]
    detail: Scalar<'a>,
    #[serde(borrow)]
    user_id: Lenient<Ids<'a>>,
    #[serde(borrow)]
    parent_user_id: Lenient<Ids<'a>>,
    #[serde(borrow)]
    timestamp: Scalar<'a>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Ids<'a> {
    #[serde(borrow)]
    previous: Scalar<'a>,
    #[serde(borrow)]
    current: Scalar<'a>,
}

impl UserIdUpdate<'_> {
    /// Adds a `system` message for each id, as Meta itself sends one for a new number.
    pub(super) fn read(&self, now: Timestamp, events: &mut Vec<TransportEvent>) {
        for ids in self.user_id.0.iter().chain(&self.parent_user_id.0) {
            let (previous, current) = (ids.previous.text(), ids.current.text());
            let new = person(&self.wa_id, &ids.current, None);
            let (Ok(user), Some(_)) = (previous.parse(), &new.user) else {
                Skipped::Malformed.count();
                continue;
            };
            events.push(TransportEvent::Inbound(Box::new(InboundMessage {
                channel_id: format!("{previous}>{current}").into(),
                sender: Sender {
                    phone: None,
                    user: Some(user),
                    name: None,
                },
                at: time(&self.timestamp, now),
                kind: "system".into(),
                text: self.detail.boxed(),
                moved_to: Some(Box::new(new)),
                ..InboundMessage::default()
            })));
        }
    }
}
