//! Metrics of a running node: all exist from the start, and instances do not add any.

use anyhow::Result;
use http::Method;
use serde_json::json;
use tokio::task::JoinSet;
use zajil_tests::customer::{Customer, TextMessage};
use zajil_tests::load::phone_number;
use zajil_tests::metrics_page::MetricsPage;
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::operator::{Account, Operator, Pace};
use zajil_tests::test_run::short_or_long;
use zajil_tests::wait::seconds;

/// Number of tasks that create instances concurrently.
const MAX_CONCURRENT_TASKS: usize = 16;

/// Metrics that operators rely on. All of them exist before the first event.
const FAMILIES: [&str; 99] = [
    "process_cpu_seconds_total counter",
    "process_open_fds gauge",
    "process_resident_memory_bytes gauge",
    "zajil_acks_total counter",
    "zajil_actor_restarts_total counter",
    "zajil_actors_quarantined_total counter",
    "zajil_ambiguous_total counter",
    "zajil_claim_write_duration_seconds histogram",
    "zajil_claim_writes_total counter",
    "zajil_claims_found_total counter",
    "zajil_claims_full_total counter",
    "zajil_claims_open gauge",
    "zajil_claims_taken_total counter",
    "zajil_build_info gauge",
    "zajil_delivery_duration_seconds histogram",
    "zajil_duty_backlog gauge",
    "zajil_duty_damaged_rows gauge",
    "zajil_duty_failing_seconds gauge",
    "zajil_duty_last_error_time_seconds gauge",
    "zajil_duty_last_success_time_seconds gauge",
    "zajil_excess_wait_seconds histogram",
    "zajil_http_api_requests_total counter",
    "zajil_http_connections gauge",
    "zajil_http_in_flight gauge",
    "zajil_http_rejected_total counter",
    "zajil_http_request_duration_seconds histogram",
    "zajil_http_requests_total counter",
    "zajil_http_upload_rows_total counter",
    "zajil_instance_transitions_total counter",
    "zajil_instances gauge",
    "zajil_instances_damaged gauge",
    "zajil_inbound_messages_total counter",
    "zajil_cloud_api_version_end_time_seconds gauge",
    "zajil_cloud_ending_tokens_total counter",
    "zajil_cloud_webhook_skipped_total counter",
    "zajil_cloud_unread_notices_total counter",
    "zajil_instances_restricted gauge",
    "zajil_instances_restricted_by_block gauge",
    "zajil_instances_blocked gauge",
    "zajil_channel_warnings_total counter",
    "zajil_instances_stalled gauge",
    "zajil_instances_awaiting_repeats gauge",
    "zajil_instances_faulty gauge",
    "zajil_queue_late_messages gauge",
    "zajil_batch_auto_pauses_total counter",
    "zajil_batch_responses_total counter",
    "zajil_billable_messages_total counter",
    "zajil_instances_running gauge",
    "zajil_media_bytes_total counter",
    "zajil_media_channel_uploads_total counter",
    "zajil_media_downloads_failed_total counter",
    "zajil_media_files_total counter",
    "zajil_messages_accepted_total counter",
    "zajil_messages_failed_total counter",
    "zajil_messages_finished_total counter",
    "zajil_pacing_tokens_granted_total counter",
    "zajil_possible_opt_outs gauge",
    "zajil_queue_messages gauge",
    "zajil_queue_oldest_age_seconds gauge",
    "zajil_retries_total counter",
    "zajil_shards_owned gauge",
    "zajil_single_messages_overdue gauge",
    "zajil_single_messages_total counter",
    "zajil_stage_duration_seconds histogram",
    "zajil_start_time_seconds gauge",
    "zajil_store_append_duration_seconds histogram",
    "zajil_store_errors_total counter",
    "zajil_store_flush_duration_seconds histogram",
    "zajil_store_group_bytes histogram",
    "zajil_store_groups_total counter",
    "zajil_store_last_backup_time_seconds gauge",
    "zajil_store_log_bytes gauge",
    "zajil_store_projection_lag_bytes gauge",
    "zajil_store_sync_duration_seconds histogram",
    "zajil_transport_events_total counter",
    "zajil_transport_frames_total counter",
    "zajil_unknown_ids_total counter",
    "zajil_wake_ups_waiting gauge",
    "zajil_linked_phones gauge",
    "zajil_web_client_expiring gauge",
    "zajil_web_client_version_age_seconds gauge",
    "zajil_web_connects_total counter",
    "zajil_web_refusals_total counter",
    "zajil_web_undecryptable_total counter",
    "zajil_webhook_behind_seconds gauge",
    "zajil_webhook_delay_seconds histogram",
    "zajil_webhook_deliveries_total counter",
    "zajil_webhook_endpoints_in_outage gauge",
    "zajil_webhook_events_unrouted_total counter",
    "zajil_webhook_gaps_total counter",
    "zajil_webhook_posts_refused_total counter",
    "zajil_webhook_retries_waiting gauge",
    "zajil_window_bytes gauge",
    // More metrics of the process, and the free disk space.
    "process_max_fds gauge",
    "process_start_time_seconds gauge",
    "process_threads gauge",
    "process_virtual_memory_bytes gauge",
    "process_virtual_memory_max_bytes gauge",
    "zajil_store_free_bytes gauge",
];

async fn node() -> Result<(tempfile::TempDir, Node)> {
    let folder = tempfile::tempdir()?;
    let options = NodeOptions::new().with("node.first_run", "never");
    let node = Node::start(&folder.path().join("data"), options).await?;
    Ok((folder, node))
}

async fn account(node: &Node) -> (Operator, Account, Customer) {
    let operator = node.operator();
    let account = operator.create_account("metrics").await;
    let customer = operator.customer(&account.key);
    (operator, account, customer)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_metric_exists_from_the_start() -> Result<()> {
    let (_folder, node) = node().await?;

    let page = MetricsPage::of(&node).await;

    page.assert_well_formed();
    let is_built = |family: &&str| cfg!(feature = "full") || !family.starts_with("zajil_web_");
    for family in FAMILIES.iter().copied().filter(is_built) {
        let (name, kind) = family.split_once(' ').expect("a name and a type");
        assert_eq!(
            page.types.get(name).map(String::as_str),
            Some(kind),
            "{name}"
        );
    }
    assert_eq!(page.value("zajil_shards_owned"), 1_024.0);
    Ok(())
}

/// Creates instances, and sends a message with each of them.
async fn populate(operator: &Operator, account: &Account, customer: &Customer, count: usize) {
    let mut makers = JoinSet::new();
    for maker in 0..MAX_CONCURRENT_TASKS {
        let (operator, account, customer) = (operator.clone(), account.clone(), customer.clone());
        makers.spawn(async move {
            for place in (maker..count).step_by(MAX_CONCURRENT_TASKS) {
                let name = format!("number-{place}");
                let pace = Pace::new(10.0, 2);
                let id = operator
                    .create_simulator_instance(account.id, &name, pace, json!({}))
                    .await;
                let message =
                    TextMessage::to(&phone_number(u32::try_from(place).expect("few")), &*name);
                customer.must_send(id, &message).await;
            }
        });
    }
    while let Some(made) = makers.join_next().await {
        made.expect("instances are made");
    }
}

async fn figures(node: &Node, query: &str) -> Vec<String> {
    let path = format!("/metrics/instances?{query}");
    let text = node.get(&path).await.expect_status(200).text();
    let rates = text
        .lines()
        .filter(|line| line.starts_with("zajil_instance_rate{"));
    rates.map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn many_instances_create_no_more_series() -> Result<()> {
    let count = short_or_long(1_000, 10_000);
    let (_folder, node) = node().await?;
    let (operator, account, customer) = account(&node).await;

    populate(&operator, &account, &customer, count).await;
    customer.await_settled(seconds(120)).await;

    let page = MetricsPage::of(&node).await;
    page.assert_well_formed();
    let expected = count as f64;
    assert_eq!(
        page.value("zajil_messages_accepted_total{kind=\"text\"}"),
        expected
    );
    assert_eq!(page.value("zajil_acks_total{level=\"sent\"}"), expected);
    assert_eq!(page.value("zajil_excess_wait_seconds_count"), expected);
    for stage in ["queue_wait", "server_ack"] {
        let series = format!("zajil_stage_duration_seconds_count{{stage=\"{stage}\"}}");
        assert_eq!(page.value(&series), expected, "{stage}");
    }
    // On a slow machine, the first instances fall asleep before the last ones are created.
    let instances = |state| page.value(&format!("zajil_instances{{state=\"{state}\"}}"));
    assert_eq!(instances("open") + instances("asleep"), expected);
    assert_eq!(page.value("zajil_queue_messages{state=\"pending\"}"), 0.0);
    assert_eq!(page.value("zajil_queue_oldest_age_seconds"), 0.0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn objective_for_errors_counts_only_api_requests_from_zero() -> Result<()> {
    let (_folder, node) = node().await?;
    let (_, _, customer) = account(&node).await;
    let counts = async || {
        let page = MetricsPage::of(&node).await;
        let series = |result| format!("zajil_http_api_requests_total{{result=\"{result}\"}}");
        ["ok", "server_error"].map(|result| page.value(&series(result)))
    };
    let [ok, errors] = counts().await;
    assert_eq!(errors, 0.0);

    for path in [
        "/metrics/keys",
        "/livez",
        "/healthz",
        "/readyz",
        "/callbackz",
        "/robots.txt",
    ] {
        node.get(path).await;
    }
    zajil_tests::cloud_api::post_signed_webhook(&node, "secret", "{}").await;
    customer.get("/instances/missing").await.expect_status(404);

    assert_eq!(counts().await, [ok + 1.0, 0.0]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn running_and_idle_instances_are_counted() -> Result<()> {
    let (_folder, mut node) = node().await?;
    let (operator, account, customer) = account(&node).await;
    populate(&operator, &account, &customer, 5).await;
    customer.await_settled(seconds(60)).await;
    let gone = "/instances/number-0";
    let deleted = operator
        .dashboard(account.id, Method::DELETE, gone, None)
        .await;
    deleted.expect_status(200);

    // After a restart, only instances with work run.
    node.kill().await;
    node.start_again().await?;

    let counted = async || {
        let page = MetricsPage::of(&node).await;
        ["open", "asleep"].map(|state| page.value(&format!("zajil_instances{{state=\"{state}\"}}")))
    };
    zajil_tests::eventually(seconds(20), [0.0, 4.0], counted).await;
    let woken = operator.customer(&account.key);
    let message = TextMessage::to(&phone_number(1), "wakes it");
    let named = woken.get("/instances/number-1").await.data();
    let id = named["id"].as_u64().expect("an instance has an id");
    woken.must_send(id, &message).await;
    zajil_tests::eventually(seconds(20), [1.0, 3.0], counted).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_messages_are_counted_with_their_age() -> Result<()> {
    let (_folder, node) = node().await?;
    let (operator, account, customer) = account(&node).await;
    let slow = Pace::new(0.01, 1);
    let id = operator
        .create_simulator_instance(account.id, "slow", slow, json!({}))
        .await;
    let messages = TextMessage::many("message", 5, 5);

    // The token bucket of a new instance is empty. So even its first message waits for an interval.
    customer.must_send_bulk(id, &messages).await;

    let page = MetricsPage::of(&node).await;
    let states = ["pending", "processing"];
    let waiting =
        states.map(|state| page.value(&format!("zajil_queue_messages{{state=\"{state}\"}}")));
    assert_eq!(waiting.iter().sum::<f64>(), 5.0);
    let age = page.value("zajil_queue_oldest_age_seconds");
    assert!(age > 0.0 && age < 60.0, "{age}");
    let text = node.get("/metrics/instances").await.text();
    let depth = text
        .lines()
        .find(|line| line.starts_with("zajil_instance_depth{"));
    assert!(depth.is_some_and(|line| line.ends_with(" 5")), "{depth:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_a_draft_are_accepted_but_no_backlog() -> Result<()> {
    let (_folder, node) = node().await?;
    let (operator, account, customer) = account(&node).await;
    let pace = Pace::new(10.0, 1);
    let instance = operator
        .create_simulator_instance(account.id, "shop", pace, json!({}))
        .await;
    let sender = instance.to_string();
    let new = json!({ "name": "autumn", "instance": sender, "content": "Hello" });
    let path = customer.create_batch(&new).await;

    let rows = "phone\n+966500000001\n+966500000002\n";
    customer.upload(&path, rows).await;

    let page = MetricsPage::of(&node).await;
    let accepted = page.value("zajil_messages_accepted_total{kind=\"text\"}");
    let states = ["draft", "pending"];
    let waiting =
        states.map(|state| page.value(&format!("zajil_queue_messages{{state=\"{state}\"}}")));
    assert_eq!((accepted, waiting), (2.0, [2.0, 0.0]));
    assert_eq!(page.value("zajil_queue_oldest_age_seconds"), 0.0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn time_until_delivery_is_measured() -> Result<()> {
    let (_folder, node) = node().await?;
    let (operator, account, customer) = account(&node).await;

    populate(&operator, &account, &customer, 1).await;

    let measured = "zajil_delivery_duration_seconds_count{lane=\"normal\"}";
    let count = async || MetricsPage::of(&node).await.value(measured);
    zajil_tests::eventually(seconds(20), 1.0, count).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn time_of_the_last_backup_survives_a_restart() -> Result<()> {
    let (folder, mut node) = node().await?;
    let last = "zajil_store_last_backup_time_seconds";
    assert_eq!(MetricsPage::of(&node).await.value(last), 0.0);
    let backup = json!({ "file": folder.path().join("backup") });
    let written = node.operator().operations("/backup", backup).await;
    written.expect_status(200);
    let before = MetricsPage::of(&node).await.value(last);

    node.kill().await;
    node.start_again().await?;

    assert!(before > 0.0);
    assert_eq!(MetricsPage::of(&node).await.value(last), before);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_of_single_instances_are_filtered_and_limited() -> Result<()> {
    let (_folder, node) = node().await?;
    let (operator, account, customer) = account(&node).await;
    populate(&operator, &account, &customer, 12).await;
    customer.await_settled(seconds(60)).await;
    let slow = Pace::new(1.0, 1);
    let own = operator
        .create_simulator_instance(account.id, "quoted \"name\"", slow, json!({}))
        .await;
    let message = TextMessage::to("+966500000099", "own");
    customer.must_send(own, &message).await;
    customer.await_settled(seconds(60)).await;

    assert_eq!(figures(&node, "").await.len(), 13);
    assert_eq!(figures(&node, "limit=5").await.len(), 5);
    assert_eq!(figures(&node, "state=open&limit=13").await.len(), 13);
    assert_eq!(figures(&node, "state=close").await, Vec::<String>::new());
    let only = figures(&node, &format!("instance={own}")).await;
    assert_eq!(only.len(), 1);
    assert!(only[0].contains("name=\"quoted \\\"name\\\"\""), "{only:?}");
    let refused = node.get("/metrics/instances?limit=1001").await;
    assert_eq!(refused.status, 422);
    Ok(())
}
