//! Connector for the HTTP client, with one time limit for DNS, TCP, the proxy and TLS.
//!
//! The limit is shorter than the time limit of a request. So if a request gets no connection, the
//! connector fails first, and the request counts as not sent. If the request timed out instead, its
//! outcome would be ambiguous.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderValue, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::rt::TokioIo;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::version::TLS13;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use tower_service::Service as _;
use zajil_egress::{Connect, Connection};
use zajil_model::message::link;

use super::NoReply;
use crate::config::{CloudConfig, ConfigError};

/// Must be well below the time limit of a request.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

type BoxError = Box<dyn Error + Send + Sync>;

#[derive(Clone, Debug)]
pub(super) enum Connector {
    Direct(HttpsConnector<HttpConnector>),
    /// TLS runs inside a tunnel of the proxy, so the proxy sees no token.
    Proxied(HttpsConnector<Tunnel<HttpConnector>>),
}

impl Connector {
    pub(super) fn new(config: &CloudConfig) -> Result<Self, ConfigError> {
        let tls = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_protocol_versions(&[&TLS13])
            .map_err(|error| ConfigError::Tls(error.to_string()))?
            .with_root_certificates(authorities(config.tls_ca.as_deref())?)
            .with_no_client_auth();
        let builder = HttpsConnectorBuilder::new().with_tls_config(tls);
        let builder = if config.base_url.starts_with("http:") {
            builder.https_or_http()
        } else {
            builder.https_only()
        };
        let (builder, mut tcp) = (builder.enable_http1(), HttpConnector::new());
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        Ok(match &config.proxy {
            None => Self::Direct(builder.wrap_connector(tcp)),
            Some(proxy) => {
                let tunnel = tunnel(proxy, tcp).ok_or(ConfigError::Proxy)?;
                Self::Proxied(builder.wrap_connector(tunnel))
            }
        })
    }

    pub(super) async fn connect(&self, uri: Uri) -> Result<Box<dyn Connection>, BoxError> {
        let connecting = match self.clone() {
            Self::Direct(mut connector) => connector.call(uri),
            Self::Proxied(mut connector) => connector.call(uri),
        };
        let stream = tokio::time::timeout(CONNECT_TIMEOUT, connecting).await??;
        Ok(Box::new(TokioIo::new(stream)))
    }
}

impl Connect for Connector {
    /// Servers close idle connections after a minute or more.
    const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
    type Error = NoReply;

    async fn open(&self, uri: &Uri) -> Result<Box<dyn Connection>, NoReply> {
        self.connect(uri.clone()).await.or(Err(NoReply::NotSent))
    }

    fn broken(_: &Uri, may_have_arrived: bool) -> NoReply {
        if may_have_arrived {
            NoReply::Lost
        } else {
            NoReply::NotSent
        }
    }
}

/// Returns the public authorities, and those in the file.
fn authorities(file: Option<&Path>) -> Result<RootCertStore, ConfigError> {
    let mut roots: RootCertStore = webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect();
    let Some(file) = file else {
        return Ok(roots);
    };
    let unusable = |reason: String| ConfigError::Authorities(file.to_owned(), reason);
    let own: Result<Vec<_>, _> = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    let own = own.map_err(|error| unusable(error.to_string()))?;
    match roots.add_parsable_certificates(own) {
        (1.., 0) => Ok(roots),
        (_, 0) => Err(unusable("it has none".to_owned())),
        (_, damaged) => Err(unusable(format!("{damaged} of them are damaged"))),
    }
}

/// Returns `None` if the URL of the proxy is malformed.
fn tunnel(proxy: &str, tcp: HttpConnector) -> Option<Tunnel<HttpConnector>> {
    let rest = proxy.strip_prefix("http://")?.trim_end_matches('/');
    let (login, address) = match rest.rsplit_once('@') {
        Some((login, address)) => (Some(login), address),
        None => (None, rest),
    };
    let uri: Uri = format!("http://{address}").parse().ok()?;
    if uri.port().is_none() || address.contains(['/', '?', '#']) {
        return None;
    }
    let tunnel = Tunnel::new(uri, tcp);
    let Some(login) = login else {
        return Some(tunnel);
    };
    let basic = format!("Basic {}", STANDARD.encode(link::decoded(login)?));
    Some(tunnel.with_auth(HeaderValue::try_from(basic).ok()?))
}
