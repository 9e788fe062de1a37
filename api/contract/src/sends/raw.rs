//! The request that sends content in the format of Meta's Cloud API.

use utoipa::openapi::{RefOr, Schema};
use zajil_model::problem::Problem;

use crate::json::JsonValue;
use crate::schema;
use crate::sends::options::send_request;
use crate::validate::typed::FromValue;

send_request! {
    /// A message whose content has the format of Meta's Cloud API.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "type": "interactive",
        "content": {
            "type": "product",
            "action": { "catalog_id": "1537566713439863", "product_retailer_id": "dates-1kg" },
        },
    }))]
    #[schema(as = SendRaw)]
    pub struct RawRequest {
        /// Meta's `type` of the message.
        #[schema(example = "interactive")]
        r#type: String,
        /// What Meta expects in the field that is named after the type, at most 64 KiB. The `id`
        /// of a file in it is that of a stored file.
        content: AnyJson,
    }
}

#[derive(Debug, Default)]
pub struct AnyJson(pub String);

impl FromValue for AnyJson {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        Ok(Self(value.to_json()))
    }

    fn value_schema() -> RefOr<Schema> {
        schema::any_value()
    }
}
