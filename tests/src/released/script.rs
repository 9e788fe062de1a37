//! Sends the requests of a text file, so that the same requests can go to several versions.
//!
//! A request is a line `CLIENT METHOD PATH`. Indented lines below it add to it:
//!
//! | line | meaning |
//! |---|---|
//! | `json DOCUMENT` | the body; it may go on in further lines that are indented deeper |
//! | `csv "TEXT"`, `file "TEXT"`, `form "TEXT"` | the body, as a JSON string |
//! | `people COUNT` | the body: a CSV file with this many phone numbers and names |
//! | `header NAME VALUE` | a header |
//! | `await POINTER JSON` | repeat the request until the response has this value |
//! | `keep NAME POINTER` | from now on, `$NAME` stands for this value of the response |
//! | `varies POINTER` | this part of the response depends on timing, so it is not compared |
//! | `shows "TEXT"` | the response is a page with this text; the rest of the page is not compared |
//!
//! The clients are `customer` (Integration API with `$key`), `operator` (Dashboard API for
//! `$account`), `operations`, `anyone` (the API without credentials), `meta` (control routes of the
//! Graph API simulator) and `whatsapp` (the test server for linked phones). The line
//! `meta is unreachable` disconnects the Graph API simulator. The line `receiver gets EVENT_ID`
//! waits until a webhook has posted this event, and the body of the post counts as the response.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use http::Method;
use serde_json::{Value, json};

use super::read_text;
use super::responses::VARIES;
use crate::batches::RecipientFile;
use crate::clock::Stopwatch;
use crate::cloud_api::CloudApi;
use crate::http::{Http, RequestOptions, Response};
use crate::node::Node;
use crate::wait::{millis, seconds, until};
use crate::webhook_receiver::WebhookReceiver;

/// Time limit for an awaited value. The slowest ones take five seconds on an idle machine.
const AWAIT_TIMEOUT: Duration = seconds(60);

/// Delay before a request is repeated. It is long enough to spare the quota of the API key.
const REPEAT_DELAY: Duration = millis(100);

const FORM_TYPE: &str = "application/x-www-form-urlencoded";

/// Values that scripts refer to as `$NAME`.
pub(super) type Names = BTreeMap<String, String>;

#[derive(Debug)]
pub(super) struct ScriptRunner<'a> {
    pub(super) node: &'a Node,
    pub(super) cloud_api: &'a mut CloudApi,
    pub(super) receiver: &'a WebhookReceiver,
    pub(super) whatsapp: Option<&'a str>,
    pub(super) names: Names,
}

/// A request with the lines below it.
#[derive(Debug)]
struct Step<'a> {
    client: &'a str,
    method: Method,
    path: &'a str,
    options: RequestOptions,
    awaited: Vec<(&'a str, Value)>,
    kept: Vec<(&'a str, &'a str)>,
    varying: Vec<&'a str>,
    shown: Vec<String>,
}

impl ScriptRunner<'_> {
    /// Returns the first line, the status and the content of the response for each request.
    pub(super) async fn run(&mut self, script: &str) -> Result<Vec<Value>> {
        let mut responses = Vec::new();
        for block in blocks(script) {
            if block == "meta is unreachable" {
                self.cloud_api.graph_proxy.disconnect().await;
                continue;
            }
            let request = block.lines().next().unwrap_or_default();
            let (status, content) = self.run_step(&block).await.context(request.to_owned())?;
            // The release of a restore lists batches that wait. Versions before 0.4 have sent them.
            for batch in content["plan"]["batches"].as_array().into_iter().flatten() {
                let body = json!({ "batch_id": batch["id"] });
                let confirmed = self
                    .node
                    .operator()
                    .operations("/restore/confirm", body)
                    .await;
                confirmed.expect_status(200);
            }
            responses.push(json!({ "request": request, "status": status, "content": content }));
        }
        Ok(responses)
    }

    async fn run_step(&mut self, block: &str) -> Result<(u16, Value)> {
        // In reverse order, `$batch_draft` is replaced before `$batch`.
        let names = self.names.iter().rev();
        let block = names.fold(block.to_owned(), |text, (name, value)| {
            text.replace(&format!("${name}"), value)
        });
        if let Some(event) = block.strip_prefix("receiver gets ") {
            return Ok((200, self.await_post(event).await));
        }
        let step = Step::parse(&block)?;
        let response = self.await_response(&step).await?;
        let document = response.json();
        for (name, pointer) in step.kept {
            let value = document.pointer(pointer);
            let value = value.with_context(|| format!("no {pointer} in {document}"))?;
            let text = value.as_str().map_or(value.to_string(), str::to_owned);
            self.names.insert(name.to_owned(), text);
        }
        if step.shown.is_empty() {
            return Ok((response.status, content(&response, &step.varying)));
        }
        let page = response.text();
        for text in &step.shown {
            ensure!(page.contains(text), "no {text:?} in {page}");
        }
        Ok((response.status, json!(step.shown)))
    }

    async fn await_post(&self, event: &str) -> Value {
        until(event, AWAIT_TIMEOUT, async || {
            let mut posts = self.receiver.requests().into_iter();
            posts.find(|post| post.id == event).map(|post| post.body)
        })
        .await
    }

    async fn await_response(&self, step: &Step<'_>) -> Result<Response> {
        let since = Stopwatch::start();
        loop {
            let response = self.send(step).await?;
            let document = response.json();
            let mut awaited = step.awaited.iter();
            let missing = awaited.find(|(at, value)| document.pointer(at) != Some(value));
            let Some((pointer, value)) = missing else {
                return Ok(response);
            };
            let in_time = since.elapsed() < AWAIT_TIMEOUT;
            ensure!(in_time, "{pointer} is not {value} in {document}");
            tokio::time::sleep(REPEAT_DELAY).await;
        }
    }

    async fn send(&self, step: &Step<'_>) -> Result<Response> {
        let addresses = self.node.addresses();
        let running = addresses.api().zip(addresses.operations());
        let (api, operations) = running.context("the node does not run")?;
        let name = |name| self.names.get(name).cloned().unwrap_or_default();
        let token = read_text(&self.node.folder().join("operator.token"))?;
        let bearer = format!("Bearer {}", token.trim());
        let options = step.options.clone();
        let (base, options) = match step.client {
            "anyone" => (api.to_string(), options),
            "customer" => (
                format!("{api}/integration/v1"),
                options.with("x-api-key", name("key")),
            ),
            "operator" => {
                let options = options.with("x-account", name("account"));
                let base = format!("{api}/api/v1/dashboard");
                (base, options.with("authorization", bearer))
            }
            "operations" => (
                operations.to_string(),
                options.with("authorization", bearer),
            ),
            "meta" => (format!("{}/simulator", self.cloud_api.address()), options),
            "whatsapp" => {
                let address = self.whatsapp.context("the data has no linked phone")?;
                (address.to_owned(), options)
            }
            other => bail!("there is no client {other}"),
        };
        let url = format!("http://{base}{}", step.path);
        Ok(Http::new().call(step.method.clone(), &url, options).await?)
    }
}

impl<'a> Step<'a> {
    fn parse(block: &'a str) -> Result<Self> {
        let mut lines = block.lines();
        let (client, request) = first_word(lines.next().unwrap_or_default())?;
        let (method, path) = first_word(request)?;
        let mut step = Self {
            client,
            method: method.parse()?,
            path,
            options: RequestOptions::empty(),
            awaited: Vec::new(),
            kept: Vec::new(),
            varying: Vec::new(),
            shown: Vec::new(),
        };
        for line in lines {
            step.add(line.trim()).context(line.to_owned())?;
        }
        Ok(step)
    }

    fn add(&mut self, line: &'a str) -> Result<()> {
        let (word, rest) = first_word(line)?;
        let text = || serde_json::from_str::<String>(rest);
        match word {
            "json" => self.options.body = Some(("application/json", rest.to_owned().into())),
            "csv" => self.options.body = Some(("text/csv", text()?.into())),
            "file" => self.options.body = Some(("application/octet-stream", text()?.into())),
            "form" => self.options.body = Some((FORM_TYPE, text()?.into())),
            "people" => {
                let file = RecipientFile::valid(0..rest.parse()?);
                self.options.body = Some(("text/csv", file.text.into()));
            }
            "header" => {
                let (name, value) = first_word(rest)?;
                self.options.headers.push((name.into(), value.into()));
            }
            "await" => {
                let (pointer, value) = first_word(rest)?;
                self.awaited.push((pointer, serde_json::from_str(value)?));
            }
            "keep" => self.kept.push(first_word(rest)?),
            "varies" => self.varying.push(rest),
            "shows" => self.shown.push(text()?),
            other => bail!("a line cannot begin with {other}"),
        }
        Ok(())
    }
}

/// Splits a script into its requests, without comments, and with each document in one line.
fn blocks(script: &str) -> Vec<String> {
    let mut blocks: Vec<String> = Vec::new();
    for line in script.lines() {
        match blocks.last_mut() {
            _ if line.is_empty() || line.starts_with('#') => {}
            Some(block) if line.starts_with("    ") => block.push_str(line),
            Some(block) if line.starts_with(' ') => block.extend(["\n", line]),
            _ => blocks.push(line.to_owned()),
        }
    }
    blocks
}

fn first_word(text: &str) -> Result<(&str, &str)> {
    let parts = text.split_once(' ');
    parts.with_context(|| format!("nothing follows `{text}`"))
}

/// Returns what a response says about stored data. Texts for people may change between versions.
fn content(response: &Response, varying: &[&str]) -> Value {
    let mut document = response.json();
    for pointer in varying {
        if let Some(value) = document.pointer_mut(pointer) {
            *value = VARIES.into();
        }
    }
    match document {
        Value::Null => response.text().into(),
        Value::Object(_) if response.is_success() => document["data"].take(),
        _ => response.error_code().into(),
    }
}
