//! Request bodies for API keys.

use utoipa::ToSchema;
use zajil_model::access::{MAX_RATE_LIMIT, Permission};
use zajil_model::address_range::AddressRange;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;

use crate::json::JsonValue;
use crate::validate::field;
use crate::validate::short_list::ShortList;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::{IdOrName, Text, Whole};

const MAX_NAME: usize = 255;

/// `MAX_RATE_LIMIT` in the type of JSON integers.
pub(crate) const HIGHEST_RATE_LIMIT: i64 = MAX_RATE_LIMIT as i64;

const MAX_OVERLAP_S: i64 = 30 * 86_400;

request_body! {
    /// An API key to create.
    #[derive(ToSchema)]
    #[schema(example = json!({ "name": "Shop", "permissions": ["send_message", "read_messages"] }))]
    pub struct NewApiKey {
        /// Time at which the key expires (RFC 3339). Default: never.
        #[schema(value_type = Option<String>, format = DateTime)]
        expires_at: Option<Timestamp>,
        /// Requests that the key may make per hour. Default: 1,000.
        #[schema(value_type = Option<u64>, example = 1000)]
        rate_limit: Option<Whole<1, HIGHEST_RATE_LIMIT>>,
        /// Permissions of the key: `send_message`, `read_messages`, `manage_instances`,
        /// `manage_contacts`, `manage_templates`, `manage_webhooks`.
        #[schema(value_type = Vec<String>, format = "Permission", example = json!(["send_message", "read_messages"]))]
        permissions: Option<ShortList<Permission>>,
        /// Name for your reference.
        #[schema(value_type = String)]
        name: Text<1, MAX_NAME>,
        /// IP addresses and networks from which the key may be used. Default: all.
        #[schema(value_type = Option<Vec<String>>)]
        allowed_ips: Option<ShortList<AddressRange>>,
        /// Ids or names of the instances that the key may use. Default: all.
        #[schema(value_type = Option<Vec<String>>, format = "InstanceIdOrName")]
        allowed_instances: Option<ShortList<IdOrName>>,
    }
}

request_body! {
    /// Options for the rotation of an API key.
    #[derive(ToSchema)]
    #[schema(example = json!({ "overlap_s": 86_400 }))]
    pub struct Rotation {
        /// Seconds for which the old key remains valid. Default: 86,400 (one day).
        #[schema(value_type = Option<u32>, example = 86_400)]
        overlap_s: Option<Whole<0, MAX_OVERLAP_S>>,
    }
}

impl FromValue for Permission {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let word = field::any_text(value)?;
        Self::parse(&word).ok_or_else(|| {
            let words: Vec<&str> = Self::ALL.into_iter().map(Self::label).collect();
            problem::not_a_choice(words.join(", "))
        })
    }
}

impl FromValue for AddressRange {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let text = field::any_text(value)?;
        text.parse().map_err(|_| problem::not_a_network())
    }
}
