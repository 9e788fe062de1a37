//! Commands that lose their node, or the quota of their key, after they have changed something.

use std::io::{BufRead, BufReader};
use std::path::Path;

use super::process::{Running, json, result, run, spawn, stderr, url, zajil};

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn write_list(folder: &Path) {
    let list = "phone\n+966501234561\n+966501234562\n";
    std::fs::write(folder.join("list.csv"), list).expect("the folder is writable");
}

#[test]
fn only_a_command_without_changes_exits_with_five() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, _node) = (folder.path(), Running::start(folder.path()));
    write_list(folder);
    let key = result(folder, &words("key create script --limit 1"));
    let key = key["key"].as_str().unwrap();
    let send =
        format!("batch send list.csv --instance my-instance --content Hi --json --key {key}");

    let [first, second] = [(); 2].map(|()| run(folder, &words(&send)));

    let codes = [&first, &second].map(|output| output.status.code());
    assert_eq!(codes, [Some(1), Some(5)], "{first:?} {second:?}");
    let error = json(stderr(&first).lines().last().unwrap());
    assert_eq!(error["error_code"], "outcome_unknown");
    assert!(
        error["message"]
            .to_string()
            .contains("create campaign: done")
    );
    let next = error["continue_with"].as_str().unwrap();
    let next = next.replace("zajil ", "");
    assert_eq!(result(folder, &words(&next))["taken"], 2);
    let messages = result(folder, &words("message list"));
    assert_eq!(messages.as_array().map(Vec::len), Some(2));
}

#[test]
fn following_a_batch_survives_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    write_list(folder);
    // No other test uses this address, so its port is still free for the second start.
    let serve = |address: &str| {
        let line = "serve --operations-listen 127.0.0.1:0 --set storage.zero_fill=false --listen";
        let mut child = spawn(folder, &words(&format!("{line} {address}")));
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap().starts_with("Zajil listens")));
        (Running(child), lines)
    };
    let (node, _output) = serve("127.0.59.1:0");
    let address = url(folder, "api").replace("http://", "");
    zajil(folder, &words("instance pause my-instance"));
    let send = "batch send list.csv --instance my-instance --content Hi --json";
    let mut follower = spawn(folder, &words(send));
    let mut said = BufReader::new(follower.stderr.take().unwrap()).lines();
    while result(folder, &words("batch list"))[0]["sealed"] != true {
        assert_eq!(follower.try_wait().unwrap(), None);
    }

    node.stop();
    assert!(said.any(|line| line.unwrap().contains("Still following campaign")));
    let _node = serve(&address);
    zajil(folder, &words("instance resume my-instance"));

    let ended = follower.wait_with_output().unwrap();
    assert_eq!(ended.status.code(), Some(0));
    assert_eq!(json(&ended.stdout)["state"], "finished");
}
