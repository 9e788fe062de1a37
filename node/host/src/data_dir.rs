//! Small files in the data folder: the addresses of the running node, and its secrets.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// File mode: only the owner can read and write.
const PRIVATE: u32 = 0o600;

/// Folder mode: only the owner can enter.
const PRIVATE_FOLDER: u32 = 0o700;

/// Name of `node.json` while no node runs. It keeps its block for a start on a full disk.
const STOPPED: &str = "node.stopped";

/// Creates a data folder that only its owner can enter, because it holds messages and secrets. An
/// existing folder keeps its permissions.
///
/// # Errors
/// The folder cannot be created.
pub fn make_data_dir(folder: &Path) -> io::Result<()> {
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true).mode(PRIVATE_FOLDER).create(folder)
}

/// Process and addresses of a running node. Commands read them from the data folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeEndpoints {
    pub pid: u32,
    /// Address of the Integration and Dashboard APIs.
    pub api: SocketAddr,
    /// Address of health checks, metrics and operator commands.
    pub operations: SocketAddr,
}

impl NodeEndpoints {
    pub fn path(data_dir: &Path) -> PathBuf {
        data_dir.join("node.json")
    }

    /// Writes the file.
    ///
    /// # Errors
    /// The folder cannot be written.
    pub fn write(self, data_dir: &Path) -> io::Result<()> {
        let (path, text) = (Self::path(data_dir), serde_json::to_string(&self)?);
        Self::remove(data_dir);
        let reuse = || -> io::Result<()> {
            let stopped = data_dir.join(STOPPED);
            let mut file = OpenOptions::new().write(true).open(&stopped)?;
            file.write_all(text.as_bytes())?;
            file.set_len(text.len() as u64)?;
            fs::rename(&stopped, &path)
        };
        match reuse().or_else(|_| write_private(&path, &text)) {
            Err(error) if error.kind() == io::ErrorKind::StorageFull => {
                tracing::warn!(%error, "cannot write node.json: give commands --url and --token");
                Ok(())
            }
            written => written,
        }
    }

    /// Renames the file of a stopped node. If that fails, commands try to connect to the stopped
    /// node.
    pub fn remove(data_dir: &Path) {
        if let Err(error) = fs::rename(Self::path(data_dir), data_dir.join(STOPPED)) {
            tracing::debug!(%error, "cannot remove node.json");
        }
    }

    /// Returns the node that uses the folder, or `None` if it was stopped. After a crash, returns
    /// the crashed node.
    pub fn read(data_dir: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(Self::path(data_dir)).ok()?).ok()
    }
}

/// Returns the address at which this machine reaches a listener. An unspecified address such as
/// `0.0.0.0` becomes loopback.
pub fn reachable(listener: SocketAddr) -> SocketAddr {
    let ip = match listener.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        ip => ip,
    };
    SocketAddr::new(ip, listener.port())
}

pub fn token_path(data_dir: &Path) -> PathBuf {
    data_dir.join("operator.token")
}

/// Returns the operator token of a data folder, or `None` if it has none yet.
///
/// # Errors
/// The file exists but cannot be read.
pub fn read_token(data_dir: &Path) -> io::Result<Option<String>> {
    match fs::read_to_string(token_path(data_dir)) {
        Ok(token) => Ok(Some(token.trim().to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Replaces a file atomically, and lets only its owner read the new one. After a crash, the file
/// has either the old or the new text.
///
/// # Errors
/// The folder cannot be written.
pub fn write_private(path: &Path, text: &str) -> io::Result<()> {
    let beside = path.with_extension("new");
    match fs::remove_file(&beside) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(PRIVATE)
        .open(&beside)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(&beside, path)?;
    // The renamed file survives a power cut only if the folder is synced, too.
    let folder = path
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty());
    File::open(folder.unwrap_or(Path::new(".")))?.sync_all()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn secret_is_readable_only_by_its_owner() {
        let folder = tempfile::tempdir().unwrap();

        write_private(&token_path(folder.path()), "old").unwrap();
        write_private(&token_path(folder.path()), "hush\n").unwrap();

        let mode = fs::metadata(token_path(folder.path()))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600);
        assert_eq!(read_token(folder.path()).unwrap().as_deref(), Some("hush"));
    }

    #[test]
    fn new_data_folder_is_private_and_existing_one_unchanged() {
        let home = tempfile::tempdir().unwrap();
        let mode = |folder: &Path| fs::metadata(folder).unwrap().permissions().mode() & 0o777;
        let [made, there] = ["made", "there"].map(|name| home.path().join(name));
        fs::create_dir(&there).unwrap();
        fs::set_permissions(&there, fs::Permissions::from_mode(0o750)).unwrap();

        make_data_dir(&made).unwrap();
        make_data_dir(&there).unwrap();

        assert_eq!([mode(&made), mode(&there)], [0o700, 0o750]);
    }

    #[test]
    fn data_folder_names_the_addresses_of_its_node() {
        let folder = tempfile::tempdir().unwrap();
        let [api, operations] = ["127.0.0.1:1", "127.0.0.1:2"].map(|it| it.parse().unwrap());
        let endpoints = NodeEndpoints {
            pid: 7,
            api,
            operations,
        };

        assert_eq!(NodeEndpoints::read(folder.path()), None);
        endpoints.write(folder.path()).unwrap();

        assert_eq!(NodeEndpoints::read(folder.path()), Some(endpoints));
    }

    #[test]
    fn unspecified_address_is_reached_on_loopback() {
        let everywhere: SocketAddr = "0.0.0.0:8080".parse().unwrap();

        assert_eq!(reachable(everywhere).to_string(), "127.0.0.1:8080");
    }
}
