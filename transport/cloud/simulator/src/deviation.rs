//! Ways in which the simulator can depart from Meta's pages, to show that a client notices.

use serde::Deserialize;

use crate::simulator::Simulator;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Deviation {
    /// Statuses lack `biz_opaque_callback_data`.
    NoCallbackData,
    /// Statuses lack `pricing`.
    NoPricing,
    /// Replies do not name the message that they quote.
    NoQuotes,
    /// Wrong parameters get error 100 instead of 132000.
    OtherParameterCode,
    /// An unknown media id is reported in a callback instead of in the response.
    LateFileError,
}

impl Simulator {
    pub(crate) fn deviates(&self, deviation: Deviation) -> bool {
        self.setup.read().deviation == Some(deviation)
    }
}
