//! Kinds of events that webhook endpoints can receive, and their names in the API.

use serde::{Deserialize, Serialize};

use crate::message::lifecycle::Status;

crate::listed_enum! {
    /// The label is the `type` of the event.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum EventKind {
        MessageSent => "message.sent",
        MessageDelivered => "message.delivered",
        MessageRead => "message.read",
        MessageFailed => "message.failed",
        MessageExpired => "message.expired",
        MessageCancelled => "message.cancelled",
        MessageSuppressed => "message.suppressed",
        MessageUnknown => "message.unknown",
        /// An instance (a WhatsApp number) received a message from a person.
        MessageReceived => "message.received",
        InstanceConnected => "instance.connected",
        InstanceDisconnected => "instance.disconnected",
        InstanceRestricted => "instance.restricted",
        InstanceWarned => "instance.warned",
        BatchStarted => "batch.started",
        BatchProgress => "batch.progress",
        BatchFinished => "batch.finished",
        RecipientOptedOut => "recipient.opted_out",
        RecipientPossiblyOptedOut => "recipient.possibly_opted_out",
        /// A test event that a client requested.
        EndpointTest => "endpoint.test",
        /// Another endpoint of the account was disabled.
        EndpointDisabled => "endpoint.disabled",
        /// This endpoint may have missed events.
        EndpointGap => "endpoint.gap",
        TemplateChanged => "template.changed",
        RecipientOptOutLifted => "recipient.opt_out_lifted",
        BatchNotStarted => "batch.not_started",
    }
}

impl EventKind {
    /// Returns the kind for a new status of a message. Unsettled statuses cause no events.
    pub const fn of_status(status: Status) -> Option<Self> {
        match status {
            Status::Scheduled | Status::Pending | Status::Processing => None,
            Status::Sent => Some(Self::MessageSent),
            Status::Delivered => Some(Self::MessageDelivered),
            Status::Read => Some(Self::MessageRead),
            Status::Failed => Some(Self::MessageFailed),
            Status::Expired => Some(Self::MessageExpired),
            Status::Cancelled => Some(Self::MessageCancelled),
            Status::Suppressed => Some(Self::MessageSuppressed),
            Status::Unknown => Some(Self::MessageUnknown),
        }
    }

    /// Returns whether the event is a new status of a message.
    pub const fn is_status(self) -> bool {
        matches!(
            self,
            Self::MessageSent
                | Self::MessageDelivered
                | Self::MessageRead
                | Self::MessageFailed
                | Self::MessageExpired
                | Self::MessageCancelled
                | Self::MessageSuppressed
                | Self::MessageUnknown
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_is_found_by_its_label() {
        for kind in EventKind::ALL {
            assert_eq!(EventKind::of_label(kind.label()), Some(kind));
        }
        assert_eq!(EventKind::of_label("message"), None);
    }

    #[test]
    fn settled_statuses_cause_events_named_after_them() {
        for status in Status::ALL {
            let kind = EventKind::of_status(status);

            assert_eq!(kind.is_some(), status.is_settled());
            if let Some(kind) = kind {
                assert_eq!(kind.label(), format!("message.{}", status.label()));
                assert!(kind.is_status());
            }
        }
        let statuses = EventKind::ALL.into_iter().filter(|kind| kind.is_status());
        assert_eq!(statuses.count(), 8);
    }
}
