//! Benchmark `graph_send`: the CPU time of single template messages in Meta's format, beside
//! Zajil's.

use anyhow::Result;
use serde_json::{Value, json};
use zajil_tests::cloud_api::appointment_template;
use zajil_tests::load::phone_number;
use zajil_tests::wait::{seconds, until};

use crate::cloud_node::CloudNode;
use crate::graph::{self, Graph};
use crate::measure::{cpu_of, each, median};
use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

/// Messages per second: so many that none waits.
const RATE: u32 = 1_000;

/// Maximum CPU time, as a multiple of that in Zajil's format.
const MAX_GROWTH: f64 = 1.2;

/// Pairs of measurements, because the speed of a machine drifts.
const ROUNDS: usize = 3;

#[derive(Clone, Copy)]
enum Format {
    Zajil,
    Meta,
}

pub(super) async fn run(run: BenchOptions) -> Result<()> {
    let messages = run.count(5_000, 200);
    let (mut zajil, mut meta) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        zajil.push(cpu_per_message(&run, Format::Zajil, messages).await?);
        meta.push(cpu_per_message(&run, Format::Meta, messages).await?);
    }
    let details = json!({ "messages": messages, "graph_us": meta, "send_template_us": zajil });
    print_result(
        &BenchResult::new("graph_send", "cpu", median(&meta), "us", details)
            .with_baseline("send-template", median(&zajil))
            .with_goal(Goal::AtMost(MAX_GROWTH)),
    );
    Ok(())
}

/// Returns the microseconds that a new node needs to accept and send a message.
async fn cpu_per_message(run: &BenchOptions, format: Format, messages: u32) -> Result<f64> {
    let folder = run.folder()?;
    let graph = Graph::start(folder.path(), 1).await?;
    let node = CloudNode::start(folder.path(), &graph, 1, RATE).await?;
    let send = async |n: u32| match format {
        Format::Zajil => {
            let mut message = appointment_template();
            message["instance"] = json!("number-0");
            message["recipient"] = json!(phone_number(n));
            let sent = node
                .customer
                .post("/messages/send-template", &message)
                .await;
            sent.expect_status(201);
        }
        Format::Meta => {
            node.customer
                .must_send_graph(graph::number(0), &phone_number(n), meta_appointment())
                .await;
        }
    };
    // The first message reads the templates from Meta, which is not measured.
    send(0).await;
    let before = cpu_of(node.process()?)?;
    for n in 1..=messages {
        send(n).await;
    }
    let sent = until("all messages are sent", seconds(60), async || {
        let counts = graph.counts().await.ok()?;
        (counts.accepted > u64::from(messages)).then_some(())
    });
    sent.await;
    let cpu = cpu_of(node.process()?)?.saturating_sub(before);
    Ok(each(cpu, u64::from(messages)))
}

fn meta_appointment() -> Value {
    let parameters = ["Noura", "Monday"].map(|text| json!({ "type": "text", "text": text }));
    json!({
        "type": "template",
        "template": {
            "name": "appointment", "language": { "code": "ar" },
            "components": [{ "type": "body", "parameters": parameters }],
        },
    })
}
