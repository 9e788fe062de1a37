//! What a carry-over of version 0.4 has left in a store that is still held.

/// The source that notes such a carry-over. It brought neither the counts of the limits nor the
/// withdrawn keys, so the release still warns of both.
pub const EARLIER_SOURCE: &str = "as in version 0.4";
