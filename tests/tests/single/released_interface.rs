//! Compatibility with the first release: HTTP API, metrics, command lines and settings.
//!
//! `tests/released` lists the names and types of that release, and command lines that it accepts.
//! New names are fine. Descriptions, error messages and log lines may change.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use clap::{CommandFactory, Parser};
use http::Method;
use serde_json::{Value, json};
use zajil_node::cli::Cli;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::customer::TextMessage;
use zajil_tests::http::{Http, RequestOptions};
use zajil_tests::interface::{Api, Interface};
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::operator::Pace;
use zajil_tests::program::Program;
use zajil_tests::test_run::temp_folder;

/// Differences from the first release that break no client. The change feed has new types of
/// entries, which can lack these fields. But it returns these types only on request.
const INTENDED_CHANGES: [&str; 2] = [
    "Change.message_id: integer int64 → absent | integer int64 | null",
    "Change.status: string → absent | null | string",
];

/// Environment variables that replace options of commands.
const VARIABLES: [&str; 5] = [
    "ZAJIL_ACCOUNT",
    "ZAJIL_API_KEY",
    "ZAJIL_OPERATIONS_URL",
    "ZAJIL_TOKEN",
    "ZAJIL_URL",
];

/// Interfaces of a running node.
struct Interfaces {
    api: Api,
    metrics: Interface,
}

impl Interfaces {
    async fn of(program: Program) -> Result<Self> {
        let folder = temp_folder()?;
        let options = NodeOptions::new().run_as(program);
        let options = options.with("node.first_run", "never");
        let node = Node::start(&folder.path().join("data"), options).await?;
        let address = node.addresses().api().context("the node runs")?;
        let url = format!("http://{address}/openapi.json");
        let http = Http::new();
        let document = http
            .call(Method::GET, &url, RequestOptions::empty())
            .await?;
        let mut api = Api::read(&document.expect_status(200).json());
        let metrics = metrics(&node).await?;
        add_operations(&node, &mut api.responses).await?;
        Ok(Self { api, metrics })
    }
}

/// Returns the metrics of a node with an active instance.
async fn metrics(node: &Node) -> Result<Interface> {
    let operator = node.operator();
    let account = operator.create_account("shop").await;
    let pace = Pace::new(10.0, 1);
    let settings = json!({});
    let instance = operator
        .create_simulator_instance(account.id, "sales", pace, settings)
        .await;
    let customer = operator.customer(&account.key);
    let message = TextMessage::to("+966500000001", "hello");
    customer.must_send(instance, &message).await;

    let mut metrics = Interface::default();
    for path in ["/metrics", "/metrics/instances"] {
        metrics.add_metrics(&node.get(path).await.expect_status(200).text());
    }
    Ok(metrics)
}

/// Sends all requests of the operations API, which has no OpenAPI document, and adds the responses.
async fn add_operations(node: &Node, responses: &mut Interface) -> Result<()> {
    for path in ["/livez", "/healthz", "/readyz", "/cluster"] {
        let response = node.get(path).await;
        responses.add_json(&format!("GET {path} {}", response.status), &response.json());
    }
    let address = node.addresses().operations().context("the node runs")?;
    let token = fs::read_to_string(node.folder().join("operator.token"))?;
    let bearer = format!("Bearer {}", token.trim());
    for (method, path, body) in operator_requests(&node.folder().with_extension("backup")) {
        let options = RequestOptions::json(&body).with("authorization", &bearer);
        let url = format!("http://{address}{path}");
        let response = Http::new().call(method.clone(), &url, options).await?;
        let document = response.json();
        ensure!(document["warnings"].is_null(), "{path} ignores a field");
        responses.add_json(&format!("{method} {path} {}", response.status), &document);
    }
    Ok(())
}

fn operator_requests(backup: &Path) -> [(Method, &'static str, Value); 6] {
    let account = json!({ "name": "cafe", "on_ambiguous": "resend" });
    let change = json!({ "account_id": "cafe", "on_ambiguous": "unknown" });
    let user = json!({
        "account_id": "cafe", "email": "sara@example.com",
        "name": "Sara", "password": "correct horse",
    });
    [
        (Method::POST, "/accounts", account),
        (Method::PATCH, "/accounts", change),
        (Method::POST, "/users", user),
        (Method::POST, "/backup", json!({ "file": backup })),
        (Method::POST, "/restore/release", json!({ "resend": false })),
        (Method::POST, "/drain", json!({})),
    ]
}

#[track_caller]
fn assert_none(mut changes: Vec<String>) {
    changes.retain(|change| !INTENDED_CHANGES.contains(&change.as_str()));
    assert!(changes.is_empty(), "\n{}", changes.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_and_dashboards_of_the_first_release_work() -> Result<()> {
    let requests = Interface::parse(include_str!("../../released/requests.txt"));
    let responses = Interface::parse(include_str!("../../released/responses.txt"));
    let metrics = Interface::parse(include_str!("../../released/metrics.txt"));

    let today = Interfaces::of(Program::UnderTest).await?;

    let mut changes = requests.requests_broken_by(&today.api.requests);
    changes.extend(responses.responses_broken_by(&today.api.responses));
    changes.extend(metrics.requests_broken_by(&today.metrics));
    assert_none(changes);
    Ok(())
}

/// Compares the metrics that exist from the start, not those that an error creates.
#[tokio::test(flavor = "multi_thread")]
async fn cluster_metrics_of_the_first_release_remain() -> Result<()> {
    let released = Interface::parse(include_str!("../../released/cluster_metrics.txt"));
    let Some(cluster) = ClusterBuilder::new()
        .nodes(1)
        .start("released metrics")
        .await?
    else {
        return Ok(());
    };

    let page = cluster.node(1).get("/metrics").await.expect_status(200);

    let mut today = Interface::default();
    today.add_metrics(&page.text());
    assert_none(released.requests_broken_by(&today));
    Ok(())
}

/// Reads a command line with its settings, without running the command.
fn read(line: &str) -> Result<()> {
    let cli = Cli::try_parse_from(line.split_whitespace())?;
    cli.settings.read()?;
    Ok(())
}

#[test]
fn command_lines_and_settings_of_the_first_release_are_valid() {
    let commands = include_str!("../../released/commands.txt").lines();
    let settings = include_str!("../../released/settings.txt").lines();

    let refused = commands.chain(settings).filter_map(|line| {
        let error = read(line).err()?;
        Some(format!("{line}: {error}"))
    });

    assert_none(refused.collect());
}

fn variables(command: &clap::Command) -> BTreeSet<String> {
    let arguments = command.get_arguments();
    let own = arguments.filter_map(|argument| argument.get_env()?.to_str());
    let inner = command.get_subcommands().flat_map(variables);
    own.map(str::to_owned).chain(inner).collect()
}

#[test]
fn environment_variables_of_the_first_release_are_read() {
    let today = variables(&Cli::command());

    let missing = VARIABLES.iter().filter(|name| !today.contains(**name));

    assert_eq!(missing.collect::<Vec<_>>(), Vec::<&&str>::new());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/released with the program in ZAJIL_TEST_FIRST_RELEASE"]
async fn write_released_interfaces() -> Result<()> {
    let released = Interfaces::of(Program::FirstRelease).await?;
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("released");
    let Api {
        requests,
        responses,
    } = released.api;
    fs::write(folder.join("requests.txt"), requests.to_string())?;
    fs::write(folder.join("responses.txt"), responses.to_string())?;
    fs::write(folder.join("metrics.txt"), released.metrics.to_string())?;
    Ok(())
}
