//! The report of a proof. Users publish it, so it has no field for a text of Meta or of a person.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use zajil_contract::proof::AnswerShape;
use zajil_model::time::Clock;
use zajil_node_host::clock::SystemClock;
use zajil_transport::proof::TEMPLATE_PREFIX;

use super::assumptions::Assumption;
use crate::exit::UsageError;
use crate::input;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Report {
    zajil: String,
    /// Seconds since 1970.
    started_at: i64,
    /// Whether the template was kept for `--continue`.
    pub(super) waits_for_meta: bool,
    pub(super) failed_checks: Vec<Box<str>>,
    assumptions: BTreeMap<Assumption, Finding>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Finding {
    pub(super) result: AssumptionState,
    pub(super) duration_ms: u64,
    pub(super) answers: BTreeSet<AnswerShape>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum AssumptionState {
    Holds,
    Differs,
    #[default]
    #[serde(rename = "not tried")]
    NotTried,
}

impl Report {
    pub(super) fn open(file: &Path, continues: bool) -> Result<Self> {
        let wrong = |problem: &str| UsageError(format!("--report {} {problem}", file.display()));
        if continues {
            let report = serde_json::from_value::<Self>(input::json_file(file)?).ok();
            let report = report.filter(|report| report.waits_for_meta);
            return Ok(report.ok_or_else(|| wrong("has no proof that waits: start a new one"))?);
        }
        ensure!(
            !file.exists(),
            wrong("exists: name a new file, or add --continue if its template awaits review")
        );
        Ok(Self {
            zajil: format!("{} {}", env!("CARGO_PKG_VERSION"), zajil_node_host::COMMIT),
            started_at: SystemClock::new().now().as_seconds(),
            waits_for_meta: false,
            failed_checks: Vec::new(),
            assumptions: BTreeMap::new(),
        })
    }

    pub(super) fn write(&self, file: &Path) -> Result<()> {
        let written = std::fs::write(file, serde_json::to_string_pretty(self)? + "\n");
        written.with_context(|| format!("cannot write {}", file.display()))
    }

    /// Each proof needs a new name, because Meta blocks that of a deleted template for 30 days.
    pub(super) fn template(&self) -> String {
        format!("{TEMPLATE_PREFIX}{}", self.started_at)
    }

    /// An approved template can be edited only once a day, so the second edit needs another one.
    pub(super) fn second_template(&self) -> String {
        format!("{}_ttl", self.template())
    }

    pub(super) fn finding(&mut self, assumption: Assumption) -> &mut Finding {
        self.assumptions.entry(assumption).or_default()
    }

    pub(super) fn verdict(&self, assumption: Assumption) -> AssumptionState {
        let finding = self.assumptions.get(&assumption);
        finding.map_or_default(|finding| finding.result)
    }

    pub(super) fn count(&self, verdict: AssumptionState) -> usize {
        let all = self.assumptions.values();
        all.filter(|finding| finding.result == verdict).count()
    }
}

impl Finding {
    /// Whether one answer has all of these parts of lines.
    pub(super) fn shows(&self, parts: &[&str]) -> bool {
        let mut shapes = self.answers.iter().map(|answer| answer.shape.join("\n"));
        shapes.any(|shape| parts.iter().all(|part| shape.contains(part)))
    }

    /// The error code in a status.
    pub(super) fn failure(&self) -> Option<u32> {
        let lines = self.answers.iter().flat_map(|answer| &answer.shape);
        let mut codes = lines.map(|line| line.strip_prefix(".value.statuses[].errors[].code = "));
        codes.find_map(|code| code?.parse().ok())
    }
}
