//! Registers a phone number for the Cloud API. Only this request can do that.

use serde_json::json;
use zajil_transport::ManagementError;

use super::{post, refused};
use crate::fields::Access;
use crate::graph::Graph;

pub(super) async fn register(
    graph: &Graph,
    access: &Access,
    pin: &str,
) -> Result<(), ManagementError> {
    let path = format!("{}/register", access.number);
    let body = json!({ "messaging_product": "whatsapp", "pin": pin });
    let result = post(graph, access, &path, Some(body)).await;
    result.map_err(|error| match error {
        ManagementError::Refused { code, message } => ManagementError::Refused {
            code,
            message: format!("{}{}", message.trim_end_matches('.'), remedy(code)),
        },
        // Not `Unreachable`, which clients repeat: the attempt may have counted.
        ManagementError::Unreachable(reason) => refused(format!(
            "{reason}. The number may be registered: run `zajil instance check` before another \
             attempt, because Meta allows only ten in 72 hours"
        )),
    })
}

const fn remedy(code: u32) -> &'static str {
    match code {
        133_005 => {
            ". Use the PIN of the number's two-step verification, or change it in WhatsApp Manager"
        }
        133_006 => ". Verify the number in WhatsApp Manager first",
        133_016 => ". Meta allows ten attempts in 72 hours: wait that long",
        _ => "",
    }
}
