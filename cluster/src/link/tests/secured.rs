//! Tests of mutual TLS: accepted and refused peers, and the errors on both sides.

use std::path::Path;

use super::super::pki;
use super::super::tls::{CredentialFiles, Credentials, PeerCertificateError};
use super::*;
use crate::testing::now;

const DAY: Duration = Duration::from_hours(24);

/// Creates the keys of three nodes in a temporary folder.
fn keys() -> tempfile::TempDir {
    made_at(now())
}

fn made_at(time: zajil_model::time::Timestamp) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let cluster = identity(HERE).cluster;
    pki::create(folder.path(), &cluster, 3, time, DAY * 30).unwrap();
    folder
}

/// Starts a node with the certificate of `shows`, which may be another node.
async fn start_as(node: NodeId, keys: &Path, shows: NodeId, book: &Arc<Book>) -> Node {
    let files = CredentialFiles::within(&keys.join(format!("node-{}", shows.0)));
    let credentials = Credentials::load(&files, shows, &identity(node).cluster).unwrap();
    let mut settings = settings(identity(node), book);
    settings.credentials = Some(credentials);
    start(settings, book).await
}

async fn two_nodes_with(here: &Path, there: &Path) -> (Node, Node) {
    let book = Arc::new(Book::default());
    let here = start_as(HERE, here, HERE, &book).await;
    let there = start_as(THERE, there, THERE, &book).await;
    (here, there)
}

fn fault(refused: Result<Bytes, LinkError>) -> PeerCertificateError {
    match refused.unwrap_err() {
        LinkError::HandshakeFailed {
            error: HandshakeError::Certificate(fault),
            ..
        } => fault,
        other => panic!("{other}"),
    }
}

#[test]
fn end_of_a_certificate_is_known() {
    let time = now();
    let keys = made_at(time);
    let files = CredentialFiles::within(&keys.path().join("node-1"));
    let credentials = Credentials::load(&files, HERE, &identity(HERE).cluster).unwrap();

    let ends = credentials.ends_at(time);

    assert_eq!(ends.as_seconds(), (time + DAY * 30).as_seconds());
}

#[tokio::test]
async fn nodes_with_the_same_authority_communicate_in_both_traffic_classes() {
    let keys = keys();
    let (here, there) = two_nodes_with(keys.path(), keys.path()).await;

    let control = here.asks(ask(DETAILS, "").about(3, 4).within(5_000)).await;
    let bulk = here
        .asks(ask(BYTES, "16777216").by(TrafficClass::Bulk))
        .await;
    let back = there.link.call(HERE, ask(ECHO, "back")).await;

    assert_eq!(control.unwrap(), "NodeId(1) Some(Shard(3)) Epoch(4) 5");
    assert_eq!(bulk.unwrap().len(), MAX_BULK_BYTES);
    assert_eq!(back.unwrap(), "back");
}

#[tokio::test]
async fn slow_tls_call_delays_no_other_and_stops_when_dropped() {
    let keys = keys();
    let (here, there) = two_nodes_with(keys.path(), keys.path()).await;

    let others = async {
        there.handler.began(1).await;
        for _ in 0..100 {
            here.asks(ask(ECHO, "quick").long(10_000)).await.unwrap();
        }
    };
    tokio::select! {
        _ = here.asks(ask(HANG, "")) => panic!("the call returned"),
        () = others => {}
    }

    there.handler.dropped(1).await;
}

#[tokio::test]
async fn caller_refuses_a_server_of_another_authority() {
    let (keys, others) = (keys(), keys());
    let (here, there) = two_nodes_with(keys.path(), others.path()).await;

    let refused = here.asks(ask(ECHO, "")).await;

    assert_eq!(fault(refused), PeerCertificateError::OtherAuthority);
    // The server is notified that its certificate was rejected.
    there.refused("certificate").await;
}

#[tokio::test]
async fn server_refuses_a_caller_of_another_authority() {
    let (keys, others) = (keys(), keys());
    // The caller trusts the right authority, but its own certificate is from another authority.
    for file in ["cert.pem", "key.pem"] {
        let file = Path::new("node-1").join(file);
        std::fs::copy(others.path().join(&file), keys.path().join(&file)).unwrap();
    }
    let (here, there) = two_nodes_with(keys.path(), keys.path()).await;

    let refused = here.asks(ask(ECHO, "")).await;

    assert_eq!(fault(refused), PeerCertificateError::Ours);
    there.refused("certificate").await;
    let seen = &there.link.status().refused[0];
    let reason = "the certificate is not from this cluster's authority";
    assert_eq!(seen.detail, reason);
}

#[tokio::test]
async fn server_refuses_a_caller_with_another_nodes_certificate() {
    let keys = keys();
    let book = Arc::new(Book::default());
    let impostor = start_as(HERE, keys.path(), NodeId(3), &book).await;
    let there = start_as(THERE, keys.path(), THERE, &book).await;

    let refused = impostor.asks(ask(ECHO, "")).await;

    assert_eq!(fault(refused), PeerCertificateError::Ours);
    there.refused("certificate").await;
    let seen = &there.link.status().refused[0];
    assert_eq!(seen.who, "127.0.0.1, as node 1");
    assert!(seen.detail.contains("for another node"), "{}", seen.detail);
}

#[tokio::test]
async fn caller_refuses_a_server_with_another_nodes_certificate() {
    let keys = keys();
    let book = Arc::new(Book::default());
    let here = start_as(HERE, keys.path(), HERE, &book).await;
    let _impostor = start_as(THERE, keys.path(), NodeId(3), &book).await;

    let refused = here.asks(ask(ECHO, "")).await;

    assert_eq!(fault(refused), PeerCertificateError::OtherName);
}

#[tokio::test]
async fn expired_certificate_is_refused_on_both_sides() {
    let old = made_at(now() - DAY * 40);
    let (here, there) = two_nodes_with(old.path(), old.path()).await;

    let refused = here.asks(ask(ECHO, "")).await;

    assert_eq!(fault(refused), PeerCertificateError::Expired);
    there.refused("certificate").await;
}

#[tokio::test]
async fn caller_learns_that_its_certificate_was_refused() {
    let keys = keys();
    let cluster = identity(HERE).cluster;
    // Signed by the same authority, but expired.
    std::fs::remove_dir_all(keys.path().join("node-1")).unwrap();
    pki::add(keys.path(), HERE, now() - DAY * 40, DAY).unwrap();
    assert_eq!(pki::cluster_in(keys.path()).unwrap(), cluster);
    let (here, there) = two_nodes_with(keys.path(), keys.path()).await;

    let refused = here.asks(ask(ECHO, "")).await;

    assert_eq!(fault(refused), PeerCertificateError::Ours);
    there.refused("certificate").await;
    let detail = &there.link.status().refused[0].detail;
    assert!(detail.contains("has expired"), "{detail}");
}

#[tokio::test]
async fn node_without_keys_cannot_connect_to_one_with_keys() {
    let keys = keys();
    let book = Arc::new(Book::default());
    let plain = start(settings(identity(HERE), &book), &book).await;
    let there = start_as(THERE, keys.path(), THERE, &book).await;

    let refused = plain.asks(ask(ECHO, "")).await.unwrap_err();

    assert_eq!(refused.outcome(), RequestOutcome::NotExecuted);
    there.refused("not_a_node").await;
}

#[tokio::test]
async fn link_without_keys_is_limited_to_loopback() {
    let book = Arc::new(Book::default());
    let link = TcpLink::new(settings(identity(HERE), &book));
    let outside: SocketAddr = "192.0.2.1:7946".parse().unwrap();
    book.write(THERE, outside);
    let everywhere = TcpListener::bind("0.0.0.0:0").await.unwrap();

    let asked = link.call(THERE, ask(ECHO, "")).await;
    let listened = link.listen(everywhere, Arc::new(TestHandler::default()));

    let node = THERE;
    let error = HandshakeError::InsecureAddress(outside);
    assert_eq!(asked, Err(LinkError::HandshakeFailed { node, error }));
    let refused = listened.unwrap_err().to_string();
    assert!(refused.contains("zajil cluster init"), "{refused}");
    let loopback = "[::1]:7946".parse().unwrap();
    assert_eq!(check_security(&[loopback], None), Ok(()));
    let both = check_security(&[loopback, outside], None);
    assert_eq!(both, Err(MissingCredentials(outside)));
}
