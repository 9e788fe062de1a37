//! Parses opt-outs from marketing messages in Meta's callbacks.

use serde::Deserialize;
use zajil_model::time::Timestamp;
use zajil_transport::TransportEvent;

use super::inbound::person;
use super::post::time;
use crate::json::Scalar;
use crate::metrics::Skipped;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct PreferenceItem<'a> {
    #[serde(borrow)]
    wa_id: Scalar<'a>,
    #[serde(borrow)]
    user_id: Scalar<'a>,
    #[serde(borrow)]
    category: Scalar<'a>,
    #[serde(borrow)]
    value: Scalar<'a>,
    #[serde(borrow)]
    timestamp: Scalar<'a>,
}

impl PreferenceItem<'_> {
    pub(super) fn event(&self, now: Timestamp) -> Option<TransportEvent> {
        let stop_marketing = match (self.category.text(), self.value.text()) {
            ("marketing_messages", "stop") => true,
            ("marketing_messages", "resume") => false,
            _ => {
                Skipped::Unknown.count();
                return None;
            }
        };
        let sender = person(&self.wa_id, &self.user_id, None);
        Some(TransportEvent::Preference {
            sender,
            stop_marketing,
            at: time(&self.timestamp, now),
        })
    }
}
