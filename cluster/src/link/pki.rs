//! Keys of a cluster: its certificate authority, a certificate for each node, and the gossip key.
//!
//! [`create`] fills a new folder, and [`add`] adds a node to it. Neither overwrites a file. The
//! folder of a node contains what that node needs, without the key of the authority. Only the user
//! who creates the files can read them.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rand::TryRng;
use rand::rngs::SysRng;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use zajil_model::cluster::lease::NodeId;
use zajil_model::text::hex::hex;
use zajil_model::time::Timestamp;

use super::config::ClusterId;
use super::tls::host;

/// A certificate is valid from this long before its creation. Otherwise, a node whose clock is
/// behind would reject a new certificate.
const BEGINS_BEFORE: Duration = Duration::from_hours(24);

const GOSSIP_KEY: usize = 32;

/// File mode: only the owner can read and write.
const PRIVATE_FILE: u32 = 0o600;

/// Folder mode: only the owner can enter.
const PRIVATE_FOLDER: u32 = 0o700;

const AUTHORITY: &str = "ca.pem";
const AUTHORITY_KEY: &str = "ca-key.pem";
const GOSSIP: &str = "gossip.key";
const NAME: &str = "cluster.id";

#[derive(Debug, thiserror::Error)]
pub enum PkiError {
    /// The folder is not empty, or the file exists.
    #[error("{} already exists and is never overwritten", .0.display())]
    Exists(PathBuf),
    #[error(
        "{} contains no cluster: create one with `zajil cluster init`, without --add",
        .0.display()
    )]
    NoCluster(PathBuf),
    #[error("cannot {action} {}: {source}", file.display())]
    File {
        /// The action that failed, such as "read".
        action: &'static str,
        file: PathBuf,
        source: io::Error,
    },
    #[error("cannot {action}: {source}")]
    Certificate {
        /// The action that failed.
        action: &'static str,
        source: rcgen::Error,
    },
    #[error("the operating system provides no random numbers")]
    Random(#[source] rand::rngs::SysError),
}

/// Result of creating the keys of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeKeys {
    pub node: NodeId,
    /// Host name in the certificate.
    pub name: String,
    /// Folder to copy to the machine of the node.
    pub folder: PathBuf,
}

/// Generates a random cluster id.
///
/// # Errors
/// The operating system provides no random numbers.
pub fn unique_id() -> Result<ClusterId, PkiError> {
    let id = format!("zajil-{}", hex(&random::<8>()?));
    Ok(id.parse().expect("hexadecimal digits are good"))
}

/// Creates the keys of a cluster with nodes 1 to `nodes`.
///
/// # Errors
/// The folder is not empty, or a file cannot be written.
pub fn create(
    folder: &Path,
    cluster: &ClusterId,
    nodes: u64,
    now: Timestamp,
    good_for: Duration,
) -> Result<Vec<NodeKeys>, PkiError> {
    let used = fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some());
    if used {
        return Err(PkiError::Exists(folder.to_owned()));
    }
    make_folder(folder)?;
    let key = new_key()?;
    let made = authority(cluster, now, good_for).self_signed(&key);
    let certificate = made.map_err(failed("create the certificate of the authority"))?;
    write(&folder.join(AUTHORITY_KEY), &key.serialize_pem())?;
    write(&folder.join(AUTHORITY), &certificate.pem())?;
    write(&folder.join(GOSSIP), &gossip_key()?)?;
    write(&folder.join(NAME), &format!("{cluster}\n"))?;
    (1..=nodes)
        .map(|node| add(folder, NodeId(node), now, good_for))
        .collect()
}

/// Adds a node to a folder that [`create`] filled.
///
/// # Errors
/// The folder contains no cluster, the node exists already, or a file cannot be written.
pub fn add(
    folder: &Path,
    node: NodeId,
    now: Timestamp,
    good_for: Duration,
) -> Result<NodeKeys, PkiError> {
    let cluster = cluster_in(folder)?;
    let name = host(node, &cluster);
    let home = folder.join(format!("node-{}", node.0));
    issue(folder, &home, &name, now, good_for)?;
    write_settings(&home, &cluster, &node.0.to_string())?;
    Ok(NodeKeys {
        node,
        name,
        folder: home,
    })
}

/// Adds keys that are valid for every node to a folder that [`create`] filled. Returns their
/// folder.
///
/// # Errors
/// The folder contains no cluster, has such keys already, or a file cannot be written.
pub fn add_shared(folder: &Path, now: Timestamp, good_for: Duration) -> Result<PathBuf, PkiError> {
    let cluster = cluster_in(folder)?;
    let home = folder.join("shared");
    issue(folder, &home, &format!("*.{cluster}.zajil"), now, good_for)?;
    write_settings(&home, &cluster, "\"hostname\"")?;
    // Without a line break, because the Helm chart makes it an environment variable.
    write(&home.join(NAME), &cluster.to_string())?;
    Ok(home)
}

/// Returns the id of the cluster whose keys the folder contains.
///
/// # Errors
/// The folder contains no cluster.
pub fn cluster_in(folder: &Path) -> Result<ClusterId, PkiError> {
    let none = || PkiError::NoCluster(folder.to_owned());
    let text = fs::read_to_string(folder.join(NAME)).map_err(|_| none())?;
    text.trim().parse().map_err(|_| none())
}

/// Creates `home` with a certificate for `name`, signed by the authority in `folder`.
fn issue(
    folder: &Path,
    home: &Path,
    name: &str,
    now: Timestamp,
    good_for: Duration,
) -> Result<(), PkiError> {
    let signer = KeyPair::from_pem(&read(&folder.join(AUTHORITY_KEY))?)
        .map_err(failed("read the key of the authority"))?;
    let key = new_key()?;
    let issuer = authority(&cluster_in(folder)?, now, good_for);
    let certificate = leaf(name, now, good_for)?
        .signed_by(&key, &Issuer::from_params(&issuer, signer))
        .map_err(failed("sign a node certificate"))?;
    if home.exists() {
        return Err(PkiError::Exists(home.to_owned()));
    }
    make_folder(home)?;
    write(&home.join("key.pem"), &key.serialize_pem())?;
    write(&home.join("cert.pem"), &certificate.pem())?;
    write(&home.join(AUTHORITY), &read(&folder.join(AUTHORITY))?)?;
    write(&home.join(GOSSIP), &read(&folder.join(GOSSIP))?)
}

/// Writes settings for a node: its cluster, its number and the folder of its keys. The operator
/// has to add the addresses of the database and of the nodes.
fn write_settings(home: &Path, cluster: &ClusterId, node: &str) -> Result<(), PkiError> {
    let folder = std::path::absolute(home).map_err(at("resolve the path of", home))?;
    let text = format!(
        "# Settings for the zajil.toml of a node. `zajil check` reports what is missing.\n\
         \n\
         [cluster]\n\
         id = \"{cluster}\"\n\
         node = {node}\n\
         # Path of this folder on the machine of the node.\n\
         keys = {folder:?}\n\
         # Addresses of this node, and nodes to contact first. Default: this machine only.\n\
         # gossip = \"10.0.0.1:7946\"\n\
         # link = \"10.0.0.1:7947\"\n\
         # seeds = \"10.0.0.1:7946, 10.0.0.2:7946, 10.0.0.3:7946\"\n\
         \n\
         [storage]\n\
         kind = \"cql\"\n\
         # Required: some servers of the database that all nodes share.\n\
         # contact_points = \"10.0.0.11:9042, 10.0.0.12:9042\"\n",
        folder = folder.to_string_lossy(),
    );
    write(&home.join("cluster.toml"), &text)
}

fn authority(cluster: &ClusterId, now: Timestamp, good_for: Duration) -> CertificateParams {
    let mut params = CertificateParams::default();
    // `add` needs the same name again, and derives it from the cluster id instead of reading the
    // certificate of the authority. So the name must not contain anything else.
    params
        .distinguished_name
        .push(DnType::CommonName, format!("authority of {cluster}"));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    valid(&mut params, now, good_for);
    params
}

fn leaf(name: &str, now: Timestamp, good_for: Duration) -> Result<CertificateParams, PkiError> {
    let mut params = CertificateParams::new([name.to_owned()])
        .map_err(failed("create the name of a node certificate"))?;
    params.distinguished_name.push(DnType::CommonName, name);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![
        ExtendedKeyUsagePurpose::ServerAuth,
        ExtendedKeyUsagePurpose::ClientAuth,
    ];
    params.use_authority_key_identifier_extension = true;
    valid(&mut params, now, good_for);
    Ok(params)
}

fn valid(params: &mut CertificateParams, now: Timestamp, good_for: Duration) {
    // `rcgen` expects dates of the crate `time`. Whole seconds since 1970 avoid that dependency.
    let epoch = rcgen::date_time_ymd(1970, 1, 1);
    let since_epoch =
        |time: Timestamp| Duration::from_secs(time.as_seconds().max(0).unsigned_abs());
    params.not_before = epoch + since_epoch(now - BEGINS_BEFORE);
    params.not_after = epoch + since_epoch(now + good_for);
}

fn new_key() -> Result<KeyPair, PkiError> {
    // ECDSA on P-256, which every TLS library supports.
    KeyPair::generate().map_err(failed("create a key"))
}

/// Returns the content of a new file for gossip keys: one random key in base64. To rotate the key,
/// operators add lines with other keys.
fn gossip_key() -> Result<String, PkiError> {
    Ok(format!("{}\n", STANDARD.encode(random::<GOSSIP_KEY>()?)))
}

fn random<const N: usize>() -> Result<[u8; N], PkiError> {
    let mut bytes = [0; N];
    SysRng
        .try_fill_bytes(&mut bytes)
        .map_err(PkiError::Random)?;
    Ok(bytes)
}

fn make_folder(folder: &Path) -> Result<(), PkiError> {
    let mut builder = DirBuilder::new();
    builder.recursive(true).mode(PRIVATE_FOLDER);
    builder.create(folder).map_err(at("create", folder))
}

fn write(file: &Path, text: &str) -> Result<(), PkiError> {
    let mut opened = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(PRIVATE_FILE)
        .open(file)
        .map_err(at("write", file))?;
    let written = opened.write_all(text.as_bytes());
    written
        .and_then(|()| opened.sync_all())
        .map_err(at("write", file))
}

fn read(file: &Path) -> Result<String, PkiError> {
    fs::read_to_string(file).map_err(at("read", file))
}

fn at(action: &'static str, file: &Path) -> impl FnOnce(io::Error) -> PkiError {
    let file = file.to_owned();
    move |source| match source.kind() {
        io::ErrorKind::AlreadyExists => PkiError::Exists(file),
        _ => PkiError::File {
            action,
            file,
            source,
        },
    }
}

fn failed(action: &'static str) -> impl FnOnce(rcgen::Error) -> PkiError {
    move |source| PkiError::Certificate { action, source }
}

#[cfg(test)]
mod tests;
