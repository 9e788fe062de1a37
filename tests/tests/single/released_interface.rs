//! Compatibility with the last release: HTTP API, metrics, command lines and settings.
//!
//! `tests/released` lists its names and types, and command lines as its manual shows them. New names
//! are fine. Descriptions, error messages and log lines may change.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, Result};
use clap::{CommandFactory, Parser};
use http::Method;
use serde_json::json;
use zajil_node::cli::Cli;
use zajil_tests::customer::TextMessage;
use zajil_tests::http::{Http, RequestOptions};
use zajil_tests::interface::{Api, Interface};
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::operator::Pace;
use zajil_tests::program::Program;
use zajil_tests::released::{interface, meta_format, read_text};
use zajil_tests::test_run::temp_folder;

/// Returns the interfaces of a running node, each with the name of its file.
async fn interfaces(program: Program) -> Result<Vec<(String, Interface)>> {
    let folder = temp_folder()?;
    let options = NodeOptions::new().run_as(program);
    let options = options
        .with("node.first_run", "never")
        .with("webhooks.allow_networks", "127.0.0.1");
    let node = Node::start(&folder.path().join("data"), options).await?;
    let addresses = node.addresses();
    let running = addresses.api().zip(addresses.operations());
    let (api, operations) = running.context("the node runs")?;
    let mut all = vec![("metrics.txt".to_owned(), metrics(&node).await?)];
    let meta_format = meta_format::responses(&node).await?;
    all.push(("meta_format_responses.txt".to_owned(), meta_format));
    for (name, address) in [
        ("integration", api),
        ("dashboard", api),
        ("operations", operations),
    ] {
        let (http, url) = (Http::new(), format!("http://{address}/openapi/{name}.json"));
        let document = http.call(Method::GET, &url, RequestOptions::empty());
        let api = Api::read(&document.await?.expect_status(200).json());
        all.push((format!("{name}_requests.txt"), api.requests));
        all.push((format!("{name}_responses.txt"), api.responses));
    }
    Ok(all)
}

/// Returns the metrics of a node with an active instance and a running batch.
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

    let batch = json!({ "name": "offer", "instances": [instance], "content": "Hello" });
    let batch = customer.create_batch(&batch).await;
    customer.upload(&batch, "recipient\n+966500000002\n").await;
    customer.must_post(&format!("{batch}/start")).await;

    let mut metrics = Interface::default();
    for page in ["", "/instances", "/batches", "/keys"] {
        let path = format!("/metrics{page}");
        metrics.add_metrics(&node.get(&path).await.expect_status(200).text());
    }
    Ok(metrics)
}

#[track_caller]
fn assert_none(changes: &[String]) {
    assert!(changes.is_empty(), "\n{}", changes.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_and_dashboards_of_the_last_release_work() -> Result<()> {
    let mut changes = Vec::new();
    for (file, today) in interfaces(Program::UnderTest).await? {
        let mut breaks = interface::unintended_breaks(&file, &today)?;
        // The quick build has no linked phones, so only the full build checks their metrics.
        breaks.retain(|change| cfg!(feature = "full") || !change.starts_with("zajil_web_"));
        changes.extend(breaks.iter().map(|change| format!("{file}: {change}")));
    }
    assert_none(&changes);
    Ok(())
}

fn released_lines(file: &str) -> Result<Vec<String>> {
    let text = read_text(&interface::file(file))?;
    Ok(text.lines().map(str::to_owned).collect())
}

/// Splits a command line as a shell does, where single quotes enclose a word with spaces.
fn words(line: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for (index, part) in line.split('\'').enumerate() {
        if index % 2 == 1 {
            words.push(part);
        } else {
            words.extend(part.split_whitespace());
        }
    }
    words
}

/// Reads a command line with its settings, without running the command.
fn read(line: &str) -> Result<()> {
    let cli = Cli::try_parse_from(words(line))?;
    zajil_node::Config::read(&cli.settings)?;
    Ok(())
}

#[test]
fn command_lines_and_settings_of_the_last_release_are_valid() -> Result<()> {
    let mut lines = released_lines("commands.txt")?;
    lines.extend(released_lines("settings.txt")?);
    lines.retain(|line| !interface::is_intended(line));
    // The quick build has no single sign-on, so only the full build checks its settings.
    lines.retain(|line| cfg!(feature = "full") || !line.contains("sso.issuer="));

    let refused = lines.iter().filter_map(|line| {
        let error = read(line).err()?;
        Some(format!("{line}: {error}"))
    });

    assert_none(&refused.collect::<Vec<_>>());
    Ok(())
}

fn variables(command: &clap::Command) -> BTreeSet<String> {
    let arguments = command.get_arguments();
    let own = arguments.filter_map(|argument| argument.get_env()?.to_str());
    let inner = command.get_subcommands().flat_map(variables);
    own.map(str::to_owned).chain(inner).collect()
}

#[test]
fn environment_variables_of_the_last_release_are_read() -> Result<()> {
    let today = variables(&Cli::command());

    let mut missing = released_lines("variables.txt")?;
    missing.retain(|name| !today.contains(name));

    assert_none(&missing);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "writes tests/released with the previous version"]
async fn manual_write_released_interfaces() -> Result<()> {
    for (file, names) in interfaces(Program::Previous).await? {
        fs::write(interface::file(&file), names.to_string())?;
    }
    Ok(())
}
