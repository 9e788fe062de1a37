//! The changes of templates that their account hears of: verdicts, categories and deletions.

use serde::{Deserialize, Serialize};

use super::{ChannelTemplate, TemplateCategory, TemplateChanges, TemplateStatus};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemplateNews {
    pub name: Box<str>,
    pub language: Box<str>,
    pub now: TemplateState,
    /// `None` if the template was not stored.
    pub before: Option<TemplateState>,
    /// A deleted template has the status `disabled`, so that every receiver stops using it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_deleted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TemplateState {
    pub status: TemplateStatus,
    pub category: TemplateCategory,
    pub next_category: Option<TemplateCategory>,
    pub rejection_reason: Option<Box<str>>,
    pub rejection_explanation: Option<Box<str>>,
}

impl TemplateChanges<'_> {
    /// `stored` is the number of stored templates, if all were read. A read that more than doubles
    /// them is the first of its instance: what it adds is not new at the channel.
    pub fn news(&self, stored: Option<usize>) -> Vec<TemplateNews> {
        let added = self.changed.iter().filter(|(_, before)| before.is_none());
        let is_first = stored.is_some_and(|stored| added.count() > stored);
        let all = self.changed.iter().map(|(now, before)| TemplateNews {
            name: now.name.clone(),
            language: now.language.clone(),
            now: TemplateState::of(now),
            before: before.map(TemplateState::of),
            is_deleted: false,
        });
        let deleted = self.removed().map(|before| TemplateNews {
            name: before.name.clone(),
            language: before.language.clone(),
            now: TemplateState {
                status: TemplateStatus::Disabled,
                ..TemplateState::of(before)
            },
            before: Some(TemplateState::of(before)),
            is_deleted: true,
        });
        all.filter(|news| {
            news.before
                .as_ref()
                .map_or(!is_first, |before| *before != news.now)
        })
        .chain(deleted)
        .collect()
    }
}

impl TemplateState {
    fn of(template: &ChannelTemplate) -> Self {
        Self {
            status: template.status,
            category: template.category,
            next_category: template.details.next_category,
            rejection_reason: template.details.rejection_reason.clone(),
            rejection_explanation: template.details.rejection_explanation.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::channel_templates::TemplateDraft;

    fn template(name: &str) -> ChannelTemplate {
        TemplateDraft::new(name, "ar", TemplateCategory::Utility, "[]").submitted()
    }

    #[test]
    fn deleted_template_is_news() {
        let stored = ["kept", "deleted"].map(template);

        let news = TemplateChanges::between(&stored, &stored[..1]).news(Some(2));

        let found = news
            .iter()
            .map(|news| (&*news.name, news.now.status, news.is_deleted));
        assert_eq!(
            Vec::from_iter(found),
            [("deleted", TemplateStatus::Disabled, true)]
        );
    }

    #[test]
    fn verdict_is_news_and_a_new_text_is_not() {
        let stored = ["edited", "approved"].map(template);
        let mut current = stored.clone();
        current[0].components = "[{}]".into();
        current[1].status = TemplateStatus::Approved;

        let news = TemplateChanges::between(&stored, &current).news(None);

        assert_eq!(
            Vec::from_iter(news.iter().map(|news| &*news.name)),
            ["approved"]
        );
    }

    #[test]
    fn first_read_of_all_templates_is_no_news() {
        let all = ["a", "b", "c"].map(template);
        let count = |known: usize, stored| {
            TemplateChanges::between(&all[..known], &all)
                .news(stored)
                .len()
        };

        assert_eq!(
            [count(1, Some(1)), count(2, Some(2)), count(0, None)],
            [0, 1, 3]
        );
    }
}
