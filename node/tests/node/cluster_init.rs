//! `zajil cluster init`.

use super::process::{run, stderr, stdout};

/// Returns the address of a server that closes every connection.
fn no_database() -> std::net::SocketAddr {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = listener.local_addr().expect("it is bound");
    std::thread::spawn(move || listener.incoming().for_each(drop));
    address
}

#[test]
fn cluster_is_created_once_and_can_grow() {
    let folder = tempfile::tempdir().unwrap();
    let init = |args: &[&str]| {
        let args = [&["cluster", "init", "--dir", "keys"], args].concat();
        run(folder.path(), &args)
    };

    let made = init(&["--nodes", "2", "--name", "souq"]);
    let again = init(&["--nodes", "2"]);
    let added = init(&["--add", "3"]);

    assert!(made.status.success(), "{}", stderr(&made));
    assert!(stdout(&made).contains("keys/node-2  all that node-2.souq.zajil needs"));
    assert!(stdout(&made).contains("zajil cluster init --dir keys --add 3"));
    assert!(!again.status.success());
    assert!(stderr(&again).contains("never overwritten"));
    assert!(added.status.success(), "{}", stderr(&added));
    for file in [
        "ca.pem",
        "cert.pem",
        "key.pem",
        "gossip.key",
        "secrets.key",
        "cluster.toml",
    ] {
        assert!(
            folder.path().join("keys/node-3").join(file).exists(),
            "{file}"
        );
    }
}

#[test]
fn shared_folder_has_all_but_the_key_of_the_authority() {
    let folder = tempfile::tempdir().unwrap();
    let init = |dir: &str, flag: &str| run(folder.path(), &["cluster", "init", "--dir", dir, flag]);
    assert!(init("existing", "--nodes=2").status.success());

    for dir in ["new", "existing"] {
        let made = init(dir, "--shared");

        assert!(made.status.success(), "{}", stderr(&made));
        let read = |file: &str| std::fs::read_to_string(folder.path().join(dir).join(file));
        for file in ["ca.pem", "gossip.key", "secrets.key"] {
            assert_eq!(
                read(&format!("shared/{file}")).unwrap(),
                read(file).unwrap()
            );
        }
        assert_eq!(
            read("shared/cluster.id").unwrap(),
            read("cluster.id").unwrap().trim()
        );
        assert!(read("shared/ca-key.pem").is_err());
        let token = read("shared/operator.token").unwrap();
        assert!(stderr(&init(dir, "--shared")).contains("never overwritten"));
        assert_eq!(read("shared/operator.token").unwrap(), token);
    }
}

#[test]
fn created_configuration_lacks_only_the_database() {
    let folder = tempfile::tempdir().unwrap();
    let made = run(
        folder.path(),
        &["cluster", "init", "--dir", "keys", "--nodes", "2"],
    );
    assert!(made.status.success(), "{}", stderr(&made));
    let made = folder.path().join("keys/node-2/cluster.toml");
    std::fs::copy(made, folder.path().join("zajil.toml")).unwrap();

    let lacking = run(folder.path(), &["check"]);
    let database = format!("storage.contact_points={}", no_database());
    let complete = run(folder.path(), &["check", "--set", &database]);

    assert_eq!(lacking.status.code(), Some(2));
    let faults = stderr(&lacking);
    assert!(
        faults.contains("storage.contact_points") && faults.lines().count() <= 3,
        "{faults}"
    );
    assert!(complete.status.success(), "{}", stderr(&complete));
    let warning = stderr(&complete);
    assert!(
        warning.contains("cannot tell whether this version needs all nodes stopped"),
        "{warning}"
    );
    assert!(!folder.path().join("zajil-data").exists());
    let shown = stdout(&complete);
    assert!(
        shown.contains("keys/node-2\"") && shown.contains("node = \"2\""),
        "{shown}"
    );
}

#[test]
fn invalid_cluster_is_refused_and_leaves_no_files() {
    let folder = tempfile::tempdir().unwrap();
    let wrong = [
        ["--nodes", "0", "--name", "souq"],
        ["--nodes", "3", "--name", "No Name"],
        ["--nodes", "3", "--days", "0"],
        ["--add", "3", "--name", "souq"],
    ];

    for args in wrong {
        let args = [&["cluster", "init", "--dir", "keys"], &args[..]].concat();
        let output = run(folder.path(), &args);

        assert_eq!(output.status.code(), Some(2), "{args:?}");
        assert!(!folder.path().join("keys").exists(), "{args:?}");
    }
}

#[test]
fn check_reads_the_files_of_a_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let init = "cluster init --dir keys --nodes 2 --name demo";
    let made = run(folder.path(), &Vec::from_iter(init.split(' ')));
    assert!(made.status.success(), "{}", stderr(&made));
    let settings = r#"
        storage = { kind = "cql", contact_points = "DATABASE" }
        cluster = { id = "demo", node = 1, keys = "keys/node-1" }
    "#;
    let settings = settings.replace("DATABASE", &no_database().to_string());
    std::fs::write(folder.path().join("zajil.toml"), settings).unwrap();

    for (pair, code, said) in [
        ("cluster.node=1", 0, ""),
        ("cluster.node=2", 2, "invalid certificate for node 2"),
        ("cluster.keys=absent", 0, "which cluster.keys names"),
        ("storage.tls_ca=absent", 0, "which storage.tls_ca names"),
        ("storage.tls_ca=zajil.toml", 2, "storage.tls_ca"),
        ("client.ca_file=zajil.toml", 2, "client.ca_file"),
    ] {
        let checked = run(folder.path(), &["check", "--set", pair]);

        assert_eq!(checked.status.code(), Some(code), "{}", stderr(&checked));
        assert!(stderr(&checked).contains(said), "{}", stderr(&checked));
    }
}
