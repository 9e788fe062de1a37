//! Formats in which a webhook endpoint gets its events.

use serde::{Deserialize, Serialize};

use super::EventKind;

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum WebhookFormat {
        #[default]
        Zajil => "zajil",
        /// That of the Cloud API.
        Meta => "meta",
    }
}

impl WebhookFormat {
    /// Whether events of this kind can be written in the format.
    pub const fn has(self, kind: EventKind) -> bool {
        use EventKind::{EndpointGap, EndpointTest, MessageReceived};
        match self {
            Self::Zajil => true,
            Self::Meta => {
                kind.is_status() || matches!(kind, MessageReceived | EndpointTest | EndpointGap)
            }
        }
    }
}
