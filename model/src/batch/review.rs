//! Decides whether a batch still sends the template that its sender has reviewed.
//!
//! Rows have only the values of the variables, and the channel adds the text. So after an edit, the
//! same rows would say something else.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::channel_templates::{ChannelTemplate, TemplateVersion};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReviewedVersions {
    /// The versions that rows may be sent with. Instances of different business accounts can have
    /// different texts. Empty while the batch [lacks its review](super::BatchRecord::lacks_review).
    pub versions: Arc<[TemplateVersion]>,
    /// The template as an instance has it now, if that is none of `versions`.
    pub edited: Option<Box<ChannelTemplate>>,
    /// The start that was refused because of `edited`.
    pub refused_start: Option<RefusedStart>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedStart {
    pub max_people: Option<u64>,
}

impl ReviewedVersions {
    /// Returns the review of a sender who has seen these templates.
    pub fn of<'t>(templates: impl IntoIterator<Item = &'t ChannelTemplate>) -> Self {
        let mut versions = Vec::new();
        for version in templates.into_iter().map(ChannelTemplate::version) {
            if !versions.contains(&version) {
                versions.push(version);
            }
        }
        Self {
            versions: versions.into(),
            ..Self::default()
        }
    }

    /// Compares the batch's template `own` with those that its instances have now. A batch without a
    /// review takes them as they are, if its rows fit them.
    pub fn compare(&mut self, own: &mut ChannelTemplate, current: &[ChannelTemplate]) {
        if self.versions.is_empty() {
            let fitting = Vec::from_iter(current.iter().filter(|now| now.takes_values_of(own)));
            if let Some(first) = fitting.first() {
                own.components.clone_from(&first.components);
            }
            *self = Self::of(fitting.into_iter().chain([&*own]));
        }
        let is_edited = |now: &&ChannelTemplate| !self.versions.contains(&now.version());
        let edited = current.iter().find(is_edited);
        // Other differences, such as the status, need not be stored.
        if edited.map(ChannelTemplate::version) != self.edited_version() {
            self.edited = edited.cloned().map(Box::new);
        }
        self.refused_start = self.refused_start.filter(|_| self.edited.is_some());
    }

    pub fn edited_version(&self) -> Option<TemplateVersion> {
        self.edited.as_deref().map(ChannelTemplate::version)
    }

    /// Makes the edited template that of the batch. A version that no instance has any more is
    /// forgotten, so that a return to it needs a review, too.
    pub fn accept(&mut self, own: &mut ChannelTemplate, current: &[ChannelTemplate]) {
        let Some(edited) = self.edited.take() else {
            return;
        };
        let is_reviewed = |now: &&ChannelTemplate| self.versions.contains(&now.version());
        self.versions = Self::of(current.iter().filter(is_reviewed).chain([&*edited])).versions;
        own.components = edited.components;
        self.compare(own, current);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::channel_templates::{TemplateCategory, TemplateDraft};

    fn template(text: &str) -> ChannelTemplate {
        let body = format!(r#"[{{"type": "BODY", "text": "{text}"}}]"#);
        TemplateDraft::new("invoice", "en", TemplateCategory::Utility, &body).submitted()
    }

    /// Returns the text that waits for a review.
    fn compared(
        review: &mut ReviewedVersions,
        own: &mut ChannelTemplate,
        now: &[&str],
    ) -> Option<String> {
        review.compare(own, &Vec::from_iter(now.iter().copied().map(template)));
        review.edited.as_ref().map(|edited| edited.text())
    }

    #[test]
    fn edit_waits_until_it_is_taken_back() {
        let mut own = template("A");
        let mut review = ReviewedVersions::of([&own]);
        assert_eq!(compared(&mut review, &mut own, &["A", "B"]).unwrap(), "B");
        assert_eq!(compared(&mut review, &mut own, &["A", "A"]), None);
    }

    #[test]
    fn accepted_edit_replaces_the_reviewed_text() {
        let mut own = template("A");
        let mut review = ReviewedVersions::of([&own]);
        compared(&mut review, &mut own, &["B"]);
        review.accept(&mut own, &[template("B")]);
        assert_eq!((own.text().as_str(), &review.edited), ("B", &None));
        assert_eq!(compared(&mut review, &mut own, &["A"]).unwrap(), "A");
    }

    #[test]
    fn each_different_edit_is_accepted_by_itself() {
        let mut own = template("A");
        let mut review = ReviewedVersions::of([&own]);
        compared(&mut review, &mut own, &["A", "B", "C"]);
        review.accept(&mut own, &["A", "B", "C"].map(template));
        assert_eq!(review.edited.unwrap().text(), "C");
    }

    #[test]
    fn batch_without_a_review_takes_a_fitting_template() {
        let (mut review, mut own) = (ReviewedVersions::default(), template("Hello {{1}}"));
        assert_eq!(compared(&mut review, &mut own, &["Hi {{1}}"]), None);
        assert_eq!(own.text(), "Hi {{1}}");
        assert!(compared(&mut review, &mut own, &["Hey {{1}}"]).is_some());
    }

    #[test]
    fn batch_without_a_review_refuses_other_variables() {
        let (mut review, mut own) = (ReviewedVersions::default(), template("Hello {{1}}"));
        assert!(compared(&mut review, &mut own, &["{{1}} and {{2}}"]).is_some());
    }
}
