//! An instance for people: sentences instead of the structures of the API.

use std::io;

use serde_json::{Value, json};

use crate::output::{self, Column, format_value};

const COLUMNS: [Column; 33] = [
    ("id", "/id"),
    ("name", "/instance_name"),
    ("session", "/connection_status"),
    ("reason", "/reason"),
    ("detail", "/session_detail"),
    ("ban", "/ban/cause"),
    ("ban ends", "/ban/until"),
    ("ban page", "/ban/url"),
    ("ban notice", "/ban/notice"),
    ("number", "/phone_number"),
    ("transport", "/transport"),
    ("pacing", "/pacing"),
    ("waiting", "/depth"),
    ("in flight", "/in_flight"),
    ("rate now", "/rate_now"),
    ("paused", "/paused"),
    ("account", "/held"),
    ("restrictions", "/holds"),
    ("cannot send", "/waiting/message"),
    ("to do", "/waiting/remedy"),
    ("last warning", "/channel_warnings/0/message"),
    ("warned", "/channel_warnings/0/at"),
    ("advice", "/channel_warnings/0/remedy"),
    ("warning before", "/channel_warnings/1/message"),
    ("quality", "/quality"),
    ("messaging limit", "/messaging_limit"),
    ("first contacts", "/first_contacts/used"),
    ("allowed a day", "/first_contacts/limit"),
    ("WhatsApp quota", "/first_contacts/quota"),
    ("new chats wait", "/first_contacts/remedy"),
    ("webhook", "/webhook_url"),
    ("created", "/created_at"),
    ("not confirmed", "/missing"),
];

pub(super) fn print(instance: &Value, json: bool) -> io::Result<()> {
    if json {
        return output::print_json(instance);
    }
    let mut shown = instance.clone();
    shown["pacing"] = json!(pacing(&instance["pacing"]));
    shown["rate_now"] = json!(instance["rate_now"].as_f64().map(output::pace));
    shown["held"] = json!((instance["held"] == true).then_some("suspended"));
    shown["holds"] = instance["holds"]
        .as_array()
        .into_iter()
        .flatten()
        .map(hold)
        .collect();
    shown["messaging_limit"] = match instance["messaging_limit"]
        .as_str()
        .map(|it| it.trim_start_matches("TIER_"))
    {
        Some("UNLIMITED") => json!("none"),
        Some(people) => json!(format!("{} new people a day", people.replace('K', ",000"))),
        None => Value::Null,
    };
    output::print_record(&shown, &COLUMNS, false)
}

fn pacing(pacing: &Value) -> String {
    let part = |name: &str, usual: f64, words: &str| {
        (pacing[name].as_f64() > Some(usual))
            .then(|| words.replace('N', &format_value(&pacing[name], "")))
    };
    let parts = [
        Some(format_value(pacing, "/rate")),
        (pacing["follows_channel"] == true).then(|| "follows WhatsApp's limit".to_owned()),
        part("burst", 1.0, "bursts of N"),
        part("jitter", 0.0, "jitter N"),
        part("daily_cap", 0.0, "at most N a day"),
        part("singles_percent", 0.0, "N % kept for single messages"),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join(", ")
}

fn hold(hold: &Value) -> String {
    let [scope, template, reason, code, until] =
        ["/scope", "/template", "/reason", "/channel_code", "/until"]
            .map(|at| format_value(hold, at));
    let (what, reason) = (format!("{scope} {template}"), reason.replace('_', " "));
    let code = if hold["channel_code"].as_u64() > Some(0) {
        format!(" (code {code})")
    } else {
        String::new()
    };
    format!("{}: {reason}{code} until {until}", what.trim_end())
}
