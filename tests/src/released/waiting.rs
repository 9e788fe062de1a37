//! Corrects the reports of version 0.7, which counted messages that had not left.

use serde_json::{Value, json};

pub(super) const VERSIONS: [&str; 1] = ["0.7"];

const UNSETTLED: [&str; 3] = ["scheduled", "pending", "processing"];

/// Takes the waiting messages out of a response, if it is a report or the usage.
pub(super) fn leave_out(response: &mut Value) {
    let request = response["request"].as_str().unwrap_or_default();
    if request.contains("/stats/report") || request.contains("/usage") {
        take_out(response);
    }
}

fn take_out(value: &mut Value) {
    if let Some(total) = value["total"].as_u64() {
        let taken =
            UNSETTLED.map(|status| std::mem::replace(&mut value["by_status"][status], json!(0)));
        value["total"] = json!(total - taken.iter().filter_map(Value::as_u64).sum::<u64>());
    }
    match value {
        Value::Array(rows) => {
            rows.iter_mut().for_each(take_out);
            // Every day and every account has a row, but no campaign or number without messages.
            let is_always_listed =
                |row: &Value| row["day"].is_string() || row["suspended"].is_boolean();
            rows.retain(|row| row["figures"]["total"] != 0 || is_always_listed(row));
        }
        Value::Object(fields) => {
            // A number whose messages all wait is no longer active.
            fields.remove("active_instances");
            fields.values_mut().for_each(take_out);
        }
        _ => {}
    }
}
