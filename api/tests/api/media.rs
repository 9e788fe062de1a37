//! Tests of files: uploads, downloads, and messages that contain files.

use axum::body::Body;
use http::Request;
use serde_json::{Value, json};
use tower::ServiceExt;

use crate::batches::upload as upload_rows;
use crate::support::{TestResponse, TestServer, request};

/// SHA-256 of `hello`.
const HELLO: &str = "2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824";

async fn upload(server: &TestServer, path: &str, content_type: &str, body: &str) -> TestResponse {
    let request = Request::post(format!("/integration/v1{path}"))
        .header("x-api-key", &server.key)
        .header("content-type", content_type)
        .body(Body::from(body.to_owned()));
    server.send(request.unwrap()).await
}

/// Uploads a text file and returns its id.
pub(crate) async fn uploaded(server: &TestServer, text: &str) -> Value {
    let path = "/media?filename=a.txt";
    let stored = upload(server, path, "application/octet-stream", text).await;
    assert_eq!(stored.status, 201, "{}", stored.text);
    stored.data()["id"].clone()
}

/// Adds an instance and a recipient to the fields of a message.
fn to_one(mut fields: Value) -> Value {
    fields["instance"] = json!("my-instance");
    fields["recipient"] = json!("+966501234567");
    fields
}

#[tokio::test(flavor = "multi_thread")]
async fn malformed_links_and_webhooks_get_different_examples() {
    let server = TestServer::new().await;

    let link = to_one(json!({"link": "menu.pdf"}));
    let link = server.post("/messages/send-media", link).await;
    let webhook = server.post("/webhooks", json!({"url": "hook"})).await;

    for (refused, example) in [
        (link, "like https://shop.example/menu.pdf."),
        (webhook, "like https://example.com/hook."),
    ] {
        assert_eq!(refused.status, 422, "{}", refused.text);
        assert!(refused.text.contains(example), "{}", refused.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn card_takes_ids_of_meta_but_no_stored_file() {
    let server = TestServer::new().await;
    let card = |index: u32, id: String| {
        let picture = json!({ "type": "image", "image": { "id": id } });
        let header = json!({ "type": "header", "parameters": [picture] });
        json!({ "card_index": index, "components": [header] })
    };
    let stored = uploaded(&server, "hello").await.to_string();
    let cards = [card(0, "900000000000001".to_owned()), card(1, stored)];
    let components = json!([{ "type": "carousel", "cards": cards }]);
    let template = json!({ "name": "new_dresses", "components": components });
    let batch = json!({ "name": "Shop", "instance": "my-instance", "channel_template": template });

    let batch = server.post("/batches", batch).await;
    let single = server
        .post("/messages/send-template", to_one(template))
        .await;

    let path = "components.0.cards.1.components.0.parameters.0.image.id";
    assert_eq!(batch.invalid_fields(), [format!("channel_template.{path}")]);
    assert_eq!(single.invalid_fields(), [path]);
}

#[tokio::test(flavor = "multi_thread")]
async fn uploaded_file_is_described_and_downloaded() {
    let server = TestServer::new().await;

    let path = "/media?filename=C:%5Cfiles%5C%22Sara%22.txt";
    let stored = upload(&server, path, "image/png", "hello").await;
    let path = format!("/media/{}", stored.data()["id"]);
    let description = server.get(&path).await;
    let content = server.get(&format!("{path}/content")).await;
    let deleted = server.delete(&path).await;

    assert_eq!(stored.status, 201, "{}", stored.text);
    let data = stored.data();
    assert_eq!(
        (&data["mime_type"], &data["size"], &data["sha256"]),
        (&json!("text/plain"), &json!(5), &json!(HELLO))
    );
    assert_eq!(data["filename"], "\"Sara\".txt");
    assert_eq!(description.data(), data);
    assert_eq!(content.text, "hello");
    let header = |name: &str| content.headers[name].to_str().unwrap();
    assert_eq!(header("content-length"), "5");
    assert_eq!(header("x-content-type-options"), "nosniff");
    assert!(header("content-security-policy").contains("sandbox"));
    let disposition = header("content-disposition");
    assert!(
        disposition.starts_with("attachment; filename=\"_Sara_.txt\""),
        "{disposition}"
    );
    assert_eq!(deleted.status, 200, "{}", deleted.text);
    assert_eq!(server.get(&format!("{path}/content")).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn file_without_a_name_is_saved_with_its_extension() {
    let server = TestServer::new().await;
    let stored = upload(&server, "/media", "application/octet-stream", "%PDF-1.7").await;
    let id = stored.data()["id"].clone();

    let content = server.get(&format!("/media/{id}/content")).await;

    assert_eq!(stored.data()["filename"], Value::Null);
    let disposition = content.headers["content-disposition"].to_str().unwrap();
    let expected = format!("attachment; filename=\"{id}.pdf\"");
    assert!(disposition.starts_with(&expected), "{disposition}");
}

#[tokio::test(flavor = "multi_thread")]
async fn form_contains_the_file_and_its_name() {
    let server = TestServer::new().await;
    let form = |name: &str| {
        format!(
            "--x\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\nfor Sara\r\n\
             --x\r\nContent-Disposition: form-data; name=\"{name}\"; filename=\"menu.txt\"\r\n\
             Content-Type: image/png\r\n\r\nhello\r\n--x--\r\n"
        )
    };
    let kind = "multipart/form-data; boundary=x";

    let stored = upload(&server, "/media", kind, &form("file")).await;
    let lacking = upload(&server, "/media", kind, &form("photo")).await;
    let empty = upload(&server, "/media", "application/octet-stream", "").await;

    assert_eq!(stored.status, 201, "{}", stored.text);
    let data = stored.data();
    assert_eq!(
        (&data["sha256"], &data["filename"]),
        (&json!(HELLO), &json!("menu.txt"))
    );
    assert_eq!(lacking.invalid_fields(), ["file"]);
    assert_eq!(empty.invalid_fields(), ["file"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn file_is_sent_with_its_caption() {
    let server = TestServer::new().await;
    let id = uploaded(&server, "hello").await;

    let body = to_one(json!({"media_id": id, "caption": "For you"}));
    let sent = server.post("/messages/send-media", body).await;
    let path = format!("/messages/{}", sent.data()["message_id"]);
    let message = server.get(&path).await.data();

    assert_eq!(sent.status, 201, "{}", sent.text);
    assert_eq!(sent.data()["recipient"], "+966501234567");
    assert_eq!(sent.data()["instance"]["name"], "my-instance");
    assert_eq!(message["message_type"], "document");
    let expected = json!({
        "mime_type": "text/plain", "size": 5, "sha256": HELLO, "caption": "For you",
        "filename": "a.txt",
    });
    assert_eq!(message["payload"], expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn all_errors_of_a_file_message_are_reported() {
    let server = TestServer::new().await;
    let id = uploaded(&server, "hello").await;
    let link = "https://shop.example/menu.pdf";
    let cases = [
        (json!({}), vec!["media_id"]),
        (json!({"media_id": 7}), vec!["media_id"]),
        (json!({"media_id": id, "link": link}), vec!["link"]),
        (
            json!({"link": "menu.pdf", "type": "gif"}),
            vec!["link", "type"],
        ),
        (
            json!({"media_id": id, "caption": "x".repeat(1_025), "filename": "x".repeat(256)}),
            vec!["caption", "filename"],
        ),
        (
            json!({"media_id": id, "type": "audio", "caption": "Listen"}),
            vec!["caption"],
        ),
        // The test server has no HTTP client to download links.
        (json!({"link": link}), vec!["link"]),
    ];

    for (fields, expected) in cases {
        let text = fields.to_string();
        let answer = server.post("/messages/send-media", to_one(fields)).await;
        assert_eq!(answer.invalid_fields(), expected, "{text}: {}", answer.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_request_gets_its_response_after_the_file_was_deleted() {
    let server = TestServer::new().await;
    let id = uploaded(&server, "hello").await;
    let body = to_one(json!({"media_id": id})).to_string();
    let send = async || {
        let request = request("POST", "/integration/v1/messages/send-media")
            .header("x-api-key", &server.key)
            .header("idempotency-key", "photo-1");
        let request = request.body(Body::from(body.clone()));
        server.send(request.unwrap()).await
    };

    let first = send().await;
    server.delete(&format!("/media/{id}")).await;
    let again = send().await;

    assert_eq!(first.status, 201, "{}", first.text);
    assert_eq!((again.status, &again.text), (first.status, &first.text));
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_of_a_bulk_share_a_file() {
    let server = TestServer::new().await;
    let id = uploaded(&server, "hello").await;
    let bulk = |media: Value| {
        json!({
            "instance": "my-instance", "media": media,
            "messages": [
                {"recipient": "+966501234567"},
                {"recipient": "+966501234568", "content": "For Omar"},
            ],
        })
    };

    let sent = server
        .post("/messages/send-bulk", bulk(json!({"media_id": id})))
        .await;
    let refused = server
        .post("/messages/send-bulk", bulk(json!({"media_id": 7})))
        .await;

    assert_eq!(sent.data()["queued_count"], 2, "{}", sent.text);
    for (index, caption) in [(0, Value::Null), (1, json!("For Omar"))] {
        let path = format!("/messages/{}", sent.data()["message_ids"][index]);
        let payload = server.get(&path).await.data()["payload"].clone();
        assert_eq!(
            (&payload["sha256"], &payload["caption"]),
            (&json!(HELLO), &caption)
        );
    }
    assert_eq!(refused.invalid_fields(), ["media.media_id"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn bulk_keeps_its_file_no_longer_than_its_messages_wait() {
    let server = TestServer::new().await;
    let id = uploaded(&server, "hello").await;
    let path = format!("/media/{id}");
    let before = server.get(&path).await.data();

    let bulk = json!({
        "instance": "my-instance", "media": {"media_id": id},
        "messages": [{"recipient": "+966501234567"}],
    });
    let sent = server.post("/messages/send-bulk", bulk).await;

    assert_eq!(sent.status, 200, "{}", sent.text);
    // The message expires after a day. The file is stored for 30 days anyway, so its `expires_at`
    // does not change.
    assert_eq!(server.get(&path).await.data(), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn link_is_not_downloaded_for_a_message_that_is_refused() {
    let server = TestServer::with_closed_window().await;

    let body = to_one(json!({"link": "https://shop.example/menu.pdf"}));
    let refused = server.post("/messages/send-media", body).await;

    // If the server had tried to download the link, the error would be another one, because the
    // test server has no HTTP client for downloads.
    assert_eq!(refused.code(), "no_open_window");
}

#[tokio::test(flavor = "multi_thread")]
async fn open_downloads_are_limited() {
    let server = TestServer::new().await;
    let id = uploaded(&server, "hello").await;
    let path = format!("/integration/v1/media/{id}/content");
    let download = async || {
        let get = request("GET", &path).header("x-api-key", &server.key);
        let get = get.body(Body::empty()).unwrap();
        server.router.clone().oneshot(get).await.unwrap()
    };

    let mut open = Vec::new();
    let refused = loop {
        let response = download().await;
        if response.status() != 200 {
            break response.status();
        }
        open.push(response);
        assert!(open.len() < 1_000, "each takes memory");
    };

    assert_eq!(refused, 503);
    drop(open);
    assert_eq!(download().await.status(), 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_a_batch_become_captions() {
    let server = TestServer::new().await;
    let id = uploaded(&server, "hello").await;
    let batch = |more: Value| {
        let mut body = json!({"name": "Eid", "instance": "my-instance", "media": {"media_id": id}});
        let fields = body.as_object_mut().unwrap();
        fields.extend(more.as_object().unwrap().clone());
        body
    };

    let made = server
        .post("/batches", batch(json!({"content": "Hello {{name}}"})))
        .await;
    let path = format!("/batches/{}", made.data()["id"]);
    let list = "recipient,name\n+966501234567,Sara\n";
    upload_rows(&server, &format!("{path}/recipients"), "text/csv", list).await;
    let messages = server.get(&format!("{path}/messages")).await.data();
    let alone = server.post("/batches", batch(json!({}))).await;
    let template = json!({"channel_template": 5});
    let template = server.post("/batches", batch(template)).await;

    assert_eq!(made.status, 201, "{}", made.text);
    assert_eq!(
        (&messages[0]["message_type"], &messages[0]["content"]),
        (&json!("document"), &json!("Hello Sara"))
    );
    assert_eq!(alone.status, 201, "{}", alone.text);
    assert_eq!(template.invalid_fields(), ["channel_template"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_shows_captions_and_keeps_no_file() {
    let server = TestServer::new().await;
    let id = uploaded(&server, "hello").await;
    let batch = json!({
        "name": "Eid", "instance": "my-instance", "content": "Hello {{name}}",
        "media": {"media_id": id},
    });
    let form = format!(
        "--x\r\nContent-Disposition: form-data; name=\"batch\"\r\n\r\n{batch}\r\n\
         --x\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\n\
         recipient,name\n+966501234567,Sara\n\r\n--x--\r\n"
    );
    let before = server.get(&format!("/media/{id}")).await.data();

    let kind = "multipart/form-data; boundary=x";
    let preview = upload(&server, "/batches/preview", kind, &form).await;

    let sample = &preview.data()["samples"][0];
    assert_eq!(sample["text"], "Hello Sara", "{}", preview.text);
    assert_eq!(server.get(&format!("/media/{id}")).await.data(), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn text_is_never_sent_as_a_pdf() {
    let server = TestServer::new().await;
    let base64 = r#"{"file": "JVBERi0xLjQK"}"#;
    for path in ["/media", "/media?filename=menu.pdf"] {
        let refused = upload(&server, path, "application/json", base64).await;
        assert_eq!(refused.invalid_fields(), ["file"], "{path}");
    }
    let renamed = json!({"media_id": uploaded(&server, base64).await, "filename": "menu.pdf"});

    let refused = server.post("/messages/send-media", to_one(renamed)).await;

    assert_eq!(refused.invalid_fields(), ["media_id"]);
}
