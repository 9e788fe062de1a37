//! A cluster that uses the Cloud API.

use anyhow::Result;
use serde_json::json;
use tempfile::TempDir;
use zajil_graph_simulator::credentials::phone_number_id;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

use super::{CloudApi, many};
use crate::cluster::{Cluster, ClusterBuilder};
use crate::operator::Pace;
use crate::program::Program;
use crate::test_run::temp_folder;

/// The fields are dropped in this order, so that the nodes end before the Graph API.
#[derive(Debug)]
pub struct CloudCluster {
    /// Its `instances` are those of the Cloud API, in the order of their numbers.
    pub cluster: Cluster,
    pub cloud_api: CloudApi,
    _home: TempDir,
}

impl CloudCluster {
    /// Starts the nodes, and creates an instance for each pace. The nodes may post webhooks to
    /// loopback. Returns `None` if this machine cannot run a database server.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start(
        builder: ClusterBuilder,
        paces: &[Pace],
        test: &str,
    ) -> Result<Option<Self>> {
        let home = temp_folder()?;
        let key_file = home.path().join("secrets.key");
        std::fs::write(&key_file, SecretKeys::file_text([7; KEY_BYTES]))?;
        let numbers = CloudApi::NUMBERS.max(paces.len().try_into()?);
        let mut cloud_api =
            CloudApi::start_as(Program::UnderTest, home.path(), &json!({}), numbers).await?;
        let builder = builder
            .paces(Vec::new())
            .with("cloud.base_url", cloud_api.base_url())
            .with("webhooks.allow_networks", "127.0.0.0/8")
            .with("secrets.keys", key_file.to_string_lossy());
        let Some(mut cluster) = builder.start(test).await? else {
            return Ok(None);
        };
        many::create_instances(&mut cluster, paces).await;
        cloud_api.instances = (0..)
            .map(phone_number_id)
            .zip(cluster.instances.clone())
            .collect();
        Ok(Some(Self {
            cluster,
            cloud_api,
            _home: home,
        }))
    }

    /// Spreads callbacks over all nodes that run at their time.
    pub fn post_callbacks_to_all(&self) {
        for number in self.cluster.running() {
            let node = self.cluster.node(number);
            self.cloud_api.send_webhooks_to(node.addresses());
        }
    }
}
