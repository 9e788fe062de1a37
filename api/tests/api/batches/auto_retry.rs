//! The option `retry_declined`: its warnings, and the planned retry. It is Friday, 08:00 UTC.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_api::ApiConfig;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::advice::{Advice, Resend};
use zajil_model::message::refusal::Failure;
use zajil_model::problem::code;
use zajil_simulator::SimulatorFactory;
use zajil_tasks::boxed;
use zajil_transport::{
    Capabilities, EventSink, OpenError, Transport, TransportFactory, TransportSpec,
};

use crate::batches::audience_checks::{BUYERS, post, to_club, with_club};
use crate::batches::audiences::{GUESTS, batch, filled, preview, rows_of};
use crate::support::TestServer;

/// A channel that declines every message, and asks for a wait of a day.
#[derive(Debug)]
struct Declining(SimulatorFactory);

#[boxed]
impl TransportFactory for Declining {
    fn kind(&self) -> TransportKind {
        self.0.kind()
    }

    fn capabilities(&self, settings: &TransportSettings) -> Capabilities {
        self.0.capabilities(settings)
    }

    fn advice(&self, failure: Failure) -> Advice {
        Advice {
            resend: Resend::After(Duration::from_hours(24)),
            ..Advice::of(failure.reason)
        }
    }

    async fn open(
        &self,
        mut spec: TransportSpec,
        events: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError> {
        let script = json!({ "refusals": [{ "class": "not_allowed", "every": 1 }] });
        spec.settings.set("script", script.to_string());
        self.0.open(spec, events).await
    }
}

fn retrying() -> Value {
    let mut body = batch("Hi");
    body["retry_declined"] = json!(true);
    body
}

#[tokio::test(start_paused = true)]
async fn preview_warns_of_the_cost_or_an_early_end() {
    let server = TestServer::new().await;
    let earlier = filled(&server, batch("Hi"), GUESTS).await;
    let cancel = format!("/batches/{earlier}/cancel");
    server.post(&cancel, json!({})).await;
    let people = rows_of(earlier, "all");
    let mut ending = retrying();
    ending["end_at"] = json!("2027-01-15T20:00:00Z");
    // It starts more than a day before its end, but finishes less than a day before.
    let mut slow = retrying();
    slow["end_at"] = json!("2027-01-16T10:00:00Z");
    let afternoon = json!({ "days": ["fri"], "from": "14:00", "to": "20:00" });
    slow["sending_hours"] = json!({ "time_zone": "UTC", "windows": [afternoon] });

    for (body, expected) in [
        (batch("Hi"), [false, false]),
        (retrying(), [true, false]),
        (ending, [false, true]),
        (slow, [false, true]),
    ] {
        let shown = preview(&server, body, people.clone()).await;
        let warnings = [code::AUTO_RETRY_COSTS, code::RETRY_AFTER_END];
        let found = warnings.map(|warning| shown.has_cause(warning));
        assert_eq!(found, expected, "{}", shown.text);
    }
}

#[tokio::test(start_paused = true)]
async fn planned_retry_is_shown_until_it_is_cancelled() {
    let server = TestServer::new().await;
    let path = format!("/batches/{}", filled(&server, batch("Hi"), GUESTS).await);
    let command = async |verb: &str| server.post(&format!("{path}/{verb}"), json!({})).await;
    let change = json!({ "retry_declined": true });
    let changed = server.call("PATCH", &path, change).await;
    assert!(changed.has_cause(code::AUTO_RETRY_COSTS));
    command("seal").await;
    command("start").await;
    tokio::time::sleep(Duration::from_secs(60)).await;
    let finished = server.get(&path).await.data();
    let at = finished["planned_retry"]["at"].as_str().unwrap();
    assert!(at.starts_with("2027-01-16T08:0"), "{at}");

    let cancelled = command("cancel").await.data();

    let planned = &cancelled["planned_retry"];
    assert_eq!(cancelled["state"], "finished");
    assert_eq!(cancelled["retry_declined"], false);
    assert_eq!(planned["at"], Value::Null);
    assert_eq!(planned["obstacle"]["code"], code::AUTO_RETRY_CANCELLED);
}

#[tokio::test(start_paused = true)]
async fn planned_retry_keeps_its_groups_from_being_deleted() {
    let server = with_club(2).await;
    let id = to_club(&server, json!({ "retry_declined": true })).await;
    post(&server, id, "start", json!({})).await;
    tokio::time::sleep(Duration::from_secs(60)).await;
    let path = format!("/contact-groups/{BUYERS}");
    assert!(server.delete(&path).await.has_cause(code::GROUP_IN_USE));

    let cancelled = post(&server, id, "cancel", json!({})).await.data();

    assert_eq!(cancelled["state"], "finished");
    assert_eq!(server.delete(&path).await.status, 200);
}

#[tokio::test(start_paused = true)]
async fn retry_by_hand_is_warned_of_the_planned_one() {
    let server = TestServer::new().await;
    let id = filled(&server, retrying(), GUESTS).await;
    for step in ["seal", "start"] {
        post(&server, id, step, json!({})).await;
    }
    tokio::time::sleep(Duration::from_secs(60)).await;

    let shown = post(&server, id, "retry/preview", json!({})).await;

    assert!(shown.has_cause(code::AUTO_RETRY_PLANNED), "{}", shown.text);
}

#[tokio::test(start_paused = true)]
async fn cancel_names_the_running_retry_that_it_stops() {
    let server = TestServer::start(ApiConfig::default(), ClusterAccess::alone(), |simulator| {
        Arc::new(Declining(simulator))
    })
    .await;
    let mut slow = retrying();
    slow["rate"] = json!({ "count": 1, "per": "minute" });
    let id = filled(&server, slow, GUESTS).await;
    for step in ["seal", "start"] {
        post(&server, id, step, json!({})).await;
    }
    tokio::time::sleep(Duration::from_mins(7)).await;
    tokio::time::advance(Duration::from_hours(24)).await;
    tokio::time::sleep(Duration::from_mins(2)).await;
    let retry = server.get(&format!("/batches/{id}")).await.data()["running_retry_id"].take();
    let path = format!("/batches/{retry}");
    assert_eq!(server.get(&path).await.data()["state"], "running");

    let cancelled = post(&server, id, "cancel", json!({})).await;

    let named = cancelled.cause(code::AUTO_RETRY_STOPPED);
    assert_eq!(named["values"]["batch"], retry.to_string());
    assert_eq!(server.get(&path).await.data()["state"], "cancelled");
    let first = cancelled.data();
    assert_eq!(first["state"], "finished");
    assert_eq!(first["running_retry_id"], Value::Null);
    assert_eq!(
        first["planned_retry"]["obstacle"]["code"],
        code::AUTO_RETRY_CANCELLED
    );
}
