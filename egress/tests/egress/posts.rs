//! Tests of POST requests: responses, refused addresses, redirects and time limits.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use http::header::{CONTENT_LENGTH, HOST};
use http::{HeaderMap, HeaderValue, StatusCode};
use tokio::io::AsyncWriteExt as _;
use tokio::net::{TcpListener, TcpSocket};
use tokio::time::sleep;
use zajil_egress::{Egress, EgressError, Limits, PostResponse, Target};

use crate::support::{After, BODY, IMPATIENT, LIMITS, Server, egress, read_request, target};

const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";

async fn post(egress: &Egress, url: &Target, limits: Limits) -> Result<PostResponse, EgressError> {
    let body = Bytes::from_static(BODY.as_bytes());
    egress.post(url, HeaderMap::new(), body, limits).await
}

#[tokio::test]
async fn post_returns_the_response() {
    let server = Server::start(OK, After::Wait).await;
    let egress = egress(&["127.0.0.1"], &[&["127.0.0.1"]]);

    let response = post(&egress, &server.url(), LIMITS).await.unwrap();

    assert_eq!(response.status, StatusCode::OK);
    assert_eq!(response.body, "ok");
    let request = server.request();
    assert_eq!(request.lines().next(), Some("POST /hook?a=b HTTP/1.1"));
}

#[tokio::test]
async fn callers_cannot_change_host_and_length() {
    let server = Server::start(OK, After::Wait).await;
    let egress = egress(&["127.0.0.1"], &[&["127.0.0.1"]]);
    let headers = HeaderMap::from_iter([
        (HOST, HeaderValue::from_static("other.test")),
        (CONTENT_LENGTH, HeaderValue::from_static("1")),
    ]);

    let body = Bytes::from_static(BODY.as_bytes());
    let response = egress.post(&server.url(), headers, body, LIMITS).await;

    assert_eq!(response.unwrap().status, StatusCode::OK);
    let request = server.request();
    assert!(request.contains("host: name.test:"), "{request}");
    assert!(!request.contains("other.test"), "{request}");
}

#[tokio::test]
async fn refused_hosts_get_no_connection() {
    let server = Server::start(OK, After::Wait).await;
    let literal = target(&format!("http://{}/", server.address));

    for url in [literal, server.url()] {
        let response = post(&egress(&[], &[&["127.0.0.1"]]), &url, LIMITS).await;

        let refused = EgressError::Refused(server.address.ip());
        assert_eq!(response.unwrap_err(), refused);
    }
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn addresses_are_checked_at_each_connection() {
    let server = Server::start(OK, After::Wait).await;
    let egress = egress(&["127.0.0.2"], &[&["127.0.0.2"], &["127.0.0.1"]]);

    assert_eq!(egress.check(&server.url()).await, Ok(()));
    let response = post(&egress, &server.url(), LIMITS).await;

    let refused = EgressError::Refused(server.address.ip());
    assert_eq!(response.unwrap_err(), refused);
    assert_eq!(server.connections(), 0);
}

#[tokio::test]
async fn next_address_is_tried() {
    let server = Server::start(OK, After::Wait).await;
    // The port is bound, but nothing listens there, so connections are refused.
    let closed = TcpSocket::new_v4().unwrap();
    let address = SocketAddr::from(([127, 0, 0, 2], server.address.port()));
    closed.bind(address).unwrap();
    let egress = egress(&["127.0.0.0/8"], &[&["127.0.0.2", "127.0.0.1"]]);

    let response = post(&egress, &server.url(), LIMITS).await;

    assert_eq!(response.unwrap().status, StatusCode::OK);
}

#[tokio::test]
async fn redirects_are_not_followed() {
    let other = Server::start(OK, After::Wait).await;
    let location = format!("location: http://{}/", other.address);
    let redirect = format!("HTTP/1.1 302 Found\r\n{location}\r\ncontent-length: 0\r\n\r\n");
    let server = Server::start(&redirect, After::Wait).await;
    let egress = egress(&["127.0.0.1"], &[&["127.0.0.1"]]);

    let response = post(&egress, &server.url(), LIMITS).await;

    assert_eq!(response.unwrap().status, StatusCode::FOUND);
    assert_eq!(other.connections(), 0);
}

#[tokio::test]
async fn silent_server_times_out() {
    let server = Server::start("", After::Wait).await;
    let egress = egress(&["127.0.0.1"], &[&["127.0.0.1"]]);

    let response = post(&egress, &server.url(), IMPATIENT).await;

    assert_eq!(response.unwrap_err(), EgressError::TimedOut);
}

#[tokio::test]
async fn connection_without_response_may_need_tls() {
    let server = Server::start("", After::Close).await;
    let egress = egress(&["127.0.0.1"], &[&["127.0.0.1"]]);

    let response = post(&egress, &server.url(), LIMITS).await;

    assert_eq!(response.unwrap_err(), EgressError::NoHttp);
}

#[tokio::test]
async fn endless_response_is_cut() {
    let server = Server::start("HTTP/1.1 200 OK\r\n\r\n", After::Continue).await;
    let egress = egress(&["127.0.0.1"], &[&["127.0.0.1"]]);

    let response = post(&egress, &server.url(), LIMITS).await.unwrap();

    assert_eq!(response.body.len(), LIMITS.max_response_bytes);
}

#[tokio::test]
async fn late_rest_of_a_response_is_no_failure() {
    let incomplete = "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nbegin";
    let server = Server::start(incomplete, After::Wait).await;
    let egress = egress(&["127.0.0.1"], &[&["127.0.0.1"]]);

    let response = post(&egress, &server.url(), IMPATIENT).await.unwrap();

    assert_eq!(response.status, StatusCode::OK);
    assert_eq!(response.body, "begin");
}

#[tokio::test]
async fn connection_is_reused_after_each_kind_of_body() {
    let chunked = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n";
    for (response, body) in [
        (OK, "ok"),
        (chunked, "ok"),
        ("HTTP/1.1 204 No Content\r\n\r\n", ""),
    ] {
        let server = Server::start(response, After::Repeat).await;
        let egress = egress(&["127.0.0.1"], &[&["127.0.0.1"]]);

        for _ in 0..200 {
            assert_eq!(
                post(&egress, &server.url(), LIMITS).await.unwrap().body,
                body
            );
        }

        assert_eq!(server.connections(), 1);
    }
}

#[tokio::test]
async fn connection_that_the_server_closed_fails_no_post() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = target(&format!("http://{}/", listener.local_addr().unwrap()));
    let egress = egress(&["127.0.0.1"], &[]);

    for _ in 0..2 {
        let serve = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            read_request(&mut stream).await;
            stream.write_all(OK.as_bytes()).await.unwrap();
            Ok(stream)
        };
        let (response, stream) = tokio::try_join!(post(&egress, &url, LIMITS), serve).unwrap();
        assert_eq!(response.body, "ok");
        drop(stream);
        // Lets the runtime poll its sockets.
        sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn idle_connection_is_closed() {
    // The server accepts no second connection while the first one is open.
    let server = Server::start(OK, After::Repeat).await;
    let [first, second] = [(); 2].map(|()| egress(&["127.0.0.1"], &[&["127.0.0.1"]]));
    post(&first, &server.url(), LIMITS).await.unwrap();

    tokio::time::pause();
    sleep(Duration::from_secs(6)).await;
    tokio::time::resume();

    assert_eq!(
        post(&second, &server.url(), LIMITS).await.unwrap().body,
        "ok"
    );
}
