//! Decides for which nodes a cluster waits before it counts as upgraded.

use std::time::Duration;

use crate::cluster::lease::NodeId;
use crate::time::Timestamp;

/// Number of the newest stored format that this version reads.
pub const NEWEST_FORMAT: u32 = 8;

/// An older node that has crashed or is frozen joins again by itself. After this time, it is taken
/// to be removed.
pub const ABSENT_FOR_GOOD: Duration = Duration::from_secs(3_600);

/// What is known about the version of another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeVersion {
    /// The node has a lease, and has responded with the newest format that it reads.
    Told(u32),
    /// The node has a lease, but has not responded.
    Silent,
    /// The node has no lease. It read `last_format` when it last ran.
    Absent { last_format: u32, since: Timestamp },
}

/// A node that may still run an older version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AwaitedNode {
    pub node: NodeId,
    pub reason: UpgradeWait,
    /// When the cluster stops waiting by itself.
    pub until: Option<Timestamp>,
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum UpgradeWait {
        OlderVersion => "older_version",
        Silent => "silent",
        Dead => "dead",
    }
}

/// Returns `None` if the upgrade does not wait for this node.
pub fn awaited(node: NodeId, version: NodeVersion, now: Timestamp) -> Option<AwaitedNode> {
    let (reason, until) = match version {
        NodeVersion::Told(format)
        | NodeVersion::Absent {
            last_format: format,
            ..
        } if format >= NEWEST_FORMAT => return None,
        NodeVersion::Told(_) => (UpgradeWait::OlderVersion, None),
        NodeVersion::Silent => (UpgradeWait::Silent, None),
        NodeVersion::Absent { since, .. } => (UpgradeWait::Dead, Some(since + ABSENT_FOR_GOOD)),
    };
    until
        .is_none_or(|until| now < until)
        .then_some(AwaitedNode {
            node,
            reason,
            until,
        })
}
