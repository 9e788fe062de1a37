//! Diagnosis of a phone number at Meta: registration, quality and the problems that Meta reports.

use bytes::Bytes;
use serde::Deserialize;
use serde_json::Value;
use zajil_model::problem;
use zajil_transport::Check;

use super::diagnosis::{bad, good};
use super::health::Health;
use crate::json::{Items, Lenient, Scalar, meta_objects};
use crate::token::Token;

/// The last two are read only so that the check notices if Meta retires them.
pub(super) const FIELDS: &str = "status,platform_type,quality_rating,health_status,\
                                 webhook_configuration,is_on_biz_app,\
                                 throughput,whatsapp_business_manager_messaging_limit";

meta_objects! {
    struct Number<'a> {
        status: Scalar<'a>,
        platform_type: Scalar<'a>,
        quality_rating: Scalar<'a>,
        health_status: Lenient<Health<'a>>,
    }

    /// The first page of the numbers of a business account. Few accounts have more than 20.
    struct Numbers<'a> {
        data: Items<Listed<'a>>,
        paging: Value,
    }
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
        bad(
            "waba_id",
            problem::business_differs(),
            problem::copy_both_ids(),
        )
    })
}

/// Says if the id may be that of the WhatsApp account, for which Meta may accept a subscription
/// that brings no callbacks. No read tells the two accounts apart, and Meta does not document which
/// of them the health names. So only a callback settles it.
pub(super) fn check_messaging_account(
    account: &str,
    number: &[u8],
    token: &Token<'_>,
    has_received: bool,
) -> Option<Check> {
    let number: Value = serde_json::from_slice(number).unwrap_or_default();
    let named = accounts_in_health(&number);
    if let Some(other) = named.first().filter(|_| !named.contains(&account)) {
        let finding = problem::messaging_account_differs(other);
        return Some(Check {
            ok: has_received,
            ..bad("waba_id", finding, problem::enter_messaging_account(other))
        });
    }
    // A token that names no account reaches all of its business.
    let reaches_others = token.accounts().len() != 1;
    (reaches_others && !has_received).then(|| Check {
        remedy: Some(problem::confirm_account()),
        ..good("waba_id", problem::account_unconfirmed())
    })
}

/// Returns the accounts that the `health_status` of a number names.
pub(super) fn accounts_in_health(number: &Value) -> Vec<&str> {
    let entities = number["health_status"]["entities"].as_array();
    let entities = entities.into_iter().flatten();
    let accounts = entities.filter(|entity| entity["entity_type"] == "WABA");
    accounts
        .filter_map(|entity| entity["id"].as_str())
        .collect()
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
            return good("phone_number", problem::registered());
        }
        ("FLAGGED", _) => (problem::quality_flagged(), problem::send_less()),
        ("CONNECTED" | "PENDING" | "DISCONNECTED" | "", _) => {
            (problem::not_registered(), problem::register())
        }
        (other, _) => (problem::number_status(other), problem::read_number_status()),
    };
    bad("phone_number", message, remedy)
}

fn quality(number: &Number<'_>) -> Check {
    match number.quality_rating.text() {
        "RED" => bad(
            "quality",
            problem::quality_low(),
            problem::market_to_subscribers(),
        ),
        "YELLOW" => good("quality", problem::quality_medium()),
        "GREEN" => good("quality", problem::quality_high()),
        _ => good("quality", problem::quality_unrated()),
    }
}
