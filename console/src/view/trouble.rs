//! Why messages fail or wait, and why rows of a list are refused.

use zajil_contract::batches::{BatchWait, FailedRows};
use zajil_contract::instances::{DeliveryFault, HoldShown, Wait, WarningShown};
use zajil_contract::lists::RefusedRowBody;
use zajil_contract::messages::MessageFailure;
use zajil_contract::time::ApiTime;
use zajil_contract::words::WaitCause;

use crate::view::OrEmpty;
use crate::view::counts::Quantity;
use crate::visit::Visit;

/// Enough to see what is wrong with a list.
const SHOWN_ROWS: usize = 5;

/// A failure, a wait, a hold or a warning. Pages explain all of them with the same markup.
#[derive(Default)]
pub(crate) struct Trouble<'a> {
    pub(crate) reason: &'a str,
    /// Zero if the channel has given no code.
    pub(crate) channel_code: u32,
    /// Which messages wait, as a code of the list `held`. Empty if the cause says it.
    pub(crate) scope: &'a str,
    /// Empty unless the cause is about one template.
    pub(crate) template: String,
    /// The channel's own explanation.
    pub(crate) quote: &'a str,
    pub(crate) trace_id: &'a str,
    pub(crate) until: Option<ApiTime>,
    pub(crate) daily_limit: Option<String>,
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
            quote: self.detail.or_empty(),
            trace_id: self.trace_id.or_empty(),
            ..Trouble::default()
        }
    }
}

impl AsTrouble for FailedRows {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.reason.as_str(),
            channel_code: self.channel_code.unwrap_or_default(),
            quote: self.detail.or_empty(),
            trace_id: self.trace_id.or_empty(),
            ..Trouble::default()
        }
    }
}

impl AsTrouble for HoldShown {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.cause(),
            channel_code: self.channel_code,
            scope: self.scope.as_str(),
            template: self.template.clone().unwrap_or_default(),
            quote: self.detail.or_empty(),
            trace_id: self.trace_id.or_empty(),
            until: self.next_attempt(),
            daily_limit: None,
        }
    }
}

impl AsTrouble for Wait {
    fn trouble(&self) -> Trouble<'_> {
        match &self.hold {
            Some(hold) => hold.trouble(),
            None => Trouble {
                reason: self
                    .cause
                    .as_ref()
                    .map_or(self.reason.as_str(), WaitCause::as_str),
                until: self.until,
                ..Trouble::default()
            },
        }
    }
}

impl AsTrouble for BatchWait {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            daily_limit: self.daily_limit.map(Quantity::grouped),
            ..self.wait.trouble()
        }
    }
}

impl AsTrouble for DeliveryFault {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.cause.as_str(),
            ..Trouble::default()
        }
    }
}

impl AsTrouble for WarningShown {
    fn trouble(&self) -> Trouble<'_> {
        Trouble {
            reason: self.kind.as_str(),
            template: String::from_iter(
                self.cause
                    .iter()
                    .filter_map(|cause| cause.values.get("template").cloned()),
            ),
            quote: &self.message,
            ..Trouble::default()
        }
    }
}

pub(crate) fn refusals(visit: &Visit, rows: &[RefusedRowBody]) -> Vec<String> {
    let sentence = |row: &RefusedRowBody| {
        let line = visit.translate_with("Line {}", row.line.unwrap_or_default());
        let errors = Vec::from_iter(row.causes.iter().map(|cause| visit.say(cause)));
        format!("{line}: {}", errors.join(" "))
    };
    rows.iter().take(SHOWN_ROWS).map(sentence).collect()
}
