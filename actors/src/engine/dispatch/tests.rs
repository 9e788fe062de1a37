//! Tests that nodes with the same format number agree on the numbers and the bytes of requests.

use serde_json::{Value, json};
use zajil_model::problem::{self, Problem};

use super::*;
use crate::batch::BatchError;

#[test]
fn table_is_in_the_order_of_the_numbers() {
    assert!(TABLE.is_sorted_by_key(|(number, _)| number));
}

#[test]
fn each_shape_of_request_keeps_its_bytes() {
    fn sent_on<Q: OwnerRequest>(fields: &Value) -> Vec<u8> {
        let request: Q = zajil_msgpack::from_slice(&encode(fields)).unwrap();
        encode(&request).into()
    }
    let quota = json!({ "count": true, "key": 7, "limit": 9 });

    // Named fields are a map in the order of their declaration. A single unnamed field is its
    // value.
    assert_eq!(
        sent_on::<CheckQuota>(&quota),
        b"\x83\xa3key\x07\xa5limit\x09\xa5count\xc3"
    );
    assert_eq!(sent_on::<GetTimeline>(&json!(7)), b"\x07");
    assert_eq!(sent_on::<IssueId>(&json!({})), b"\x80");
}

#[test]
fn problem_in_a_response_arrives_whole() {
    for problem in [
        problem::row_too_large(7).at("row"),
        problem::nodes_unknown("Gone."),
        problem::retry_exists(7),
    ] {
        let sent = encode(&Err::<(), BatchError>(problem.clone().into()));

        let received: Result<(), BatchError> = zajil_msgpack::from_slice(&sent).unwrap();

        let received = Problem::from(received.unwrap_err());
        assert_eq!(received.error_code(), problem.error_code());
        assert_eq!(received, problem);
    }
}
