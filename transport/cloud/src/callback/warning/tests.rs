//! Tests of the notices that become warnings.

use serde_json::json;

use super::*;

const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

fn warning(change: &Value) -> Option<ChannelWarning> {
    read("news", change, NOW, NOW, &UnreadNames::default())
}

fn kind(change: &Value) -> &'static str {
    warning(change).map_or("", |warning| warning.kind.label())
}

#[test]
fn account_warns_unless_the_news_is_harmless() {
    let event = |event: &str| json!({ "event": event });
    let alert =
        |level: &str| json!({ "alert_info": { "alert_severity": level, "alert_type": "A" } });
    let violation = |name: &str| json!({ "event": "ACCOUNT_RESTRICTION", "violation_info": { "violation_type": name } });
    let restriction = |name: &str| json!({ "event": "ACCOUNT_RESTRICTION", "restriction_info": [{ "restriction_type": name }] });
    for (change, expected) in [
        (event("ACCOUNT_VIOLATION"), "policy_violation"),
        (event("FLAGGED"), "number_quality"),
        (event("UNFLAGGED"), ""),
        (event("ACCOUNT_OFFBOARDED"), "offboarded"),
        (event("PIN_RESET_REQUEST"), "account_alert"),
        (event("DISABLED_UPDATE"), "unknown_notice"),
        (alert("CRITICAL"), "account_alert"),
        (alert("INFORMATIONAL"), ""),
        (violation("UTILITY_TEMPLATE_ABUSE"), "utility_restriction"),
        (violation("UTILITY_TEMPLATE_ABUSE_UNBAN"), ""),
        (violation("UTILITY_TEMPLATE_ABUSE_RATE_LIMIT_RECOVERY"), ""),
        (
            restriction("RESTRICTED_UTILITY_TEMPLATES"),
            "utility_restriction",
        ),
        (
            restriction("RATE_LIMITED_UTILITY_TEMPLATE_MESSAGING"),
            "utility_restriction",
        ),
        (restriction("RESTRICTED_BIZ_INITIATED_MESSAGING"), ""),
        (restriction("RESTRICTED_STICKERS"), "account_alert"),
    ] {
        assert_eq!(kind(&change), expected, "{change}");
    }
}

#[test]
fn warning_keeps_the_number_that_it_is_about() {
    let named = Phone::parse("+12025550100").ok();
    for (event, member, expected) in [
        ("FLAGGED", "display_phone_number", named),
        ("PIN_RESET_REQUEST", "display_phone_number", named),
        ("PIN_REQUEST_SUCCESS", "display_phone_number", named),
        ("PHONE_NUMBER_REMOVED", "phone_number", named),
        ("ACCOUNT_VIOLATION", "phone_number", None),
    ] {
        let mut change = json!({ "event": event });
        change[member] = json!("+1 202-555-0100");
        assert_eq!(warning(&change).unwrap().phone, expected, "{event}");
    }
}

#[test]
fn violation_of_calling_quality_belongs_to_its_number() {
    let change = json!({
        "event": "ACCOUNT_VIOLATION", "phone_number": "12025550100",
        "violation_info": { "violation_type": "LOW_USER_INITIATED_CALLING_QUALITY" },
    });

    let phone = warning(&change).unwrap().phone;

    assert_eq!(phone, Phone::parse("+12025550100").ok());
}

#[test]
fn good_news_raises_no_warning_and_its_opposite_does() {
    let name = |decision: &str| json!({ "decision": decision, "requested_verified_name": "Shop" });
    let flow = |status: &str| json!({ "event": "FLOW_STATUS_CHANGE", "new_status": status });
    let flow_text = |status: &str| json!({ "event": "FLOW_STATUS_CHANGE", "message": format!("From DRAFT to {status}") });
    let latency = |state: &str| json!({ "event": "ENDPOINT_LATENCY", "alert_state": state });
    let alert = |level: &str| json!({ "alert_severity": level, "alert_type": "OBA" });
    let event = |event: &str| json!({ "event": event, "status": "ACTIVE" });
    let username = |status: &str| json!({ "username": "shop", "status": status });
    for (good, bad) in [
        (event("VERIFIED_ACCOUNT"), event("SANCTION")),
        (event("PHONE_NUMBER_ADDED"), event("PHONE_NUMBER_REMOVED")),
        (name("APPROVED"), name("REJECTED")),
        (flow("PUBLISHED"), flow("BLOCKED")),
        (flow_text("PUBLISHED"), flow_text("THROTTLED")),
        (latency("DEACTIVATED"), latency("ACTIVATED")),
        (alert("INFORMATIONAL"), alert("WARNING")),
        (username("approved"), username("deleted")),
    ] {
        assert_eq!(kind(&good), "", "{good}");
        assert_ne!(kind(&bad), "", "{bad}");
    }
}

#[test]
fn template_warns_only_with_bad_news() {
    let quality = |before: &str, now: &str| json!({ "previous_quality_score": before, "new_quality_score": now });
    for (mut change, expected) in [
        (json!({ "event": "FLAGGED" }), "template_quality"),
        (json!({ "event": "APPROVED" }), ""),
        (json!({ "event": "ARCHIVED" }), "template_stopped"),
        (json!({ "event": "FROZEN" }), "unknown_notice"),
        (json!({ "new_category": "UTILITY" }), ""),
        (json!({ "new_category": "MARKETING" }), "template_category"),
        (
            json!({ "new_category": "UTILITY", "correct_category": "MARKETING" }),
            "template_category",
        ),
        (quality("GREEN", "YELLOW"), "template_quality"),
        (quality("RED", "YELLOW"), ""),
        (quality("UNKNOWN", "GREEN"), ""),
    ] {
        change["message_template_name"] = json!("offer");
        assert_eq!(kind(&change), expected, "{change}");
    }
}

#[test]
fn unknown_notice_has_the_words_of_meta_and_no_person() {
    let info =
        json!({ "expiration": "1800000000", "name": "SARA", "remediation": "Call\u{1b}us." });
    let change = json!({ "event": "AUDIT", "from": "966501234567", "info": [info] });

    let text = warning(&change).unwrap().text;

    assert_eq!(
        &*text,
        "Meta has sent news: AUDIT, until 2027-01-15T08:00:00Z, Call us."
    );
}

#[test]
fn time_far_ahead_counts_as_now() {
    let (change, at) = (json!({ "event": "FLAGGED" }), NOW + MAX_AHEAD * 2);
    assert_eq!(
        read("", &change, at, NOW, &UnreadNames::default())
            .unwrap()
            .at,
        NOW
    );
}
