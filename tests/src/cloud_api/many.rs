//! Up to thousands of numbers of one Meta app in a cluster, and campaigns over all of them.

use std::ops::Range;

use serde_json::json;
use tokio::task::JoinSet;
use zajil_model::batch::MAX_INSTANCES;

use super::create_numbered;
use crate::batches::RecipientFile;
use crate::cluster::Cluster;
use crate::operator::Pace;

/// Creates an instance for each pace, in a cluster that has none. Each node creates one at a time:
/// they share a partition, in which more conditional writes would only conflict.
pub async fn create_instances(cluster: &mut Cluster, paces: &[Pace]) {
    let (nodes, mut creating) = (cluster.running(), JoinSet::new());
    for (turn, node) in nodes.iter().enumerate() {
        let (operator, account) = (cluster.node(*node).operator(), cluster.account.id);
        let own: Vec<_> = (0..)
            .zip(paces.iter().copied())
            .skip(turn)
            .step_by(nodes.len())
            .collect();
        creating.spawn(async move {
            let mut made = Vec::new();
            for (place, pace) in own {
                made.push((
                    place,
                    create_numbered(&operator, account, place, pace).await.0,
                ));
            }
            made
        });
    }
    let mut made = creating.join_all().await.concat();
    made.sort_unstable();
    for ((_, instance), pace) in made.into_iter().zip(paces) {
        cluster.rules.paces.insert(instance, *pace);
        cluster.instances.push(instance);
    }
}

/// Starts to send a template with two parameters to people, `rate` a second over all instances. That
/// needs a batch for each hundred instances. Returns their paths.
pub async fn start_campaign(
    cluster: &Cluster,
    template: &str,
    people: Range<u32>,
    rate: f64,
) -> Vec<String> {
    let (customer, parts) = (&cluster.customer, cluster.instances.chunks(MAX_INSTANCES));
    let (count, mut batches) = (parts.len() as u32, Vec::new());
    let first_of = |part: u32| people.start + (people.end - people.start) * part / count;
    for (part, instances) in (0..).zip(parts) {
        let batch = json!({
            "name": "offer", "instances": instances,
            "rate": { "count": (rate * 60.0 / f64::from(count)).ceil() as u64, "per": "minute" },
            "channel_template": {
                "name": template, "parameters": { "1": "{{name}}", "2": "20 %" },
            },
        });
        let batch = customer.create_batch(&batch).await;
        let file = RecipientFile::valid(first_of(part)..first_of(part + 1));
        customer.upload(&batch, file.text).await;
        customer.must_post(&format!("{batch}/seal")).await;
        batches.push(batch);
    }
    for batch in &batches {
        // On a busy machine, some instances confirm late: 202.
        let started = customer.post(&format!("{batch}/start"), &json!({})).await;
        assert!(started.is_success(), "{}", started.text());
    }
    batches
}
