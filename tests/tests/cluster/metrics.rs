//! Metrics of nodes that share a database.

use anyhow::Result;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::metrics_page::MetricsPage;

/// Additional metrics of nodes that share a database.
const FAMILIES_OF_SEVERAL: [&str; 38] = [
    "zajil_cluster_cut_off",
    "zajil_cluster_view_hash",
    "zajil_cql_missing_data_total",
    "zajil_cql_open_shards",
    "zajil_cql_partitions_total",
    "zajil_cql_repeated_total",
    "zajil_cql_replayed_appends_total",
    "zajil_cql_request_duration_seconds",
    "zajil_cql_requests_in_flight",
    "zajil_cql_requests_total",
    "zajil_cql_unknown_outcomes_total",
    "zajil_gossip_detection_timeout_seconds",
    "zajil_gossip_members",
    "zajil_gossip_packets_dropped_total",
    "zajil_gossip_packets_total",
    "zajil_gossip_state_changes_total",
    "zajil_handover_duration_seconds",
    "zajil_lease_challenges_held_back",
    "zajil_lease_challenges_total",
    "zajil_lease_joins_total",
    "zajil_lease_lost_total",
    "zajil_lease_renew_duration_seconds",
    "zajil_lease_renewals_total",
    "zajil_link_bytes_total",
    "zajil_link_call_duration_seconds",
    "zajil_link_calls_in_flight",
    "zajil_link_calls_total",
    "zajil_link_connections_total",
    "zajil_link_served_total",
    "zajil_node_takeover_duration_seconds",
    "zajil_ownership_scan_duration_seconds",
    "zajil_shard_releases_total",
    "zajil_shard_takes_total",
    "zajil_shards_expected",
    "zajil_shards_in_motion",
    "zajil_shards_lost_total",
    "zajil_shards_unowned",
    "zajil_takeover_pending_shards",
];

#[tokio::test(flavor = "multi_thread")]
async fn every_cluster_metric_exists_from_the_start() -> Result<()> {
    let cluster = ClusterBuilder::new()
        .nodes(1)
        .start("cluster metrics")
        .await?;

    let page = MetricsPage::of(cluster.node(1)).await;

    page.assert_well_formed();
    let missing = FAMILIES_OF_SEVERAL
        .iter()
        .filter(|name| !page.types.contains_key(**name));
    assert_eq!(missing.collect::<Vec<_>>(), Vec::<&&str>::new());
    Ok(())
}
