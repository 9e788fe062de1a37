//! Ways in which the simulator can depart from Meta's pages, to show that a client notices.

use serde::Deserialize;

use crate::simulator::Simulator;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Deviation {
    NoCallbackData,
    NoPricing,
    NoQuotes,
    OtherParameterCode,
    LateFileError,
}

impl Simulator {
    pub(crate) fn deviates(&self, deviation: Deviation) -> bool {
        self.setup.read().deviation == Some(deviation)
    }
}
