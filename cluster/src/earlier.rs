//! Versions that cannot be in a cluster with this one. Their nodes get no connection and no shards.

/// What such a node logs when it is refused. It shows at most 64 characters.
pub(crate) const ADVICE: &str = "too old: stop this node, and upgrade one version at a time";

/// How the version numbers before the previous version, 0.7, begin. Version 0.2 reports 0.1.0.
const TOO_OLD: [&str; 5] = ["0.1.", "0.3.", "0.4.", "0.5.", "0.6."];

pub(crate) fn is_too_old(version: &str) -> bool {
    TOO_OLD.iter().any(|old| version.starts_with(old))
}
