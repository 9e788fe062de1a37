//! `zajil cluster status`: shows the nodes as one of them sees them.

use anyhow::Result;
use zajil_contract::operations::{ClusterReport, CutReport, GetClusterReport, NodeReport};
use zajil_tasks::boxed;

use super::super::connect;
use crate::client::{Client, NodeOptions};
use crate::output::{self, Column, columns, shown, shown_time};
use crate::settings::Settings;

const LIST_COLUMNS: &[Column<NodeReport>] = columns! { |node|
    "node" => node.node,
    "state" => node.state,
    "shards" => node.shards_owned,
    "lease age" => node.lease_age_ms.flatten().map(seconds),
    "link" => node.link,
    "version" => node.version,
};

#[boxed(?Send)]
pub async fn run(settings: &Settings, target: NodeOptions) -> Result<()> {
    let client = connect(settings, &target)?;
    let cluster = client.call(GetClusterReport::call()).await?;
    output::print_reply(&cluster, target.json, text)
}

fn text(cluster: &ClusterReport) -> String {
    let lines: String = notes(cluster).into_iter().map(|line| line + "\n").collect();
    output::table(&cluster.nodes, LIST_COLUMNS) + &lines
}

fn seconds(milliseconds: u64) -> String {
    format!("{}.{} s", milliseconds / 1_000, milliseconds % 1_000 / 100)
}

/// Returns a sentence for each problem, and for shards that are moving or have no owner.
pub(in crate::command) fn notes(cluster: &ClusterReport) -> Vec<String> {
    let counts = [
        (cluster.moving, "shards are moving"),
        (cluster.nobody, "shards have no owner"),
        (
            cluster.held_back,
            "nodes seem dead; waiting one more lease, because this node may itself be cut off",
        ),
    ];
    let mut notes = Vec::new();
    for (count, words) in counts {
        if let Some(count @ 1..) = count {
            notes.push(format!("{count} {words}"));
        }
    }
    for CutReport { from, to, link } in cluster.cuts.iter().flatten() {
        notes.push(format!(
            "node {from} cannot reach node {to} at {link} (TCP)"
        ));
    }
    for why in cluster.not_ready.iter().flatten() {
        notes.push(format!("not ready: {}", shown(why)));
    }
    for trouble in cluster.troubles.iter().flatten() {
        let (at, what) = (shown_time(trouble.at), shown(&trouble.what));
        notes.push(format!("problem at {at}: {what}"));
    }
    notes
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::command::sample;

    #[test]
    fn notes_list_only_problems() {
        let cluster = json!({ "store": "cql", "shards": 1_024, "nodes": [] });
        let well = json!({ "moving": 0, "nobody": 0, "not_ready": [], "troubles": [] });
        let ill = json!({
            "moving": 12,
            "nobody": 3,
            "held_back": 1,
            "cuts": [{ "from": 1, "to": 3, "link": "10.0.0.3:7947" }],
            "not_ready": ["the clock is off"],
            "troubles": [{ "at": "2027-01-15T08:00:00.000000Z", "what": "a take failed" }],
        });

        let [well, ill] = [well, ill].map(|more| sample(output::merged(cluster.clone(), more)));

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
                "node 1 cannot reach node 3 at 10.0.0.3:7947 (TCP)",
                "not ready: the clock is off",
            ]
        );
    }

    #[test]
    fn lease_age_is_shown_in_seconds() {
        assert_eq!(seconds(1_260), "1.2 s");
    }
}
