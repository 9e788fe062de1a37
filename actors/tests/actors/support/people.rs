//! Messages that people write, and the call with which a channel reports them.

use std::sync::Arc;

use zajil_actors::engine::Engine;
use zajil_actors::engine::dispatch::ReportEvents;
use zajil_actors::inbound::{self, InboundQuery, InboundRecord};
use zajil_actors::runtime::EngineError;
use zajil_model::id::AccountId;
use zajil_model::instance::Instance;
use zajil_model::message::Purpose;
use zajil_model::replies::inbound::{InboundMessage, Sender};
use zajil_model::time::{Day, Timestamp};
use zajil_transport::TransportEvent;

use super::phone;

/// Returns the sender of a message. `number` is `None` if the channel hides the phone number.
pub(crate) fn person(number: Option<&str>, user_id: Option<&str>) -> Sender {
    Sender {
        phone: number.map(phone),
        user: user_id.map(|id| id.parse().unwrap()),
        name: None,
    }
}

/// Returns one of many people, with a phone number and a user id.
pub(crate) fn nth_person(n: usize) -> Sender {
    person(Some(&format!("+9665{n:08}")), Some(&format!("SA.{n}")))
}

/// Returns a text message whose id follows from its content.
pub(crate) fn written(sender: &Sender, text: &str, at: Timestamp) -> InboundMessage {
    let addresses: Vec<_> = sender
        .addresses()
        .map(|address| address.to_string())
        .collect();
    InboundMessage {
        channel_id: format!("{text} of {addresses:?} at {}", at.as_micros()).into(),
        sender: sender.clone(),
        at,
        kind: "text".into(),
        text: Some(text.into()),
        selected: None,
        media: None,
        reply_to: None,
        moved_to: None,
        ..InboundMessage::default()
    }
}

/// Reports messages to any node, as one callback.
pub(crate) async fn report(
    engine: &Engine,
    instance: &Arc<Instance>,
    messages: impl IntoIterator<Item = InboundMessage>,
) -> Result<(), EngineError> {
    let event = |message| TransportEvent::Inbound(Box::new(message));
    let request = ReportEvents {
        instance: Arc::clone(instance),
        events: messages.into_iter().map(event).collect(),
    };
    engine.callbacks().send_to_owner(request).await
}

/// Whether a node would hold back a service message.
pub(crate) async fn suppresses(engine: &Engine, account: AccountId, recipient: &str) -> bool {
    let set = engine
        .opt_outs()
        .list()
        .suppressions(account)
        .await
        .unwrap();
    set.suppresses(&recipient.parse().unwrap(), Purpose::Service)
}

/// Returns the number of messages of instances in the last 100 days, and the newest of them.
pub(crate) async fn inbound_page(
    engine: &Engine,
    instances: &[&Arc<Instance>],
    limit: usize,
) -> (usize, Vec<InboundRecord>) {
    let today = engine.clock().now().day();
    let query = InboundQuery {
        account: instances[0].account,
        instances: &instances.iter().map(|instance| instance.id).collect(),
        first: Day(today.0 - 100),
        last: None,
    };
    let count = inbound::count(engine.rows(), query, usize::MAX / 2).await;
    let page = inbound::list(engine.rows(), query, None, limit).await;
    (count.unwrap(), page.unwrap())
}
