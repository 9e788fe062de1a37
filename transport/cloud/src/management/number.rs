//! Diagnosis of a phone number at Meta: registration, quality and the problems that Meta reports.

use bytes::Bytes;
use serde::Deserialize;
use zajil_transport::Check;

use super::diagnosis::{bad, good};
use super::health::Health;
use crate::json::{Items, Lenient, Scalar};

pub(super) const FIELDS: &str =
    "status,platform_type,quality_rating,health_status,webhook_configuration";

#[derive(Debug, Default, Deserialize)]
#[serde(default, bound = "'de: 'a")]
struct Number<'a> {
    status: Scalar<'a>,
    platform_type: Scalar<'a>,
    quality_rating: Scalar<'a>,
    health_status: Lenient<Health<'a>>,
}

/// The first page of the numbers of a business account. Few accounts have more than 20.
#[derive(Debug, Default, Deserialize)]
#[serde(default, bound = "'de: 'a")]
struct Numbers<'a> {
    data: Items<Listed<'a>>,
    paging: serde_json::Value,
}

#[derive(Debug, Deserialize)]
struct Listed<'a> {
    #[serde(borrow)]
    id: Scalar<'a>,
}

/// Fails if the whole list of the account's numbers lacks this one. A token often sees a second
/// account, for tests.
pub(super) fn check_account(number: &str, list: &[u8]) -> Option<Check> {
    let list: Numbers<'_> = serde_json::from_slice(list).ok()?;
    let is_whole = list.data.0.is_some() && list.paging["next"].is_null();
    (is_whole && list.data.items().all(|listed| listed.id.text() != number)).then(|| {
        let message = "The number belongs to another business account than waba_id.";
        let remedy = "Copy both ids from the Meta app under WhatsApp > API Setup.";
        bad("waba_id", message.to_owned(), remedy)
    })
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
        ("FLAGGED", _) => (
            "Meta has flagged the number for its low quality, and may restrict it.".to_owned(),
            "Send less marketing until its quality has recovered.",
        ),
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
