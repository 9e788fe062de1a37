//! Why messages fail or wait, and why rows of a list are refused.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::Deserialize;

use crate::api::Named;
use crate::view::counts::Count;
use crate::visit::Visit;

/// A failure, a hold or a warning. `remedy` and `detail` are in English.
#[derive(Deserialize)]
pub(crate) struct Trouble {
    #[serde(alias = "code", alias = "kind")]
    pub(crate) reason: String,
    #[serde(default)]
    pub(crate) channel_code: u32,
    #[serde(default)]
    pub(crate) count: Count,
    #[serde(default)]
    pub(crate) message: String,
    #[serde(default)]
    pub(crate) detail: String,
    #[serde(default)]
    pub(crate) remedy: String,
    #[serde(default)]
    pub(crate) trace_id: String,
    pub(crate) until: Option<Timestamp>,
}

#[derive(Deserialize)]
pub(crate) struct Wait {
    pub(crate) reason: String,
    pub(crate) message: String,
    pub(crate) until: Option<Timestamp>,
    pub(crate) hold: Option<Trouble>,
    pub(crate) instance: Named,
    pub(crate) rows: Count,
    pub(crate) stalled: bool,
}

#[derive(Deserialize)]
pub(crate) struct RefusedRow {
    #[serde(default)]
    pub(crate) line: u64,
    pub(crate) errors: BTreeMap<String, Vec<String>>,
}

/// Enough to see what is wrong with a list.
const SHOWN_ROWS: usize = 5;

impl Trouble {
    /// The key in the lists `cause` and `remedy`: Meta's code, if it has words of its own.
    pub(crate) fn key(&self) -> String {
        let code = self.channel_code.to_string();
        crate::texts::word("cause", &code).map_or_else(|| self.reason.clone(), |_| code)
    }
}

pub(crate) fn refusals(v: &Visit, rows: &[RefusedRow]) -> Vec<String> {
    let sentence = |row: &RefusedRow| {
        let errors = Vec::from_iter(row.errors.values().flatten().map(String::as_str));
        format!(
            "{}: \u{2068}{}\u{2069}",
            v.with("Line {}", row.line),
            errors.join(" ")
        )
    };
    rows.iter().take(SHOWN_ROWS).map(sentence).collect()
}
