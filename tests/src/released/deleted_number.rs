//! Versions up to 0.6 left a deleted number out of lists and totals. This takes what the stored
//! data has of such a number out of today's responses, so that all the rest can be compared.

use serde_json::Value;

pub(super) const VERSIONS: [&str; 5] = ["0.2", "0.3", "0.4", "0.5", "0.6"];

/// The person who wrote to the number `closed` of `fill.txt`, and never got an answer.
const PERSON: &str = "+966500000076";

pub(super) fn leave_out(response: &mut Value) {
    let request = response["request"].as_str().unwrap_or_default().to_owned();
    let Some(content) = response.get_mut("content") else {
        return;
    };
    let is_deleted = |entry: &Value| entry["instance"]["deleted"].is_object();
    if request.ends_with("GET /stats") {
        for entry in take(content, "instances", &is_deleted) {
            subtract(content, "/total", &entry["total"]);
            for (status, count) in entry["by_status"].as_object().into_iter().flatten() {
                subtract(content, &format!("/by_status/{status}"), count);
            }
        }
    } else if request.ends_with("GET /replies") {
        let taken = take(content, "data", &|entry| entry["address"] == PERSON);
        subtract(content, "/counts/missed", &Value::from(taken.len()));
    } else if request.contains("GET /messages") {
        let count = Value::from(take(content, "data", &is_deleted).len());
        subtract(content, "/total", &count);
        subtract(content, "/to", &count);
    }
}

/// Removes some entries from a list, and returns them.
fn take(content: &mut Value, list: &str, is_taken: &dyn Fn(&Value) -> bool) -> Vec<Value> {
    let Some(entries) = content.get_mut(list).and_then(Value::as_array_mut) else {
        return Vec::new();
    };
    entries.extract_if(.., |entry| is_taken(entry)).collect()
}

fn subtract(content: &mut Value, pointer: &str, count: &Value) {
    if let Some(value) = content.pointer_mut(pointer)
        && let (Some(before), Some(count)) = (value.as_i64(), count.as_i64())
    {
        *value = Value::from(before - count);
    }
}
