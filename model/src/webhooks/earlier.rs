//! The kinds of events that clients of earlier versions know.

use super::EventKind;

impl EventKind {
    /// Whether clients of version 0.2 know the kind.
    pub(super) const fn is_in_format_2(self) -> bool {
        !matches!(
            self,
            Self::InstanceWarned
                | Self::EndpointGap
                | Self::RecipientPossiblyOptedOut
                | Self::TemplateChanged
                | Self::RecipientOptOutLifted
                | Self::BatchNotStarted
        )
    }
}
