//! Client samples of the integration guide run against a real node: cURL, Python, Node.js and PHP.
//!
//! Only their base URL and API key are replaced.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use anyhow::{Context, Result};
use tempfile::TempDir;
use tokio::process::Command;
use zajil_tests::customer::Customer;
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::packages::{command_succeeds, node_modules};
use zajil_tests::wait::seconds;

/// Node after its first start, with the instance `my-instance` that the guide uses.
struct FirstNode {
    home: TempDir,
    node: Node,
    customer: Customer,
}

impl FirstNode {
    async fn start() -> Result<Self> {
        let home = tempfile::tempdir()?;
        let data = home.path().join("zajil-data");
        let node = Node::start(&data, NodeOptions::new()).await?;
        let text = node.first_run();
        let key = text
            .split_whitespace()
            .find(|word| word.starts_with("sk_live_"));
        let customer = node
            .operator()
            .customer(key.context("the first start told no key")?);
        Ok(Self {
            home,
            node,
            customer,
        })
    }

    /// Writes a sample with the base URL and key of this node. Returns its path.
    fn sample(&self, name: &str) -> Result<PathBuf> {
        let text = fs::read_to_string(
            Path::new(env!("CARGO_MANIFEST_DIR"))
                .join("samples")
                .join(name),
        )?;
        let base = format!(
            "http://{}",
            self.node.addresses().api().context("the node runs")?
        );
        let changed = text
            .replace("https://api.example.com", &base)
            .replace("sk_live_your_api_key_here", &self.customer.key());
        let file = self.home.path().join(name);
        fs::write(&file, changed)?;
        Ok(file)
    }

    /// Asserts that the sample succeeded, and that its only message is read and has the text
    /// `content`.
    async fn assert_sent(&self, ran: Output, content: &str) -> Result<()> {
        let printed = String::from_utf8_lossy(&ran.stdout).into_owned();
        assert!(
            ran.status.success(),
            "{printed}{}",
            String::from_utf8_lossy(&ran.stderr)
        );
        assert!(!printed.contains("Error"), "{printed}");
        let sent = self.customer.list().await;
        assert_eq!(sent.len(), 1, "{printed}");
        assert_eq!(sent[0]["content"], content);
        let id = sent[0]["id"].as_u64().context("a message has an id")?;
        assert!(
            printed.contains(&id.to_string()),
            "the client did not get {id}: {printed}"
        );
        self.customer.await_read(id, seconds(20)).await;
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn curl_sample_runs() -> Result<()> {
    let node = FirstNode::start().await?;
    let file = node.sample("send.sh")?;

    let ran = Command::new("sh").arg(file).output().await?;

    node.assert_sent(ran, "Hello from cURL!").await
}

#[tokio::test(flavor = "multi_thread")]
async fn python_sample_runs() -> Result<()> {
    assert!(
        command_succeeds("python3", &["-c", "import requests"]).await,
        "python3 with requests is not installed"
    );
    let node = FirstNode::start().await?;
    let file = node.sample("send.py")?;

    let ran = Command::new("python3").arg(file).output().await?;

    node.assert_sent(ran, "Hello from Python!").await
}

#[tokio::test(flavor = "multi_thread")]
async fn axios_sample_runs() -> Result<()> {
    let target = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let modules = node_modules(target, "axios", "1").await?;
    let node = FirstNode::start().await?;
    let file = node.sample("send.js")?;

    let ran = Command::new("node")
        .arg(file)
        .env("NODE_PATH", modules)
        .output()
        .await?;

    node.assert_sent(ran, "Hello from Node.js!").await
}

#[tokio::test(flavor = "multi_thread")]
async fn php_sample_runs() -> Result<()> {
    let laravel = "require 'Illuminate/Http/autoload.php'; require 'GuzzleHttp/autoload.php';";
    assert!(
        command_succeeds("php", &["-r", laravel]).await,
        "php with the Http facade of Laravel (php-illuminate-http, php-guzzlehttp-guzzle) is not installed"
    );
    let node = FirstNode::start().await?;
    let file = node.sample("send.php")?;
    let application = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/laravel.php");

    let ran = Command::new("php")
        .arg(application)
        .arg(file)
        .output()
        .await?;

    node.assert_sent(ran, "Hello from PHP!").await
}
