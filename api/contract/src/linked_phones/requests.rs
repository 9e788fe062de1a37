//! Request bodies for linked phones.

use utoipa::ToSchema;
use zajil_model::phone::Country;
use zajil_model::problem::Problem;
use zajil_transport::device::Typing;

use crate::json::JsonValue;
use crate::validate::field;
use crate::validate::short_list::ShortList;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::WrittenAddress;

pub const TYPING_STATES: &[(&str, Typing)] = &[
    ("typing", Typing::Typing),
    ("recording", Typing::Recording),
    ("paused", Typing::Paused),
];

request_body! {
    /// A pairing to start.
    #[derive(ToSchema)]
    #[schema(example = json!({ "phone_number": "+966501234567" }))]
    pub struct NewPairing {
        /// The number that the phone must have. Another phone is unlinked again.
        #[schema(value_type = Option<String>, example = "+966501234567")]
        phone_number: Option<WrittenAddress>,
    }
}

request_body! {
    /// Numbers to look up.
    #[derive(ToSchema)]
    #[schema(example = json!({ "phone_numbers": ["+966501234567"] }))]
    pub struct NumbersToCheck {
        /// 1 to 50 phone numbers.
        #[schema(value_type = Vec<String>, min_items = 1, max_items = 50)]
        phone_numbers: Option<ShortList<WrittenAddress>>,
        /// Country (ISO 3166) of numbers without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
    }
}

request_body! {
    /// What a chat shows below its name.
    #[derive(ToSchema)]
    #[schema(example = json!({ "recipient": "+966501234567", "state": "typing" }))]
    pub struct TypingNotice {
        /// Phone number, hidden id or group.
        #[schema(value_type = String, example = "+966501234567")]
        recipient: WrittenAddress,
        /// Country (ISO 3166) of a `recipient` without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// `typing` (default), `recording` or `paused`.
        #[schema(value_type = Option<String>, format = "TypingState")]
        state: Option<Typing>,
    }
}

impl FromValue for Typing {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        field::choice(TYPING_STATES)(value)
    }
}
