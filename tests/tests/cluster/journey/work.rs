//! A backlog for the node that a fault is about to hit. A fault on an idle node would prove nothing.

use std::collections::HashMap;

use anyhow::{Context, Result, ensure};
use tokio::time::timeout;
use zajil_tests::customer::TextMessage;
use zajil_tests::load::phone_number;
use zajil_tests::wait::await_with_progress;

use super::setup::{Journey, PATIENCE};

/// Messages of a backlog. They keep a number busy for five seconds.
const MESSAGES: u32 = 50;

/// Messages for one instance of a node. Each has its own recipient, so that none waits for another.
pub(super) struct Work {
    pub(super) node: u8,
    pub(super) instance: u64,
    pub(super) messages: Vec<TextMessage>,
    /// A further message, which shows that the instance sends again.
    probe: TextMessage,
}

impl Work {
    /// Prepares the messages and sends them. Returns when the first one has reached Meta.
    pub(super) async fn start(journey: &mut Journey, node: u8) -> Self {
        let work = Self::prepare(journey, node).await;
        work.send(journey).await;
        work
    }

    pub(super) async fn prepare(journey: &mut Journey, node: u8) -> Self {
        let instance = journey.instance_of(node).await;
        let first = journey.ledger.new_work_recipients(MESSAGES + 1).start;
        let last = first + MESSAGES;
        journey.open_windows(instance, first..=last).await;
        let message = |person| TextMessage::to(&phone_number(person), format!("work-{person}"));
        Self {
            node,
            instance,
            messages: (first..last).map(message).collect(),
            probe: message(last),
        }
    }

    /// Sends the messages, and waits until the first one has reached Meta. Returns their ids.
    pub(super) async fn send(&self, journey: &Journey) -> Vec<u64> {
        let customer = journey.cluster().customer_at(self.node);
        let ids = customer.must_send_bulk(self.instance, &self.messages).await;
        await_arrival(journey, "the work has begun", &self.messages[0]).await;
        ids
    }

    /// Returns for each message when Meta accepted it.
    pub(super) fn arrivals(&self, journey: &Journey) -> Vec<Option<i64>> {
        let arrivals = arrivals(journey);
        let arrival = |message: &TextMessage| arrivals.get(&message.recipient).copied();
        self.messages.iter().map(arrival).collect()
    }

    /// Checks that the node still had some of these messages to send when its fault began.
    pub(super) fn ensure_unfinished_at(&self, journey: &Journey, fault: i64) -> Result<()> {
        let arrivals = self.arrivals(journey).into_iter();
        let left = arrivals.filter(|at| at.is_none_or(|at| at > fault)).count();
        println!("node {} had {left} messages of its work left", self.node);
        ensure!(
            left > 0,
            "node {} had finished its work before the fault",
            self.node
        );
        Ok(())
    }

    /// Waits until the instance accepts a further message, and sends it behind the backlog.
    pub(super) async fn await_resumed(&self, journey: &Journey) -> Result<()> {
        let customer = &journey.cluster().customer;
        let sending = customer.send_idempotently(self.instance, &self.probe);
        let response = timeout(PATIENCE, sending).await;
        let response = response.context("the instance accepts no message any more")?;
        response.expect_status(201);
        await_arrival(journey, "the instance sends again", &self.probe).await;
        Ok(())
    }
}

/// Returns for each recipient when Meta last accepted a message for them.
fn arrivals(journey: &Journey) -> HashMap<String, i64> {
    let accepted = journey
        .meta()
        .ledger()
        .into_iter()
        .filter(|line| line.accepted);
    accepted
        .map(|line| (line.recipient, line.received_at.as_micros()))
        .collect()
}

async fn await_arrival(journey: &Journey, what: &str, message: &TextMessage) {
    await_with_progress(what, PATIENCE, async || {
        let has_arrived = arrivals(journey).contains_key(&message.recipient);
        has_arrived.then_some(()).ok_or(&message.recipient)
    })
    .await;
}
