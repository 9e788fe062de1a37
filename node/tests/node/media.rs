//! `zajil media`: upload, download and delete files, and send them in messages and batches.

use serde_json::Value;

use super::process::{Running, result, zajil};

#[test]
fn file_is_uploaded_downloaded_and_sent() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let run = |args: &[&str]| zajil(folder.path(), args);
    let json = |args: &[&str]| result(folder.path(), args);
    std::fs::write(folder.path().join("menu.txt"), "Pizza").unwrap();
    let list = "phone,name\n+966501234567,Sara\n";
    std::fs::write(folder.path().join("guests.csv"), list).unwrap();

    let stored = json(&["media", "upload", "menu.txt"]);
    let id = stored["id"].to_string();
    run(&["media", "download", &id, "copy.txt"]);
    let copy = std::fs::read_to_string(folder.path().join("copy.txt")).unwrap();
    assert_eq!(copy, "Pizza");
    assert_eq!(stored["filename"], "menu.txt", "{stored}");

    let to = ["--instance", "my-instance", "+966501234567"];
    for media in ["menu.txt", &id] {
        let message = ["message", "send", "--media", media];
        let sent = json(&[&message[..], &to, &["Today's menu"]].concat());
        assert_eq!(sent["instance"]["name"], "my-instance", "{sent}");
    }
    let batch = [
        "batch",
        "send",
        "guests.csv",
        "--instance",
        "my-instance",
        "--media",
        &id,
        "--content",
        "A menu for {{name}}",
    ];
    let preview = json(&[&batch[..], &["--dry-run"]].concat());
    assert_eq!(preview["samples"][0]["text"], "A menu for Sara");
    json(&[&batch[..], &["--no-follow"]].concat());

    let sent = json(&["message", "list"]);
    let summary = |message: &Value| {
        let field = |name: &str| message[name].as_str().unwrap_or_default().to_owned();
        (field("message_type"), field("content"))
    };
    let summaries: Vec<_> = sent.as_array().into_iter().flatten().map(summary).collect();
    let document = |text: &str| ("document".to_owned(), text.to_owned());
    let expected = ["A menu for Sara", "Today's menu", "Today's menu"].map(document);
    assert_eq!(summaries, expected);
    run(&["media", "delete", &id]);
}
