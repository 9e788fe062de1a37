//! Phone numbers, hidden ids and their forms in stanzas.

use serde::Deserialize;
use wacore_binary::Jid;

/// No country has this calling code, so a hidden id is never a valid number.
const HIDDEN_PREFIX: &str = "999";

/// How a person appears as the sender of a message.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Addressing {
    /// The number, with the hidden id beside it.
    #[default]
    Number,
    HiddenWithNumber,
    /// The hidden id alone.
    Hidden,
}

/// The digits of the hidden id of a number, without `@lid`.
pub fn hidden_id(number: &str) -> String {
    format!("{HIDDEN_PREFIX}{number}")
}

/// A linked device.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeviceId {
    pub(crate) number: String,
    pub(crate) index: u16,
}

impl DeviceId {
    pub(crate) fn jid(&self) -> Jid {
        Jid::pn_device(self.number.as_str(), self.index)
    }

    pub(crate) fn hidden_jid(&self) -> Jid {
        Jid::lid_device(hidden_id(&self.number), self.index)
    }
}

pub(crate) fn hidden_jid(number: &str) -> Jid {
    Jid::lid(hidden_id(number))
}

/// The number behind either form of a person's address, or the id of a group.
pub(crate) fn name_of(jid: &Jid) -> String {
    if wacore_binary::JidExt::is_group(jid) {
        return jid.to_string();
    }
    let number = jid
        .user
        .strip_prefix(HIDDEN_PREFIX)
        .filter(|_| jid.is_lid());
    number.unwrap_or(&jid.user).to_owned()
}
