//! Why messages fail or wait, and why rows of a list are refused.

use zajil_contract::batches::FailedRows;
use zajil_contract::instances::{DeliveryFault, HoldShown, WarningShown};
use zajil_contract::lists::RefusedRowBody;
use zajil_contract::messages::MessageFailure;
use zajil_contract::time::ApiTime;

use crate::view::OrEmpty;
use crate::visit::Visit;

/// Enough to see what is wrong with a list.
const SHOWN_ROWS: usize = 5;

/// A failure, a hold or a warning. Pages explain all of them with the same markup.
#[derive(Default)]
pub(crate) struct Trouble<'a> {
    pub(crate) reason: &'a str,
    /// Zero if the channel has given no code.
    pub(crate) channel_code: u32,
    /// What has happened, its details and its remedy, in English.
    pub(crate) sentences: [&'a str; 3],
    pub(crate) trace_id: &'a str,
    pub(crate) until: Option<ApiTime>,
}

pub(crate) trait AsTrouble {
    fn trouble(&self) -> Trouble<'_>;
}

impl Trouble<'_> {
    /// The key in the lists `cause` and `remedy`: Meta's code, if it has words of its own.
    pub(crate) fn key(&self) -> String {
        let code = self.channel_code.to_string();
        crate::texts::word("cause", &code).map_or_else(|| self.reason.to_owned(), |_| code)
    }
}

impl AsTrouble for MessageFailure {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.code.as_str(),
            channel_code: self.channel_code.unwrap_or_default(),
            sentences: [
                &self.message,
                self.detail.or_empty(),
                self.remedy.or_empty(),
            ],
            trace_id: self.trace_id.or_empty(),
            until: None,
        }
    }
}

impl AsTrouble for FailedRows {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.reason.as_str(),
            channel_code: self.channel_code.unwrap_or_default(),
            sentences: [&self.message, self.detail.or_empty(), &self.remedy],
            trace_id: self.trace_id.or_empty(),
            until: None,
        }
    }
}

impl AsTrouble for HoldShown {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.reason.as_str(),
            channel_code: self.channel_code,
            sentences: ["", self.detail.or_empty(), ""],
            trace_id: self.trace_id.or_empty(),
            until: Some(self.until),
        }
    }
}

impl AsTrouble for DeliveryFault {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.cause.as_str(),
            sentences: [&self.message, "", &self.remedy],
            ..Trouble::default()
        }
    }
}

impl AsTrouble for WarningShown {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.kind.as_str(),
            sentences: [&self.message, "", &self.remedy],
            ..Trouble::default()
        }
    }
}

pub(crate) fn refusals(visit: &Visit, rows: &[RefusedRowBody]) -> Vec<String> {
    let sentence = |row: &RefusedRowBody| {
        let line = visit.translate_with("Line {}", row.line.unwrap_or_default());
        let errors = Vec::from_iter(row.errors.values().flatten().map(String::as_str));
        format!("{line}: \u{2068}{}\u{2069}", errors.join(" "))
    };
    rows.iter().take(SHOWN_ROWS).map(sentence).collect()
}
