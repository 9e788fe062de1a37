//! Commands that call a node through a proxy with TLS.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Output};
use std::sync::Arc;

use anyhow::Result;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::ring;
use zajil_tasks::Tasks;

use super::process::{Running, create_key, result, run, stderr, stdout, url, zajil};

/// Starts a proxy for the node of the folder, and writes `ca.pem` there. Returns its URL.
fn start_proxy(runtime: &Runtime, folder: &Path) -> Result<String> {
    let own = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
    std::fs::write(folder.join("ca.pem"), own.cert.pem())?;
    #[expect(deprecated, reason = "see `ring` in the workspace's Cargo.toml")]
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![own.cert.der().clone()], own.signing_key.into())?;
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let node = url(folder, "api").replace("http://", "");
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
    let at = listener.local_addr()?;
    let serve = async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (client, node) = (acceptor.accept(stream), TcpStream::connect(node.clone()));
            Tasks::new().spawn(async move {
                tokio::io::copy_bidirectional(&mut client.await?, &mut node.await?).await
            });
        }
    };
    Tasks::new().spawn_on(serve, runtime.handle());
    Ok(format!("https://{at}"))
}

#[track_caller]
fn assert_fails(output: &Output, code: i32, words: &str) {
    assert_eq!(output.status.code(), Some(code), "{output:?}");
    assert!(stderr(output).contains(words), "{output:?}");
}

#[test]
fn authority_comes_from_an_option_a_setting_or_the_system() {
    let (folder, runtime) = (tempfile::tempdir().unwrap(), Runtime::new().unwrap());
    let folder = folder.path();
    let _node = Running::start(folder);
    let (url, key) = (start_proxy(&runtime, folder).unwrap(), create_key(folder));
    let list = ["instance", "list", "--url", &url, "--key", &key];
    let pem = std::fs::read_to_string(folder.join("ca.pem")).unwrap();
    std::fs::write(
        folder.join("windows.pem"),
        format!("\u{feff}{}", pem.replace('\n', "\r\n")),
    )
    .unwrap();

    for option in [
        ["--ca-file", "ca.pem"],
        ["--ca-file", "windows.pem"],
        ["--set", "client.ca_file=ca.pem"],
    ] {
        let listed = zajil(folder, &[&list[..], &option].concat());

        assert!(listed.contains("my-instance"), "{option:?}: {listed}");
    }
    for variable in ["ZAJIL_CA_FILE", "SSL_CERT_FILE"] {
        let output = Command::new(env!("CARGO_BIN_EXE_zajil"))
            .args(list)
            .current_dir(folder)
            .env(variable, "ca.pem")
            .output()
            .unwrap();

        assert!(stdout(&output).contains("my-instance"), "{output:?}");
    }
}

#[test]
fn faults_of_tls_name_their_remedy() {
    let (folder, runtime) = (tempfile::tempdir().unwrap(), Runtime::new().unwrap());
    let folder = folder.path();
    let _node = Running::start(folder);
    let (proxy, key) = (start_proxy(&runtime, folder).unwrap(), create_key(folder));
    let list = |url: &str, more: &[&str]| {
        run(
            folder,
            &[&["instance", "list", "--url", url, "--key", &key], more].concat(),
        )
    };
    let other_name = proxy.replace("127.0.0.1", "localhost");
    let plain = url(folder, "api").replace("http:", "https:");

    assert_fails(&list(&proxy, &[]), 1, "name the authority with --ca-file");
    assert_fails(
        &list(&other_name, &["--ca-file", "ca.pem"]),
        1,
        "not valid for name",
    );
    assert_fails(&list(&plain, &[]), 1, "does not speak TLS");
    assert_fails(&list(&proxy, &["--ca-file", "no.pem"]), 2, "no.pem");
    assert_fails(
        &list(&proxy, &["--ca-file", "zajil-data/node.json"]),
        2,
        "it has none",
    );
}

#[test]
fn error_pages_of_a_proxy_are_explained() {
    let folder = tempfile::tempdir().unwrap();
    for (status, command, code, words) in [
        (413, &["list"][..], 1, "client_max_body_size"),
        (502, &["list"], 5, "a proxy responded with 502 Bad Gateway"),
        (502, &["cancel", "1"], 1, "may have been carried out"),
        (200, &["list"], 1, "is not a Zajil node"),
    ] {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let proxy = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            BufReader::new(&stream)
                .lines()
                .map(Result::unwrap)
                .find(String::is_empty)
                .unwrap();
            write!(
                stream,
                "HTTP/1.1 {status} X\r\ncontent-length: 6\r\n\r\n<html>"
            )
            .unwrap();
        });

        let output = run(
            folder.path(),
            &[&["message", "--url", &url, "--key", "k"], command].concat(),
        );

        assert_fails(&output, code, words);
        proxy.join().unwrap();
    }
}

#[test]
fn missing_address_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let _node = Running::start(folder);
    let (api, operations) = (url(folder, "api"), url(folder, "operations"));

    let only_api = run(folder, &["status", "--url", &api]);
    let only_operations = run(folder, &["status", "--operations-url", &operations]);

    zajil(
        folder,
        &[
            "instance",
            "list",
            "--url",
            &format!("{api}/integration/v1"),
        ],
    );
    assert_fails(&only_api, 2, "give --operations-url");
    assert_fails(&only_operations, 2, "give --url");
}

#[test]
fn operator_finds_what_only_one_account_has() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let _node = Running::start(folder);
    zajil(folder, &["account", "create", "cafe"]);
    let create = |name: &str| result(folder, &["instance", "create", name, "--account", "cafe"]);
    let (orders, namesake) = (create("orders"), create("my-instance"));
    let show = |name: &str| result(folder, &["instance", "show", name]);

    assert_eq!(show("orders")["id"], orders["id"]);
    assert_eq!(show(&namesake["id"].to_string())["id"], namesake["id"]);
    assert_eq!(
        result(folder, &["instance", "pause", "orders"])["paused"],
        true
    );
    let ambiguous = run(folder, &["instance", "pause", "my-instance"]);
    assert_fails(&ambiguous, 4, "--account is required");
    for [kind, action] in [
        ["batch", "show"],
        ["webhook", "show"],
        ["message", "cancel"],
    ] {
        assert_fails(&run(folder, &[kind, action, "1024"]), 3, "not_found");
    }
}
