//! Tests of peers that must be refused, and of invalid input.

use metrics_util::debugging::DebuggingRecorder;
use rand::rngs::SmallRng;
use rand::{Rng, RngExt, SeedableRng};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use zajil_model::format::FORMAT;

use super::super::frame::Frame;
use super::super::handshake::{ClientHello, Hello, ServerHello, read_hello, write_hello};
use super::*;

/// Connects and performs the client side of the handshake with the given hello.
async fn connect(to: &Node, hello: Hello) -> (TcpStream, ServerHello) {
    let mut stream = TcpStream::connect(to.address).await.unwrap();
    let client_hello = ClientHello {
        hello,
        to: THERE.0,
        lane: TrafficClass::Control,
    };
    write_hello(&mut stream, &client_hello).await.unwrap();
    let answer = read_hello(&mut stream).await.unwrap();
    (stream, answer)
}

/// Waits until the other end closes the connection.
async fn closed(mut stream: TcpStream) {
    let mut rest = Vec::new();
    // A reset also ends the connection.
    timeout(LONG, stream.read_to_end(&mut rest))
        .await
        .unwrap()
        .ok();
}

async fn two_that_differ(change: impl FnOnce(&mut Identity)) -> (Node, Node) {
    let book = Arc::new(Book::default());
    let mut me = identity(HERE);
    change(&mut me);
    let here = start(settings(me, &book), &book).await;
    let there = start(settings(identity(THERE), &book), &book).await;
    (here, there)
}

#[tokio::test]
async fn node_of_another_cluster_is_refused_on_both_sides() {
    let (here, there) = two_that_differ(|it| it.cluster = "bazaar".parse().unwrap()).await;

    let refused = here.asks(ask(ECHO, "")).await.unwrap_err();

    let (theirs, ours) = ("souq".to_owned(), "bazaar".to_owned());
    let error = HandshakeError::OtherCluster { theirs, ours };
    let node = THERE;
    assert_eq!(refused, LinkError::HandshakeFailed { node, error });
    assert_eq!(refused.outcome(), RequestOutcome::NotExecuted);
    there.refused("cluster").await;
    let seen = &there.link.status().refused[0];
    assert_eq!(seen.who, "127.0.0.1, as node 1");
    assert_eq!(
        seen.detail,
        "the peer belongs to cluster bazaar, this node to souq"
    );
}

#[tokio::test]
async fn duplicate_node_id_is_refused_on_both_sides() {
    let (_, there) = two_nodes().await;
    let book = there.book.clone();
    let copy = TcpLink::new(settings(identity(THERE), &book));
    // The copy looks for node 3 at an address that now belongs to node 2.
    book.write(NodeId(3), there.address);

    let refused = copy.call(NodeId(3), ask(ECHO, "")).await.unwrap_err();

    let node = THERE;
    let error = HandshakeError::SameNode { node };
    let node = NodeId(3);
    assert_eq!(refused, LinkError::HandshakeFailed { node, error });
    assert!(refused.to_string().contains("was a data folder copied?"));
    there.refused("same_node").await;
}

#[tokio::test]
async fn outdated_address_does_not_connect_to_the_wrong_node() {
    let (here, there) = two_nodes().await;
    here.book.write(NodeId(3), there.address);

    let refused = here.link.call(NodeId(3), ask(ECHO, "")).await.unwrap_err();

    assert_eq!(refused.outcome(), RequestOutcome::NotExecuted);
    assert_eq!(here.refusals(), ["other_node"]);
    there.refused("other_node").await;
}

#[tokio::test]
async fn node_with_a_newer_format_learns_the_reason() {
    let (_, there) = two_nodes().await;
    let newer = Hello {
        format: FORMAT + 1,
        ..Hello::of(&identity(NodeId(5)))
    };

    let (stream, answer) = connect(&there, newer).await;

    assert_eq!(answer.refused.as_deref(), Some("version"));
    closed(stream).await;
    there.refused("version").await;
    let seen = &there.link.status().refused[0];
    assert!(seen.detail.starts_with("the peer has a newer format"));
    assert!(seen.lasts);
}

#[tokio::test]
async fn caller_reports_a_server_with_a_newer_format() {
    let (here, _) = two_nodes().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    here.book.write(THERE, listener.local_addr().unwrap());
    let newer = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let _: ClientHello = read_hello(&mut stream).await.unwrap();
        let hello = Hello {
            format: FORMAT + 1,
            ..Hello::of(&identity(THERE))
        };
        let refused = Some("version".to_owned());
        write_hello(&mut stream, &ServerHello { hello, refused })
            .await
            .unwrap();
    };

    let (refused, ()) = tokio::join!(here.asks(ask(ECHO, "")), newer);

    let error = HandshakeError::Format { theirs: FORMAT + 1 };
    let node = THERE;
    assert_eq!(refused, Err(LinkError::HandshakeFailed { node, error }));
}

#[tokio::test]
async fn unknown_frame_kind_gets_the_reply_unsupported() {
    let (_, there) = two_nodes().await;
    let (mut stream, _) = connect(&there, Hello::of(&identity(NodeId(5)))).await;

    let mut bytes = Vec::new();
    Frame::Unknown { id: 6 }.encode(&mut bytes);
    stream.write_all(&bytes).await.unwrap();

    let mut buffer = bytes::BytesMut::new();
    let reply = loop {
        stream.read_buf(&mut buffer).await.unwrap();
        let frame = Frame::take(&mut buffer, TrafficClass::Control).unwrap();
        if let Some(Frame::Reply { id, answer }) = frame {
            break (id, answer);
        }
    };
    let unsupported = super::super::frame::ReplyFrame::Reply(Reply::Unsupported);
    assert_eq!(reply, (6, unsupported));
}

#[tokio::test]
async fn too_long_frame_closes_the_connection_and_is_counted() {
    let recorder = DebuggingRecorder::new();
    let seen = recorder.snapshotter();
    let _recording = metrics::set_default_local_recorder(&recorder);
    let (here, there) = two_nodes().await;
    let (mut stream, _) = connect(&there, Hello::of(&identity(NodeId(5)))).await;

    stream
        .write_all(&(64_u32 << 20).to_be_bytes())
        .await
        .unwrap();
    closed(stream).await;

    let counted = async {
        while !format!("{:?}", seen.snapshot()).contains("malformed") {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(LONG, counted).await.unwrap();
    assert!(here.asks(ask(ECHO, "")).await.is_ok());
}

#[tokio::test]
async fn malformed_reply_closes_the_connection() {
    let (here, _) = two_nodes().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    here.book.write(THERE, listener.local_addr().unwrap());
    let rogue = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        let _: ClientHello = read_hello(&mut stream).await.unwrap();
        let hello = Hello::of(&identity(THERE));
        let refused = None;
        write_hello(&mut stream, &ServerHello { hello, refused })
            .await
            .unwrap();
        // The first frame is a ping, followed by the request.
        stream.read_exact(&mut [0; 60]).await.unwrap();
        stream.write_all(&[0xff; 64]).await.unwrap();
        closed(stream).await;
    };

    let (answer, ()) = tokio::join!(here.asks(ask(HANG, "").long(100)), rogue);

    let LinkError::Unreachable {
        reason, outcome, ..
    } = answer.unwrap_err()
    else {
        panic!("unexpected result");
    };
    assert!(
        reason.starts_with("the peer violated the protocol"),
        "{reason}"
    );
    assert_eq!(outcome, RequestOutcome::Unknown);
}

#[tokio::test]
async fn connections_without_a_valid_handshake_are_closed() {
    let book = Arc::new(Book::default());
    let mut brief = settings(identity(THERE), &book);
    brief.timeouts.hello_within = Duration::from_millis(50);
    let there = start(brief, &book).await;

    let silent = TcpStream::connect(there.address).await.unwrap();
    let mut browser = TcpStream::connect(there.address).await.unwrap();
    browser
        .write_all(b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
        .await
        .unwrap();

    closed(browser).await;
    closed(silent).await;
    there.refused("not_a_node").await;
    there.refused("late").await;
}

/// Sends random bytes before and after the handshake.
#[tokio::test]
async fn random_bytes_close_connections_but_never_stop_the_node() {
    let seed = crate::testing::seed();
    let mut random = SmallRng::seed_from_u64(seed);
    let (here, there) = two_nodes().await;

    for round in 0..200_u64 {
        let mut garbage = vec![0; random.random_range(1..4_096)];
        random.fill_bytes(&mut garbage);
        let mut stream = if random.random_bool(0.8) {
            // Start with a small length. The decoder rejects a large one before it reads the rest.
            garbage.iter_mut().take(3).for_each(|it| *it = 0);
            connect(&there, Hello::of(&identity(NodeId(100 + round))))
                .await
                .0
        } else {
            TcpStream::connect(there.address).await.unwrap()
        };
        // The node may close the connection before all bytes are written.
        stream.write_all(&garbage).await.ok();
        stream.shutdown().await.ok();
        closed(stream).await;
    }

    assert!(here.asks(ask(ECHO, "")).await.is_ok());
    assert!(there.link.status().refused.len() <= 256);
}
