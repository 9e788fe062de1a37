//! Connector for the HTTP client, with one time limit for DNS, TCP, the proxy and TLS.
//!
//! The limit is shorter than the time limit of a request. So if a request gets no connection, the
//! connector fails first, and the request counts as not sent. If the request timed out instead, its
//! outcome would be ambiguous.

use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use http::Uri;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::rt::TokioIo;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use tower_service::Service;
use zajil_egress::{Connect, Connection, Proxy, TcpConnector, tcp_connector};

use super::NoReply;
use crate::config::{CloudConfig, ConfigError};

/// Must be well below the time limit of a request.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

type BoxError = Box<dyn Error + Send + Sync>;

#[derive(Clone, Debug)]
pub(super) enum Connector {
    Direct(HttpsConnector<TcpConnector>),
    /// TLS runs inside a tunnel of the proxy, so the proxy sees no token.
    Proxied(HttpsConnector<Tunnel<TcpConnector>>),
}

impl Connector {
    pub(super) fn new(config: &CloudConfig) -> Result<Self, ConfigError> {
        #[expect(deprecated, reason = "see `ring` in the workspace's Cargo.toml")]
        let tls = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_protocol_versions(&[&TLS13, &TLS12])
            .map_err(|error| ConfigError::Tls(error.to_string()))?
            .with_root_certificates(authorities(config.tls_ca.as_deref())?)
            .with_no_client_auth();
        let builder = HttpsConnectorBuilder::new().with_tls_config(tls);
        let builder = if config.base_url.starts_with("http:") {
            builder.https_or_http()
        } else {
            builder.https_only()
        };
        let builder = builder.enable_http1();
        let tcp = tcp_connector();
        Ok(match &config.proxy {
            None => Self::Direct(builder.wrap_connector(tcp)),
            Some(proxy) => {
                let proxy = Proxy::parse(proxy).ok_or(ConfigError::Proxy)?;
                Self::Proxied(builder.wrap_connector(proxy.tunnel(tcp)))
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
    let path = file.map_or_default(Path::to_owned);
    zajil_egress::authorities(file).map_err(|reason| ConfigError::Authorities(path, reason))
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use tokio::net::TcpListener;
    use tokio::runtime::Builder;

    use super::*;

    #[test]
    fn lookup_needs_no_thread_of_the_store() {
        let mut runtime = Builder::new_current_thread();
        let runtime = runtime
            .max_blocking_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let (end_read, read_ends) = mpsc::channel::<()>();
        runtime.spawn_blocking(move || read_ends.recv());

        let connected = runtime.block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let config = CloudConfig {
                base_url: format!("http://localhost:{}", listener.local_addr().unwrap().port()),
                ..CloudConfig::default()
            };
            let connector = Connector::new(&config).unwrap();
            connector.connect(config.base_url.parse().unwrap()).await
        });

        drop(end_read);
        assert_eq!(connected.err().map(|error| error.to_string()), None);
    }
}
