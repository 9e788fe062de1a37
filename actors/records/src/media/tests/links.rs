//! Tests of files that are downloaded from links. The servers are on loopback, which the
//! configuration allows here.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use zajil_egress::{EgressConfig, SystemResolver, Target};
use zajil_model::problem;

use super::*;

const HELLO: &str = "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello";

/// Returns a library that may download from loopback.
fn fixture() -> Fixture {
    fixture_with(EgressConfig {
        allow_networks: vec!["127.0.0.0/8".parse().unwrap()],
        own_listeners: Vec::new(),
    })
}

fn fixture_with(config: EgressConfig) -> Fixture {
    let fixture = Fixture::new();
    let egress = Egress::new(config, Arc::new(SystemResolver::default()));
    fixture.library.configure(MediaSettings {
        egress: egress.unwrap(),
        account_bytes: 8,
    });
    fixture
}

/// Sends a response to one request, and returns the link to it.
async fn serve(fixture: &Fixture, response: &str) -> Target {
    let response = response.to_owned();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let link = format!("http://{}/a.txt", listener.local_addr().unwrap());
    fixture.tasks.spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut request = [0; 1_024];
        let length = stream.read(&mut request).await.unwrap();
        assert!(request[..length].starts_with(b"GET /a.txt"));
        stream.write_all(response.as_bytes()).await.unwrap();
    });
    link.parse().unwrap()
}

async fn download(fixture: &Fixture, link: &Target) -> Result<StoredMedia, MediaError> {
    let (library, all) = (&fixture.library, |_: &MediaFile| Ok(()));
    library.download_link(account(), link, None, &all).await
}

#[tokio::test]
async fn link_is_downloaded() {
    let fixture = fixture();
    let link = serve(&fixture, HELLO).await;

    let stored = download(&fixture, &link).await.unwrap();

    assert_eq!(&*stored.file.mime_type, "text/plain");
    assert_eq!(fixture.bytes(&stored.file).await, Some(b"hello".to_vec()));
}

#[tokio::test]
async fn file_of_an_interrupted_request_is_kept_for_a_day() {
    let fixture = fixture();
    let link = serve(&fixture, HELLO).await;

    // A request deletes the file after the download, unless the request is interrupted. So the test
    // does not delete the file.
    let stored = download(&fixture, &link).await.unwrap();

    assert_eq!(stored.expires_at, fixture.clock.now() + DAY);
}

#[tokio::test]
async fn file_that_the_channel_refuses_is_not_kept() {
    let fixture = fixture();
    let link = serve(&fixture, HELLO).await;
    let check = |file: &MediaFile| {
        assert_eq!((&*file.mime_type, file.size), ("text/plain", 5));
        Err(Unfit::Kind(&["image"]))
    };

    let library = &fixture.library;
    let stored = library.download_link(account(), &link, None, &check).await;

    assert_eq!(stored, Err(MediaError::Unfit(Unfit::Kind(&["image"]))));
}

async fn redirect(fixture: &Fixture, to: &Target) -> Target {
    let moved = format!("HTTP/1.1 302 Found\r\nlocation: {to}\r\ncontent-length: 0\r\n\r\n");
    serve(fixture, &moved).await
}

#[tokio::test]
async fn five_redirects_are_followed() {
    let fixture = fixture();
    for (redirects, size) in [(5, Some(5)), (6, None)] {
        let mut link = serve(&fixture, HELLO).await;
        for _ in 0..redirects {
            link = redirect(&fixture, &link).await;
        }

        let stored = download(&fixture, &link).await;

        assert_eq!(stored.ok().map(|stored| stored.file.size), size);
    }
}

#[tokio::test]
async fn redirect_is_checked_like_the_link() {
    let fixture = fixture_with(EgressConfig {
        allow_networks: vec!["127.0.0.1/32".parse().unwrap()],
        own_listeners: Vec::new(),
    });
    let listener = TcpListener::bind("127.0.0.2:0").await.unwrap();
    let private = format!("http://{}/a.txt", listener.local_addr().unwrap());
    let link = redirect(&fixture, &private.parse().unwrap()).await;

    let reason = download(&fixture, &link).await.unwrap_err().to_string();

    assert!(
        reason
            .contains(&problem::redirect_failed("127.0.0.2", problem::link_private()).to_string()),
        "{reason}"
    );
}

#[tokio::test]
async fn server_names_the_file_and_must_not_send_an_error() {
    let fixture = fixture();
    for (name, body, is_taken) in [
        ("17.pdf", "%PDF-1", true),
        ("17.pdf", "Log in", false),
        ("17.csv", "{\"a\":1}", false),
        ("17.csv", "<html>", false),
    ] {
        let head = format!("HTTP/1.0 200 OK\r\ncontent-disposition: inline; filename={name}");
        let link = serve(&fixture, &format!("{head}\r\n\r\n{body}")).await;

        match download(&fixture, &link).await {
            Ok(stored) => assert_eq!((stored.name.as_deref(), is_taken), (Some(name), true)),
            Err(error) => assert!(!is_taken && matches!(error, MediaError::WrongContent(_))),
        }
    }
}

#[tokio::test]
async fn refused_link_suggests_what_its_sender_can_do() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let link = format!("http://{address}/a.txt").parse().unwrap();

    for (own_listeners, remedy) in [
        (vec![], problem::link_private()),
        (vec![address], problem::link_to_own_listener()),
    ] {
        let fixture = fixture_with(EgressConfig {
            allow_networks: Vec::new(),
            own_listeners,
        });

        let Err(MediaError::Link(reason)) = download(&fixture, &link).await else {
            panic!("no error");
        };

        assert_eq!(reason, remedy);
    }
}

#[tokio::test]
async fn full_account_must_delete_files_first() {
    let fixture = fixture();
    let first = fixture.upload(b"hello").await;

    let pieces = stream::iter(pieces(b"world"));
    let second = fixture.library.upload(account(), None, pieces).await;

    assert_eq!(second, Err(MediaError::AccountFull(8)));
    fixture.library.delete(account(), first.id).await.unwrap();
    fixture.upload(b"world").await;
}

#[tokio::test]
async fn error_of_a_script_is_no_text_file() {
    let fixture = fixture();
    let link = serve(
        &fixture,
        "HTTP/1.0 200 OK\r\ncontent-type: text/html\r\n\r\nFailed",
    )
    .await;

    let refused = download(&fixture, &link).await;

    assert!(matches!(refused, Err(MediaError::WrongContent(_))));
}
