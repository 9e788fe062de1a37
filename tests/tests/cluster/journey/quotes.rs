//! Checks that messages stay findable by Meta's id and by their person, whichever owner and version
//! has sent them.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::LedgerLine;
use zajil_tests::wait::await_with_progress;

use super::setup::{Journey, NODES, PATIENCE};
use super::snapshot::Snapshot;

/// A single message that Meta has accepted.
#[derive(Debug)]
pub(super) struct Quotable {
    id: u64,
    line: LedgerLine,
}

/// Remembers the newest text of each number. The next fault then often comes before their flush.
pub(super) fn remember_newest(journey: &mut Journey, snapshot: &Snapshot) -> Result<()> {
    let lines = snapshot.requests.iter();
    let texts = lines.filter(|line| line.accepted && line.kind == "text");
    let newest = BTreeMap::from_iter(texts.map(|line| (&line.phone_number_id, line)));
    ensure!(!newest.is_empty(), "Meta has accepted no text");
    for line in newest.into_values() {
        let mut messages = snapshot.evidence.final_messages.iter();
        let message = messages.find(|message| message.wa_id == line.id);
        let id = message.context("Meta has an unknown message")?.id;
        let line = line.clone();
        journey.ledger.quotable.insert(id, Quotable { id, line });
    }
    Ok(())
}

/// Every node shows Meta's id of each remembered message, and a reply that quotes it finds it.
pub(super) async fn messages_are_found_by_metas_id(journey: &mut Journey) -> Result<()> {
    let mut expected = BTreeMap::new();
    for Quotable { id, line } in journey.ledger.quotable.values() {
        for node in NODES {
            let customer = journey.cluster().customer_at(node);
            // If a fault has lost Meta's response, the id comes with a callback that Meta repeats.
            let shown = await_with_progress("shown with Meta's id", PATIENCE, async || {
                let mut shown = customer.must_get(&format!("/messages/{id}")).await;
                let wamid = shown["channel_message_id"].take();
                Some(wamid).filter(Value::is_string).ok_or((node, id))
            })
            .await;
            ensure!(
                shown == json!(line.wamid),
                "node {node} shows {shown} for {line:?}"
            );
        }
        let text = format!("Quote {}", journey.ledger.replies.len() + expected.len());
        let reply = json!({
            "from": line.recipient, "to": line.phone_number_id, "reply_to": line.wamid,
            "text": text,
        });
        let meta = journey.meta();
        meta.command(Method::POST, "inbound", &reply).await;
        expected.insert(text, Some(*id));
    }
    let found = await_with_progress("all quotes are stored", PATIENCE, async || {
        let quote = |one: &Value| {
            let (text, _) = expected.get_key_value(one["content"].as_str()?)?;
            Some((text.clone(), one["reply_to"].as_u64()))
        };
        let inbound = journey.cluster().customer.inbound().await;
        let found = BTreeMap::from_iter(inbound.iter().filter_map(quote));
        match found.len() {
            count if count < expected.len() => Err(count),
            _ => Ok(found),
        }
    })
    .await;
    ensure!(found == expected, "{found:?} instead of {expected:?}");
    journey.ledger.replies.extend(expected.into_keys());
    Ok(())
}

/// Exports and erases the people of the remembered messages. No other check can follow.
pub(super) async fn erasure_finds_every_message(journey: &Journey) -> Result<()> {
    let (cluster, mut by_person) = (journey.cluster(), BTreeMap::<_, Vec<_>>::new());
    for one in journey.ledger.quotable.values() {
        by_person.entry(&one.line.recipient).or_default().push(one);
    }
    for ((person, own), node) in by_person.into_iter().zip(NODES.into_iter().cycle()) {
        let (customer, path) = (
            cluster.customer_at(node),
            format!("/people/{}", &person[1..]),
        );
        let export = customer.must_get(&format!("{path}/export")).await;
        let operator = cluster.node(node).operator();
        let erased = operator.dashboard(cluster.account.id, Method::DELETE, &path, None);
        let erased = erased.await;
        ensure!(erased.is_success(), "{}", erased.text());
        for Quotable { id, line } in own {
            let wamid = line
                .wamid
                .as_deref()
                .context("Meta has named the message")?;
            let exported = export["outbound"].to_string();
            ensure!(exported.contains(wamid), "the export lacks {line:?}");
            let response = customer.get(&format!("/messages/{id}")).await;
            let shown = response.text();
            ensure!(
                response.status < 500 && !shown.contains(wamid) && !shown.contains(&person[1..]),
                "after the erasure, node {node} shows {shown}"
            );
        }
    }
    Ok(())
}
