//! Explains a start that waits for other nodes or converts data, on both addresses of the node.
//!
//! An ordinary start shows no notice. Its callers wait in the queue of the listener for a moment,
//! which serves them better than a refusal.

use std::os::fd::AsFd as _;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Result;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use zajil_api::{ServerLimits, starting_api_router, starting_operations_router};
use zajil_node_host::data_dir::NodeEndpoints;
use zajil_tasks::Tasks;

use crate::assembly::BoundListeners;
use crate::config::Config;

/// Time limit for the last refusals. A slow client must not delay the start.
const SHUTDOWN_DEADLINE: Duration = Duration::from_millis(500);

/// The reason between the end of the upgrade and the first request that the node serves.
const LAST_REASON: &str = "the data is upgraded, and the node is about to serve";

/// What a starting node waits for or works on. While this is `Some`, the start may take any time,
/// and its future may be dropped.
pub type StartStatus = watch::Sender<Option<String>>;

#[derive(Debug)]
pub(crate) struct StartNotice<'a> {
    listeners: &'a BoundListeners,
    limits: &'a ServerLimits,
    data_dir: &'a Path,
    status: &'a StartStatus,
    servers: Tasks,
    /// Set when the notice is first shown.
    stop: OnceLock<CancellationToken>,
}

impl<'a> StartNotice<'a> {
    pub(crate) fn new(
        listeners: &'a BoundListeners,
        config: &'a Config,
        status: &'a StartStatus,
    ) -> Self {
        Self {
            listeners,
            limits: &config.connections,
            data_dir: &config.data_dir,
            status,
            servers: Tasks::new(),
            stop: OnceLock::new(),
        }
    }

    /// The process must have locked the data folder.
    pub(crate) fn show(&self, sentence: &str) {
        self.status.send_replace(Some(sentence.to_owned()));
        self.stop.get_or_init(|| {
            let stop = CancellationToken::new();
            if let Err(error) = self.serve(&stop) {
                tracing::warn!(%error, "cannot respond to requests until the node has started");
            }
            stop
        });
    }

    /// Says that the rest of the start is an ordinary one. Requests are still refused.
    pub(crate) fn on_upgraded(&self) {
        self.status.send_replace(None);
    }

    /// Leaves the addresses to the node. No request is refused after this has returned.
    pub(crate) async fn end(mut self) {
        if let Some(stop) = self.stop.take() {
            stop.cancel();
        }
        self.servers.close();
        self.servers.wait().await;
    }

    fn serve(&self, stop: &CancellationToken) -> Result<()> {
        let status = self.status.subscribe();
        let reason = move || status.borrow().as_deref().unwrap_or(LAST_REASON).to_owned();
        let operations = starting_operations_router(Arc::new(reason));
        for (listener, router) in [
            (&self.listeners.api, starting_api_router()),
            (&self.listeners.operations, operations),
        ] {
            // A second descriptor of the same socket, so that no connection is refused between the
            // end of this server and the start of the node's own.
            let listener = TcpListener::from_std(listener.as_fd().try_clone_to_owned()?.into())?;
            let limits = ServerLimits {
                shutdown_deadline: SHUTDOWN_DEADLINE,
                ..self.limits.clone()
            };
            let stopped = stop.clone().cancelled_owned();
            self.servers
                .spawn(zajil_api::serve(listener, router, None, limits, stopped));
        }
        Ok(self.listeners.addresses.endpoints().write(self.data_dir)?)
    }
}

/// The start has failed, or was given up.
impl Drop for StartNotice<'_> {
    fn drop(&mut self) {
        if let Some(stop) = self.stop.take() {
            stop.cancel();
            NodeEndpoints::remove(self.data_dir);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpStream;

    use super::*;

    /// Returns the head and the body of the response.
    async fn call(address: std::net::SocketAddr, request: &str) -> (String, Value) {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let request = format!("{request} HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        (head.to_owned(), serde_json::from_str(body).unwrap())
    }

    #[tokio::test]
    async fn waiting_node_is_alive_and_refuses_with_its_reason() {
        let folder = tempfile::tempdir().unwrap();
        let (config, status) = (Config::in_folder(folder.path()), StartStatus::default());
        let bound = BoundListeners::bind(&config).await.unwrap();
        let notice = StartNotice::new(&bound, &config, &status);
        assert_eq!(NodeEndpoints::read(folder.path()), None);

        notice.show("step 1");
        notice.show("step 2");

        let node = NodeEndpoints::read(folder.path()).unwrap();
        for probe in ["GET /livez", "GET /healthz"] {
            let (head, _) = call(node.operations, probe).await;
            assert!(head.starts_with("HTTP/1.1 200"), "{head}");
        }
        let (head, readiness) = call(node.operations, "GET /readyz").await;
        assert!(head.starts_with("HTTP/1.1 503"), "{head}");
        assert_eq!(readiness["data"]["checks"]["upgrade"]["detail"], "step 2");
        let (head, failure) = call(node.operations, "GET /callbackz").await;
        assert!(head.starts_with("HTTP/1.1 503"), "{head}");
        assert_eq!(failure["message"], "the node is starting: step 2");
        let (head, failure) = call(node.api, "POST /integration/v1/messages/send").await;
        assert!(head.starts_with("HTTP/1.1 503"), "{head}");
        assert!(head.contains("retry-after: 1"), "{head}");
        assert_eq!(failure["error_code"], "unavailable");
        assert!(!failure.to_string().contains("step"), "{failure}");
        drop(notice);
        assert_eq!(NodeEndpoints::read(folder.path()), None);
    }

    #[tokio::test]
    async fn node_gets_the_connections_after_the_notice() {
        let folder = tempfile::tempdir().unwrap();
        let (config, status) = (Config::in_folder(folder.path()), StartStatus::default());
        let bound = BoundListeners::bind(&config).await.unwrap();
        let notice = StartNotice::new(&bound, &config, &status);
        notice.show("step 1");

        notice.end().await;

        let client = TcpStream::connect(bound.addresses.api).await.unwrap();
        let (_, peer) = bound.api.accept().await.unwrap();
        assert_eq!(peer, client.local_addr().unwrap());
    }
}
