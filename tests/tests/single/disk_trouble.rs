//! Disk failures: a damaged log.
//!
//! An incomplete end of the log is removed at the next start, because no request got a response for
//! it. Any other damage prevents the start.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use rand::rngs::StdRng;
use zajil_tests::load::Load;
use zajil_tests::scenario::{Scenario, ScenarioBuilder};
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::seconds;

/// Returns where the groups in a log segment begin, and where the last one ends. A group is one
/// write to the log. A segment consists of a page with its header, and of groups. Each group begins
/// with a salt, a mark and its length.
fn groups(segment: &[u8]) -> (Vec<usize>, usize) {
    const MARK: u32 = u32::from_le_bytes(*b"ZJG\x01");
    let number = |at: usize| {
        let bytes = segment
            .get(at..at + 4)
            .and_then(|bytes| bytes.try_into().ok());
        u32::from_le_bytes(bytes.unwrap_or_default())
    };
    let (mut begins, mut at) = (Vec::new(), 4_096);
    while number(at + 24) == MARK {
        begins.push(at);
        at += number(at + 32) as usize;
    }
    (begins, at)
}

/// Returns the last segment that contains groups, and its bytes.
fn last_segment(data: &Path) -> Result<(PathBuf, Vec<u8>)> {
    let mut files: Vec<_> = fs::read_dir(data.join("log"))?
        .map(|entry| Ok(entry?.path()))
        .collect::<Result<Vec<_>>>()?;
    files.retain(|file| file.extension().is_some_and(|kind| kind == "seg"));
    files.retain(|file| file.file_stem().is_some_and(|name| name != "preparing"));
    files.sort();
    for file in files.into_iter().rev() {
        let bytes = fs::read(&file)?;
        if !groups(&bytes).0.is_empty() {
            return Ok((file, bytes));
        }
    }
    bail!("the log is empty")
}

/// Returns a scenario whose node was killed under load.
async fn killed(rng: &mut StdRng) -> Result<Scenario> {
    let mut scenario = ScenarioBuilder::new().start().await?;
    let load = Load::new(&scenario.instances).start(&scenario.customer, rng);
    load.await_successes(60, seconds(60)).await;
    let at = scenario.node.kill().await;
    scenario.rules.kills.push(at);
    // Drop the load, because its senders would wait for a node.
    drop(load);
    Ok(scenario)
}

#[tokio::test(flavor = "multi_thread")]
async fn torn_end_of_the_log_is_removed_without_other_losses() -> Result<()> {
    let mut rng = seeded_rng("disk_trouble");
    let mut scenario = killed(&mut rng).await?;
    let (file, bytes) = last_segment(scenario.node.folder())?;
    let (begins, end) = groups(&bytes);
    let last = *begins.last().context("the log has groups")?;

    // Add a part of a group behind the last one, as an interrupted write does.
    let torn = &bytes[last..(last + 300).min(bytes.len())];
    OpenOptions::new()
        .write(true)
        .open(&file)?
        .write_all_at(torn, end as u64)?;
    scenario.node.start_again().await?;

    let log = scenario.node.log();
    let replayed = log
        .lines()
        .rfind(|line| line.contains("torn"))
        .unwrap_or_default();
    assert!(!replayed.contains("\"torn_bytes\":0"), "{replayed}");
    let known: std::collections::BTreeSet<_> = scenario
        .customer
        .list()
        .await
        .iter()
        .filter_map(|one| one["id"].as_u64())
        .collect();
    for accepted in scenario.customer.request_log().accepted {
        assert!(
            known.contains(&accepted.id),
            "{} was lost",
            accepted.client_ref
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_before_the_end_of_the_log_prevents_the_start() -> Result<()> {
    let mut rng = seeded_rng("disk_trouble");
    // If the node flushed its data just before the kill, it does not read the damaged group, and
    // starts despite the damage. In this case, try again.
    for _ in 0..5 {
        let mut scenario = killed(&mut rng).await?;
        let (file, mut bytes) = last_segment(scenario.node.folder())?;
        let (begins, _) = groups(&bytes);
        let [.., damaged, _last] = begins[..] else {
            bail!("the log has too few groups")
        };
        let byte = damaged + 60;
        bytes[byte] ^= 0x10;
        let changed = &bytes[byte..=byte];
        OpenOptions::new()
            .write(true)
            .open(&file)?
            .write_all_at(changed, byte as u64)?;

        let started = scenario.node.start_again().await;

        let Err(refused) = started else { continue };
        let message = format!("{refused:#}");
        assert!(
            message.contains("segment") || message.contains(".seg"),
            "it does not say where: {message}"
        );
        assert!(fs::read(&file)? == bytes, "a refused start changed the log");
        return Ok(());
    }
    bail!("the node started over damage, five times")
}
