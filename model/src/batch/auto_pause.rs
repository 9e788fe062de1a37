//! Decides when a batch pauses by itself, because going on would use up its list in vain.
//!
//! A channel may accept a message and report its failure seconds later. So the rules compare how
//! the counts of the batch have changed lately: a row that is `sent` and then fails adds a failure,
//! and takes its success back.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::check::CheckPause;
use crate::instance::hold::causes_trials;
use crate::message::advice::{Advice, Resend};
use crate::message::refusal::Failure;
use crate::problem::{self, Problem};
use crate::reports::failure_counts::{FailureCount, FailureCounts};

/// Number of recent outcomes that the default rule judges. It is less than a number loses at 80 a
/// second before the first late failure makes it wait.
pub const SAME_FAILURE_OUTCOMES: u64 = 50;

/// Share of these outcomes that must have failed. One fault often has several codes.
const SAME_FAILURE_PERCENT: f64 = 90.0;

/// Number of recent outcomes that the sender's thresholds judge. With fewer, chance would decide.
pub const THRESHOLD_OUTCOMES: u64 = 200;

/// Number of opt-outs below which their share means nothing.
pub const MIN_OPT_OUTS: u64 = 10;

/// Maximum number of samples. Each has an outcome as a rule, so they cover the longer window.
const MAX_SAMPLES: usize = 2 * THRESHOLD_OUTCOMES as usize;

/// So few new failures of a kind that holds a number are the trials of that hold, one for each
/// number. Until the hold begins, a fast number loses many more rows between two samples.
const MAX_TRIALS_PER_SAMPLE: u64 = 4;

/// The sender's own rules. The default rule applies beside them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AutoPause {
    pub failed_percent: Option<f64>,
    pub limited_percent: Option<f64>,
    pub opt_out_percent: Option<f64>,
    pub on_restriction: bool,
}

crate::listed_enum! {
    /// The labels of the sender's rules are the names of their fields.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum PauseRule {
        SameFailure => "same_failure",
        Failed => "failed_percent",
        Limited => "limited_percent",
        OptOuts => "opt_out_percent",
        Restriction => "on_restriction",
        /// Never stored: see [`PauseCause::is_template_edited`].
        TemplateEdited => "template_edited",
        /// This rule and the following ones are never stored: see [`PauseCause::by_check`].
        AudienceGone => "audience_gone",
        ValuesChanged => "values_changed",
        InvalidValues => "invalid_values",
    }
}

/// Why a batch paused by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PauseCause {
    pub rule: PauseRule,
    /// The most frequent of the failures that the rule counted, or that of the restriction.
    pub failure: Option<Failure>,
    /// The rule counted `count` of `of` outcomes. Both are 0 for a restriction.
    pub count: u64,
    pub of: u64,
    /// The restriction is that the template has become marketing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_price_raised: bool,
    /// The template has another text. The stored rule is then that of a restriction.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_template_edited: bool,
    /// A check of the audience has paused the batch. The stored rule is that of a restriction, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by_check: Option<CheckPause>,
}

impl PauseCause {
    pub const fn restriction(failure: Option<Failure>) -> Self {
        Self {
            rule: PauseRule::Restriction,
            failure,
            count: 0,
            of: 0,
            is_price_raised: false,
            is_template_edited: false,
            by_check: None,
        }
    }

    pub fn sentence(self) -> Problem {
        let Self { count, of, .. } = self;
        let why = self
            .failure
            .map(|failure| failure.reason.message().to_string());
        match (self.shown_rule(), why) {
            _ if self.is_price_raised => problem::paused_by_price(),
            (PauseRule::TemplateEdited, _) => problem::paused_by_edit(),
            (PauseRule::AudienceGone | PauseRule::ValuesChanged | PauseRule::InvalidValues, _) => {
                match self.by_check {
                    Some(CheckPause::ValuesChanged(rows)) => problem::paused_by_values(rows),
                    Some(CheckPause::InvalidValues(rows)) => {
                        problem::paused_by_invalid_values(rows)
                    }
                    Some(CheckPause::Unclear(rows)) => problem::paused_by_unclear_cells(rows),
                    Some(CheckPause::LostOutcomes(rows)) => problem::paused_by_lost_outcomes(rows),
                    Some(CheckPause::LeftFilter) => problem::paused_by_filter(),
                    Some(CheckPause::LeftGroups) | None => problem::paused_by_audience(),
                }
            }
            (PauseRule::Restriction, None) => problem::paused_by_quality(),
            (PauseRule::Restriction, Some(why)) => problem::paused_by_restriction(why),
            (PauseRule::OptOuts, _) => problem::paused_by_opt_outs(count, of),
            (PauseRule::SameFailure | PauseRule::Failed | PauseRule::Limited, why) => {
                problem::paused_by_failures(count, of, why.unwrap_or_default())
            }
        }
    }

    /// Returns the rule that users see.
    pub const fn shown_rule(self) -> PauseRule {
        if self.is_template_edited {
            PauseRule::TemplateEdited
        } else if matches!(self.by_check, Some(CheckPause::ValuesChanged(_))) {
            PauseRule::ValuesChanged
        } else if matches!(self.by_check, Some(CheckPause::InvalidValues(_))) {
            PauseRule::InvalidValues
        } else if self.by_check.is_some() {
            PauseRule::AudienceGone
        } else {
            self.rule
        }
    }
}

/// The counts of a batch at one time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// Rows that are `sent`, `delivered` or `read`, without those that the channel holds back.
    pub sent: u64,
    /// Rows that are `delivered` or `read`.
    pub delivered: u64,
    pub failures: FailureCounts,
}

/// What has happened between two samples.
struct Window {
    successes: u64,
    failures: Vec<(Failure, u64)>,
}

impl Window {
    fn between(earlier: &Sample, later: &Sample) -> Self {
        let added = |counted: &FailureCount| {
            let before = earlier.failures.of(counted.failure);
            (counted.failure, counted.count.saturating_sub(before))
        };
        let delivered = later.delivered.saturating_sub(earlier.delivered);
        Self {
            successes: later.sent.saturating_sub(earlier.sent).max(delivered),
            failures: later
                .failures
                .iter()
                .filter(|counted| !counted.failure.reason.is_skip())
                .map(added)
                .collect(),
        }
    }

    fn failed(&self, selects: impl Fn(Failure) -> bool) -> u64 {
        let selected = self
            .failures
            .iter()
            .filter(|(failure, _)| selects(*failure));
        selected.map(|(_, count)| count).sum()
    }

    fn outcomes(&self, counts: impl Fn(Failure) -> bool) -> u64 {
        self.successes + self.failed(counts)
    }

    /// Returns a cause if the selected failures are at least this share of `of` outcomes.
    fn reaches(
        &self,
        rule: PauseRule,
        (percent, of): (f64, u64),
        selects: impl Fn(Failure) -> bool,
    ) -> Option<PauseCause> {
        let count = self.failed(&selects);
        let selected = self
            .failures
            .iter()
            .filter(|(failure, _)| selects(*failure));
        let failure = selected
            .max_by_key(|(_, count)| count)
            .map(|counted| counted.0);
        is_share(count, of, percent).then_some(PauseCause {
            rule,
            count,
            of,
            ..PauseCause::restriction(failure)
        })
    }
}

fn is_share(count: u64, of: u64, percent: f64) -> bool {
    count > 0 && count as f64 * 100.0 >= of as f64 * percent
}

/// The samples since a batch was started or resumed. So what caused one pause does not cause the
/// next.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutcomeWatch {
    /// Newest last.
    samples: VecDeque<Sample>,
    sent_at_first: u64,
    opt_outs: u64,
    /// The failed trials of holds, which the samples leave out. The hold protects the list already.
    trials: FailureCounts,
}

impl OutcomeWatch {
    /// Forgets all that happened before this sample.
    pub fn restart(&mut self, sample: Sample) {
        *self = Self {
            sent_at_first: sample.sent,
            samples: VecDeque::from([sample]),
            ..Self::default()
        };
    }

    /// Returns a copy that is small enough to be stored. It has at most 24 samples, whose distance
    /// grows with their age, and none from before the longer window.
    #[must_use]
    pub fn condensed(&self) -> Self {
        let (mut samples, mut next) = (VecDeque::<Sample>::new(), 0);
        for (age, sample) in self.samples.iter().rev().enumerate() {
            let sent = samples
                .back()
                .map_or(0, |last| last.sent.saturating_sub(sample.sent));
            let is_oldest = age + 1 == self.samples.len() || sent >= THRESHOLD_OUTCOMES;
            if age == next || is_oldest {
                samples.push_front(sample.clone());
                next += 1 + age / 4;
            }
            if is_oldest {
                break;
            }
        }
        let trials = self.trials.clone();
        Self {
            samples,
            trials,
            ..*self
        }
    }

    /// Counts people who opted out through an instance of the batch.
    pub const fn add_opt_outs(&mut self, people: u64) {
        self.opt_outs += people;
    }

    /// Adds a sample, and returns why the batch must pause now.
    pub fn judge(
        &mut self,
        mut sample: Sample,
        rules: &AutoPause,
        advice: impl Fn(Failure) -> Advice,
    ) -> Option<PauseCause> {
        self.leave_out_trials(&mut sample);
        match self.samples.back() {
            None => self.restart(sample),
            Some(last) if *last == sample => {}
            Some(_) => self.samples.push_back(sample),
        }
        if self.samples.len() > MAX_SAMPLES {
            self.samples.pop_front();
        }
        let is_limit = |failure| matches!(advice(failure).resend, Resend::After(_));
        self.same_failure(|failure| !advice(failure).is_about_person)
            .or_else(|| self.above_threshold(rules, is_limit))
            .or_else(|| self.too_many_opt_outs(rules.opt_out_percent?))
    }

    fn leave_out_trials(&mut self, sample: &mut Sample) {
        let Some(last) = self.samples.back() else {
            return;
        };
        for counted in sample
            .failures
            .iter()
            .filter(|own| causes_trials(own.failure))
        {
            let known = last.failures.of(counted.failure) + self.trials.of(counted.failure);
            let count = counted.count.saturating_sub(known);
            if (1..=MAX_TRIALS_PER_SAMPLE).contains(&count) {
                self.trials.add(FailureCount { count, ..*counted });
            }
        }
        for trials in self.trials.iter() {
            (0..trials.count).for_each(|_| sample.failures.remove_one(trials.failure));
        }
    }

    /// Returns the shortest window that ends now and has this many outcomes, and their number.
    fn latest(&self, min: u64, counts: impl Fn(Failure) -> bool) -> Option<(Window, u64)> {
        let last = self.samples.back()?;
        self.samples.iter().rev().find_map(|earlier| {
            let window = Window::between(earlier, last);
            let outcomes = window.outcomes(&counts);
            (outcomes >= min).then_some((window, outcomes))
        })
    }

    /// The default rule. Ordinary losses count neither for nor against the batch.
    fn same_failure(&self, counts: impl Fn(Failure) -> bool) -> Option<PauseCause> {
        let (window, of) = self.latest(SAME_FAILURE_OUTCOMES, &counts)?;
        window.reaches(PauseRule::SameFailure, (SAME_FAILURE_PERCENT, of), counts)
    }

    fn above_threshold(
        &self,
        rules: &AutoPause,
        is_limit: impl Fn(Failure) -> bool,
    ) -> Option<PauseCause> {
        rules.failed_percent.or(rules.limited_percent)?;
        let (window, of) = self.latest(THRESHOLD_OUTCOMES, |_| true)?;
        let failed = |percent| {
            window.reaches(PauseRule::Failed, (percent, of), |failure| {
                !is_limit(failure)
            })
        };
        let limited = |percent| window.reaches(PauseRule::Limited, (percent, of), &is_limit);
        let failed = rules.failed_percent.and_then(failed);
        failed.or_else(|| rules.limited_percent.and_then(limited))
    }

    /// Opt-outs come minutes after their messages, so all rows since the first sample count.
    fn too_many_opt_outs(&self, percent: f64) -> Option<PauseCause> {
        let of = self.samples.back()?.sent.saturating_sub(self.sent_at_first);
        let count = self.opt_outs;
        (count >= MIN_OPT_OUTS && of >= count && is_share(count, of, percent)).then_some(
            PauseCause {
                rule: PauseRule::OptOuts,
                count,
                of,
                ..PauseCause::restriction(None)
            },
        )
    }
}
