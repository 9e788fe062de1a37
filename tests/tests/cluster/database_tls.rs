//! TLS to the database: a server with a private authority, which requires client certificates.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use zajil_tests::cluster::ClusterConfig;
use zajil_tests::cql::{CqlServer, Plan};
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::released::data_folder;
use zajil_tests::test_run::temp_folder;
use zajil_tests::wait::{await_with_progress, seconds};

/// Creates an authority, and writes its certificate to `NAME.pem`.
fn authority(home: &Path, name: &str) -> Result<Issuer<'static, KeyPair>> {
    let (mut params, key) = (CertificateParams::default(), KeyPair::generate()?);
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let file = home.join(format!("{name}.pem"));
    fs::write(file, params.self_signed(&key)?.pem())?;
    Ok(Issuer::new(params, key))
}

/// Writes a certificate for `hosts` and its key to `NAME.pem`.
fn issue(home: &Path, name: &str, hosts: &[&str], by: &Issuer<'_, KeyPair>) -> Result<()> {
    let hosts: Vec<String> = hosts.iter().map(ToString::to_string).collect();
    let key = KeyPair::generate()?;
    let certificate = CertificateParams::new(hosts)?.signed_by(&key, by)?;
    let both = key.serialize_pem() + &certificate.pem();
    Ok(fs::write(home.join(format!("{name}.pem")), both)?)
}

fn create_certificates(home: &Path) -> Result<()> {
    let (ours, other) = (authority(home, "ca")?, authority(home, "other-ca")?);
    issue(home, "server", &["127.0.0.1", "db.test"], &ours)?;
    issue(home, "client", &["zajil.test"], &ours)?;
    issue(home, "stranger", &["zajil.test"], &other)
}

fn with_tls(options: NodeOptions, authority: &str, client: Option<&str>) -> NodeOptions {
    let options = options.with("storage.tls_ca", authority);
    match client {
        None => options,
        Some(file) => options
            .with("storage.tls_certificate", file)
            .with("storage.tls_key", file),
    }
}

async fn assert_refused(options: NodeOptions, home: &Path, wanted: &str) {
    let exported = options.run(&["export", "--out", "refused"], home).await;
    let error = exported.expect_err(wanted).to_string();
    assert!(error.contains(wanted), "{wanted:?} is not in: {error}");
}

#[tokio::test]
async fn wrong_files_are_named_with_their_setting() -> Result<()> {
    let folder = temp_folder()?;
    let home = folder.path();
    create_certificates(home)?;
    fs::write(home.join("empty.pem"), "")?;
    let options = NodeOptions::new()
        .with("storage.kind", "cql")
        .with("storage.contact_points", "127.0.0.1:1")
        .with("cluster.node", "1");
    let options = with_tls(options, "ca.pem", Some("client.pem"));

    for (setting, value, reason) in [
        ("storage.tls_ca", "missing.pem", ": No such file"),
        (
            "storage.tls_ca",
            "empty.pem",
            ": it contains no certificate",
        ),
        (
            "storage.tls_certificate",
            "empty.pem",
            ": it contains no certificate",
        ),
        (
            "storage.tls_key",
            "ca.pem",
            ": it contains no unencrypted private key",
        ),
        (
            "storage.tls_key",
            "stranger.pem",
            ": it does not belong to client.pem",
        ),
    ] {
        let wrong = options.clone().with(setting, value);
        assert_refused(wrong, home, &format!("{setting} {value}{reason}")).await;
    }
    let wrong = options.with("storage.tls_server_name", "db:9042");
    assert_refused(wrong, home, "\"db:9042\" is no host name").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_right_certificates_open_the_database() -> Result<()> {
    let folder = temp_folder()?;
    let home = folder.path();
    create_certificates(home)?;
    let server = CqlServer::start_with_tls("database tls", Plan::one_node(), home).await;
    let config = ClusterConfig::new(server.cql().clone(), "database tls");
    let plain = config.node_options(1);
    let tls = |authority, client| with_tls(plain.clone(), authority, client);
    let right = tls("ca.pem", Some("client.pem"));
    let named = |name: &str| right.clone().with("storage.tls_server_name", name);

    for (options, remedy) in [
        (plain.clone(), "requires TLS, set storage.tls_ca"),
        (tls("ca.pem", None), "set storage.tls_certificate"),
        (
            tls("ca.pem", Some("stranger.pem")),
            "trusts storage.tls_certificate",
        ),
        (
            tls("other-ca.pem", Some("client.pem")),
            "storage.tls_ca must contain",
        ),
        (named("other.test"), "or set storage.tls_server_name"),
        (
            named("db.test").with("storage.tls_ca", "other-ca.pem"),
            "storage.tls_ca must contain",
        ),
        // This answer comes from the database.
        (named("db.test"), "does not exist"),
        (right.clone(), "does not exist"),
    ] {
        assert_refused(options, home, remedy).await;
    }

    let node = Node::start(&home.join("node-1"), right).await?;
    let metrics = node.get("/metrics").await;
    let end = CertificateParams::default().not_after.unix_timestamp();
    for label in ["client", "127.0.0.1"] {
        let line = format!("cql_certificate_end_time_seconds{{certificate=\"{label}\"}} {end}");
        assert!(metrics.text().contains(&line), "{line}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: the import, the export and the node each open all shards"]
async fn import_export_and_a_node_work_with_tls() -> Result<()> {
    let folder = temp_folder()?;
    let home = folder.path();
    create_certificates(home)?;
    let server = CqlServer::start_with_tls("database tls", Plan::one_node(), home).await;
    let config = ClusterConfig::new(server.cql().clone(), "database tls");
    let right = with_tls(config.node_options(1), "ca.pem", Some("client.pem"));

    let file = data_folder("0.1").join("export");
    let import = ["import", file.to_str().context("the path is no text")?];
    right.run(&import, home).await?;
    let exported = right.run(&["export", "--out", "export"], home).await?;
    assert!(exported.contains("10 messages"), "{exported}");
    let node = Node::start(&home.join("node-1"), right).await?;
    await_with_progress("the node owns every shard", seconds(60), async || {
        let owned = node.metric("zajil_shards_owned").await;
        owned.filter(|owned| *owned >= 1_024.0).ok_or(owned)
    })
    .await;
    let key = fs::read_to_string(data_folder("0.1").join("api.key"))?;
    let contacts = node.operator().customer(&key).must_get("/contacts").await;
    assert_eq!(contacts["data"][0]["name"], "Noura");
    Ok(())
}
