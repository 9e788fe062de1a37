//! The only way out: WhatsApp's socket and file hosts, or one server on loopback in their place.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::stream::BoxStream;
use http::header::{CONTENT_TYPE, ORIGIN, USER_AGENT};
use http::{HeaderMap, HeaderValue, Uri};
use tokio::sync::Semaphore;
use tokio_websockets::{ClientBuilder, WebSocketStream};
use whatsapp_rust::anyhow::{Result, ensure};
use whatsapp_rust::wacore::net::{
    HttpClient, HttpRequest, HttpResponse, WHATSAPP_WEB_ORIGIN, WHATSAPP_WEB_WS_URL,
};
use zajil_egress::{Download, Egress, EgressConfig, Limits, PostResponse, SystemResolver, Target};

use crate::config::WebConfigError;

pub(crate) type WebSocket = WebSocketStream<Box<dyn zajil_egress::Connection>>;

const AGENT: HeaderValue = HeaderValue::from_static(concat!("Zajil/", env!("CARGO_PKG_VERSION")));

/// WhatsApp's servers expect it of every linked device.
const WEB_ORIGIN: HeaderValue = HeaderValue::from_static(WHATSAPP_WEB_ORIGIN);

const FILE_DOMAIN: &str = ".whatsapp.net";

/// Meta's JavaScript SDK, which states the same revision as WhatsApp Web.
const SDK_URL: &str = "https://connect.facebook.net/en_US/sdk.js";

/// The script has about 300 KB.
const SDK_LIMITS: Limits = Limits {
    timeout: Duration::from_secs(20),
    max_response_bytes: 4 << 20,
};

/// The library downloads history and account settings into memory, in parts of a few megabytes.
const SYNC_LIMITS: Limits = Limits {
    timeout: Duration::from_secs(120),
    max_response_bytes: 64 << 20,
};

/// Bounds the memory of such downloads when many phones are paired at once.
const MAX_SYNC_DOWNLOADS: usize = 2;

/// A frame of WhatsApp has a length of three bytes, and that many bytes after it.
const MAX_SOCKET_MESSAGE: usize = 3 + (1 << 24);

#[derive(Debug)]
pub(crate) struct Network {
    egress: Egress,
    socket_url: String,
    stand_in: Option<SocketAddr>,
    sync_downloads: Semaphore,
}

impl Network {
    pub(crate) fn new(url: Option<&str>) -> Result<Self, WebConfigError> {
        let stand_in = url
            .map(|url| loopback(url).ok_or(WebConfigError::Url))
            .transpose()?;
        let allowed = stand_in.and_then(|address| address.ip().to_string().parse().ok());
        let config = EgressConfig {
            allow_networks: allowed.into_iter().collect(),
            ..EgressConfig::default()
        };
        Ok(Self {
            egress: Egress::new(config, Arc::new(SystemResolver::default()))?,
            socket_url: url.unwrap_or(WHATSAPP_WEB_WS_URL).to_owned(),
            stand_in,
            sync_downloads: Semaphore::new(MAX_SYNC_DOWNLOADS),
        })
    }

    pub(crate) fn check_build(&self) -> Result<()> {
        ensure!(
            self.stand_in.is_some() || !cfg!(feature = "test-server"),
            "this build is for tests and checks no certificate: set web.url, or use a normal build"
        );
        Ok(())
    }

    pub(crate) async fn socket(&self) -> Result<WebSocket> {
        let target = self.target(&self.socket_url.replacen("ws", "http", 1))?;
        let stream = self.egress.connect(&target).await?;
        let limits = tokio_websockets::Limits::default().max_payload_len(Some(MAX_SOCKET_MESSAGE));
        let request = ClientBuilder::new()
            .uri(&self.socket_url)?
            .limits(limits)
            .add_header(ORIGIN, WEB_ORIGIN)?
            .add_header(USER_AGENT, AGENT)?;
        Ok(request.connect_on(stream).await?.0)
    }

    pub(crate) async fn sdk_script(&self) -> Result<Vec<u8>> {
        let headers = HeaderMap::from_iter([(USER_AGENT, AGENT)]);
        let target = self.target(SDK_URL)?;
        let download = self.egress.get(&target, headers, SDK_LIMITS).await?;
        ensure!(download.status.is_success(), "status {}", download.status);
        read_all(download).await
    }

    pub(crate) async fn get_file(&self, url: &str, limits: Limits) -> Result<Download> {
        let target = self.file_target(url)?;
        Ok(self.egress.get(&target, file_headers(), limits).await?)
    }

    pub(crate) async fn post_file(
        &self,
        url: &str,
        length: u64,
        parts: BoxStream<'static, io::Result<Bytes>>,
        limits: Limits,
    ) -> Result<PostResponse> {
        let (target, mut headers) = (self.file_target(url)?, file_headers());
        headers.insert(
            CONTENT_TYPE,
            HeaderValue::from_static("application/octet-stream"),
        );
        let upload = self.egress.upload(&target, headers, length, parts, limits);
        Ok(upload.await?)
    }

    fn file_target(&self, url: &str) -> Result<Target> {
        ensure!(
            self.stand_in.is_some() || is_file_url(url),
            "the file is not at a host of WhatsApp"
        );
        self.target(url)
    }

    fn target(&self, url: &str) -> Result<Target> {
        self.check_build()?;
        let Some(address) = self.stand_in else {
            return Ok(url.parse()?);
        };
        let uri: Uri = url.parse()?;
        let query = uri.query().map_or_default(|query| format!("?{query}"));
        Ok(format!("http://{address}{}{query}", uri.path()).parse()?)
    }
}

#[async_trait]
impl HttpClient for Network {
    async fn execute(&self, request: HttpRequest) -> Result<HttpResponse> {
        ensure!(request.method == "GET", "the library may only download");
        let _turn = self.sync_downloads.acquire().await?;
        let download = self.get_file(&request.url, SYNC_LIMITS).await?;
        Ok(HttpResponse {
            status_code: download.status.as_u16(),
            body: read_all(download).await?,
        })
    }
}

pub(crate) fn loopback(url: &str) -> Option<SocketAddr> {
    let uri: Uri = url.parse().ok()?;
    let ip: IpAddr = uri.host()?.trim_matches(['[', ']']).parse().ok()?;
    let is_valid = url.starts_with("ws://") && !url.contains('@') && ip.is_loopback();
    is_valid.then_some(SocketAddr::new(ip, uri.port_u16()?))
}

fn is_file_url(url: &str) -> bool {
    url.parse::<Target>().is_ok_and(|target| {
        let host = target.host();
        host.ends_with(FILE_DOMAIN) && url.starts_with(&format!("https://{host}/"))
    })
}

fn file_headers() -> HeaderMap {
    HeaderMap::from_iter([(USER_AGENT, AGENT), (ORIGIN, WEB_ORIGIN)])
}

async fn read_all(mut download: Download) -> Result<Vec<u8>> {
    let mut body = Vec::new();
    while let Some(part) = download.next().await {
        body.extend_from_slice(&part?);
    }
    Ok(body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stand_in_must_be_plain_and_on_loopback() {
        assert_eq!(loopback("ws://[::1]:81/ws"), "[::1]:81".parse().ok());
        for url in [
            "wss://127.0.0.1:81",
            "ws://localhost:81",
            "ws://192.0.2.1:81",
            "127.0.0.1:81",
        ] {
            assert_eq!(loopback(url), None, "{url}");
        }
    }

    #[test]
    fn stand_in_replaces_every_host() {
        let network = Network::new(Some("ws://127.0.0.1:81/ws")).unwrap();
        let target = network.target("https://files.test/a?b=c").unwrap();
        assert_eq!(target.to_string(), "http://127.0.0.1:81/a?b=c");
    }

    #[test]
    fn test_build_needs_a_stand_in() {
        let checked = Network::new(None).unwrap().check_build();
        assert_eq!(checked.is_err(), cfg!(feature = "test-server"));
    }

    #[test]
    fn files_come_only_from_whatsapp() {
        assert!(is_file_url("https://mmg.whatsapp.net/v/a?b=c"));
        assert!(!is_file_url("http://mmg.whatsapp.net/a"));
        for rest in [".other.test/a", "@other.test/a", ":81/a"] {
            assert!(!is_file_url(&format!("https://mmg.whatsapp.net{rest}")));
        }
    }
}
