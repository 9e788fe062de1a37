//! Behind nginx with the shipped file, a refusal reaches its sender, and nobody else notices.

use std::fs;
use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, UnixStream};
use tokio::process::{Child, Command};
use zajil_tests::customer::TextMessage;
use zajil_tests::scenario::Scenario;
use zajil_tests::wait::seconds;

const SHIPPED: &str = include_str!("../../../deploy/nginx/zajil.conf");

/// One process, with all its files in one folder.
const MAIN: &str = "daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp;
           uwsgi_temp_path temp; scgi_temp_path temp; include zajil.conf; }";

const JSON: &str = "application/json";
const CSV: &str = "text/csv";

#[tokio::test(flavor = "multi_thread")]
async fn refused_uploads_get_their_reasons_and_disturb_nobody() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let nginx = Nginx::start(scenario.node.addresses().api().context("no address")?).await?;
    let list = "phone,name\n".to_owned() + &"+966501234567,Salma\n".repeat(200_000);
    fs::write(nginx.folder.path().join("list"), list)?;
    let draft =
        json!({ "name": "Cities", "instances": [scenario.instance()], "content": "In {{city}}" });
    let batch = scenario.customer.post("/batches", &draft).await;
    let upload = format!("/batches/{}/recipients", batch.data()["id"]);
    let (key, gap) = (scenario.customer.key(), format!("{upload}?from_row=7"));
    let refusals: [(&str, &str, &str, &str); 8] = [
        ("/media", "sk_live_wrong", CSV, "401 invalid_key"),
        ("/nowhere", &key, CSV, "404 not_found"),
        ("/batches/1024/recipients", &key, CSV, "404 not_found"),
        (&gap, &key, CSV, "409 row_gap"),
        ("/messages/send", &key, JSON, "413 too_large"),
        (
            "/messages/send-bulk",
            &key,
            CSV,
            "415 unsupported_media_type",
        ),
        (&upload, &key, CSV, "422 validation"),
        (
            "/contacts/import?recipient_column=mobile",
            &key,
            CSV,
            "422 validation",
        ),
    ];
    let message = TextMessage::to("+966501234567", "other");
    let message = message.body(scenario.instance()).to_string();

    for (path, its_key, kind, expected) in refusals.repeat(5) {
        let (refused, other) = tokio::try_join!(
            nginx.post(path, its_key, kind, "@list"),
            nginx.post("/messages/send", &key, JSON, &message),
        )?;

        assert_eq!([refused, other], [expected, "201"], "{path}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_requests_take_no_node_away() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let nginx = Nginx::start(listener.local_addr()?).await?;
    let respond = async |response: &str| -> Result<()> {
        let (mut stream, _) = listener.accept().await?;
        stream.read_u8().await?;
        stream.write_all(response.as_bytes()).await?;
        stream.shutdown().await?;
        stream.read_to_end(&mut Vec::new()).await?;
        std::future::pending().await
    };

    let mut statuses = Vec::new();
    for response in ["", "", "", "HTTP/1.1 204 No Content\r\n\r\n"] {
        tokio::select! {
            status = nginx.post("/any", "key", JSON, "{}") => statuses.push(status?),
            failed = respond(response) => failed?,
        }
    }

    assert_eq!(statuses, ["502", "502", "502", "204"]);
    Ok(())
}

struct Nginx {
    _process: Child,
    folder: TempDir,
}

impl Nginx {
    /// Changes only paths and addresses. Three lines lead to `node`, as to the nodes of a cluster.
    async fn start(node: SocketAddr) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let (home, file) = (folder.path().display(), |name: &str| {
            folder.path().join(name)
        });
        let server = SHIPPED.lines().find(|line| line.contains(":8080"));
        let server = server.context("no line for the node")?;
        let settings = SHIPPED
            .replace(server, &server.repeat(3))
            .replace("127.0.0.1:8080", &node.to_string())
            .replace("listen ", &format!("listen unix:{home}/"))
            .replace("/etc/nginx/zajil/", "")
            .replace("/var/log/nginx/", "");
        let own = rcgen::generate_simple_self_signed(["zajil.example.com".to_owned()])?;
        fs::write(file("certificate.pem"), own.cert.pem())?;
        fs::write(file("key.pem"), own.signing_key.serialize_pem())?;
        fs::write(file("zajil.conf"), settings)?;
        fs::write(file("nginx.conf"), MAIN)?;
        let process = Command::new("/usr/sbin/nginx")
            .args(["-p", &home.to_string(), "-c", "nginx.conf"])
            .kill_on_drop(true)
            .spawn()
            .context("cannot start nginx")?;
        let listens = async || UnixStream::connect(file("443")).await.is_ok();
        zajil_tests::eventually(seconds(20), true, listens).await;
        Ok(Self {
            _process: process,
            folder,
        })
    }

    /// Returns the status, followed by the `error_code` if there is one.
    async fn post(&self, path: &str, key: &str, kind: &str, body: &str) -> Result<String> {
        let output = Command::new("curl")
            .args(["-sS", "--max-time", "60", "--noproxy", "*"])
            .args(["--unix-socket", "443", "--cacert", "certificate.pem"])
            .args([
                "--data-binary",
                body,
                "--write-out",
                "%{stderr}%{http_code}",
            ])
            .args(["--header", &format!("x-api-key: {key}")])
            .args(["--header", &format!("content-type: {kind}")])
            .arg(format!("https://zajil.example.com/integration/v1{path}"))
            .current_dir(&self.folder)
            .output()
            .await?;
        let status = String::from_utf8(output.stderr)?;
        ensure!(output.status.success(), "{status}");
        let response: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        Ok(match response["error_code"].as_str() {
            Some(code) => format!("{status} {code}"),
            None => status,
        })
    }
}
