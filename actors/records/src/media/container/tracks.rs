//! Finds the kinds of tracks of an MP4 file (ISO 14496-12) while it passes. A reader that seeks would
//! need the whole file.
//!
//! The file is a tree of boxes. Each begins with its size and its name, and `moov/trak/mdia/hdlr`
//! names the kind of a track.

#[derive(Default)]
pub(in crate::media) struct Tracks {
    /// The beginning of the current box.
    head: Vec<u8>,
    /// Number of bytes before the next box.
    skip: u64,
    has_sound: bool,
    has_video: bool,
}

impl Tracks {
    pub(super) fn add(&mut self, mut bytes: &[u8]) {
        loop {
            let skipped = self.skip.min(bytes.len() as u64);
            self.skip -= skipped;
            let [next, rest @ ..] = &bytes[skipped as usize..] else {
                return;
            };
            self.head.push(*next);
            bytes = rest;
            if let Some(skip) = self.read_head() {
                self.skip = skip;
                self.head.clear();
            }
        }
    }

    pub(super) const fn has_only_sound(&self) -> bool {
        self.has_sound && !self.has_video
    }

    /// Returns the number of bytes before the next box, or `None` if the head is not complete.
    fn read_head(&mut self) -> Option<u64> {
        let (size, rest) = self.head.split_first_chunk::<4>()?;
        let (name, rest) = rest.split_first_chunk::<4>()?;
        let (size, content) = match u32::from_be_bytes(*size) {
            // The size follows in 64 bits.
            1 => (u64::from_be_bytes(*rest.first_chunk()?), &rest[8..]),
            size => (size.into(), rest),
        };
        match name {
            b"moov" | b"trak" | b"mdia" => return Some(0),
            b"hdlr" => {
                let kind = content.get(8..12)?;
                self.has_sound |= kind == b"soun";
                self.has_video |= kind == b"vide";
            }
            _ => {}
        }
        // A box of size 0 reaches to the end of the file.
        Some(size.checked_sub(self.head.len() as u64).unwrap_or(u64::MAX))
    }
}
