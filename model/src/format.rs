//! The format number, which covers the stored data and the messages between nodes.
//!
//! Versions with the same number run together, so a cluster upgrades node by node. A version that
//! raises the number needs all nodes stopped once, and then [fences](crate::cluster::fence) the
//! earlier ones out.

/// The format that this version writes. The link and gossip accept no other.
pub const FORMAT: u8 = 9;

/// Whether this version reads a store, a backup or an export that carries this number. It reads
/// all that earlier versions have written.
pub const fn is_readable(number: u32) -> bool {
    number >= 1 && number <= FORMAT as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_formats_are_read_and_newer_ones_are_not() {
        let own = u32::from(FORMAT);

        assert_eq!(
            [0, 1, own, own + 1].map(is_readable),
            [false, true, true, false]
        );
    }
}
