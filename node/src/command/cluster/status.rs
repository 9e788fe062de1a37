//! `zajil cluster status`: shows the nodes as one of them sees them.

use anyhow::Result;
use serde_json::{Value, json};

use super::super::connect;
use crate::cli::Settings;
use crate::client::NodeOptions;
use crate::output::{self, Column, format_value};

const LIST_COLUMNS: [Column; 6] = [
    ("node", "/node"),
    ("state", "/state"),
    ("shards", "/shards_owned"),
    ("lease age", "/lease"),
    ("link", "/link"),
    ("version", "/version"),
];

pub(super) async fn run(settings: &Settings, target: NodeOptions) -> Result<()> {
    let client = connect(settings, &target)?;
    let answer = client.get_operations("/cluster").await?;
    let cluster = &answer["data"];
    if target.json {
        output::print_json(cluster)?;
        return Ok(());
    }
    let nodes = cluster["nodes"].as_array().cloned().unwrap_or_default();
    let rows: Vec<Value> = nodes.into_iter().map(row).collect();
    output::print_table(&Value::Array(rows), &LIST_COLUMNS, false)?;
    for note in notes(cluster) {
        output::print(&format!("{note}\n"))?;
    }
    Ok(())
}

/// Adds the age of the lease in seconds.
fn row(mut node: Value) -> Value {
    if let Some(age) = node["lease_age_ms"].as_u64() {
        node["lease"] = json!(format!("{}.{} s", age / 1_000, age % 1_000 / 100));
    }
    node
}

/// Returns a sentence for each problem, and for shards that are moving or have no owner.
pub(in crate::command) fn notes(cluster: &Value) -> Vec<String> {
    let mut notes = Vec::new();
    let count = |name: &str| cluster[name].as_u64().unwrap_or(0);
    if count("moving") > 0 {
        notes.push(format!("{} shards are moving", count("moving")));
    }
    if count("nobody") > 0 {
        notes.push(format!("{} shards have no owner", count("nobody")));
    }
    if count("held_back") > 0 {
        notes.push(format!(
            "{} nodes seem dead; waiting one more lease, because this node may itself be cut off",
            count("held_back")
        ));
    }
    let each = |name: &str| cluster[name].as_array().cloned().unwrap_or_default();
    for why in each("not_ready") {
        notes.push(format!("not ready: {}", format_value(&why, "")));
    }
    for trouble in each("troubles") {
        notes.push(format!(
            "problem at {}: {}",
            format_value(&trouble, "/at"),
            format_value(&trouble, "/what")
        ));
    }
    notes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_list_only_problems() {
        let well = json!({ "moving": 0, "nobody": 0, "not_ready": [], "troubles": [] });
        let ill = json!({
            "moving": 12,
            "nobody": 3,
            "held_back": 1,
            "not_ready": ["the clock is off"],
            "troubles": [{ "at": "2027-01-15T08:00:00.000000Z", "what": "a take failed" }],
        });

        assert!(notes(&well).is_empty());
        let mut notes = notes(&ill);
        let trouble = notes.pop().unwrap();
        assert!(trouble.starts_with("problem at 2027-01-15 08:00:00 UTC ("));
        assert!(trouble.ends_with("): a take failed"));
        assert_eq!(
            notes,
            [
                "12 shards are moving",
                "3 shards have no owner",
                "1 nodes seem dead; waiting one more lease, because this node may itself be cut off",
                "not ready: the clock is off",
            ]
        );
    }

    #[test]
    fn lease_age_is_shown_in_seconds() {
        assert_eq!(row(json!({ "lease_age_ms": 1_260 }))["lease"], "1.2 s");
        assert_eq!(row(json!({ "lease_age_ms": null })).get("lease"), None);
    }
}
