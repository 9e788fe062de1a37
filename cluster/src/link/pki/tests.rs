//! Tests of key creation: keys are valid, private and never overwritten.

use std::os::unix::fs::PermissionsExt;

use super::super::tls::{CredentialFiles, Credentials, CredentialsError, PeerCertificateError};
use super::*;

const DAY: Duration = Duration::from_hours(24);

fn now() -> Timestamp {
    Timestamp::from_seconds(1_800_000_000)
}

fn create_three_nodes(folder: &Path) -> ClusterId {
    let cluster = unique_id().unwrap();
    create(folder, &cluster, 3, now(), DAY * 30).unwrap();
    cluster
}

fn read_at(
    folder: &Path,
    node: u64,
    cluster: &ClusterId,
    time: Timestamp,
) -> Result<Credentials, CredentialsError> {
    let files = CredentialFiles::within(&folder.join(format!("node-{node}")));
    Credentials::read(&files, NodeId(node), cluster, time)
}

#[test]
fn initial_and_added_nodes_have_valid_credentials() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = create_three_nodes(folder.path());

    let added = add(folder.path(), NodeId(4), now() + DAY, DAY * 30).unwrap();

    assert_eq!(added.name, format!("node-4.{cluster}.zajil"));
    for node in 1..=4 {
        read_at(folder.path(), node, &cluster, now() + DAY).unwrap();
    }
}

#[test]
fn shared_keys_fit_every_node_of_one_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = create_three_nodes(folder.path());
    let other: ClusterId = "elsewhere".parse().unwrap();

    let files = CredentialFiles::within(&add_shared(folder.path(), now(), DAY).unwrap());

    let own = read_at(folder.path(), 1, &cluster, now()).unwrap();
    for node in [1, 4, 65_535] {
        let shared = Credentials::read(&files, NodeId(node), &cluster, now()).unwrap();
        assert_eq!(shared.authority(), own.authority());
    }
    assert!(Credentials::read(&files, NodeId(1), &other, now()).is_err());
}

#[test]
fn only_the_owner_can_read_the_files() {
    let folder = tempfile::tempdir().unwrap();
    let keys = folder.path().join("keys");
    create_three_nodes(&keys);

    let mut open = vec![keys];
    let mut count = 0;
    while let Some(path) = open.pop() {
        count += 1;
        let mode = fs::metadata(&path).unwrap().permissions().mode() & 0o777;
        if path.is_dir() {
            assert_eq!(mode, PRIVATE_FOLDER, "{}", path.display());
            open.extend(fs::read_dir(&path).unwrap().map(|it| it.unwrap().path()));
        } else {
            assert_eq!(mode, PRIVATE_FILE, "{}", path.display());
        }
    }
    // The folder with its four files, and three node folders with five files each.
    assert_eq!(count, 1 + 4 + 3 * 6);
}

#[test]
fn existing_files_are_never_overwritten() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = create_three_nodes(folder.path());
    let before = fs::read(folder.path().join("node-2/key.pem")).unwrap();

    let repeated_create = create(folder.path(), &cluster, 1, now(), DAY);
    let repeated_add = add(folder.path(), NodeId(2), now(), DAY);

    assert!(matches!(repeated_create, Err(PkiError::Exists(_))));
    assert!(matches!(repeated_add, Err(PkiError::Exists(_))));
    let after = fs::read(folder.path().join("node-2/key.pem")).unwrap();
    assert_eq!(before, after);
}

#[test]
fn adding_a_node_requires_a_cluster_folder() {
    let folder = tempfile::tempdir().unwrap();

    let refused = add(folder.path(), NodeId(2), now(), DAY);

    assert!(matches!(refused, Err(PkiError::NoCluster(_))));
}

#[test]
fn invalid_certificate_is_reported_when_credentials_are_read() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = create_three_nodes(folder.path());
    let other: ClusterId = "elsewhere".parse().unwrap();
    let fault = |read: Result<Credentials, _>| match read.unwrap_err() {
        CredentialsError::Certificate { fault, .. } => fault,
        other => panic!("{other}"),
    };

    let late = read_at(folder.path(), 1, &cluster, now() + DAY * 31);
    let early = read_at(folder.path(), 1, &cluster, now() - DAY * 2);
    let elsewhere = read_at(folder.path(), 1, &other, now());
    assert_eq!(fault(late), PeerCertificateError::Expired);
    assert_eq!(fault(early), PeerCertificateError::NotYet);
    assert_eq!(fault(elsewhere), PeerCertificateError::OtherName);

    let stranger = tempfile::tempdir().unwrap();
    create(stranger.path(), &cluster, 1, now(), DAY).unwrap();
    let other_authority = stranger.path().join("node-1/ca.pem");
    fs::copy(other_authority, folder.path().join("node-1/ca.pem")).unwrap();
    let unsigned = read_at(folder.path(), 1, &cluster, now());
    assert_eq!(fault(unsigned), PeerCertificateError::OtherAuthority);
}

#[test]
fn wrong_or_missing_key_is_reported_when_credentials_are_read() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = create_three_nodes(folder.path());
    let key = |node: u64| folder.path().join(format!("node-{node}/key.pem"));

    fs::copy(key(2), key(1)).unwrap();
    let unfit = read_at(folder.path(), 1, &cluster, now());
    fs::remove_file(key(3)).unwrap();
    let missing = read_at(folder.path(), 3, &cluster, now());

    assert!(matches!(unfit, Err(CredentialsError::Key(_))));
    let text = missing.unwrap_err().to_string();
    assert!(text.contains("node-3/key.pem"), "{text}");
}
