//! Registers a phone number for the Cloud API. Only this request can do that.

use serde_json::json;
use zajil_model::problem::{self, Problem};
use zajil_transport::ManagementError;

use super::post;
use crate::fields::Access;
use crate::graph::Graph;

pub(super) async fn register(graph: &Graph, access: &Access, pin: &str) -> Result<(), Problem> {
    let path = format!("{}/register", access.number);
    let body = json!({ "messaging_product": "whatsapp", "pin": pin });
    let result = post(graph, access, &path, Some(body)).await;
    result.map_err(|error| match error {
        ManagementError::Refused { code, message } => {
            let quote = message.trim_end_matches('.');
            match code {
                133_005 => problem::wrong_pin(quote),
                133_006 => problem::number_unverified(quote),
                133_016 => problem::registrations_spent(quote),
                _ => problem::channel_refuses(quote),
            }
        }
        // Not `Unreachable`, which clients repeat: the attempt may have counted.
        ManagementError::Unreachable(reason) => problem::registration_unknown(reason),
    })
}
