//! What follows from a new read of templates: for the stored ones, and for messages that wait.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{ChannelTemplate, TemplateCategory, TemplateStatus};
use crate::instance::hold::{Hold, HoldScope};
use crate::message::refusal::{Failure, Reason};
use crate::message::{MessageRef, Payload, Purpose};
use crate::time::Timestamp;

/// Meta's first pause of a template lasts this long. Later pauses are longer: if the template is
/// still paused, the next refusal renews the hold.
const PAUSE: Duration = Duration::from_hours(3);

/// Hold of a template that the channel rejected or disabled. The next refusal renews it.
const OPEN_END: Duration = Duration::from_hours(24);

/// Maximum number of templates whose move to marketing an instance remembers: more than a business
/// uses at the same time. The oldest move is forgotten first.
const MAX_MOVED: usize = 256;

/// Differences between the stored templates and those that the channel has now.
#[derive(Debug)]
pub struct TemplateChanges<'t> {
    /// New and changed templates, each with its stored form.
    pub(super) changed: Vec<(&'t ChannelTemplate, Option<&'t ChannelTemplate>)>,
    removed: Vec<&'t ChannelTemplate>,
}

/// Names and languages of templates that have become marketing. A message keeps the purpose with
/// which it was accepted, so without this list it would reach people who opted out of marketing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct MovedToMarketing(Vec<(Box<str>, Box<str>)>);

impl<'t> TemplateChanges<'t> {
    pub fn between(stored: &'t [ChannelTemplate], current: &'t [ChannelTemplate]) -> Self {
        let key = |template: &'t ChannelTemplate| (&*template.name, &*template.language);
        let mut stored: BTreeMap<_, _> = stored
            .iter()
            .map(|template| (key(template), template))
            .collect();
        let pairs = current
            .iter()
            .map(|template| (template, stored.remove(&key(template))));
        Self {
            changed: pairs
                .filter(|(now, before)| Some(now) != before.as_ref())
                .collect(),
            removed: stored.into_values().collect(),
        }
    }

    pub fn changed(&self) -> impl Iterator<Item = &ChannelTemplate> {
        self.changed.iter().map(|(now, _)| *now)
    }

    /// Returns the templates whose batches have to look at them again: those with another text or
    /// category, and new ones, which may take the place of a deleted one.
    pub fn to_review(&self) -> impl Iterator<Item = &ChannelTemplate> {
        let differs = |now: &ChannelTemplate, before: &ChannelTemplate| {
            now.category != before.category || now.version() != before.version()
        };
        let changed = self.changed.iter();
        changed
            .filter(move |(now, before)| before.is_none_or(|before| differs(now, before)))
            .map(|(now, _)| *now)
    }

    pub fn removed(&self) -> impl Iterator<Item = &ChannelTemplate> {
        self.removed.iter().copied()
    }

    pub fn no_longer_rejected(&self) -> impl Iterator<Item = &ChannelTemplate> {
        let is_rejected = |template: &&ChannelTemplate| template.status == TemplateStatus::Rejected;
        let others = self
            .changed
            .iter()
            .filter(move |(now, _)| !is_rejected(now));
        others
            .filter_map(|(_, before)| *before)
            .chain(self.removed())
            .filter(is_rejected)
    }

    /// Returns a hold for each template that the channel has stopped since the last read. No message
    /// waits with a template that was not stored.
    pub fn holds(&self, now: Timestamp) -> impl Iterator<Item = Hold> {
        self.changed.iter().filter_map(move |(template, before)| {
            before.filter(|before| before.status != template.status)?;
            let length = match template.status {
                TemplateStatus::Approved | TemplateStatus::Pending => return None,
                TemplateStatus::Paused => PAUSE,
                TemplateStatus::Rejected | TemplateStatus::Disabled | TemplateStatus::Archived => {
                    OPEN_END
                }
            };
            Some(Hold {
                scope: HoldScope::Template,
                template: Some((template.name.clone(), template.language.clone())),
                failure: Failure {
                    reason: Reason::TemplateUnavailable,
                    code: 0,
                },
                until: now + length,
            })
        })
    }
}

impl MovedToMarketing {
    pub fn update(&mut self, changes: &TemplateChanges<'_>) {
        let is_marketing =
            |template: &ChannelTemplate| template.category == TemplateCategory::Marketing;
        for (template, before) in &changes.changed {
            let key = (template.name.clone(), template.language.clone());
            if !is_marketing(template) {
                self.0.retain(|moved| *moved != key);
            } else if before.is_some_and(|before| !is_marketing(before)) {
                self.add(&key.0, &key.1);
            }
        }
    }

    pub fn add(&mut self, name: &str, language: &str) {
        if !self.contains(name, language) {
            self.0.push((name.into(), language.into()));
        }
        self.0.drain(..self.0.len().saturating_sub(MAX_MOVED));
    }

    /// Returns the purpose that decides about opt-outs.
    pub fn purpose_of(&self, message: &MessageRef) -> Purpose {
        match &message.message().payload {
            Payload::Template(sent) if self.contains(&sent.name, &sent.language) => {
                Purpose::Marketing
            }
            _ => message.purpose(),
        }
    }

    fn contains(&self, name: &str, language: &str) -> bool {
        let mut moved = self.0.iter();
        moved.any(|moved| (&*moved.0, &*moved.1) == (name, language))
    }
}

#[cfg(test)]
mod tests {
    use super::TemplateCategory::{Marketing, Utility};
    use super::TemplateStatus::{Approved, Paused, Pending, Rejected};
    use super::*;

    fn template(name: &str, category: TemplateCategory, status: TemplateStatus) -> ChannelTemplate {
        ChannelTemplate {
            name: name.into(),
            language: "ar".into(),
            category,
            status,
            details: Default::default(),
            components: "[]".into(),
        }
    }

    #[test]
    fn only_differences_are_changes() {
        let stored = ["same", "paused", "gone"].map(|name| template(name, Utility, Approved));
        let current = [("same", Approved), ("paused", Paused), ("new", Approved)];
        let current = current.map(|(name, status)| template(name, Utility, status));

        let changes = TemplateChanges::between(&stored, &current);

        assert!(changes.changed().eq(&current[1..]));
        assert!(changes.removed().eq(&stored[2..]));
    }

    #[test]
    fn newly_stopped_template_is_held() {
        let now = Timestamp::from_seconds(1_800_000_000);
        let hours = |before: Option<TemplateStatus>, status| {
            let stored = Vec::from_iter(before.map(|status| template("offer", Utility, status)));
            let current = [template("offer", Marketing, status)];
            let hold = TemplateChanges::between(&stored, &current)
                .holds(now)
                .next();
            hold.map(|hold| hold.until.since(now).as_secs() / 3_600)
        };

        assert_eq!(hours(Some(Approved), Paused), Some(3));
        assert_eq!(hours(Some(Pending), Rejected), Some(24));
        assert_eq!(hours(Some(Approved), Pending), None);
        assert_eq!(
            [hours(Some(Paused), Paused), hours(None, Paused)],
            [None; 2]
        );
    }

    #[test]
    fn move_to_marketing_is_remembered_until_it_is_undone() {
        let mut moved = MovedToMarketing::default();
        let mut is_moved = |before, category, status| {
            let stored = [template("offer", before, Approved)];
            let current = [template("offer", category, status)];
            moved.update(&TemplateChanges::between(&stored, &current));
            moved.contains("offer", "ar")
        };

        assert!(!is_moved(Marketing, Marketing, Paused));
        assert!(is_moved(Utility, Marketing, Approved));
        assert!(is_moved(Marketing, Marketing, Paused));
        assert!(!is_moved(Marketing, Utility, Approved));
    }

    #[test]
    fn oldest_moves_are_forgotten() {
        let all = |category| {
            let each = (0..=MAX_MOVED).map(|n| template(&n.to_string(), category, Approved));
            each.collect::<Vec<_>>()
        };
        let mut moved = MovedToMarketing::default();

        moved.update(&TemplateChanges::between(&all(Utility), &all(Marketing)));

        assert_eq!(
            ["0", "1"].map(|name| moved.contains(name, "ar")),
            [false, true]
        );
    }
}
