//! Tests of files: upload, download, and messages that refer to them.

use std::time::Duration;

use http::{Method, StatusCode};
use serde_json::{Value, json};

use crate::common::Graph;

/// Uploads a picture and returns its id.
async fn uploaded(graph: &Graph) -> String {
    let (status, answer) = graph.upload("image/png", "hello").await;
    assert_eq!(status, StatusCode::OK, "{answer}");
    answer["id"].as_str().unwrap().to_owned()
}

/// Returns the address of a file.
async fn address(graph: &Graph, id: &str) -> String {
    let path = format!("/v25.0/{id}");
    let (status, file) = graph.call(Method::GET, &path, Value::Null).await;
    assert_eq!((status, &file["file_size"]), (StatusCode::OK, &json!(5)));
    file["url"].as_str().unwrap().to_owned()
}

fn picture(id: &str) -> Value {
    json!({
        "messaging_product": "whatsapp",
        "to": "+966501234567",
        "type": "image",
        "image": {"id": id},
    })
}

#[tokio::test]
async fn uploaded_file_can_be_sent_until_it_is_forgotten() {
    let graph = Graph::start().await;
    let id = uploaded(&graph).await;
    let url = address(&graph, &id).await;

    let (before, _) = graph.send(picture(&id)).await;
    let forget = json!({"media_id": id});
    graph.control(Method::POST, "forget", forget).await;
    let (_, after) = graph.send(picture(&id)).await;

    assert_eq!(before, StatusCode::OK);
    assert_eq!(after["error"]["code"], 100);
    let (status, _) = graph.download(&url).await;
    assert_eq!(status, StatusCode::NOT_FOUND);
    graph.stop().await;
}

#[tokio::test]
async fn ledger_contains_the_id_of_the_file() {
    let graph = Graph::start().await;
    let id = uploaded(&graph).await;

    graph.send(picture(&id)).await;

    assert_eq!(graph.ledger()[0].media_id, Some(id));
    graph.stop().await;
}

#[tokio::test]
async fn address_of_a_file_is_valid_for_five_minutes() {
    let graph = Graph::start().await;
    let url = address(&graph, &uploaded(&graph).await).await;

    let (status, file) = graph.download(&url).await;
    graph.clock.advance(Duration::from_secs(300));
    let (late, _) = graph.download(&url).await;

    assert_eq!((status, &*file), (StatusCode::OK, b"hello".as_slice()));
    assert_eq!(late, StatusCode::NOT_FOUND);
    graph.stop().await;
}

#[tokio::test]
async fn file_of_an_unsupported_type_is_refused() {
    let graph = Graph::start().await;

    let (_, answer) = graph.upload("application/zip", "hello").await;

    assert_eq!(answer["error"]["code"], 100);
    graph.stop().await;
}

#[tokio::test]
async fn deleted_file_is_unknown() {
    let graph = Graph::start().await;
    let path = format!("/v25.0/{}", uploaded(&graph).await);

    let (deleted, _) = graph.call(Method::DELETE, &path, Value::Null).await;
    let (_, answer) = graph.call(Method::GET, &path, Value::Null).await;

    assert_eq!(deleted, StatusCode::OK);
    assert_eq!(answer["error"]["error_subcode"], 33);
    graph.stop().await;
}

#[tokio::test]
async fn file_of_a_person_can_be_downloaded() {
    let mut graph = Graph::start().await;
    let file = json!({
        "type": "document",
        "mime_type": "application/pdf",
        "content": "aGVsbG8=",
        "filename": "a.pdf",
    });
    let inbound = json!({"from": "+966500000001", "media": file});
    graph.control(Method::POST, "inbound", inbound).await;

    let (_, value) = graph.change().await;
    let document = &value["messages"][0]["document"];
    assert_eq!(document["filename"], "a.pdf");
    let url = address(&graph, document["id"].as_str().unwrap()).await;
    let (_, bytes) = graph.download(&url).await;
    assert_eq!(bytes, "hello");
    graph.stop().await;
}
