//! Warnings of a channel: about restrictions and bans, prices, templates, and the setup of a number.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::channel_templates::{ChannelTemplate, TemplateStatus};
use crate::people::phone::Phone;
use crate::problem::{self, Problem, ProblemCode};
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
        TokenEnds => "token_ends",
        CallbacksMissing => "callbacks_missing",
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelWarning {
    pub kind: WarningKind,
    /// The English sentence. [`Self::problem`] has its code, too.
    pub text: Box<str>,
    /// If `None`, the code is recognised by the text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<Box<ProblemCode>>,
    /// When the channel gave it. A repeated callback has the same time.
    pub at: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rejection: Option<Box<Rejection>>,
    /// The number that the warning is about, if the channel sends it to a whole business account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phone: Option<Phone>,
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
    pub const fn remedy(self) -> Problem {
        match self {
            Self::BanScheduled => problem::appeal_ban(),
            Self::PolicyViolation => problem::stop_violation(),
            Self::NumberQuality => problem::pause_marketing(),
            Self::TemplateQuality => problem::check_template_quality(),
            Self::AccountAlert | Self::UnknownNotice => problem::read_notice(),
            Self::TemplateCategory => problem::accept_new_price(),
            Self::TemplateStopped => problem::show_template(),
            Self::UtilityRestriction => problem::remove_offers(),
            Self::Offboarded => problem::connect_at_meta(),
            Self::TokenEnds => problem::create_token(),
            Self::CallbacksMissing => problem::check_callbacks(),
        }
    }

    /// Whether Zajil finds this itself, in the setup of a number. Such a warning is shown until its
    /// cause is fixed.
    pub const fn is_about_setup(self) -> bool {
        matches!(self, Self::TokenEnds | Self::CallbacksMissing)
    }
}

impl ChannelWarning {
    pub fn new(kind: WarningKind, problem: &Problem, at: Timestamp) -> Self {
        let mut code = problem.to_code();
        for value in code.values.values_mut() {
            *value = one_line(value).into();
        }
        Self {
            kind,
            text: one_line(&problem.to_string()),
            code: Some(Box::new(code)),
            at,
            rejection: None,
            phone: None,
        }
    }

    pub fn problem(&self) -> Problem {
        Problem::received(&*self.text, self.code.as_deref().cloned())
    }

    /// Whether the warning is for an instance with this phone number. An instance that does not
    /// know its phone number yet gets every warning, so that it cannot miss its own.
    pub fn concerns(&self, own: Option<Phone>) -> bool {
        let both = self.phone.zip(own);
        both.is_none_or(|(named, own)| named.opt_out_key() == own.opt_out_key())
    }

    /// Returns the name of the template, if the warning says that it cannot be sent.
    pub fn stopped_template(&self) -> Option<&str> {
        self.value("template")
            .filter(|_| self.kind == WarningKind::TemplateStopped)
    }

    /// Whether the warning is about this template, which has since been approved or is in review
    /// again. A later pause has its own hold, and does not bring the warning back.
    pub fn is_ended_by(&self, template: &ChannelTemplate) -> bool {
        // Callbacks have `en-US` where templates have `en_US`.
        let language = self.value("language").map(|code| code.replace('-', "_"));
        self.stopped_template() == Some(&*template.name)
            && language.as_deref() == Some(&*template.language)
            && (template.status.takes_messages() || template.status == TemplateStatus::Pending)
    }

    fn value(&self, name: &str) -> Option<&str> {
        self.code.as_ref()?.values.get(name).map(String::as_str)
    }

    /// Whether both come from the same callback. Without a code, only the text tells that.
    fn is_repeated_by(&self, other: &Self) -> bool {
        let says_the_same = match (&self.code, &other.code) {
            (Some(own), Some(other)) => own == other,
            _ => self.text == other.text,
        };
        (self.kind, self.at, &self.rejection) == (other.kind, other.at, &other.rejection)
            && says_the_same
    }

    fn is_recent(&self, now: Timestamp) -> bool {
        self.kind.is_about_setup() || now.since(self.at) < SHOWN_FOR
    }
}

impl RecentWarnings {
    pub fn only(warning: ChannelWarning) -> Self {
        Self(vec![warning])
    }

    /// Returns whether the warning is news.
    pub fn add(&mut self, warning: &ChannelWarning, now: Timestamp) -> bool {
        if !warning.is_recent(now) || self.0.iter().any(|known| known.is_repeated_by(warning)) {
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
    use crate::channel_templates::{TemplateCategory, TemplateDetails};

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn hours_ago(hours: u64) -> ChannelWarning {
        let at = NOW - Duration::from_secs(hours * 3_600);
        ChannelWarning::new(
            WarningKind::PolicyViolation,
            &problem::policy_violated("Spam"),
            at,
        )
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

    #[test]
    fn warning_that_names_a_number_spares_the_others() {
        let phone = |text: &str| Phone::parse(text).ok();
        let named = ChannelWarning {
            phone: phone("+5215512345678"),
            ..hours_ago(1)
        };

        // Meta writes Mexican numbers with and without the 1.
        assert!(named.concerns(phone("+525512345678")));
        assert!(!named.concerns(phone("+525512345679")));
        assert!(named.concerns(None));
        assert!(hours_ago(1).concerns(phone("+525512345679")));
    }

    #[test]
    fn approval_ends_only_the_warning_about_its_own_stop() {
        use TemplateStatus::{Approved, Archived, Disabled, Paused, Pending, Rejected};
        use WarningKind::{TemplateQuality, TemplateStopped};
        let ends = |kind, name: &str, language: &str, status| {
            let news = problem::template_news("sale", "en-US", "cannot be sent.");
            ChannelWarning::new(kind, &news, NOW).is_ended_by(&ChannelTemplate {
                name: name.into(),
                language: language.into(),
                category: TemplateCategory::Marketing,
                status,
                components: "[]".into(),
                details: TemplateDetails::default(),
            })
        };

        for status in [Approved, Paused, Pending] {
            assert!(ends(TemplateStopped, "sale", "en_US", status));
        }
        for status in [Rejected, Disabled, Archived] {
            assert!(!ends(TemplateStopped, "sale", "en_US", status));
        }
        assert!(!ends(TemplateStopped, "sale", "ar", Approved));
        assert!(!ends(TemplateStopped, "offer", "en_US", Approved));
        assert!(!ends(TemplateQuality, "sale", "en_US", Approved));
    }

    #[test]
    fn warning_about_the_setup_does_not_get_old() {
        let ends = ChannelWarning::new(WarningKind::TokenEnds, &problem::token_ends("soon"), NOW);

        let shown = RecentWarnings::only(ends).shown_at(NOW + SHOWN_FOR * 2);

        assert_eq!(shown.count(), 1);
    }
}
