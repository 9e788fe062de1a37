//! Reads the heads of a file's sections while the file passes, and skips the rest of each section.
//! A reader that seeks would need the whole file.

/// Skips the rest of the file.
pub(super) const TO_THE_END: u64 = u64::MAX;

/// Maximum number of bytes that are read in one file. A real file has a few hundred before its
/// encoding is known, but a damaged one may consist of nothing but heads.
const MAX_READ_BYTES: usize = 256 << 10;

#[derive(Default)]
pub(in crate::media) struct Walk {
    /// The beginning of the current section.
    head: Vec<u8>,
    /// Number of bytes before the next section.
    skip: u64,
    read_bytes: usize,
}

impl Walk {
    /// Calls `read` each time the head has grown by one byte. `read` returns the number of bytes
    /// before the next section, or `None` if it needs a longer head.
    pub(super) fn add(&mut self, mut bytes: &[u8], read: &mut dyn FnMut(&[u8]) -> Option<u64>) {
        while self.read_bytes < MAX_READ_BYTES {
            let skipped = self.skip.min(bytes.len() as u64);
            self.skip -= skipped;
            let [next, rest @ ..] = &bytes[skipped as usize..] else {
                return;
            };
            self.head.push(*next);
            self.read_bytes += 1;
            bytes = rest;
            if let Some(skip) = read(&self.head) {
                self.skip = skip;
                self.head.clear();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_of_nothing_but_heads_is_given_up() {
        let mut calls = 0;

        Walk::default().add(&vec![0; 4 * MAX_READ_BYTES], &mut |_| {
            calls += 1;
            Some(0)
        });

        assert_eq!(calls, MAX_READ_BYTES);
    }
}
