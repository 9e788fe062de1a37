//! A cluster that uses the Cloud API.

use anyhow::Result;
use serde_json::{Value, json};
use tempfile::TempDir;
use zajil_graph_simulator::credentials::phone_number_id;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

use super::{CloudApi, ENDLESS_VERSION, many};
use crate::cluster::{Cluster, ClusterBuilder};
use crate::operator::Pace;
use crate::program::Program;
use crate::test_run::temp_folder;

/// Phone numbers of the simulator that have no instance at first, for [`CloudCluster::add_number`].
/// Owners are random, and among this many instances each of three nodes almost certainly owns one.
const SPARE_NUMBERS: u32 = 40;

/// The fields are dropped in this order, so that the nodes end before the Graph API.
#[derive(Debug)]
pub struct CloudCluster {
    /// Its `instances` are those of the Cloud API, in the order of their numbers.
    pub cluster: Cluster,
    pub cloud_api: CloudApi,
    _home: TempDir,
}

impl CloudCluster {
    /// Starts the nodes with the database server that all tests share, and creates an instance for
    /// each pace. The nodes may post webhooks to loopback.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start(builder: ClusterBuilder, paces: &[Pace], test: &str) -> Result<Self> {
        Self::start_with_script(builder, paces, &json!({}), test).await
    }

    /// Like [`Self::start`], with a script for the simulated Graph API.
    ///
    /// # Errors
    /// A process cannot be started.
    pub async fn start_with_script(
        builder: ClusterBuilder,
        paces: &[Pace],
        script: &Value,
        test: &str,
    ) -> Result<Self> {
        let home = temp_folder()?;
        let key_file = home.path().join("secrets.key");
        std::fs::write(&key_file, SecretKeys::file_text([7; KEY_BYTES]))?;
        let numbers = SPARE_NUMBERS + u32::try_from(paces.len())?;
        let mut cloud_api =
            CloudApi::start_as(Program::UnderTest, home.path(), script, numbers).await?;
        if let Some(network) = builder.network() {
            network.expose(cloud_api.graph_proxy.address()).await?;
        }
        let builder = builder
            .paces(Vec::new())
            .with("cloud.api_version", ENDLESS_VERSION)
            .with("cloud.base_url", cloud_api.base_url())
            .with("webhooks.allow_networks", "127.0.0.0/8")
            .with("secrets.keys", key_file.to_string_lossy());
        let mut cluster = builder.start(test).await?;
        many::create_instances(&mut cluster, paces).await;
        cloud_api.instances = (0..)
            .map(phone_number_id)
            .zip(cluster.instances.clone())
            .collect();
        Ok(Self {
            cluster,
            cloud_api,
            _home: home,
        })
    }

    /// Creates an instance for the next phone number. Returns its id.
    pub async fn add_number(&mut self, pace: Pace) -> u64 {
        let cluster = &mut self.cluster;
        let operator = cluster.node(cluster.running()[0]).operator();
        let created = self
            .cloud_api
            .create_instance(&operator, cluster.account.id, pace);
        let instance = created.await;
        cluster.rules.paces.insert(instance, pace);
        cluster.instances.push(instance);
        instance
    }

    /// Spreads callbacks over all nodes that run at their time.
    pub fn post_callbacks_to_all(&self) {
        for number in self.cluster.running() {
            let node = self.cluster.node(number);
            self.cloud_api.send_webhooks_to(node.addresses());
        }
    }
}
