//! Starts the delivery of events to the webhooks of customers.

use std::net::SocketAddr;
use std::sync::Arc;

use rustix::process::{Resource, getrlimit, setrlimit};
use zajil_actors::engine::Engine;
use zajil_actors::webhooks::EndpointPorts;
use zajil_api::ApiEventFormat;
use zajil_egress::Egress;
use zajil_node_host::data_dir;
use zajil_transport::polling::PollingThreads;

use crate::config::Config;

/// Starts to deliver events for the shards that this node owns. `api` is the address of the API.
pub(crate) fn start(
    config: &Config,
    engine: &Engine,
    egress: Egress,
    polling: PollingThreads,
    api: SocketAddr,
) {
    allow_more_files();
    engine.webhooks().start(EndpointPorts {
        client: Arc::new(egress),
        format: Arc::new(
            ApiEventFormat::new(origin(config, api)).with_public_url(config.api.public_url.clone()),
        ),
        max_in_flight: config.webhook_concurrency,
        polling,
    });
}

/// Raises the limit of open files to its maximum. Posts need a connection each, and the usual limit
/// of 1,024 would let two busy webhooks take the files that the store needs.
fn allow_more_files() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        tracing::warn!(%error, "cannot raise the limit of open files: raise it with ulimit -n");
    }
}

/// Returns the base URL of the API, for links to files in events.
fn origin(config: &Config, api: SocketAddr) -> String {
    let advertised = config.shared.as_ref().and_then(|shared| shared.advertise);
    let ip = advertised.unwrap_or(data_dir::reachable(api).ip());
    let local = || format!("http://{}", SocketAddr::new(ip, api.port()));
    config.api.public_url.clone().unwrap_or_else(local)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn links_use_the_public_url_or_an_address_that_can_be_reached() {
        let mut config = Config::in_folder(Path::new("data"));
        let everywhere = SocketAddr::from(([0, 0, 0, 0], 8080));
        assert_eq!(origin(&config, everywhere), "http://127.0.0.1:8080");

        config.api.public_url = Some("https://api.example.com".to_owned());

        assert_eq!(origin(&config, everywhere), "https://api.example.com");
    }
}
