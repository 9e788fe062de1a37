//! Compares today's interfaces with those of the last release.

use std::path::PathBuf;

use anyhow::Result;

use super::{read_text, tests_folder};
use crate::interface::Interface;
use crate::previous_version::VERSION;

/// How the differences begin that have an upgrade step in the changelog. A release empties this list.
const INTENDED: &[&str] = &[
    // Two routes, with the types that only they had.
    "GET /overview/period",
    "PeriodFigures",
    "PUT /instances/{instance}/pacing",
    "PacingSet",
    // Rows get the current values of their contacts at their turn.
    "POST /batches/{id}/renew",
    "zajil campaign renew",
    // Further causes, for a campaign that waits for its contacts or for the migration.
    "WaitCause:",
    // The further reason `recipient_moved`.
    "ChangeReason:",
    "FailureReason:",
    // The progress of an upgrade node by node.
    "AwaitedNodeReport",
    "ClusterReport.upgrade_awaits",
    "SignedIn.upgrading",
    "UpgradeWait",
    "zajil_shards_ungrouped:",
    // Two doubled metrics, and the labels `instance` and `state` of three others.
    "zajil_instance_failed_total:",
    "zajil_instance_sent_total:",
    "zajil_instance_depth:",
    "zajil_instance_in_flight:",
    "zajil_instance_rate:",
];

/// Returns a file with saved interfaces.
pub fn file(name: &str) -> PathBuf {
    tests_folder().join("released").join(VERSION).join(name)
}

/// Whether a difference, or a command line that is refused, has an upgrade step.
pub fn is_intended(change: &str) -> bool {
    INTENDED.iter().any(|start| change.starts_with(start))
}

/// Returns the changes in `today` that would break a client of the last release by surprise.
///
/// # Errors
/// The file with this name cannot be read.
pub fn unintended_breaks(name: &str, today: &Interface) -> Result<Vec<String>> {
    let released = Interface::parse(&read_text(&file(name))?);
    let mut changes = if name.ends_with("responses.txt") {
        released.responses_broken_by(today)
    } else {
        released.requests_broken_by(today)
    };
    changes.retain(|change| !is_intended(change));
    Ok(changes)
}
