//! Tests of which callbacks count as one plain status.

use zajil_transport::{PlainStatus, StatusKind};

use super::*;

const USER: &str = "SA.13491208655302741918";

/// Returns the status and the addresses of a callback, if it is plain.
fn plain(mut value: Value) -> Option<(PlainStatus, Vec<String>)> {
    value["messaging_product"] = json!("whatsapp");
    value["metadata"] = json!({"phone_number_id": NUMBER});
    let (client, body) = (client(), post(value).to_string());
    let plain = client.factory.callback()?.read_plain(body.as_bytes())?;
    assert_eq!(plain.number, NUMBER);
    let addresses = plain.addresses.iter().flatten().map(ToString::to_string);
    Some((plain.status, addresses.collect()))
}

fn with(mut status: Value, field: &str, value: Value) -> Value {
    status[field] = value;
    status
}

#[test]
fn plain_status_says_the_same_as_its_events() {
    let cost = json!({"amount": 0.035, "currency": "USD"});
    let pricing = json!({"type": "regular", "category": "marketing", "cost": cost});
    let delivered = with(status(1, "delivered"), "pricing", pricing);
    let value = json!({
        "statuses": [with(delivered, "recipient_user_id", json!(USER))],
        "contacts": [{"wa_id": "966501234567", "user_id": USER, "profile": {"name": "Salma"}}],
    });

    let (status, addresses) = plain(value.clone()).unwrap();

    assert_eq!(addresses, ["+966501234567", USER]);
    assert_eq!(status.kind, StatusKind::Delivered);
    let (wa_id, at, charge) = (status.wa_id, status.at, status.charge.unwrap());
    let cost = status.cost;
    assert_eq!(cost.unwrap().to_string(), "0.035 USD");
    let expected = [
        TransportEvent::Received { wa_id, at },
        TransportEvent::Billed {
            wa_id,
            charge,
            cost,
        },
    ];
    assert_eq!(number_events(value)[1..], expected);
}

/// Returns the amount of each charge that a status with this `type` and `cost` reports.
fn reported_costs(word: &str, kind: &str, cost: &Value) -> Vec<Option<String>> {
    let pricing = json!({"type": kind, "category": "marketing_lite", "cost": cost});
    let events = number_events(json!({"statuses": [with(status(1, word), "pricing", pricing)]}));
    let costs = events.into_iter().filter_map(|event| match event {
        TransportEvent::Billed { cost, .. } => Some(cost.map(|cost| cost.to_string())),
        _ => None,
    });
    costs.collect()
}

#[test]
fn amount_counts_only_for_a_billed_delivery() {
    let cost = json!({"amount": "0.02", "currency": "usd"});

    assert_eq!(
        reported_costs("read", "regular", &cost),
        [Some("0.02 USD".to_owned())]
    );
    assert!(reported_costs("sent", "regular", &cost).is_empty());
    assert!(reported_costs("delivered", "free_entry_point", &cost).is_empty());
}

#[test]
fn unreadable_amount_leaves_the_charge() {
    let negative = json!({"amount": -1, "currency": "USD"});

    for cost in [Value::Null, json!(0.02), json!({"amount": 0.02}), negative] {
        assert_eq!(
            reported_costs("delivered", "regular", &cost),
            [None],
            "{cost}"
        );
    }
}

#[test]
fn anything_more_than_a_success_is_not_plain() {
    let opt_out = json!([{"code": 131_050}]);
    let foreign = json!("order-17");
    let others = [
        json!({"statuses": [status(1, "failed")]}),
        json!({"statuses": [with(status(1, "sent"), "errors", opt_out)]}),
        json!({"statuses": [status(1, "deleted")]}),
        json!({"statuses": [with(status(1, "read"), "biz_opaque_callback_data", foreign)]}),
        json!({"statuses": [status(1, "read"), status(2, "read")]}),
        json!({"statuses": [status(1, "read")], "messages": [{"text": {"body": "STOP"}}]}),
        json!({"statuses": [status(1, "read")], "contacts": [{"user_id": USER}]}),
    ];

    assert!(plain(json!({"statuses": [status(1, "read")]})).is_some());
    for value in others {
        assert_eq!(plain(value.clone()), None, "{value}");
    }
}
