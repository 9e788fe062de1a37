//! Definitions of the settings and secrets of a messaging service (channel), and validation errors.

use zajil_model::problem::Problem;

/// Setting or secret that each WhatsApp number (instance) of a channel can have.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// Name in `transport_settings` or `secrets`.
    pub name: &'static str,
    /// If set, the value is encrypted and never returned by the API.
    pub secret: bool,
    pub required: bool,
    /// Maximum length of the value in characters.
    pub max_length: usize,
    /// Help text: what the field is and where to find its value.
    pub about: &'static str,
}

/// Invalid value of a setting or secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldFault {
    pub field: &'static str,
    /// The end of a sentence that begins with the name of the field, such as "is required.".
    pub rule: Problem,
}

/// Reason why a channel cannot send a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unfit {
    /// The channel does not support this kind of message. Lists the kinds that it supports.
    Kind(&'static [&'static str]),
    /// Fields exceed limits of the channel. Each problem has its field.
    Fields(Vec<Problem>),
}
