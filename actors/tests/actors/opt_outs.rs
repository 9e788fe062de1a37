//! Tests of opt-outs that people send as replies: the latest reply counts, and it covers all
//! addresses of the person.

use std::time::Duration;

use crate::support::batches::send_request;
use crate::support::{World, per_second, phone};
use serde_json::json;
use zajil_actors::engine::dispatch::ReportEvents;
use zajil_model::address::Address;
use zajil_model::inbound::Sender;
use zajil_model::message::Purpose;
use zajil_transport::TransportEvent;

const ANNA: &str = "+966501234567";

/// Returns the sender of a message. `number` is `None` if the channel hides the phone number.
fn person(number: Option<&str>, user_id: Option<&str>) -> Sender {
    Sender {
        phone: number.map(phone),
        user: user_id.map(|id| id.parse().unwrap()),
        name: None,
    }
}

impl World {
    /// Reports a message that a person wrote some seconds ago.
    async fn receive(&self, sender: &Sender, text: &str, seconds_ago: u64) {
        let message = json!({
            "channel_id": format!("{text} of {sender:?}"),
            "sender": sender,
            "at": self.clock.now() - Duration::from_secs(seconds_ago),
            "kind": "text",
            "text": text,
        });
        let message = serde_json::from_value(message).unwrap();
        self.report(TransportEvent::Inbound(message)).await;
    }

    async fn report(&self, event: TransportEvent) {
        let request = ReportEvents {
            instance: self.instance.clone(),
            events: vec![event],
        };
        let stored = send_request(&self.engine, self.instance.id.shard(), request).await;
        stored.unwrap();
    }

    async fn suppresses(&self, recipient: &str) -> bool {
        let opt_outs = self
            .engine
            .opt_outs()
            .list()
            .suppressions(self.account)
            .await;
        let recipient = Address::parse(recipient).unwrap();
        opt_outs.unwrap().suppresses(&recipient, Purpose::Service)
    }
}

#[tokio::test(start_paused = true)]
async fn latest_reply_applies_in_any_order_of_arrival() {
    let world = World::new(per_second(1.0)).await;
    let cases = [
        ([("STOP", 90), ("START", 60)], false),
        ([("START", 60), ("STOP", 90)], false),
        ([("START", 90), ("STOP", 60)], true),
        ([("STOP", 60), ("START", 90)], true),
    ];
    for (n, (replies, is_stopped)) in cases.into_iter().enumerate() {
        let number = format!("+96650123456{n}");
        for (text, seconds_ago) in replies {
            let sender = person(Some(&number), None);
            world.receive(&sender, text, seconds_ago).await;
        }
        assert_eq!(world.suppresses(&number).await, is_stopped, "{replies:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn repeated_preference_does_not_undo_a_newer_one() {
    let world = World::new(per_second(1.0)).await;
    let now = world.clock.now();
    // The channel repeats the opt-out after the person has lifted it.
    for (stop_marketing, seconds_ago) in [(true, 90), (false, 60), (true, 90)] {
        let preference = TransportEvent::Preference {
            sender: person(Some(ANNA), None),
            stop_marketing,
            at: now - Duration::from_secs(seconds_ago),
        };
        world.report(preference).await;
    }
    let opt_outs = world
        .engine
        .opt_outs()
        .list()
        .suppressions(world.account)
        .await;

    assert!(opt_outs.unwrap().is_empty());
}

#[tokio::test(start_paused = true)]
async fn opt_out_by_user_id_covers_the_phone_number() {
    let anna = person(Some(ANNA), Some("SA.17"));
    let hidden = person(None, Some("SA.17"));
    // Test both orders: the channel reports Anna's phone number before or after the opt-out.
    for messages in [
        [(&anna, "Hello"), (&hidden, "STOP")],
        [(&hidden, "STOP"), (&anna, "Hello")],
    ] {
        let world = World::new(per_second(1.0)).await;
        for (sender, text) in messages {
            world.receive(sender, text, 60).await;
        }
        assert!(world.suppresses(ANNA).await && world.suppresses("SA.17").await);

        world.receive(&hidden, "START", 30).await;
        assert!(!world.suppresses(ANNA).await && !world.suppresses("SA.17").await);
    }
}
