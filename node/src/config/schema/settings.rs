//! All settings, with their defaults.

use std::time::Duration;

use super::{Setting, ValueKind};

const fn setting(
    key: &'static str,
    kind: ValueKind,
    default: &'static str,
    description: &'static str,
) -> Setting {
    Setting {
        key,
        kind,
        default,
        secret: false,
        description,
    }
}

const fn secret(key: &'static str, description: &'static str) -> Setting {
    Setting {
        key,
        kind: ValueKind::Text,
        default: "",
        secret: true,
        description,
    }
}

const fn seconds(n: u64) -> Duration {
    Duration::from_secs(n)
}

const fn days(n: u64) -> Duration {
    Duration::from_secs(n * 86_400)
}

/// All settings, in the order in which they are shown.
pub const SETTINGS: &[Setting] = &[
    setting(
        "node.data_dir",
        ValueKind::Path,
        "zajil-data",
        "Folder for all data of this node. Only one running node can use it.",
    ),
    setting(
        "node.first_run",
        ValueKind::Choice(&["auto", "never"]),
        "auto",
        "`auto`: a single node with an empty store creates an account, a user, an API key and a \
         simulated instance, and prints how to use them. Only if `api.listen` is a loopback \
         address.",
    ),
    setting(
        "node.drain_timeout",
        ValueKind::Duration(seconds(0), seconds(600)),
        "20s",
        "Maximum time that a stopping node spends on messages in flight and, in a cluster, on \
         handing over its shards. Let the supervisor wait 35 s longer before it kills the process.",
    ),
    setting(
        "api.listen",
        ValueKind::Address,
        "127.0.0.1:8080",
        "Listen address of the Integration API and the Dashboard API. Change it to allow \
         connections from other machines.",
    ),
    setting(
        "api.public_url",
        ValueKind::Text,
        "",
        "Public URL of the API for links in responses and webhook events, such as \
         https://api.example.com. Set it behind a load balancer: otherwise, links contain the \
         `Host` of the request or the address of the node.",
    ),
    setting(
        "api.trusted_proxies",
        ValueKind::Networks,
        "",
        "Proxies and load balancers in front of the API. For requests from them, the node reads \
         the address of the client from `X-Forwarded-For`.",
    ),
    setting(
        "api.max_connections",
        ValueKind::Count(1, 1_000_000),
        "10000",
        "Maximum number of open connections, for `api.listen` and `operations.listen` each. \
         Further connections get a 503 response and are closed.",
    ),
    setting(
        "api.max_in_flight",
        ValueKind::Count(1, 1_000_000),
        "4096",
        "Maximum number of concurrent requests. Further requests get a 503 response.",
    ),
    setting(
        "api.max_body_bytes",
        ValueKind::Size(16 << 20, 64 << 30),
        "256MiB",
        "Maximum memory for all request bodies above 16 KiB together. Requests that need more get \
         a 503 response.",
    ),
    setting(
        "api.request_timeout",
        ValueKind::Duration(seconds(15), seconds(600)),
        "60s",
        "Time limit for a request, except for uploads of files and batches. After it, the response \
         is 503, and a write may still have taken effect.",
    ),
    setting(
        "console.enabled",
        ValueKind::Choice(&["true", "false"]),
        "true",
        "Whether `api.listen` serves the web console at `/console`.",
    ),
    setting(
        "operations.listen",
        ValueKind::Address,
        "127.0.0.1:8081",
        "Listen address for health checks, metrics and operator commands. Keep it private.",
    ),
    secret(
        "operations.token",
        "Token for operator commands and the Dashboard API. By default, the first start creates \
         one and stores it in `operator.token` in the data folder.",
    ),
    setting(
        "storage.retention",
        ValueKind::Duration(days(45), days(3_650)),
        "90d",
        "Time for which messages and their outcomes are stored. Later, they are deleted in periods \
         of one week.",
    ),
    setting(
        "storage.retention_pause",
        ValueKind::Duration(seconds(0), days(30)),
        "3d",
        "Time in which a node deletes no old data after a jump of its clock, a stop of more than a \
         day, or its first start. Correct a wrong clock within this time.",
    ),
    setting(
        "storage.min_free",
        ValueKind::Size(16 << 20, 1 << 40),
        "",
        "Minimum free space on the disk of the data folder. With less, new messages get a 503 \
         response until 25 % more than this is free; accepted messages are still sent. Default: \
         512MiB, or 5 % of the disk if that is less. Only for `embedded`.",
    ),
    setting(
        "storage.zero_fill",
        ValueKind::Choice(&["true", "false"]),
        "true",
        "Whether a node fills each new 64 MiB file of its log with zeros, which makes later writes \
         faster on most disks. With `false`, the node only reserves the space, so that a new node \
         writes 192 MiB less. This suits nodes that live for a short time, as in tests. Data is \
         equally safe with both values. Only for `embedded`.",
    ),
    setting(
        "storage.kind",
        ValueKind::Choice(&["embedded", "cql"]),
        "embedded",
        "`embedded` stores all data in the data folder of a single node. `cql` stores it in \
         ScyllaDB or Apache Cassandra, which several nodes can share.",
    ),
    setting(
        "storage.contact_points",
        ValueKind::HostPorts,
        "",
        "Database servers to connect to first. The node discovers the others. Required for `cql`.",
    ),
    setting(
        "storage.keyspace",
        ValueKind::Text,
        "zajil",
        "Keyspace for all data. The first node creates it if it does not exist. Only for `cql`.",
    ),
    setting(
        "storage.replication",
        ValueKind::Count(1, 9),
        "3",
        "Number of copies of all data in the database. A node does not start if an existing \
         keyspace has fewer. Only for `cql`.",
    ),
    setting(
        "storage.datacenter",
        ValueKind::Text,
        "",
        "Datacenter of the database to use, the same for all nodes. Required if the database has \
         several. Only for `cql`.",
    ),
    setting(
        "storage.user",
        ValueKind::Text,
        "",
        "User name for the database, if it requires a login. Only for `cql`.",
    ),
    secret(
        "storage.password",
        "Password of `storage.user`. Only for `cql`.",
    ),
    setting(
        "storage.tls_ca",
        ValueKind::Path,
        "",
        "PEM file with the authorities that sign the certificates of the database servers. If it \
         is set, all connections to the database use TLS. Only for `cql`.",
    ),
    setting(
        "storage.tls_certificate",
        ValueKind::Path,
        "",
        "PEM file with the client certificate of this node, if the database requires one.",
    ),
    setting(
        "storage.tls_key",
        ValueKind::Path,
        "",
        "PEM file with the unencrypted private key of `storage.tls_certificate`.",
    ),
    setting(
        "storage.tls_server_name",
        ValueKind::Text,
        "",
        "Host name that the certificate of every database server must contain. By default, each \
         must contain the IP address of its server.",
    ),
    setting(
        "cluster.id",
        ValueKind::Text,
        "zajil",
        "Name of the cluster, the same for all nodes: 1 to 40 of a-z, 0-9 and -. Nodes with \
         different names refuse to connect to each other.",
    ),
    setting(
        "cluster.node",
        ValueKind::NodeNumber,
        "",
        "Unique number of this node in the cluster. Never change it. Required for `cql`. \
         `hostname` takes it from the end of the host name: `zajil-2` is node 2.",
    ),
    setting(
        "cluster.gossip",
        ValueKind::Address,
        "127.0.0.1:7946",
        "Listen address for gossip between nodes (UDP). Change it to connect nodes on several \
         machines.",
    ),
    setting(
        "cluster.link",
        ValueKind::Address,
        "127.0.0.1:7947",
        "Listen address for requests of other nodes (TCP). Change it to connect nodes on several \
         machines.",
    ),
    setting(
        "cluster.advertise",
        ValueKind::Text,
        "",
        "IP address at which other nodes reach this one. Set it if that is not the address in \
         `cluster.gossip` and `cluster.link`, for example behind NAT or with 0.0.0.0.",
    ),
    setting(
        "cluster.seeds",
        ValueKind::HostPorts,
        "",
        "Gossip addresses of other nodes to contact first. One that responds is enough. A name \
         can have many addresses, and is resolved every 3 seconds.",
    ),
    setting(
        "cluster.keys",
        ValueKind::Path,
        "",
        "Folder with the keys and certificates of this node, created by `zajil cluster init`. \
         Required unless `cluster.gossip` and `cluster.link` are loopback addresses.",
    ),
    setting(
        "secrets.keys",
        ValueKind::Path,
        "",
        "File with the key that encrypts the secrets of instances and webhooks. Default: \
         `secrets.key` in the folder `cluster.keys`, or for a single node in the data folder, \
         where the first start creates it. Keep a copy: backups do not contain it.",
    ),
    setting(
        "cloud.base_url",
        ValueKind::Text,
        "https://graph.facebook.com",
        "URL of Meta's Graph API. Change it only to use a simulator or your own gateway.",
    ),
    setting(
        "cloud.api_version",
        ValueKind::Text,
        "v25.0",
        "Version of Meta's Graph API. Change it only if Meta ends this version before you can \
         update Zajil.",
    ),
    setting(
        "cloud.marketing_needs_callbacks",
        ValueKind::Choice(&["true", "false"]),
        "true",
        "Whether the marketing of a number waits while its callbacks have stopped, and for their \
         repeats after an outage. With `false` it goes on, although STOPs may be missing.",
    ),
    secret(
        "cloud.proxy",
        "HTTP proxy for all connections to Meta: `http://HOST:PORT` or \
         `http://USER:PASSWORD@HOST:PORT`. Webhooks and links of customers do not use it.",
    ),
    setting(
        "cloud.tls_ca",
        ValueKind::Path,
        "",
        "PEM file with authorities that are trusted for connections to Meta, besides the public \
         ones. For a proxy that inspects TLS.",
    ),
    setting(
        "web.client_version",
        ValueKind::Text,
        "auto",
        "Version that linked phones announce, such as `2.3000.1040000000`. WhatsApp accepts one for \
         about two months. `auto` reads the current one daily, once an instance connects.",
    ),
    setting(
        "web.url",
        ValueKind::Text,
        "",
        "Test server on a loopback address that replaces WhatsApp for linked phones. Only a test \
         build accepts its certificate.",
    ),
    setting(
        "webhooks.allow_networks",
        ValueKind::Networks,
        "",
        "Private networks that the webhooks and file links of customers may reach, in addition to \
         public addresses. The listeners of the node itself stay blocked unless its exact IP \
         address is listed.",
    ),
    setting(
        "webhooks.max_concurrency",
        ValueKind::Count(3, 2_048),
        "512",
        "Maximum number of concurrent posts to one webhook. A webhook gets more posts only while \
         its response time stays flat. Each post needs an open file.",
    ),
    setting(
        "media.account_quota",
        ValueKind::Size(100 << 20, 1 << 40),
        "10GiB",
        "Maximum size of all files of an account together. Files with the same content count once.",
    ),
    setting(
        "log.level",
        ValueKind::Filter,
        "info,scylla::network::connection=warn",
        "Minimum level of log lines, for all modules or for single ones. Logs contain no message \
         texts, and phone numbers are masked.",
    ),
    setting(
        "log.format",
        ValueKind::Choice(&["auto", "text", "json"]),
        "auto",
        "Format of log lines. `auto` writes text to a terminal and JSON elsewhere. With `json`, \
         a node writes nothing but JSON, also to standard output.",
    ),
    setting(
        "log.access",
        ValueKind::Choice(&["off", "on"]),
        "off",
        "Whether each request gets a log line, with its id, route, status and duration, and without \
         personal data.",
    ),
    setting(
        "client.url",
        ValueKind::Text,
        "",
        "URL of the node that commands call, such as http://10.0.0.7:8080. By default, they call \
         the node that runs with the data folder. `--url` overrides this setting.",
    ),
    setting(
        "client.operations_url",
        ValueKind::Text,
        "",
        "URL of the operations API of the node in `client.url`, such as http://10.0.0.7:8081. \
         `--operations-url` overrides this setting.",
    ),
    setting(
        "client.ca_file",
        ValueKind::Text,
        "",
        "PEM file of a private authority that commands trust for https, beside those of the \
         system. `--ca-file` overrides this setting.",
    ),
    secret(
        "client.key",
        "API key for commands that accept `--key`. By default, they use `operations.token`.",
    ),
];
