//! Event filter of a webhook endpoint: by kind of event, WhatsApp number (instance) and message
//! status.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::EventKind;
use crate::id::InstanceId;

crate::listed_enum! {
    /// Filter for the status events of messages. A large batch causes millions of them.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum StatusEvents {
        #[default]
        Each => "each",
        /// All except `sent`, which is usually followed by another status. `read` is included,
        /// because some channels do not report `delivered` before it.
        Final => "final",
        None => "none",
    }
}

impl StatusEvents {
    const fn includes(self, kind: EventKind) -> bool {
        match self {
            Self::Each => true,
            Self::Final => !matches!(kind, EventKind::MessageSent),
            Self::None => !kind.is_status(),
        }
    }
}

/// The events that an endpoint receives. By default, it receives all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Selection {
    /// Empty means all.
    #[serde(default)]
    pub events: BTreeSet<EventKind>,
    /// Empty means all. Events that do not belong to an instance are always received.
    #[serde(default)]
    pub instances: BTreeSet<InstanceId>,
    #[serde(default)]
    pub statuses: StatusEvents,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skip_batch_statuses: bool,
    /// Whether an endpoint in Meta's format also gets the changes for which Zajil has no event,
    /// such as echoes and the statuses of templates.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_changes: bool,
}

impl Selection {
    pub fn wants_kind(&self, kind: EventKind) -> bool {
        let is_selected = self.events.is_empty() || self.events.contains(&kind);
        is_selected && self.statuses.includes(kind)
    }

    pub fn wants_instance(&self, instance: InstanceId) -> bool {
        self.instances.is_empty() || self.instances.contains(&instance)
    }

    /// Returns whether both select the same events. An empty list of events equals a list with all
    /// kinds.
    pub fn is_equivalent(&self, other: &Self) -> bool {
        let mut kinds = EventKind::ALL.into_iter();
        self.instances == other.instances
            && self.skip_batch_statuses == other.skip_batch_statuses
            && kinds.all(|kind| self.wants_kind(kind) == other.wants_kind(kind))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected_kinds(selection: &Selection) -> Vec<EventKind> {
        let kinds = EventKind::ALL.into_iter();
        kinds.filter(|kind| selection.wants_kind(*kind)).collect()
    }

    #[test]
    fn empty_selection_wants_everything() {
        let all = Selection::default();

        assert_eq!(selected_kinds(&all), EventKind::ALL);
        assert!(all.wants_instance(InstanceId::new(7).unwrap()));
    }

    #[test]
    fn only_selected_kinds_and_instances_are_wanted() {
        let instance = |id| InstanceId::new(id).unwrap();
        let some = Selection {
            events: BTreeSet::from([EventKind::MessageSent, EventKind::MessageReceived]),
            instances: BTreeSet::from([instance(7)]),
            statuses: StatusEvents::Final,
            skip_batch_statuses: false,
            all_changes: false,
        };

        assert_eq!(selected_kinds(&some), [EventKind::MessageReceived]);
        assert!(some.wants_instance(instance(7)));
        assert!(!some.wants_instance(instance(8)));
    }

    #[test]
    fn statuses_can_be_reduced_without_affecting_other_events() {
        let count = |statuses| {
            let selection = Selection {
                statuses,
                ..Selection::default()
            };
            selected_kinds(&selection).len()
        };

        let all = [StatusEvents::Each, StatusEvents::Final, StatusEvents::None];
        assert_eq!(all.map(count), [24, 23, 16]);
    }

    #[test]
    fn selections_of_the_same_events_are_equivalent() {
        let all = Selection::default();
        let named = Selection {
            events: EventKind::ALL.into(),
            ..Selection::default()
        };
        let reduced = Selection {
            statuses: StatusEvents::Final,
            ..Selection::default()
        };
        let of_one_instance = Selection {
            instances: BTreeSet::from([InstanceId::new(7).unwrap()]),
            ..Selection::default()
        };

        assert!(all.is_equivalent(&named));
        let mut fewer = named;
        fewer.events.remove(&EventKind::EndpointGap);
        assert!(!all.is_equivalent(&fewer));
        assert!(!all.is_equivalent(&reduced));
        assert!(!all.is_equivalent(&of_one_instance));
    }

    #[test]
    fn stored_selection_is_readable() {
        let some = Selection {
            events: BTreeSet::from([EventKind::RecipientOptedOut]),
            instances: BTreeSet::from([InstanceId::new(7).unwrap()]),
            statuses: StatusEvents::None,
            skip_batch_statuses: true,
            all_changes: true,
        };

        let stored = rmp_serde::to_vec_named(&some).unwrap();

        assert_eq!(
            zajil_msgpack::from_slice::<Selection>(&stored).unwrap(),
            some
        );
    }
}
