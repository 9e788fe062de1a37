//! Key file for the secrets of instances, in the folder of a cluster. All nodes use the same key.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use zajil_node_host::data_dir;

use crate::secret_keys::{self, FILE_NAME};

/// Creates the key of a cluster.
///
/// # Errors
/// The cluster already has a key. Replacing it would lose all secrets that are encrypted with it.
pub(super) fn create(dir: &Path) -> Result<()> {
    let path = dir.join(FILE_NAME);
    ensure!(
        !path.exists(),
        "{} already exists: copy that file to the nodes",
        path.display()
    );
    secret_keys::create(&path)
}

/// Copies the key of a cluster to the folders of all nodes that lack it, and returns those folders.
/// Does nothing if the cluster has no key.
///
/// # Errors
/// A folder cannot be read or written.
pub(super) fn share(dir: &Path) -> Result<Vec<PathBuf>> {
    let path = dir.join(FILE_NAME);
    if !path.exists() {
        return Ok(Vec::new());
    }
    let text = fs::read_to_string(&path)
        .with_context(|| format!("cannot read the key file {}", path.display()))?;
    let entries = fs::read_dir(dir).with_context(|| format!("cannot read {}", dir.display()))?;
    let mut folders = Vec::new();
    for entry in entries {
        let folder = entry?.path();
        let copy = folder.join(FILE_NAME);
        // Only the folders of nodes contain a certificate.
        if folder.join("cert.pem").exists() && !copy.exists() {
            data_dir::write_private(&copy, &text)
                .with_context(|| format!("cannot write {}", copy.display()))?;
            folders.push(folder);
        }
    }
    folders.sort();
    Ok(folders)
}

/// Returns the instructions to print after a key was created.
pub(super) fn next_steps(dir: &Path, folders: &[PathBuf]) -> String {
    let mut text = format!(
        "The key for secrets of numbers is {dir}/{FILE_NAME}.\nNext:\n  \
          1. Copy it to the folder that `cluster.keys` names on every node. Only the user that runs zajil may \
          read it.\n  \
         2. Restart the nodes one after the other.\n  \
         3. Keep a copy: backups do not contain it, and without it the access tokens \
         of numbers are lost.\n",
        dir = dir.display()
    );
    if !folders.is_empty() {
        text.push_str("These folders already contain it:\n");
    }
    for folder in folders {
        text.push_str(&format!("  {}\n", folder.display()));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_nodes_get_the_same_key_and_keep_it() {
        let folder = tempfile::tempdir().unwrap();
        let nodes = ["node-1", "node-2"].map(|name| folder.path().join(name));
        for node in &nodes {
            fs::create_dir(node).unwrap();
            fs::write(node.join("cert.pem"), "").unwrap();
        }
        assert_eq!(share(folder.path()).unwrap(), Vec::<PathBuf>::new());

        create(folder.path()).unwrap();

        assert_eq!(share(folder.path()).unwrap(), nodes);
        let keys = nodes.map(|node| fs::read(node.join(FILE_NAME)).unwrap());
        assert_eq!(keys[0], keys[1]);
        assert!(create(folder.path()).is_err());
        assert!(share(folder.path()).unwrap().is_empty());
    }
}
