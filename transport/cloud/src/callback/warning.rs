//! Recognizes the callbacks with which Meta warns before it restricts or bans a sender.

use std::time::Duration;

use serde_json::Value;
use zajil_model::channel_warning::{ChannelWarning, WarningKind};
use zajil_model::time::Timestamp;

use crate::profile::rating;

/// How far Meta's clock may be ahead. A later time is wrong, and its warning would never get old.
const MAX_AHEAD: Duration = Duration::from_secs(3_600);

/// `change` is the JSON of a change to a business account, which Meta noticed `at` this time.
pub(super) fn read(change: &str, at: Timestamp, now: Timestamp) -> Option<ChannelWarning> {
    let change: Value = serde_json::from_str(change).ok()?;
    let (kind, text) = match change["message_template_name"].as_str() {
        Some(name) => (WarningKind::TemplateQuality, of_template(name, &change)?),
        None => of_account(&change).or_else(|| of_alert(&change["alert_info"]))?,
    };
    let at = if at > now + MAX_AHEAD { now } else { at };
    Some(ChannelWarning::new(kind, &text, at))
}

fn of_template(name: &str, change: &Value) -> Option<String> {
    let template = format!(
        "The template {name} ({})",
        word(&change["message_template_language"])
    );
    if change["event"] == "FLAGGED" {
        return Some(format!("{template} is flagged, and may be disabled."));
    }
    let quality = rating(word(&change["new_quality_score"]))?;
    let has_fallen = quality != "high" && change["previous_quality_score"] != "RED";
    has_fallen.then(|| format!("{template} has fallen to {quality} quality."))
}

fn of_account(change: &Value) -> Option<(WarningKind, String)> {
    let ban = &change["ban_info"];
    Some(match change["event"].as_str()? {
        "ACCOUNT_VIOLATION" => {
            let policy = word(&change["violation_info"]["violation_type"]);
            let text = format!("The business account has violated a policy: {policy}.");
            (WarningKind::PolicyViolation, text)
        }
        "DISABLED_UPDATE" if ban["waba_ban_state"] == "SCHEDULE_FOR_DISABLE" => {
            let date = word(&ban["waba_ban_date"]);
            let text = format!("Meta will disable the business account. Date: {date}.");
            (WarningKind::BanScheduled, text)
        }
        "FLAGGED" => {
            let number = word(&change["display_phone_number"]);
            let text = format!("The number {number} is flagged for its low quality.");
            (WarningKind::NumberQuality, text)
        }
        _ => return None,
    })
}

fn of_alert(alert: &Value) -> Option<(WarningKind, String)> {
    let is_serious = matches!(word(&alert["alert_severity"]), "CRITICAL" | "WARNING");
    let text = alert["alert_description"]
        .as_str()
        .or(alert["alert_type"].as_str())?;
    is_serious.then(|| (WarningKind::AccountAlert, text.to_owned()))
}

fn word(value: &Value) -> &str {
    value.as_str().unwrap_or("not stated")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::WarningKind::{AccountAlert, NumberQuality, PolicyViolation, TemplateQuality};
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    #[test]
    fn only_bad_news_is_a_warning() {
        let alert = |level| json!({ "alert_info": { "alert_severity": level, "alert_type": "A" } });
        let template = |event| json!({ "message_template_name": "offer", "event": event });
        let quality = |before, now| {
            json!({ "message_template_name": "offer",
                "previous_quality_score": before, "new_quality_score": now })
        };
        for (change, kind) in [
            (
                json!({ "event": "ACCOUNT_VIOLATION" }),
                Some(PolicyViolation),
            ),
            (json!({ "event": "FLAGGED" }), Some(NumberQuality)),
            (json!({ "event": "UNFLAGGED" }), None),
            (alert("CRITICAL"), Some(AccountAlert)),
            (alert("INFORMATIONAL"), None),
            (template("FLAGGED"), Some(TemplateQuality)),
            (template("APPROVED"), None),
            (quality("GREEN", "YELLOW"), Some(TemplateQuality)),
            (quality("RED", "YELLOW"), None),
            (quality("UNKNOWN", "GREEN"), None),
        ] {
            let warning = read(&change.to_string(), NOW, NOW);
            assert_eq!(warning.map(|warning| warning.kind), kind, "{change}");
        }
    }

    #[test]
    fn time_far_ahead_counts_as_now() {
        let warning = read(r#"{"event": "FLAGGED"}"#, NOW + MAX_AHEAD * 2, NOW);
        assert_eq!(warning.unwrap().at, NOW);
    }
}
