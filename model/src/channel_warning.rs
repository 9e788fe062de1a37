//! Warnings of a channel: about restrictions and bans, prices, and templates.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// How long a warning is shown. Meta announces no end for most, and repeats a callback this long.
const SHOWN_FOR: Duration = Duration::from_secs(7 * 86_400);

/// Maximum number of warnings of one kind that an instance keeps: as many as a person will read.
const MAX_KEPT: usize = 10;

/// Maximum number of characters in a text. Meta's longest have about 300.
const MAX_TEXT: usize = 500;

crate::listed_enum! {
    /// The labels are also in stored keys.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum WarningKind {
        BanScheduled => "ban_scheduled",
        PolicyViolation => "policy_violation",
        NumberQuality => "number_quality",
        TemplateQuality => "template_quality",
        AccountAlert => "account_alert",
        TemplateCategory => "template_category",
        TemplateStopped => "template_stopped",
        UtilityRestriction => "utility_restriction",
        Offboarded => "offboarded",
        UnknownNotice => "unknown_notice",
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelWarning {
    pub kind: WarningKind,
    pub text: Box<str>,
    /// When the channel gave it. A repeated callback has the same time.
    pub at: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rejection: Option<Box<Rejection>>,
}

/// The rejection of a template. No read of the template returns its explanation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejection {
    pub name: Box<str>,
    pub language: Box<str>,
    pub explanation: Option<Box<str>>,
}

/// The latest warnings of one kind, newest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RecentWarnings(Vec<ChannelWarning>);

impl WarningKind {
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::BanScheduled => "Pause your batches, and ask Meta's support for a review now.",
            Self::PolicyViolation => "Stop such messages, or ask Meta's support for a review.",
            Self::NumberQuality => "Pause marketing, and write only to people who expect it.",
            Self::TemplateQuality => "Pause its batches, and check its text and its recipients.",
            Self::AccountAlert | Self::UnknownNotice => "Read the notice in WhatsApp Manager.",
            Self::TemplateCategory => {
                "Its price changes with it. Pause its batches, or ask Meta for a review."
            }
            Self::TemplateStopped => "`zajil template channel show` says what to do.",
            Self::UtilityRestriction => {
                "Remove all offers from utility templates, or Meta bills them as marketing."
            }
            Self::Offboarded => {
                "Run `zajil instance check`. If it fails, connect the number at Meta again."
            }
        }
    }
}

impl ChannelWarning {
    pub fn new(kind: WarningKind, text: &str, at: Timestamp) -> Self {
        let (text, rejection) = (one_line(text), None);
        Self {
            kind,
            text,
            at,
            rejection,
        }
    }

    fn is_recent(&self, now: Timestamp) -> bool {
        now.since(self.at) < SHOWN_FOR
    }
}

impl RecentWarnings {
    /// Returns whether the warning is news.
    pub fn add(&mut self, warning: &ChannelWarning, now: Timestamp) -> bool {
        if !warning.is_recent(now) || self.0.contains(warning) {
            return false;
        }
        let place = self.0.partition_point(|other| other.at > warning.at);
        self.0.insert(place, warning.clone());
        self.0.truncate(MAX_KEPT);
        true
    }

    pub fn shown_at(self, now: Timestamp) -> impl Iterator<Item = ChannelWarning> {
        self.0
            .into_iter()
            .filter(move |warning| warning.is_recent(now))
    }
}

/// Makes a text of the channel fit for storing, and for a terminal.
pub fn one_line(text: &str) -> Box<str> {
    let shown = |letter: char| if letter.is_control() { ' ' } else { letter };
    text.chars().take(MAX_TEXT).map(shown).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn hours_ago(hours: u64) -> ChannelWarning {
        let at = NOW - Duration::from_secs(hours * 3_600);
        ChannelWarning::new(WarningKind::PolicyViolation, "Spam", at)
    }

    #[test]
    fn repeated_and_old_warnings_are_no_news() {
        let mut recent = RecentWarnings::default();

        let news = [1, 2, 1, 7 * 24].map(|hours| recent.add(&hours_ago(hours), NOW));

        assert_eq!(news, [true, true, false, false]);
    }

    #[test]
    fn newest_warnings_are_shown_for_a_week() {
        let mut recent = RecentWarnings::default();
        for hours in (5..20).chain(0..5) {
            recent.add(&hours_ago(hours), NOW);
        }

        assert!(recent.clone().shown_at(NOW).eq((0..10).map(hours_ago)));
        assert_eq!(recent.shown_at(NOW + SHOWN_FOR).count(), 0);
    }
}
