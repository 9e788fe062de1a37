//! Figures of a benchmark: each has a value, and may have a baseline and a goal.

use serde::Serialize;
use serde_json::Value;

/// The goal of a time beside that of the previous version. Single rounds of one program differ by
/// up to a quarter, so a smaller difference proves nothing.
pub(crate) const NO_REGRESSION: Goal = Goal::AtMost(1.25);

/// A value for comparison that was measured in the same run. The output calls it `limit`.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Baseline {
    pub(crate) name: &'static str,
    /// The value, in the unit of the figure.
    pub(crate) value: f64,
}

/// Goal of a figure. If the figure has a baseline, the goal applies to the ratio of value and
/// baseline, else to the value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Goal {
    AtLeast(f64),
    AtMost(f64),
}

/// One figure, printed as one line of JSON.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct BenchResult {
    bench: &'static str,
    figure: &'static str,
    value: f64,
    unit: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    limit: Option<Baseline>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ratio: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reach: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    met: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cpu_us_per_message: Option<f64>,
    run: Value,
    #[serde(skip)]
    goal: Option<Goal>,
}

impl BenchResult {
    /// Creates a figure. `run` contains details about the measurement.
    pub(crate) fn new(
        bench: &'static str,
        figure: &'static str,
        value: f64,
        unit: &'static str,
        run: Value,
    ) -> Self {
        Self {
            bench,
            figure,
            value: round(value),
            unit,
            limit: None,
            ratio: None,
            reach: None,
            met: None,
            cpu_us_per_message: None,
            run,
            goal: None,
        }
        .evaluate()
    }

    /// Adds a baseline. The goal then applies to the ratio.
    pub(crate) fn with_baseline(mut self, name: &'static str, value: f64) -> Self {
        self.limit = Some(Baseline {
            name,
            value: round(value),
        });
        self.ratio = (value != 0.0).then(|| round(self.value / value));
        self.evaluate()
    }

    pub(crate) fn with_goal(mut self, goal: Goal) -> Self {
        self.goal = Some(goal);
        self.evaluate()
    }

    /// Adds the CPU time per message, in microseconds.
    pub(crate) fn with_cpu(mut self, microseconds: f64) -> Self {
        self.cpu_us_per_message = Some(round(microseconds));
        self
    }

    fn evaluate(mut self) -> Self {
        let compared = if self.limit.is_some() {
            self.ratio
        } else {
            Some(self.value)
        };
        (self.reach, self.met) = match self.goal {
            None => (None, None),
            Some(Goal::AtLeast(least)) => (
                Some(format!(">= {least}")),
                Some(compared.is_some_and(|value| value >= least)),
            ),
            Some(Goal::AtMost(most)) => (
                Some(format!("<= {most}")),
                Some(compared.is_some_and(|value| value <= most)),
            ),
        };
        self
    }

    pub(crate) fn line(&self) -> String {
        serde_json::to_string(self).expect("a figure has only plain members")
    }
}

/// Rounds to four significant digits. More would suggest a precision that no run has.
fn round(value: f64) -> f64 {
    if value == 0.0 || !value.is_finite() {
        return value;
    }
    let digits = 3 - value.abs().log10().floor() as i32;
    if digits <= 0 {
        return value.round();
    }
    let scale = 10_f64.powi(digits);
    (value * scale).round() / scale
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn bulk(value: f64) -> BenchResult {
        BenchResult::new("accept_bulk", "messages", value, "1/s", json!({}))
    }

    #[test]
    fn figure_with_a_limit_is_judged_by_its_ratio() {
        let good = bulk(50.0)
            .with_baseline("front", 100.0)
            .with_goal(Goal::AtLeast(0.4));
        let bad = bulk(30.0)
            .with_baseline("front", 100.0)
            .with_goal(Goal::AtLeast(0.4));

        assert_eq!((good.ratio, good.met), (Some(0.5), Some(true)));
        assert_eq!((bad.ratio, bad.met), (Some(0.3), Some(false)));
    }

    #[test]
    fn figure_without_a_limit_is_judged_by_its_value() {
        assert_eq!(bulk(9.9).with_goal(Goal::AtMost(10.0)).met, Some(true));
        assert_eq!(bulk(10.1).with_goal(Goal::AtMost(10.0)).met, Some(false));
        assert_eq!(bulk(10.1).met, None);
    }

    #[test]
    fn limit_of_zero_is_never_met() {
        let result = bulk(1.0)
            .with_baseline("front", 0.0)
            .with_goal(Goal::AtMost(9.0));

        assert_eq!((result.ratio, result.met), (None, Some(false)));
    }

    #[test]
    fn values_are_rounded_to_four_digits() {
        assert_eq!(
            [123_456.7, 1.234_56, 0.012_345_6, 0.0].map(round),
            [123_457.0, 1.235, 0.01235, 0.0]
        );
    }
}
