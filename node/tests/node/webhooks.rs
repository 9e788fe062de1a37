//! `zajil webhook`: create, test, resend, update and delete webhooks, with a receiver on loopback.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};

use super::process::{Running, result, run, stderr, zajil};

/// Time limit for an event. It is far longer than necessary, for busy machines.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the body of a POST request, or `None` if it does not arrive completely.
fn read_post(stream: &TcpStream) -> Option<Value> {
    let (mut reader, mut length) = (BufReader::new(stream), 0);
    loop {
        let mut line = String::new();
        reader.read_line(&mut line).ok()?;
        let line = line.trim_end().to_ascii_lowercase();
        if line.is_empty() {
            break;
        }
        if let Some(value) = line.strip_prefix("content-length:") {
            length = value.trim().parse().ok()?;
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).ok()?;
    serde_json::from_slice(&body).ok()
}

/// Starts a receiver that accepts every request. Returns its address and the received bodies.
fn start_receiver() -> (SocketAddr, Receiver<Value>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let address = listener.local_addr().expect("it listens");
    let (sender, posts) = mpsc::channel();
    thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            if let Some(post) = read_post(&stream) {
                let answer = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
                stream.write_all(answer).ok();
                // Ignore errors: the test may have ended.
                sender.send(post).ok();
            }
        }
    });
    (address, posts)
}

/// Waits until the delivery log of a webhook has an entry. Returns the id of the delivery.
fn delivery(folder: &Path, webhook: &str) -> String {
    let listed = || {
        let listed = result(folder, &["webhook", "deliveries", webhook]);
        listed[0]["id"].as_str().map(str::to_owned)
    };
    let id = (0..600).find_map(|_| {
        thread::sleep(Duration::from_millis(100));
        listed()
    });
    id.expect("the log is written every five seconds")
}

#[test]
fn webhook_gets_events_until_it_is_disabled() {
    let folder = tempfile::tempdir().unwrap();
    let settings = "[webhooks]\nallow_networks = \"127.0.0.0/8\"\n";
    std::fs::write(folder.path().join("zajil.toml"), settings).unwrap();
    std::fs::write(folder.path().join("token"), "Bearer hush\n").unwrap();
    let _node = Running::start(folder.path());
    let run = |args: &[&str]| zajil(folder.path(), &[&["webhook"], args].concat());
    let json = |args: &[&str]| result(folder.path(), &[&["webhook"], args].concat());
    let (address, posts) = start_receiver();
    let url = format!("http://{address}/hook");

    let header = ["--header", "Authorization=@token"];
    let create = ["create", &url, "--events", "message.sent"];
    let made = json(&[&create[..], &header].concat());
    let id = made["id"].to_string();
    assert_eq!(made["headers"], json!({ "authorization": "********" }));
    let secret = made["secret"].as_str().unwrap();
    assert!(secret.starts_with("whsec_"), "{made}");

    let tested = run(&["test", &id, "--event", "message.received"]);
    assert!(tested.starts_with("status") && tested.contains("200"));
    let example = posts.recv_timeout(TIMEOUT).unwrap();
    assert_eq!(example["type"], "message.received");

    let send = ["message", "send", "--instance", "my-instance"];
    let letter = ["+966501234567", "Hello"];
    zajil(folder.path(), &[&send[..], &letter].concat());
    let sent = posts.recv_timeout(TIMEOUT).unwrap();
    assert_eq!(sent["data"]["status"], "sent");
    run(&["resend", &id, &delivery(folder.path(), &id)]);
    let again = posts.recv_timeout(TIMEOUT).unwrap();
    assert_eq!(again["data"]["message_id"], sent["data"]["message_id"]);
    // The API returns 200 deliveries at a time, so this command sends two requests.
    let listed = run(&["deliveries", &id, "--limit", "201"]);
    assert!(listed.contains("message.sent"), "{listed}");
    let shown = run(&["show", &id]);
    assert!(shown.contains("undelivered"), "{shown}");

    let changed = json(&["update", &id, "--disable", "--events", "", "--no-headers"]);
    assert_eq!(changed["disabled_reason"], "requested");
    assert_eq!(
        (&changed["events"], &changed["headers"]),
        (&json!([]), &json!({}))
    );
    let rotated = json(&["rotate-secret", &id]);
    assert_ne!(rotated["secret"], secret);
    assert!(run(&["list"]).contains(&url));
    run(&["delete", &id]);
    assert_eq!(json(&["list"]), json!([]));
}

#[test]
fn private_url_is_refused_with_the_setting_that_allows_it() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let (address, _posts) = start_receiver();

    let url = format!("http://{address}/hook");
    let refused = run(folder.path(), &["webhook", "create", &url]);

    assert_eq!(refused.status.code(), Some(4));
    let message = stderr(&refused);
    assert!(message.contains("webhooks.allow_networks"), "{message}");
}

#[test]
fn token_of_the_folder_is_not_sent_to_a_receiver() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let (address, posts) = start_receiver();

    let url = format!("http://{address}/new");
    let refused = run(folder.path(), &["webhook", "update", "1", "--url", &url]);

    assert_eq!(refused.status.code(), Some(2), "{refused:?}");
    let message = stderr(&refused);
    assert!(message.contains("--receiver"), "{message}");
    assert!(message.contains("--token"), "{message}");
    assert!(posts.try_recv().is_err(), "the receiver got a request");
}
