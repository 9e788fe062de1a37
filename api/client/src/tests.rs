//! The client against a node that gives prepared responses.

use http::StatusCode;
use parking_lot::Mutex;
use serde_json::{Value, json};
use zajil_contract::audit::ListAudit;
use zajil_contract::contacts::{DeleteContact, GetContact};
use zajil_contract::instances::GetInstanceStatus;
use zajil_contract::words::{ConnectionStatus, ErrorCode};

use super::*;

const TIME: &str = "2026-08-21T08:00:00.000000Z";

#[derive(Default)]
struct Prepared {
    responses: Mutex<Vec<(u16, Value)>>,
    targets: Mutex<Vec<String>>,
}

impl Prepared {
    fn with(responses: impl Into<Vec<(u16, Value)>>) -> Self {
        Self {
            responses: Mutex::new(responses.into()),
            ..Self::default()
        }
    }
}

impl Client for Prepared {
    type Error = ReplyError;

    async fn deliver(&self, request: Outgoing) -> Result<Response<Body>, ReplyError> {
        self.targets.lock().push(request.target);
        let (status, body) = self.responses.lock().remove(0);
        let response = Response::builder().status(status).header("retry-after", 7);
        Ok(response.body(body.to_string().into()).unwrap())
    }

    fn explain(&self, _: &'static RouteInfo, _: &str, error: ReplyError) -> ReplyError {
        error
    }
}

#[tokio::test]
async fn words_and_fields_of_a_newer_node_survive() {
    let data = json!({
        "id": 1, "instance_name": "shop", "connection_status": "dozing", "since": TIME, "new": 5,
    });
    let node = Prepared::with([(200, json!({ "data": data }))]);

    let reply = node.call(GetInstanceStatus::call("shop")).await.unwrap();

    let dozing = ConnectionStatus::Newer("dozing".into());
    assert_eq!(reply.data.connection_status, dozing);
    assert_eq!(reply.json(), data);
}

#[tokio::test]
async fn missing_data_is_an_error_unless_the_route_has_none() {
    let done = (200, json!({ "message": "Done" }));
    let node = Prepared::with([done.clone(), done]);

    let deleted = node.call(DeleteContact::call(1)).await.unwrap();
    let contact = node.call(GetContact::call(1)).await;

    assert_eq!(deleted.message.as_deref(), Some("Done"));
    assert!(matches!(contact, Err(ReplyError::Foreign { .. })));
}

#[tokio::test]
async fn refusal_has_its_code_and_its_wait() {
    let failure = json!({ "success": false, "message": "Later.", "error_code": "rate_limited" });
    let node = Prepared::with([(429, failure)]);

    let Err(ReplyError::Refused(refusal)) = node.call(GetContact::call(1)).await else {
        panic!("a refusal")
    };

    assert_eq!(refusal.status, StatusCode::TOO_MANY_REQUESTS);
    assert_eq!(refusal.failure.error_code, ErrorCode::RateLimited);
    assert_eq!(refusal.retry_after.unwrap().as_secs(), 7);
}

#[tokio::test]
async fn list_follows_cursors_up_to_its_limit() {
    let line = |subject| json!({ "at": TIME, "actor": "a", "action": "x.y", "subject": subject });
    let page = |lines, next| {
        (
            200,
            json!({ "data": { "lines": lines, "next_cursor": next } }),
        )
    };
    let node = Prepared::with([page(vec![line("1")], "a"), page(vec![line("2")], "b")]);

    let reply = node.list(ListAudit::call(), 2).await.unwrap();

    assert_eq!(reply.data[1].subject, "2");
    assert_eq!(reply.json(), json!([line("1"), line("2")]));
    let targets = ["/audit?per_page=2", "/audit?per_page=1&cursor=a"];
    assert_eq!(*node.targets.lock(), targets);
}
