//! Versions that cannot be in a cluster with this one. Their nodes get no connection and no shards.

/// What such a node logs when it is refused. It shows at most 64 characters.
pub(crate) const ADVICE: &str = "too old: stop this node, and upgrade one version at a time";

/// Whether a node that reports this version is older than the previous version, 0.3.
pub(crate) fn is_too_old(version: &str) -> bool {
    // Version 0.2 reports this number, too.
    version == "0.1.0"
}
