//! Diagnosis of a phone number at Meta: registration, quality and the problems that Meta reports.

use bytes::Bytes;
use serde::Deserialize;
use zajil_transport::Check;

use super::diagnosis::{bad, good};
use super::health::Health;
use crate::json::{Lenient, Scalar};

pub(super) const FIELDS: &str =
    "status,platform_type,quality_rating,health_status,webhook_configuration";

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Number<'a> {
    #[serde(borrow)]
    status: Scalar<'a>,
    #[serde(borrow)]
    platform_type: Scalar<'a>,
    #[serde(borrow)]
    quality_rating: Scalar<'a>,
    #[serde(borrow)]
    health_status: Lenient<Health<'a>>,
}

pub(super) fn checks(body: &Bytes) -> Vec<Check> {
    let number: Number<'_> = serde_json::from_slice(body).unwrap_or_default();
    let mut checks = vec![status(&number), quality(&number)];
    checks.extend(number.health_status.0.unwrap_or_default().checks());
    checks
}

/// Only a connected number can send.
fn status(number: &Number<'_>) -> Check {
    let (message, remedy) = match (number.status.text(), number.platform_type.text()) {
        ("CONNECTED", "CLOUD_API" | "") | ("", "CLOUD_API") => {
            return good("phone_number", "The number is registered and connected.");
        }
        ("CONNECTED" | "PENDING" | "DISCONNECTED" | "", _) => (
            "The number is not registered for the Cloud API, so it cannot send.".to_owned(),
            "Register it with `zajil instance register`.",
        ),
        (other, _) => (
            format!("The number cannot send, because its status at Meta is {other}."),
            "WhatsApp Manager shows the reason under Phone numbers, and how to appeal.",
        ),
    };
    bad("phone_number", message, remedy)
}

fn quality(number: &Number<'_>) -> Check {
    match number.quality_rating.text() {
        "RED" => bad(
            "quality",
            "Many recipients block or report this number. Meta may restrict it.".to_owned(),
            "Send marketing only to people who asked for it, and less often.",
        ),
        "YELLOW" => good("quality", "The quality of the number is medium."),
        "GREEN" => good("quality", "The quality of the number is high."),
        _ => good("quality", "Meta has not rated the number yet."),
    }
}
