//! Settings of the shared database and of the cluster.

use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU16;
use std::path::PathBuf;

use zajil_cluster::link::ClusterId;
#[cfg(feature = "cluster")]
use zajil_storage_engines::cql::{ClientCertificate, TlsConfig};

use super::{Layers, ValueSource, address, count, schema};

/// Has the host name of the reading process, also in a container.
const HOST_NAME_FILE: &str = "/proc/sys/kernel/hostname";

#[derive(Clone, Debug)]
pub struct ClusterStoreConfig {
    /// Some servers of the database, as `host:port`. The others are discovered.
    pub contact_points: Vec<String>,
    pub keyspace: String,
    /// Number of copies of all data.
    pub replication: u8,
    /// Datacenter to use. `None` if there is only one.
    pub datacenter: Option<String>,
    /// User name and password for the database.
    pub login: Option<(String, String)>,
    /// `None` connects to the database without encryption.
    #[cfg(feature = "cluster")]
    pub tls: Option<TlsConfig>,
    /// Name of the cluster.
    pub cluster: String,
    /// Number of this node.
    pub node: u64,
    /// Address to listen on for gossip (UDP).
    pub gossip: SocketAddr,
    /// Address to listen on for requests of other nodes (TCP).
    pub link: SocketAddr,
    /// IP address at which other nodes reach this one, if it is not the listen address.
    pub advertise: Option<IpAddr>,
    /// Gossip addresses of other nodes.
    pub seeds: Vec<String>,
    /// Folder with the keys and certificates of this node.
    pub keys: Option<PathBuf>,
}

impl ClusterStoreConfig {
    /// Reads the settings after they were checked. Returns `None` for a single node.
    pub(super) fn from_layers(layers: &Layers) -> Option<Self> {
        if layers.text("storage.kind") != "cql" {
            return None;
        }
        let host_ports = |key| schema::host_ports(layers.text(key)).expect("the value was checked");
        let user = layers.optional("storage.user");
        let password = layers.text("storage.password").to_owned();
        Some(Self {
            contact_points: host_ports("storage.contact_points"),
            keyspace: layers.text("storage.keyspace").to_owned(),
            replication: u8::try_from(count(layers, "storage.replication"))
                .expect("the value was checked"),
            datacenter: layers.optional("storage.datacenter"),
            login: user.map(|user| (user, password)),
            #[cfg(feature = "cluster")]
            tls: tls(layers),
            cluster: layers.text("cluster.id").to_owned(),
            node: count(layers, "cluster.node") as u64,
            gossip: address(layers, "cluster.gossip"),
            link: address(layers, "cluster.link"),
            advertise: layers.text("cluster.advertise").parse().ok(),
            seeds: host_ports("cluster.seeds"),
            keys: layers.optional("cluster.keys").map(PathBuf::from),
        })
    }
}

/// Checks settings that depend on each other.
pub(super) fn check(layers: &mut Layers) {
    let advertise = layers.text("cluster.advertise");
    if !advertise.is_empty() && advertise.parse::<IpAddr>().is_err() {
        let requirement =
            "an IP address that other nodes can reach, such as \"10.0.0.7\"".to_owned();
        layers.reject("cluster.advertise", requirement);
    }
    if let Err(rule) = layers.text("cluster.id").parse::<ClusterId>() {
        layers.reject("cluster.id", format!("a valid name: {rule}"));
    }
    if layers.text("storage.kind") != "cql" {
        return;
    }
    if layers.text("storage.contact_points").is_empty() {
        let requirement =
            "at least one server of the database, such as \"10.0.0.1:9042\"".to_owned();
        layers.reject("storage.contact_points", requirement);
    }
    if layers.text("cluster.node").is_empty() {
        let requirement = "the number of this node, which no other one has".to_owned();
        layers.reject("cluster.node", requirement);
    }
    if layers.text("cluster.node") == "hostname" {
        match std::fs::read_to_string(HOST_NAME_FILE) {
            Ok(name) => take_node_number(layers, name.trim()),
            Err(error) => layers.reject(
                "cluster.node",
                format!("a number, because {HOST_NAME_FILE} cannot be read: {error}"),
            ),
        }
    }
    // Otherwise, a forgotten setting would leave the connection without the intended protection.
    for (set, required) in [
        ("storage.tls_certificate", "storage.tls_key"),
        ("storage.tls_key", "storage.tls_certificate"),
        ("storage.tls_certificate", "storage.tls_ca"),
        ("storage.tls_server_name", "storage.tls_ca"),
    ] {
        if !layers.text(set).is_empty() && layers.text(required).is_empty() {
            layers.reject(
                required,
                format!("the path of a file, because {set} is set"),
            );
        }
    }
}

/// Sets `cluster.node` to the digits at the end of a host name, before any domain.
fn take_node_number(layers: &mut Layers, name: &str) {
    let host = name.split('.').next().unwrap_or_default();
    let stem = host.trim_end_matches(|letter: char| letter.is_ascii_digit());
    match host[stem.len()..].parse::<NonZeroU16>() {
        Ok(number) => {
            let from = ValueSource::HostName(name.to_owned());
            layers.set("cluster.node", number.to_string(), from);
        }
        Err(_) => layers.reject(
            "cluster.node",
            format!(
                "a number, because the host name {name} does not end in one from 1 to 65535 (a \
                 StatefulSet needs `ordinals.start: 1`)"
            ),
        ),
    }
}

#[cfg(feature = "cluster")]
fn tls(layers: &Layers) -> Option<TlsConfig> {
    let path = |key| layers.optional(key).map(PathBuf::from);
    let client = path("storage.tls_certificate").zip(path("storage.tls_key"));
    Some(TlsConfig {
        authority: path("storage.tls_ca")?,
        client: client.map(|(certificate, key)| ClientCertificate { certificate, key }),
        server_name: layers.optional("storage.tls_server_name"),
    })
}

#[cfg(test)]
mod tests {
    use super::super::Config;
    use super::*;

    fn with(settings: &[(&str, &str)]) -> Layers {
        let mut layers = Layers::defaults();
        for (key, value) in settings {
            layers.set(key, (*value).to_owned(), ValueSource::Flag("--set"));
        }
        layers
    }

    #[test]
    fn embedded_store_ignores_cluster_settings() {
        let config = Config::from_layers(&mut with(&[("cluster.node", "3")])).unwrap();

        assert!(config.shared.is_none());
    }

    #[test]
    fn shared_store_requires_contact_points_and_node_number() {
        let errors = Config::from_layers(&mut with(&[("storage.kind", "cql")])).unwrap_err();

        let message = errors.to_string();
        assert!(message.contains("storage.contact_points"), "{message}");
        assert!(message.contains("cluster.node"), "{message}");
    }

    #[test]
    fn incomplete_tls_settings_are_refused() {
        for (set, required) in [
            ("storage.tls_certificate", "storage.tls_key"),
            ("storage.tls_key", "storage.tls_certificate"),
            ("storage.tls_certificate", "storage.tls_ca"),
            ("storage.tls_server_name", "storage.tls_ca"),
        ] {
            let mut layers = with(&[("storage.kind", "cql"), (set, "any")]);

            let errors = Config::from_layers(&mut layers).unwrap_err().to_string();

            let names = |line: &str| line.trim().starts_with(required) && line.contains(set);
            assert!(errors.lines().any(names), "{errors}");
        }
    }

    #[test]
    fn node_number_is_the_end_of_the_host_name() {
        for (name, number) in [("zajil-1", "1"), ("eu2-zajil-12", "12"), ("wa07.dc3", "7")] {
            let mut layers = with(&[("cluster.node", "hostname")]);

            take_node_number(&mut layers, name);

            assert_eq!(layers.text("cluster.node"), number);
            assert_eq!(layers.errors(), []);
        }
    }

    #[test]
    fn host_name_without_a_valid_number_is_refused() {
        for name in ["zajil", "zajil-0", "zajil-65536", "zajil-1a", "zajil.dc3"] {
            let mut layers = with(&[("cluster.node", "hostname")]);

            take_node_number(&mut layers, name);

            let error = layers.errors()[0].to_string();
            assert!(error.contains(&format!("host name {name} ")), "{error}");
        }
    }

    #[test]
    fn invalid_cluster_ids_are_refused() {
        for wrong in ["", "My Cluster", "my.cluster", "-mine"] {
            let errors = Config::from_layers(&mut with(&[("cluster.id", wrong)])).unwrap_err();

            assert!(errors.to_string().contains("1 to 40 of a-z"), "{errors}");
        }
    }

    #[test]
    fn cluster_settings_are_read() {
        let mut layers = with(&[
            ("storage.kind", "cql"),
            ("storage.contact_points", "10.0.0.1:9042, db-2:9042"),
            ("cluster.node", "3"),
            ("cluster.seeds", "10.0.0.5:7946"),
            ("cluster.advertise", "10.0.0.7"),
        ]);

        let shared = Config::from_layers(&mut layers).unwrap().shared.unwrap();

        assert_eq!(shared.contact_points, ["10.0.0.1:9042", "db-2:9042"]);
        assert_eq!((shared.node, shared.replication), (3, 3));
        assert_eq!(shared.seeds, ["10.0.0.5:7946"]);
        assert_eq!(shared.advertise, Some(IpAddr::from([10, 0, 0, 7])));
    }
}
